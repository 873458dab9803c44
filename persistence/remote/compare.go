package remote

import (
	"bytes"
	"encoding/binary"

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
	e, err := readOwnEntry(store, name)
	if err != nil {
		n, _ := ParseName(name)
		return nil, ReadError(err, name, n.Base, n.Base+1)
	}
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

// readOwnEntry reads the entry that an object has for itself, without a pointer to it.
func readOwnEntry(store logview.Store, name string) (Entry, error) {
	stat, err := store.Stat(name)
	if err != nil {
		return Entry{}, err
	}
	end := stat.Size - trailerBytes
	trailer, err := readSection(store, logview.Section{Object: name, Position: end, Length: trailerBytes}, trailerBytes, nil)
	if err != nil {
		return Entry{}, err
	}
	length := int64(binary.BigEndian.Uint32(trailer[8:]))
	s := logview.Section{Object: name, Position: end - length, Length: length}
	data, err := readSection(store, s, maxManifestBytes, nil)
	if err != nil {
		return Entry{}, err
	}
	s.CRC = checksum(data) // the index's checksum then shows whether the entry is right
	m, err := decodeEntries(s, data)
	if err != nil {
		return Entry{}, ErrMalformed
	}
	own := m.Entries[len(m.Entries)-1]
	if own.IsPage() || own.Section.Object != name {
		return Entry{}, ErrMalformed
	}
	return own, nil
}
