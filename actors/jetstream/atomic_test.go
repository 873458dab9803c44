package jetstream

import (
	"testing"
	"time"
)

// A batch without news from its client is abandoned, and only that one.
func TestAtomicBatchesAreAbandoned(t *testing.T) {
	start := time.Unix(100, 0)
	a := &atomicBatches{}
	a.open = []*atomicBatch{{batchKey: batchKey{id: "a"}, bytes: 10, due: start.Add(atomicTimeout)},
		{batchKey: batchKey{id: "b"}, bytes: 5, due: start.Add(2 * atomicTimeout)}}
	a.bytes = 15
	a.expire(start.Add(atomicTimeout - 1))
	if a.find(batchKey{id: "a"}) == nil {
		t.Error("a batch is abandoned too early")
	}
	a.expire(a.due())
	if a.find(batchKey{id: "a"}) != nil || a.find(batchKey{id: "b"}) == nil || a.bytes != 5 || !a.due().Equal(start.Add(2*atomicTimeout)) {
		t.Errorf("open: %v, %d bytes, due %v", a.open, a.bytes, a.due())
	}
}

func TestBatchesOfOthersAreNotFound(t *testing.T) {
	a := &atomicBatches{open: []*atomicBatch{{batchKey: batchKey{"anna", "a"}}}}
	if a.find(batchKey{"anna", "a"}) == nil || a.find(batchKey{"bert", "a"}) != nil || a.find(batchKey{id: "a"}) != nil {
		t.Error("a batch is not found by its owner alone")
	}
}
