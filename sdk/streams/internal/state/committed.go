package state

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"iter"
	"slices"
)

// Reader reads a store. Its methods panic with a Failure. The bytes that they return must not be
// changed, and those of a scan are valid for one step.
type Reader interface {
	// Get returns the value of a key, or nil.
	Get(key []byte) []byte
	// Scan returns the keys from from up to but without to, in order.
	Scan(from, to []byte) iter.Seq2[[]byte, []byte]
	// ScanBack returns the same keys from the last to the first.
	ScanBack(from, to []byte) iter.Seq2[[]byte, []byte]
}

// Write sets a key, or deletes it if Value is nil.
type Write struct{ Key, Value []byte }

// Checkpoint is how much of a topic's partition a store has.
type Checkpoint struct {
	// Topic is the topic's ID. It is zero if the store has nothing.
	Topic [16]byte
	// Offset is that of the first record that the store may lack.
	Offset int64
	// At is when the store was last known to be complete, or was empty.
	At int64
	// Last is the last record that the store has got. It is zero if there is none.
	Last Fingerprint
	// RecoveryEpoch is a link.RecoveryEpoch. Releases up to 0.4.0 ignore it, and do not store it.
	RecoveryEpoch int32
	// Cluster is the CRC-32 of the cluster's ID, or zero if that is unknown. Releases up to 0.6.0
	// ignore it, and do not store it.
	Cluster uint32
}

// Fingerprint distinguishes a record from others that a log can have at its offset.
type Fingerprint struct {
	// Next is the offset after the record.
	Next      int64
	Timestamp int64
	// Sum is the CRC-32 of its key and its value.
	Sum uint32
}

// Committed is the part of a database with one store's committed rows. Any goroutine can use it as
// a Reader. The other methods are for one goroutine.
type Committed struct {
	Name   string
	db     DB
	prefix []byte
	clock  Clock
}

// Open returns a store of a database.
func Open(db DB, name string) (*Committed, error) {
	c := &Committed{Name: name, db: db, prefix: slices.Clip(AppendPart(nil, []byte(name)))}
	stored, err := db.Get(c.full(clockKey))
	if err != nil {
		return nil, Failure{err}
	}
	c.clock, err = decodeClock(stored)
	if err != nil {
		return nil, Failure{fmt.Errorf("%w: %w", ErrDamaged, err)}
	}
	return c, nil
}

// full returns a key as the database has it.
func (c *Committed) full(key []byte) []byte { return append(c.prefix, key...) }

// Get implements Reader.
func (c *Committed) Get(key []byte) []byte {
	value, err := c.db.Get(c.full(key))
	must(err)
	return value
}

// Scan implements Reader.
func (c *Committed) Scan(from, to []byte) iter.Seq2[[]byte, []byte] { return c.scan(from, to, false) }

// ScanBack implements Reader.
func (c *Committed) ScanBack(from, to []byte) iter.Seq2[[]byte, []byte] {
	return c.scan(from, to, true)
}

func (c *Committed) scan(from, to []byte, backward bool) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) { c.each(from, to, backward, yield) }
}

// each passes the rows of a range to yield, and reports whether it has taken them all.
func (c *Committed) each(from, to []byte, backward bool, yield func(key, value []byte) bool) bool {
	if bytes.Compare(from, to) >= 0 {
		return true
	}
	bounds, split := slices.Concat(c.prefix, from, c.prefix, to), len(c.prefix)+len(from)
	it, err := c.db.Iterate(bounds[:split], bounds[split:], backward)
	must(err)
	defer func() { must(it.Close()) }()
	for it.Next() {
		if !yield(it.Key()[len(c.prefix):], it.Value()) {
			return false
		}
	}
	return true
}

// Clock returns the store's times.
func (c *Committed) Clock() Clock { return c.clock }

func checkpointKey(partition int32) []byte {
	return binary.BigEndian.AppendUint32([]byte{areaOwn, 'c'}, uint32(partition))
}

// Checkpoint returns how much of a partition the store has.
func (c *Committed) Checkpoint(partition int32) (at Checkpoint, err error) {
	stored, err := c.db.Get(c.full(checkpointKey(partition)))
	if err == nil && stored != nil {
		padded := slices.Concat(stored, make([]byte, 8)) // it may lack RecoveryEpoch and Cluster
		if _, short := binary.Decode(padded, binary.BigEndian, &at); short != nil {
			err = fmt.Errorf("%w: %w", ErrDamaged, short)
		}
	}
	if err != nil {
		return at, Failure{err}
	}
	return at, nil
}

// Apply stores committed writes together with the checkpoint that they lead to.
func (c *Committed) Apply(writes []Write, partition int32, at Checkpoint) error {
	batch := c.db.NewBatch()
	clock := c.clock
	full := slices.Clone(c.prefix)
	for _, w := range writes {
		if !isValid(w.Key) {
			return fmt.Errorf("the changelog of the store %s has the key %.40q, which no stream application writes", c.Name, w.Key)
		}
		full = append(full[:len(c.prefix)], w.Key...)
		if w.Value == nil {
			batch.Delete(full)
		} else {
			batch.Set(full, w.Value)
		}
		if w.Key[0] != areaOwn {
			continue
		}
		next, err := decodeClock(w.Value)
		if err != nil {
			return fmt.Errorf("the changelog of the store %s: %w", c.Name, err)
		}
		if next.Floor > clock.Floor {
			batch.DeleteRange(c.full(timedKey(clock.Floor)), c.full(timedKey(next.Floor)))
		}
		clock = next
	}
	encoded, _ := binary.Append(nil, binary.BigEndian, at) // it has a fixed size
	batch.Set(c.full(checkpointKey(partition)), encoded)
	if err := batch.Commit(); err != nil {
		return Failure{err}
	}
	c.clock = clock
	return nil
}

// isValid reports whether a key can be in a changelog.
func isValid(key []byte) bool {
	switch {
	case len(key) == 0 || key[0] > Index:
		return false
	case key[0] == areaOwn:
		return bytes.Equal(key, clockKey)
	case key[0] == Timed || key[0] == EventAgenda || key[0] == WallAgenda:
		return len(key) > TimeSize
	}
	return true
}

// Clear deletes all rows and checkpoints.
func (c *Committed) Clear() error {
	batch := c.db.NewBatch()
	batch.DeleteRange(c.prefix, After(c.prefix))
	if err := batch.Commit(); err != nil {
		return Failure{err}
	}
	c.clock = newClock
	return nil
}
