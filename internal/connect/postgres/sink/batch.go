package sink

import (
	"io"
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// change is what a record does to a table.
type change struct {
	shape *shape
	// line is in COPY's text format, and its first keyBytes are the key.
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
	record    connect.Record
}

// statement applies changes of one shape. Unless they are inserts, each key is there once.
type statement struct {
	shape *shape
	// lines has nil for a change that a later one has replaced.
	lines      [][]byte
	count      int
	hasUpdates bool
}

// planner groups changes into few statements, which have the effect of the changes in their order.
type planner struct {
	statements []statement
	// open has the last statement of each shape.
	open map[*shape]int
	// shapes has that of the last change of each table.
	shapes map[*table]*shape
	// latest has the last place of each key.
	latest map[rowKey]int
	// places begins with an unused one, so that 0 is none.
	places []place
}

type rowKey struct {
	table *table
	key   string
}

// place is that of a change in the statements. earlier is the place before it of the same key.
type place struct{ statement, line, earlier int }

func plan(changes []change) []statement {
	p := planner{open: map[*shape]int{}, shapes: map[*table]*shape{}, places: make([]place, 1, len(changes)+1)}
	if slices.ContainsFunc(changes, func(c change) bool { return c.shape.op != opInsert }) {
		p.latest = make(map[rowKey]int, len(changes))
	}
	for i := range changes {
		p.add(&changes[i])
	}
	return p.statements
}

func (p *planner) add(c *change) {
	s := c.shape
	if s.op == opTruncate || s.op == opMove {
		p.statements = append(p.statements, statement{shape: s, lines: [][]byte{c.line}, count: 1})
		clear(p.open)
		clear(p.latest)
		return
	}
	p.separateKeys(s)
	var key rowKey
	earlier := 0
	if p.latest != nil && s.keys > 0 {
		key = rowKey{s.table, string(c.line[:c.keyBytes])}
		earlier = p.dropReplaced(s, p.latest[key])
	}
	at, isOpen := p.open[s]
	if !isOpen || s.isOrdered && at != len(p.statements)-1 || earlier != 0 && p.mustFollow(at, s, earlier) {
		at = len(p.statements)
		p.open[s] = at
		p.statements = append(p.statements, statement{shape: s})
	}
	st := &p.statements[at]
	if key.table != nil {
		p.latest[key] = len(p.places)
		p.places = append(p.places, place{at, len(st.lines), earlier})
	}
	st.lines = append(st.lines, c.line)
	st.count++
	st.hasUpdates = st.hasUpdates || c.isUpdate
}

// separateKeys closes all statements when the changes of a table go by other columns than before,
// as with inserts without a key and tombstones. It is then unknown which of them meet in one row.
func (p *planner) separateKeys(s *shape) {
	before := p.shapes[s.table]
	if before == s {
		return
	}
	p.shapes[s.table] = s
	if before != nil && !slices.Equal(before.columns[:before.keys], s.columns[:s.keys]) {
		clear(p.open)
		clear(p.latest)
	}
}

// dropReplaced drops the changes of a key that one of a shape replaces, and returns the place of
// the last that remains. In an ordered table another change may depend on the earlier one.
func (p *planner) dropReplaced(s *shape, at int) int {
	for ; at != 0; at = p.places[at].earlier {
		earlier := p.places[at]
		st := &p.statements[earlier.statement]
		isLast := earlier.statement == len(p.statements)-1 && st.shape == s
		if !s.replaces(st.shape) || s.isOrdered && !isLast {
			break
		}
		st.lines[earlier.line] = nil
		st.count--
	}
	return at
}

// mustFollow reports whether a statement is too early for a change after the one at a place.
func (p *planner) mustFollow(at int, s *shape, earlier int) bool {
	return at < p.places[earlier].statement || at == p.places[earlier].statement && s.op != opInsert
}

// Read returns the lines, once.
func (st *statement) Read(buffer []byte) (n int, err error) {
	for len(st.lines) > 0 && n < len(buffer) {
		copied := copy(buffer[n:], st.lines[0])
		n += copied
		st.lines[0] = st.lines[0][copied:]
		if len(st.lines[0]) == 0 {
			st.lines = st.lines[1:]
		}
	}
	if n == 0 {
		return 0, io.EOF
	}
	return n, nil
}
