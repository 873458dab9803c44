package remote

import (
	"bytes"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// Relation is how an object that no tier refers to relates to a tier.
type Relation int

const (
	// Duplicate means that the tier has the object's records, as after an upload that was repeated.
	Duplicate Relation = iota + 1
	// Ahead means that the object ends after the tier, so it cannot be compared yet.
	Ahead
	// Diverged means that the tier has other records at the object's offsets.
	Diverged
)

// Compare compares an object that begins within a tier with that tier. The last batch decides: logs
// that share a batch, with its offset, leader epoch and timestamps, share all before it.
func Compare(store logview.Store, name string, t *logview.Tier) (Relation, error) {
	last, err := readLastBatch(store, name)
	if err != nil {
		return 0, err
	}
	if last.NextOffset() > t.End {
		return Ahead, nil
	}
	relation := Diverged
	err = Scan(store, t, last.BaseOffset(), func(batches []byte) error {
		if bytes.HasPrefix(batches, last) {
			relation = Duplicate
		}
		return errStop
	})
	if err != errStop {
		return Diverged, err
	}
	return relation, nil
}

func readLastBatch(store logview.Store, name string) (record.Batch, error) {
	m, _, err := readTail(store, name)
	if err != nil {
		return nil, err
	}
	e := m.last()
	x, err := ReadIndex(store, e)
	if err != nil {
		return nil, err
	}
	block, err := ReadBlocks(store, x.Blocks[len(x.Blocks)-1:], nil)
	if err != nil {
		return nil, err
	}
	last, _, _ := Cut(block, e.Next-1, e.Next, len(block), true)
	return last, nil
}
