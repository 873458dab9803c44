package message

// ReadStreamIndex asks the stream of another replica for a part of a file of its index.
// StreamIndexRead answers it.
type ReadStreamIndex struct {
	// File is the number of a block's file; 0: the list of blocks.
	File     int64
	Position int64
}

// StreamIndexRead answers ReadStreamIndex. Code is KafkaStorageError if the file cannot be read.
type StreamIndexRead struct {
	Code Code
	// More is set if the file goes on after Data.
	More bool
	Data []byte
}

// AwaitStreamIndex is the request of a replica that starts where the object store ends, to its own
// stream. It comes back when the stream has tried to copy the index of the earlier records.
type AwaitStreamIndex struct{ LogStart int64 }

func (m *ReadStreamIndex) fields(c *codec) {
	number(c, &m.File)
	number(c, &m.Position)
}

func (m *StreamIndexRead) fields(c *codec) {
	number(c, &m.Code)
	c.bool(&m.More)
	c.raw(&m.Data)
}
