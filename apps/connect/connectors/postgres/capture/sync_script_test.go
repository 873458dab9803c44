package capture

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgtype"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// script gives [generations] the catalog, the stream and the time that a server would.
type script struct {
	*testing.T
	generations
	events *core.Events
	at     position
	now    time.Time
	// lsn is the end of the log, and xid the latest transaction.
	lsn pglogrepl.LSN
	xid uint32

	// t is the table that the script is about. It is the first in catalog.
	t       *catalogTable
	catalog []*catalogTable
	// filled has the partitions that have rows.
	filled    map[uint32]bool
	hasCursor bool
	// taken has the changes that a generation has taken.
	taken []string
}

// newScript has the published table t (id PRIMARY KEY, a), which no survey has seen yet.
func newScript(t *testing.T) *script {
	o := plainOptions(t, "table.sync.pause.ms=0")
	events := core.NewEvents(o.Options, "postgresql")
	synced, err := core.NewSync(&connect.SourceTask{}, events, tablesync.Postgres)
	if err != nil {
		t.Fatal(err)
	}
	s := &script{T: t, generations: newGenerations(o, synced), events: events, now: time.Unix(1, 0),
		lsn: 100, xid: 10, filled: map[uint32]bool{}}
	s.t = s.create("t")
	return s
}

func (s *script) create(name string) *catalogTable {
	oid := uint32(firstUserOID + len(s.catalog))
	t := &catalogTable{syncPart: syncPart{OID: oid, File: oid, Member: oid}, Schema: "public", Name: name, Kind: "r",
		Identity: "d", IdentityIndex: &tableIndex{}, IsLogged: true, IsOwned: true, IsReadable: true,
		Key:     syncKey{keyIndex{OID: 1, File: 1}, []int{1}, true, false},
		Columns: []catalogColumn{textColumn("id"), textColumn("a")}}
	s.catalog = append(s.catalog, t)
	return t
}

func textColumn(name string) catalogColumn {
	return catalogColumn{Name: name, Type: pgtype.TextOID, Modifier: -1, Length: -1, Version: "1"}
}

func (s *script) addColumn(name string) *catalogColumn {
	s.t.Columns = append(s.t.Columns, textColumn(name))
	return &s.t.Columns[len(s.t.Columns)-1]
}

// alter returns the column a with a new version.
func (s *script) alter() *catalogColumn {
	s.t.Columns[1].Version += "0"
	return &s.t.Columns[1]
}

func (s *script) dropColumn(place int) {
	s.t.Columns[place] = catalogColumn{IsDropped: true, Length: -1, Version: "2"}
}

func (s *script) addPartition(name string) *catalogTable {
	s.t.Kind = "p"
	p := s.create(name)
	p.Parent = s.t.OID
	p.Link = "1"
	return p
}

func (s *script) dropKey() {
	s.t.Key = syncKey{}
	s.t.IdentityIndex = nil
	s.t.Identity = "f"
}

// restart keeps only what the offsets have.
func (s *script) restart(settings ...string) {
	s.generations = newGenerations(plainOptions(s.T, settings...), s.sync)
}

func (s *script) survey() {
	var all []*catalogTable
	for _, t := range s.catalog {
		all = append(all, &catalogTable{text: string(encodeState(t))})
	}
	all, err := parseCatalog(all)
	if err != nil {
		s.Fatal(err)
	}
	s.lsn += 10
	for _, r := range s.noteCatalog(all, s.at.updateGuards(s.options, all), horizon{next: s.xid + 1}) {
		s.examine(r)
		s.reconcile(r, s.lsn)
	}
}

// examine stands in for [database.examine]. All columns are texts.
func (s *script) examine(r *review) {
	r.refusal = s.options.syncObstacle(r.entry)
	r.hasCursor = s.hasCursor
	for i, p := range r.newParts {
		r.newParts[i].isEmpty = !s.filled[p.entry.OID]
	}
	var columns []column
	for i, c := range r.entry.Columns {
		if !c.IsDropped {
			columns = append(columns, column{Column: core.Column{Name: c.Name, Codec: core.TextCodec("")},
				number: i + 1, isGenerated: c.Generated != ""})
		}
	}
	r.table = bareTable(r.entry.Schema, r.entry.Name, columns)
	r.table.Source = sourceSchema()
	for i, c := range columns {
		if s.options.AllowsColumn([]string{r.entry.String()}, c.Name) {
			r.table.Fields = append(r.table.Fields, i)
		}
		if slices.Contains(r.entry.Key.Columns, c.number) {
			r.table.Key = append(r.table.Key, i)
		}
	}
	err := s.options.Seal(&r.table.Table)
	if err == nil {
		r.shape, err = r.table.SyncShape(func(int) string { return "text" })
	}
	if err != nil {
		s.Fatal(err)
	}
}

func (s *script) table() *followed { return s.followed[s.sync.Table("public", "t")] }

// begin surveys the catalog, and begins the reading of t.
func (s *script) begin() {
	s.Helper()
	s.survey()
	if f, isComplete := s.nextReading(s.lsn, s.now); f != s.table() || isComplete {
		s.Fatalf("the table is not due, but %s", s.state())
	}
	s.beginReading(s.table(), s.lsn, 0)
}

// finish ends the reading once the stream has passed it.
func (s *script) finish() {
	s.Helper()
	s.table().border.End = s.lsn
	if f, _ := s.nextReading(s.lsn-1, s.now); f != nil {
		s.Fatal("the reading ends before the stream has passed it")
	}
	f, isComplete := s.nextReading(s.lsn, s.now)
	if !isComplete {
		s.Fatal("the reading does not end")
	}
	s.endReading(f)
}

func (s *script) follow() {
	s.Helper()
	s.begin()
	s.finish()
}

// write commits a change to t, and returns the function that streams it. A row has its cells
// between blanks, as [formatRow] prints them.
func (s *script) write(kind byte, before, after string) (stream func()) {
	s.xid++
	s.lsn += 10
	t := &transaction{id: s.xid, commit: s.lsn}
	c := &change{kind: kind, table: s.t.OID, before: parseRow(before), after: parseRow(after)}
	if kind == 'T' {
		c = &change{kind: kind, truncated: []uint32{s.t.OID}}
	}
	d := description{&pglogrepl.RelationMessage{RelationID: s.t.OID}}
	for i, c := range s.t.Columns {
		sent := &pglogrepl.RelationMessageColumn{Name: c.Name, DataType: c.Type}
		if s.t.Identity == "f" || (s.t.Identity == "d" && i == 0) || (s.t.Identity == "i" && i == 1) {
			sent.Flags = 1
		}
		if !c.IsDropped && c.Generated == "" {
			d.Columns = append(d.Columns, sent)
		}
	}
	return func() {
		s.noteDescription(d)
		if s.unverified(t, c) != nil {
			s.survey()
		}
		if rows := s.judgeChange(t, c); rows.table != nil {
			text := formatRow(rows.before) + formatRow(rows.after)
			if rows.needsLookup {
				text += " by lookup"
			}
			s.taken = append(s.taken, text)
		}
	}
}

func parseRow(text string) (row []cell) {
	for field := range strings.FieldsSeq(text) {
		c := textCell(field)
		if field == "n" || field == "u" {
			c = cell{Kind: field[0]}
		}
		row = append(row, c)
	}
	return row
}

// state returns the phase of t, its cause unless it is followed, and the changes that it has taken.
func (s *script) state() string {
	t := s.sync.Table("public", "t")
	state := string(t.Phase)
	if t.Cause != "" && t.Phase != tablestatus.Following {
		state += ": " + t.Cause
	}
	if s.taken != nil {
		state += fmt.Sprint(" after ", strings.Join(s.taken, ", "))
	}
	return state
}

func (s *script) expect(want string) {
	s.Helper()
	if got := s.state(); got != want {
		s.Errorf("got  %s\nwant %s", got, want)
	}
}
