package index

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
)

// cursor is a position in subjects that are in the order of their text.
type cursor struct {
	text  string
	state Subject
	// advance moves to the next subject, at first to the first; false: there is none.
	advance func() (bool, error)
}

// sortedRow is a row of a table with eight bytes of its text. They decide most comparisons, which
// would otherwise read the row and the text from two distant places in memory.
type sortedRow struct {
	head uint64
	id   uint32
}

// sortRows returns the rows of a table in the order of their text.
func sortRows(t *table) []sortedRow {
	text := func(r sortedRow) string { return t.text(t.rows.at(r.id)) }
	rows, common := make([]sortedRow, 0, t.count), ""
	for id := range uint32(t.rows.count) {
		if t.rows.at(id).last == 0 {
			continue
		}
		r := sortedRow{id: id}
		if len(rows) == 0 {
			common = text(r)
		}
		for !strings.HasPrefix(text(r), common) {
			common = common[:len(common)-1]
		}
		rows = append(rows, r)
	}
	for i, r := range rows {
		var head [8]byte
		copy(head[:], text(r)[len(common):])
		rows[i].head = binary.BigEndian.Uint64(head[:])
	}
	slices.SortFunc(rows, func(a, b sortedRow) int {
		if a.head != b.head {
			return cmp.Compare(a.head, b.head)
		}
		return strings.Compare(text(a), text(b))
	})
	return rows
}

// tableCursor reads the subjects of a table.
func tableCursor(t *table) *cursor {
	rows := sortRows(t)
	c := &cursor{}
	c.advance = func() (bool, error) {
		if len(rows) == 0 {
			return false, nil
		}
		c.text = t.text(t.rows.at(rows[0].id))
		c.state = t.state(rows[0].id)
		rows = rows[1:]
		return true, nil
	}
	return c
}

// fileCursor reads the subjects of a file.
func fileCursor(f *sortedFile, r *pageReader) *cursor {
	c, next, rest := &cursor{}, 0, []byte(nil)
	c.advance = func() (_ bool, err error) {
		if len(rest) == 0 && next < len(f.pages) {
			rest, err = r.read(f, next)
			next++
		}
		if len(rest) == 0 {
			return false, err
		}
		var text, state []byte
		text, state, rest = cutSubject(rest)
		c.text = string(text)
		c.state = decodeSubject(state)
		return true, nil
	}
	return c
}

// mergeSorted calls do for each text in a table and in files, in order, with its newest state. The
// files are from the oldest on. The table is newer than they are, and may be nil.
func mergeSorted(newest *table, files []*sortedFile, do func(text string, s Subject) error) error {
	var cursors []*cursor
	for _, f := range files {
		r := &pageReader{}
		defer r.close()
		cursors = append(cursors, fileCursor(f, r))
	}
	if newest != nil {
		cursors = append(cursors, tableCursor(newest))
	}
	cursors, err := advanceAll(cursors, "") // where all are before their first subject
	for err == nil && len(cursors) > 0 {
		first := cursors[0]
		for _, c := range cursors[1:] {
			if c.text <= first.text {
				first = c
			}
		}
		if err := do(first.text, first.state); err != nil {
			return err
		}
		cursors, err = advanceAll(cursors, first.text)
	}
	return err
}

// advanceAll advances the cursors that are at a text, and leaves out those that end.
func advanceAll(cursors []*cursor, text string) ([]*cursor, error) {
	left := cursors[:0]
	for _, c := range cursors {
		if c.text == text {
			more, err := c.advance()
			if err != nil {
				return nil, err
			}
			if !more {
				continue
			}
		}
		left = append(left, c)
	}
	return left, nil
}
