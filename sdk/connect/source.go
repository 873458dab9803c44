package connect

import (
	"context"
	"encoding/json"
)

// Source reads from another system. After an error it is closed, and later opened again at its
// committed offsets.
type Source interface {
	// Poll waits until there are records or new offsets, or ctx ends. It returns io.EOF, with or
	// without a last batch, if there will never be more.
	Poll(ctx context.Context) (Batch, error)
	// Close is called after the last Poll has returned and all batches are done.
	Close() error
}

// Batch is written in one transaction, perhaps together with others. It should have a few
// megabytes at most. The source must not change it afterwards.
type Batch struct {
	Records []Record
	// Offsets are where the source continues after these records.
	Offsets []Offset
	// Skipped has an error for each bad record that Offsets pass over, with its place. Without
	// errors.tolerance=all the task fails, and none of the batch is written.
	Skipped []error
	// IsAwaited is set if somebody waits for the batch. It is then committed without a pause in
	// which others could join it.
	IsAwaited bool
	// Done, unless it is nil, is called once, in the order of the batches and while Poll may run.
	// Without an error the batch is durable, but for the records that errors.tolerance has skipped.
	// After an error it may be durable or not. Done must not block.
	Done func(skipped int, err error)
	// Refuse, unless it is nil, is called instead of Done if a record is bad. None of the batch is
	// then written, and the task goes on, whatever errors.tolerance allows. It must not block, and can
	// be called while Poll runs.
	Refuse func(reason error)
	// Omit, unless it is nil, is asked about each bad record before Done. If it returns true, the rest
	// of the batch is written without that record, and the source must make up for it. A record that
	// only the brokers have refused has just its topic and headers. Omit must not block, and can be
	// called while Poll runs.
	Omit func(r *Record, reason error) bool
}

// Offset is a place in the other system, as the REST API shows it.
type Offset struct {
	// Partition names a sequence, such as {"filename": "a.log"}.
	Partition Fields `json:"partition"`
	// Position is the place in that sequence, such as {"position": 120}. nil deletes the offset.
	Position Fields `json:"offset"`
}

// Fields are stored as JSON. Numbers return as json.Number. A long field of a position is written
// only when it changes, and as a json.RawMessage it is not encoded again either.
type Fields map[string]any

// Int returns a field that is an integer, or 0.
func (f Fields) Int(name string) int64 {
	switch n := f[name].(type) {
	case json.Number:
		i, _ := n.Int64()
		return i
	case int64:
		return n
	case int:
		return int64(n)
	}
	return 0
}

// Text returns a field that is a string, or "".
func (f Fields) Text(name string) string {
	text, _ := f[name].(string)
	return text
}

// SourceTask is a task of a source.
type SourceTask struct {
	Task
	// Offsets are the offsets that all tasks of the connector had committed when this task was
	// opened.
	Offsets []Offset
	// IsCompacted reports whether a topic is compacted, or would be if the task created it. Each of
	// its records must then stand alone. The result can be a few seconds old.
	IsCompacted func(ctx context.Context, topic string) (bool, error)
	// ReadTopic visits the committed values in partition 0 of a topic from an offset on, and returns
	// the next offset. An offset outside the log stands for its start. It can return [ErrNoTopic].
	ReadTopic func(ctx context.Context, topic string, from int64, visit func(value []byte)) (int64, error)
}

// Position returns the committed position in a partition, nil if there is none. It searches all
// offsets, so a source with many partitions should go through Offsets once.
func (t *SourceTask) Position(partition Fields) Fields {
	want, _ := json.Marshal(partition)
	for _, o := range t.Offsets {
		if have, _ := json.Marshal(o.Partition); string(have) == string(want) {
			return o.Position
		}
	}
	return nil
}
