package connect

import (
	"fmt"
	"time"
)

// Record is a record between a connector and its converters.
type Record struct {
	// Topic is where a source's record goes. For a sink it is the topic after any routing.
	Topic string
	// Partition is the partition of a source's record. If it is nil, the key decides.
	Partition *int32
	// Key and Value are absent if their own Value is nil. A record without a value is a tombstone.
	Key, Value Data
	Headers    []Header
	// Time is set when a source's record is written, if it is zero.
	Time time.Time
	// From and Offset are where a sink's record was read. No transform changes them.
	From   Partition
	Offset int64
	// Checksum identifies a sink's record as it was read. See [SinkTask.Verify].
	Checksum uint32
	// ReplacesDelete marks a sink's tombstone of change capture if compaction has removed the record
	// before it, which can be its delete event. See [Losses.CheckIgnored].
	ReplacesDelete bool
}

// Header is a header of a record.
type Header struct {
	Key   string
	Value []byte
}

// Partition is a partition of a topic.
type Partition struct {
	Topic  string
	Number int32
}

// String returns TOPIC/NUMBER.
func (p Partition) String() string { return fmt.Sprintf("%s/%d", p.Topic, p.Number) }
