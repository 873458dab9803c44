package tablediff

import (
	"bytes"
	"slices"
)

// The limits of a run, which is sorted in memory.
const runBytesMax, runRecordsMax = 2 << 20, 32 << 10

// sorter orders records by their bytes, so the collations of the two sides do not matter.
type sorter struct {
	runs spool
	// ends has the size of the spool after each run.
	ends []int64
	// pending has the records of the next run, and arena their bytes.
	pending [][]byte
	arena   []byte
	// cursors has the unfinished runs in the order of their next records.
	cursors []*cursor
}

func (s *sorter) add(record []byte) error {
	s.arena = append(s.arena, record...)
	s.pending = append(s.pending, s.arena[len(s.arena)-len(record):])
	if len(s.arena) < runBytesMax && len(s.pending) < runRecordsMax {
		return nil
	}
	return s.endRun()
}

func (s *sorter) endRun() error {
	slices.SortFunc(s.pending, bytes.Compare)
	for _, record := range s.pending {
		if err := s.runs.add(record); err != nil {
			return err
		}
	}
	s.ends = append(s.ends, s.runs.size())
	s.pending = s.pending[:0]
	s.arena = s.arena[:0]
	return nil
}

// sort ends the input.
func (s *sorter) sort() error {
	if err := s.endRun(); err != nil {
		return err
	}
	var start int64
	for _, end := range s.ends {
		c, err := s.runs.open(start, end)
		if err != nil {
			return err
		}
		s.insert(c)
		start = end
	}
	return nil
}

func (s *sorter) insert(c *cursor) {
	if c.record != nil {
		byRecord := func(a, b *cursor) int { return bytes.Compare(a.record, b.record) }
		at, _ := slices.BinarySearchFunc(s.cursors, c, byRecord)
		s.cursors = slices.Insert(s.cursors, at, c)
	}
}

// first returns the least record, or nil at the end.
func (s *sorter) first() []byte {
	if len(s.cursors) == 0 {
		return nil
	}
	return s.cursors[0].record
}

func (s *sorter) advance() error {
	c := s.cursors[0]
	s.cursors = slices.Delete(s.cursors, 0, 1)
	err := c.advance()
	s.insert(c)
	return err
}
