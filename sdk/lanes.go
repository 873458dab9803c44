package sdk

import (
	"bytes"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// entry is a record that waits for its handler.
type entry struct {
	record *kgo.Record
	from   int64 // the offset after the record before it
	bytes  int   // its memory
}

func (e *entry) span() span { return span{e.from, e.record.Offset + 1, e.record.LeaderEpoch} }

// detach copies the record, which otherwise keeps the whole response of its fetch in memory.
func (e *entry) detach() {
	r := *e.record
	r.Key = bytes.Clone(r.Key)
	r.Value = bytes.Clone(r.Value)
	r.Headers = slices.Clone(r.Headers)
	for i, h := range r.Headers {
		r.Headers[i] = kgo.RecordHeader{Key: string([]byte(h.Key)), Value: bytes.Clone(h.Value)}
	}
	e.record = &r
}

// lane has the records of one key that are being handled or wait behind such a record. They are
// handled one after the other, and lanes in parallel. Records without a key share a lane, and so do
// all records of a partition that is handled in batches.
//
// A lane is with a worker, among the ready lanes of its partition, or waits for a retry.
type lane struct {
	partition *partition
	key       string
	entries   []entry
	// single is true if the records have failed as a batch, and are handled one by one.
	single bool
	retry  retryState // of the first entry
	timer  *time.Timer
}

// advance removes the first n entries.
func (l *lane) advance(n int) {
	clear(l.entries[:n])
	l.entries = l.entries[n:]
	l.retry = retryState{}
}

// readyLanes is a heap of lanes. The one with the oldest record is first.
type readyLanes []*lane

func (r readyLanes) Len() int           { return len(r) }
func (r readyLanes) Less(i, j int) bool { return r[i].entries[0].from < r[j].entries[0].from }
func (r readyLanes) Swap(i, j int)      { r[i], r[j] = r[j], r[i] }
func (r *readyLanes) Push(l any)        { *r = append(*r, l.(*lane)) }

func (r *readyLanes) Pop() any {
	last := len(*r) - 1
	l := (*r)[last]
	*r = slices.Delete(*r, last, last+1)
	return l
}
