package kafka

import (
	"cmp"
	"container/list"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/transport/kafka/excerpt"
)

const (
	// An index counts as in use for batchIndexBusy, and is kept for batchIndexKept.
	batchIndexBusy = time.Second
	batchIndexKept = 5 * time.Minute
	// keptIndexBytes is about the memory for keeping an empty index.
	keptIndexBytes = 512
)

// batchIndexes keep the indexes of the batches that a node delivers in parts. They are safe for
// concurrent use.
type batchIndexes struct {
	mu    sync.Mutex
	byKey map[batchKey]*list.Element
	// order has each *keptIndex, the least recently used first.
	order list.List
	bytes int
	// limit is the memory for all indexes of the node; 0: the most that the share can be.
	limit int
}

func (b *batchIndexes) bytesMax() int { return cmp.Or(b.limit, int(shares.BatchIndexes.Max)) }

// batchKey identifies a batch's bytes on any tier. Compaction and truncation change the header.
type batchKey struct {
	partition message.PartitionID
	header    [record.HeaderSize]byte
}

type keptIndex struct {
	key    batchKey
	usedAt time.Time
	bytes  int
	// loading sets index and err.
	loading sync.Once
	index   *excerpt.Index
	err     error
}

// get returns a batch's index; nil if it can have none. Concurrent callers share one call of load.
func (b *batchIndexes) get(now time.Time, key batchKey, load func() (*excerpt.Index, error)) (*excerpt.Index, error) {
	e := b.use(now, key)
	if e == nil {
		return nil, nil
	}
	kept := e.Value.(*keptIndex)
	kept.loading.Do(func() {
		kept.index, kept.err = load()
		b.account(e)
	})
	return kept.index, kept.err
}

// use finds or adds a batch's element; nil if there is no room.
func (b *batchIndexes) use(now time.Time, key batchKey) *list.Element {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.byKey[key]; e != nil {
		e.Value.(*keptIndex).usedAt = now
		b.order.MoveToBack(e)
		return e
	}
	busyMax := b.bytesMax() / 4 * 3 // indexes that evict each other cost more than whole batches
	b.evict(busyMax, now, batchIndexBusy)
	if b.bytes > busyMax {
		return nil
	}
	if b.byKey == nil {
		b.byKey = map[batchKey]*list.Element{}
	}
	b.bytes += keptIndexBytes
	b.byKey[key] = b.order.PushBack(&keptIndex{key: key, usedAt: now, bytes: keptIndexBytes})
	return b.byKey[key]
}

// account counts the memory of an index that was loaded. A failure is not kept.
func (b *batchIndexes) account(e *list.Element) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch kept := e.Value.(*keptIndex); {
	case b.byKey[kept.key] != e: // it was evicted meanwhile
	case kept.err != nil:
		b.remove(e)
	default:
		kept.bytes += kept.index.Bytes()
		b.bytes += kept.index.Bytes()
		b.evict(b.bytesMax(), kept.usedAt, 0)
	}
}

// dropUnused frees the indexes that were not used for some time.
func (b *batchIndexes) dropUnused(now time.Time, unused time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.evict(0, now, unused)
}

// evict removes indexes that were not used for some time, until no more than most bytes are left.
func (b *batchIndexes) evict(most int, now time.Time, unused time.Duration) {
	for b.bytes > most && now.Sub(b.order.Front().Value.(*keptIndex).usedAt).Abs() >= unused {
		b.remove(b.order.Front())
	}
}

func (b *batchIndexes) remove(e *list.Element) {
	kept := b.order.Remove(e).(*keptIndex)
	b.bytes -= kept.bytes
	delete(b.byKey, kept.key)
}
