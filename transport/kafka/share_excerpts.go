package kafka

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/transport/kafka/excerpt"
)

const (
	// excerptCost is about how long the excerpts of a response take.
	excerptCost = 20 * time.Microsecond
	// excerptBytesMax is the memory from which on a response gets no further excerpt.
	excerptBytesMax = 1 << 20
)

// wantsExcerpt reports whether a slice is large, and at most half of it is acquired. So a group
// gets a batch whole at most once, apart from repeated deliveries.
func wantsExcerpt(s logview.Slice, ranges []message.AcquiredRange) bool {
	_, acquired := excerpt.Within(ranges, s.First, s.Next)
	return s.Bytes >= excerpt.BatchBytesMin && 2*acquired <= s.Next-s.First
}

// excerpts replace batches of one response by their acquired records.
type excerpts struct {
	indexes *batchIndexes
	now     time.Time
	parts   []*excerptPart
	bytes   int
	// made are held until the response holds them.
	made []*logview.Memory
}

// excerptPart is the work for one partition.
type excerptPart struct {
	// result belongs to the actor.
	result    *shareResult
	partition message.PartitionID
	// view is nil if the log is closed.
	view    logview.View
	records message.RecordsAcquired
	damage  *logview.Damaged
}

// cutBatches makes the excerpts off the actor, and then writes the response. It returns false if
// the response needs none.
func (f *shareRequest) cutBatches(c stage.Context) bool {
	var parts []*excerptPart
	for _, one := range f.results {
		m := one.records
		if m != nil && slices.ContainsFunc(m.Slices, func(s logview.Slice) bool { return wantsExcerpt(s, m.Ranges) }) {
			view, _ := c.Published(message.PartitionAt(f.r.Node(), one.partition.id)).(logview.View)
			parts = append(parts, &excerptPart{result: one, partition: one.partition.id, view: view, records: *m})
		}
	}
	if parts == nil {
		return false
	}
	e := &excerpts{indexes: &f.r.conn.opts.ShareSessions.indexes, now: c.Now(), parts: parts}
	f.r.Offload(c, excerptCost, e.cutAll, func(c stage.Context, _ any) {
		for _, part := range e.parts {
			one := part.result
			one.records = &part.records
			if part.damage != nil {
				c.Send(message.PartitionAt(f.r.Node(), part.partition), part.damage)
				c.Send(f.session.actor(one.partition),
					&message.ReturnRecords{Session: f.session.key, Ranges: one.records.Ranges})
				one.records = nil
				one.fetchProblem = message.Problem{Code: message.CorruptMessage, Message: part.damage.Error()}
			}
		}
		f.writeResponse(c)
		for _, memory := range e.made {
			memory.Release()
		}
	})
	return true
}

func (e *excerpts) cutAll() any {
	for _, part := range e.parts {
		m := &part.records
		m.Slices = slices.Clone(m.Slices)
		for i, s := range m.Slices {
			if e.bytes >= excerptBytesMax || part.damage != nil || !wantsExcerpt(s, m.Ranges) {
				continue
			}
			b, err := e.cut(part.partition, s, m.Ranges)
			if err != nil { // without known damage, the batch goes out with its own checksum
				part.damage, _ = errors.AsType[*logview.Damaged](logview.FindDamage(part.view, s))
			}
			if b != nil {
				e.bytes += cap(b)
				memory := logview.NewMemory(b, bufpool.Put)
				e.made = append(e.made, memory)
				m.Slices[i] = logview.Slice{File: memory, Bytes: len(b), First: s.First, Next: s.Next}
			}
		}
	}
	return e
}

// cut returns the excerpt of a slice; nil if the slice is to be sent as it is.
func (e *excerpts) cut(id message.PartitionID, s logview.Slice, ranges []message.AcquiredRange) (record.Batch, error) {
	key := batchKey{partition: id}
	header := record.Batch(key.header[:])
	if _, err := readFull(s.File, header, s.Position); err != nil {
		return nil, err
	}
	ranges, acquired := excerpt.Within(ranges, s.First, s.Next)
	if header.Size() != s.Bytes || 2*acquired > int64(header.Count()) { // several, or compacted
		return nil, nil
	}
	index, err := e.indexes.get(e.now, key, func() (*excerpt.Index, error) { return indexBatch(s, header) })
	if index == nil {
		return nil, err
	}
	return index.Cut(excerpt.Pool{Get: bufpool.Get, Put: bufpool.Put}, s.File, s.Position, ranges)
}

// indexBatch reads and checks the batch of a slice, which must still have this header.
func indexBatch(s logview.Slice, header record.Batch) (*excerpt.Index, error) {
	data := bufpool.Get(s.Bytes)[:s.Bytes]
	defer bufpool.Put(data)
	if _, err := readFull(s.File, data, s.Position); err != nil {
		return nil, err
	}
	b, err := record.Check(data)
	if err != nil {
		return nil, err
	}
	if !bytes.HasPrefix(b, header) {
		return nil, excerpt.ErrChanged
	}
	return excerpt.NewIndex(b), nil
}
