package workload

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/sim/check"
)

// ReadQueue reads every partition of the queue's topics from its start to its end, and passes their
// batches to done.
func ReadQueue(w World, h *check.History, logStart func(*check.Partition) int64,
	done func(logs map[*check.Partition][]byte)) {
	l, logs := newConnection(w, h, "queue-audit"), map[*check.Partition][]byte{}
	var read func(todo []*check.Partition, offset int64)
	read = func(todo []*check.Partition, offset int64) {
		if len(todo) == 0 {
			l.Stop()
			done(logs)
			return
		}
		p := todo[0]
		l.leader(p).call(fetchRequest(p.Topic.Name, p.Index, offset), auditTimeout, func(r kmsg.Response, err error) {
			if err != nil || r.(*kmsg.FetchResponse).Topics[0].Partitions[0].ErrorCode != 0 {
				l.refreshLeaders()
				l.later(30*time.Millisecond, func() {
					// The result has no hole: a transaction before one would seem to lack its marker.
					if start := logStart(p); start > offset {
						offset, logs[p] = start, nil
					}
					read(todo, offset)
				})
				return
			}
			answer := &r.(*kmsg.FetchResponse).Topics[0].Partitions[0]
			whole, next := wholeBatches(answer.RecordBatches, offset)
			logs[p] = append(logs[p], whole...)
			if next >= answer.HighWatermark {
				read(todo[1:], 0)
				return
			}
			read(todo, next)
		})
	}
	read(slices.Concat(h.Queue.Topic.Partitions, h.Queue.DeadLetters.Partitions), 0)
}

// wholeBatches returns the batches of a response without one that was cut off, and the offset to
// fetch next.
func wholeBatches(bytes []byte, offset int64) (whole []byte, next int64) {
	size := 0
	for b := record.Batch(bytes); len(b) >= record.HeaderSize && b.Size() >= record.HeaderSize && b.Size() <= len(b); b = b[b.Size():] {
		size += b.Size()
		offset = b.NextOffset()
	}
	return bytes[:size], offset
}
