package message

// ReadHighWatermark asks a partition's leader for its high watermark. It does not open the log.
type ReadHighWatermark struct{}

// HighWatermarkRead answers ReadHighWatermark. Offset is -1 where the replica does not lead or is
// still recovering.
type HighWatermarkRead struct{ Offset int64 }

// ReadLogStart asks a replica on the same node for the first offset on its disk. It does not open
// the log.
type ReadLogStart struct{}

// LogStartRead answers ReadLogStart. Offset is a lower bound while the log is not open.
type LogStartRead struct{ Offset int64 }

func (*ReadHighWatermark) fields(*codec)     {}
func (m *HighWatermarkRead) fields(c *codec) { number(c, &m.Offset) }
