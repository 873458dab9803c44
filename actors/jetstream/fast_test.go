package jetstream

import "testing"

// A duplicate in a fast batch does not acknowledge the messages before it, and its old sequence
// does not become that of the batch.
func TestDuplicatesInFastBatches(t *testing.T) {
	b := &fastBatch{batchKey: batchKey{id: "b"}, last: 3, pending: 3, interval: 10}
	s := &Stream{writer: writer{fast: fastBatches{open: map[batchKey]*fastBatch{b.batchKey: b}}}}
	s.fastStored(nil, &publish{fast: b, number: 1}, 100)
	s.fastInStream(nil, &publish{fast: b, number: 3}, 7)
	if b.stored != 1 || b.sequence != 100 {
		t.Errorf("%d messages are stored, up to sequence %d", b.stored, b.sequence)
	}
}
