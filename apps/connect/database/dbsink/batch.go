package dbsink

import (
	"io"
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// change is what a record does to a table.
type change struct {
	shape *Shape
	// line is in the database's format, and its first keyBytes are the key.
	line     []byte
	keyBytes int
	// isUpdate is set if the row probably exists.
	isUpdate bool
	// isCreate is set if the row may be missing, though the change lacks values.
	isCreate bool
	// isCaptured is set for a change event, also a flattened one.
	isCaptured bool
	// isPartial is set if another change of the same record follows.
	isPartial bool
	// record is the first of its block if from is set.
	record *connect.Record
	from   blockPlace
}

// Statement applies changes of one shape. Each key is there once, except in inserts and with
// TakesRepeats.
type Statement struct {
	Shape *Shape
	// Lines has nil for a change that a later one has replaced.
	Lines      [][]byte
	Count      int
	HasUpdates bool
}

// planner groups changes into few statements, which have the effect of the changes in their order.
type planner struct {
	statements []Statement
	// open has the last statement of each shape.
	open map[*Shape]int
	// shapes has that of the last change of each table.
	shapes map[*Table]*Shape
	// latest has the last place of each key.
	latest map[rowKey]int
	// places begins with an unused one, so that 0 is none.
	places []place
}

type rowKey struct {
	table *Table
	key   string
}

// place is that of a change in the statements. earlier is the place before it of the same key.
type place struct{ statement, line, earlier int }

func plan(changes []change) []Statement {
	p := planner{open: map[*Shape]int{}, shapes: map[*Table]*Shape{}, places: make([]place, 1, len(changes)+1)}
	if slices.ContainsFunc(changes, func(c change) bool { return c.shape.Op != OpInsert }) {
		p.latest = make(map[rowKey]int, len(changes))
	}
	for i := range changes {
		p.add(&changes[i])
	}
	return p.statements
}

func (p *planner) add(c *change) {
	s := c.shape
	if s.Op == OpTruncate || s.Op == OpMove {
		p.statements = append(p.statements, Statement{Shape: s, Lines: [][]byte{c.line}, Count: 1})
		clear(p.open)
		clear(p.latest)
		return
	}
	p.separateKeys(s)
	var key rowKey
	earlier := 0
	if p.latest != nil && s.Keys > 0 {
		key = rowKey{s.Table, string(c.line[:c.keyBytes])}
		earlier = p.dropReplaced(s, p.latest[key])
	}
	at, isOpen := p.open[s]
	if !isOpen || (s.IsOrdered && at != len(p.statements)-1) || (earlier != 0 && p.mustFollow(at, s, earlier)) {
		at = len(p.statements)
		p.open[s] = at
		p.statements = append(p.statements, Statement{Shape: s})
	}
	st := &p.statements[at]
	if key.table != nil {
		p.latest[key] = len(p.places)
		p.places = append(p.places, place{at, len(st.Lines), earlier})
	}
	st.Lines = append(st.Lines, c.line)
	st.Count++
	st.HasUpdates = st.HasUpdates || c.isUpdate
}

// separateKeys closes all statements when the changes of a table go by other columns than before,
// as with inserts without a key and tombstones. It is then unknown which of them meet in one row.
func (p *planner) separateKeys(s *Shape) {
	before := p.shapes[s.Table]
	if before == s {
		return
	}
	p.shapes[s.Table] = s
	if before != nil && !slices.Equal(before.Names[:before.Keys], s.Names[:s.Keys]) {
		clear(p.open)
		clear(p.latest)
	}
}

// dropReplaced drops the changes of a key that one of a shape replaces, and returns the place of
// the last that remains. In an ordered table another change may depend on the earlier one.
func (p *planner) dropReplaced(s *Shape, at int) int {
	for ; at != 0; at = p.places[at].earlier {
		earlier := p.places[at]
		st := &p.statements[earlier.statement]
		isLast := earlier.statement == len(p.statements)-1 && st.Shape == s
		if !s.replaces(st.Shape) || (s.IsOrdered && !isLast) {
			break
		}
		st.Lines[earlier.line] = nil
		st.Count--
	}
	return at
}

// mustFollow reports whether a statement is too early for a change after the one at a place.
func (p *planner) mustFollow(at int, s *Shape, earlier int) bool {
	last := p.places[earlier].statement
	return at < last || (at == last && s.Op != OpInsert && !s.TakesRepeats)
}

// Read returns the lines, once.
func (st *Statement) Read(buffer []byte) (n int, err error) {
	for len(st.Lines) > 0 && n < len(buffer) {
		copied := copy(buffer[n:], st.Lines[0])
		n += copied
		st.Lines[0] = st.Lines[0][copied:]
		if len(st.Lines[0]) == 0 {
			st.Lines = st.Lines[1:]
		}
	}
	if n == 0 {
		return 0, io.EOF
	}
	return n, nil
}

// replaces reports whether a change of this shape makes an earlier one of the same key needless.
func (s *Shape) replaces(earlier *Shape) bool {
	if s.KeepsAll {
		return false
	}
	if s == earlier {
		return s.Op != OpInsert
	}
	if s.Op == OpDelete {
		return true
	}
	return s.Op == OpUpsert && (earlier.Op == OpUpsert || earlier.Op == OpPatch) &&
		!slices.ContainsFunc(earlier.Names, func(name string) bool { return !slices.Contains(s.Names, name) })
}
