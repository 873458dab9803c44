package capture

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// scriptCase has the steps before a table's first reading, those after it, and the state after a
// last survey.
type scriptCase struct {
	prepare, steps func(*script)
	want           string
}

func runScripts(t *testing.T, cases map[string]scriptCase) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			s := newScript(t)
			if c.prepare != nil {
				c.prepare(s)
			}
			s.follow()
			c.steps(s)
			s.survey()
			s.expect(c.want)
		})
	}
}

func withPartition(s *script) { s.addPartition("p") }

func withLabels(s *script) { s.t.Columns[1].Labels = "1,1," }

func withVirtualColumn(s *script) { s.t.Columns[1].Generated = "v" }

// columnScripts has migrations that the stream does not show.
func columnScripts() map[string]scriptCase {
	return map[string]scriptCase{
		"added":   {nil, func(s *script) { s.addColumn("b") }, "following"},
		"default": {nil, func(s *script) { s.addColumn("b").Missing = "{x}" }, "following"},
		"dropped": {nil, func(s *script) { s.dropColumn(1) }, "following"},
		"varchar": {nil, func(s *script) { s.alter().Type = pgtype.VarcharOID }, "following"},
		"labeled": {withLabels, func(s *script) { s.t.Columns[1].Labels += "2," }, "following"},

		"renamed":   {nil, func(s *script) { s.alter().Name = "b" }, "waiting: b is a new name"},
		"retyped":   {nil, func(s *script) { s.alter().Type = pgtype.Int4OID }, "waiting: a has another type"},
		"composite": {nil, func(s *script) { s.t.Columns[1].Fields = "x" }, "waiting: a has another type"},
		"relabeled": {withLabels, func(s *script) { s.t.Columns[1].Labels = "1,2," }, "waiting: a has a renamed label"},
		"virtual":   {withVirtualColumn, func(s *script) { s.alter() }, "waiting: a is virtual, and was altered"},
		"generated": {nil, func(s *script) { s.addColumn("b").Generated = "s" }, "waiting: b was added with values"},
		"replaced": {nil, func(s *script) {
			s.dropColumn(1)
			s.addColumn("a")
		}, "waiting: a was replaced"},
		"passing": {nil, func(s *script) {
			s.addColumn("b")
			s.dropColumn(2)
		}, "waiting: a column was added and dropped again"},
		"uneven": {withPartition, func(s *script) {
			s.addPartition("q")
			for _, p := range s.catalog {
				p.Columns = append(p.Columns, catalogColumn{Name: "b", Missing: "{" + p.Name + "}"})
			}
		}, "waiting: b was added with values"},
	}
}

func TestGenerationsAfterAlteredColumns(t *testing.T) { runScripts(t, columnScripts()) }

// TestGenerationsAfterAlteredColumnsWhileStopped has only the facts of the offsets.
func TestGenerationsAfterAlteredColumnsWhileStopped(t *testing.T) {
	cases := columnScripts()
	for name, c := range cases {
		cases[name] = scriptCase{c.prepare, func(s *script) {
			s.restart()
			c.steps(s)
		}, c.want}
	}
	runScripts(t, cases)
}

func TestGenerationsAfterAlteredTables(t *testing.T) {
	const gone = "waiting: a partition was detached or dropped"
	runScripts(t, map[string]scriptCase{
		"reindexed": {nil, func(s *script) { s.t.Key.File++ }, "following"},
		"rewritten": {nil, func(s *script) { s.t.File++ }, "waiting: it was rewritten or truncated"},
		"recreated": {nil, func(s *script) { s.t.OID++ }, "waiting: another table has taken its name"},
		"rejoined":  {nil, func(s *script) { s.t.Member++ }, "waiting: it has left the publication"},
		"rekeyed":   {nil, func(s *script) { s.t.Key.keyIndex = keyIndex{2, 2} }, "waiting: its key has changed"},
		"deferred":  {nil, func(s *script) { s.t.Key.IsDeferred = true }, "waiting: its key has changed"},
		"unkeyed":   {nil, (*script).dropKey, "waiting: its key has changed"},
		"renamed": {nil, func(s *script) { s.t.Name = "u" },
			"dropped: it has left the source or the lists, and its copy stays as it is"},

		"grown":      {withPartition, func(s *script) { s.addPartition("q") }, "following"},
		"expired":    {withPartition, func(s *script) { s.catalog = s.catalog[:1] }, gone},
		"reattached": {withPartition, func(s *script) { s.catalog[1].Link = "2" }, gone},
		"attached": {withPartition, func(s *script) { s.filled[s.addPartition("q").OID] = true },
			"waiting: its new partition public.q has rows"},
		"written before it is published": {withPartition, func(s *script) {
			q := s.addPartition("q")
			q.Member = 0
			s.survey()
			s.expect("following")
			q.Member = 1
			s.filled[q.OID] = true
		}, "waiting: its new partition public.q has rows"},
		"logged again": {nil, func(s *script) {
			s.t.IsLogged = false
			s.survey()
			s.expect(`stopped: it is unlogged: run ALTER TABLE "public"."t" SET LOGGED, or leave the table out`)
			s.t.IsLogged = true
		}, "waiting"},
	})
}

func TestGenerationsAfterRestarts(t *testing.T) {
	const exclusion = "column.exclude.list=public.t.a"
	runScripts(t, map[string]scriptCase{
		"unchanged": {nil, func(s *script) { s.restart() }, "following"},
		"excluded":  {nil, func(s *script) { s.restart(exclusion) }, "waiting: a is excluded now"},
		"allowed": {func(s *script) { s.restart(exclusion) }, func(s *script) { s.restart() },
			"waiting: a was left out so far"},
		"masked": {nil, func(s *script) { s.restart("column.mask.with.1.chars=public.t.a") },
			"waiting: its masks have changed"},
		"no facts": {nil, func(s *script) {
			s.table().Facts = nil
			s.restart()
		}, "waiting: its offset is incomplete"},
	})
}

func TestGenerationsAfterChanges(t *testing.T) {
	const lacksKey = "waiting: it has changed, and its replica identity or a partition's lacks a part of its key"
	const badText = "waiting: a change has had a text that is not UTF-8"
	write := func(kind byte, before, after string) func(*script) {
		return func(s *script) { s.write(kind, before, after)() }
	}
	untranslated := func(s *script) { s.isUntranslated = true }
	runScripts(t, map[string]scriptCase{
		"insert":   {nil, write('I', "", "1 é"), "following after [][1 é]"},
		"update":   {nil, write('U', "", "1 x"), "following after [1 x][1 x]"},
		"delete":   {nil, write('D', "1 n", ""), "following after [1 n][]"},
		"toasted":  {nil, write('U', "1 n", "2 u"), "following after [1 n][2 u] by lookup"},
		"computed": {withVirtualColumn, write('I', "", "1"), "following after [][1 n] by lookup"},
		"appended": {(*script).dropKey, write('I', "", "1 x"), "following after [][1 x]"},
		"ascii":    {untranslated, write('I', "", "1 x"), "following after [][1 x]"},
		"excluded bad byte": {func(s *script) { s.restart("column.exclude.list=public.t.a") },
			write('D', "1 \xe9", ""), "following after [1 \xe9][]"},

		"truncate":     {nil, write('T', "", ""), "waiting: it was truncated"},
		"keyless":      {(*script).dropKey, write('D', "1 x", ""), "waiting: it has changed, and has no key"},
		"other index":  {func(s *script) { s.t.Identity = "i" }, write('U', "", "1 x"), lacksKey},
		"toasted key":  {nil, write('U', "", "u x"), "waiting: a change has lacked a part of the key"},
		"bad byte":     {nil, write('I', "", "1 \xe9"), badText},
		"untranslated": {untranslated, write('I', "", "1 é"), badText},

		"older than a column": {nil, func(s *script) {
			stream := s.write('I', "", "1 x")
			s.addColumn("b").Missing = "{y}"
			stream()
		}, "following after [][1 x y]"},
		"under a passing name": {nil, func(s *script) {
			s.alter().Name = "b"
			stream := s.write('I', "", "1 x")
			s.alter().Name = "a"
			stream()
		}, "waiting: it was written while it had other columns"},
		"after an unseen rename": {nil, func(s *script) {
			s.alter().Name = "b"
			s.write('I', "", "1 x")()
			s.expect("waiting: b is a new name")
		}, "waiting: b is a new name"},
	})
}

// TestGenerationsWithinReadings has scripts that begin before the first reading.
func TestGenerationsWithinReadings(t *testing.T) {
	for name, steps := range map[string]func(*script){
		"the snapshot has seen a change": func(s *script) {
			stream := s.write('I', "", "1 x")
			s.lsn++
			s.begin()
			stream()
			s.expect("reading")
		},
		"a keyless table finishes before it is read again": func(s *script) {
			s.dropKey()
			s.begin()
			s.write('D', "1 x", "")()
			s.write('I', "", "2 x")()
			s.expect("reading")
			s.finish()
			s.expect("waiting: it has changed, and has no key")
		},
		"a cursor has the old columns": func(s *script) {
			s.dropKey()
			s.begin()
			s.hasCursor = true
			s.addColumn("b")
			s.survey()
			s.expect("waiting: it was altered while it was read")
		},
		"a reading continues until the server restarts": func(s *script) {
			s.begin()
			s.restart()
			s.survey()
			s.expect("reading")
			s.restart()
			s.serverStart = "later"
			s.survey()
			s.expect("waiting: its reading was interrupted")
		},
		"a cursor ends with its task": func(s *script) {
			s.dropKey()
			s.begin()
			s.restart()
			s.survey()
			s.expect("waiting: its reading was interrupted")
		},
		"a survey retries a bad row only after a migration": func(s *script) {
			s.begin()
			t := s.table().table
			t.columns[1].Codec.Decode = func(string) (any, bool) { return errors.New("bad"), false }
			s.events.Add(&t.Table, "r", nil, parseRow("1 x"), s.events.NewStruct(t.Source))
			s.survey()
			if !s.sync.IsHeld(s.table().SyncedTable) {
				s.Errorf("the table is %s", s.state())
			}
			s.dropColumn(1)
			s.survey()
			s.expect("waiting")
		},
		"an unpublished table is not read": func(s *script) {
			s.t.Member = 0
			s.survey()
			if f, _ := s.nextReading(s.lsn, s.now); f != nil {
				s.Error("the table is read")
			}
		},
	} {
		t.Run(name, func(t *testing.T) { steps(newScript(t)) })
	}
}

func TestGenerationsAfterFailedQueries(t *testing.T) {
	failure := errors.New("no such file")
	runScripts(t, map[string]scriptCase{
		"briefly locked": {nil, func(s *script) { s.noteLockedLookup(s.table(), time.Second) }, "following"},
		"locked": {nil, func(s *script) { s.noteLockedLookup(s.table(), 3*time.Second) },
			"waiting: it was locked when its changed rows had to be read"},
		"migrated": {nil, func(s *script) {
			tried := s.table().entry
			s.addColumn("b")
			s.survey()
			s.stopUnreadable(s.table(), tried, failure)
		}, "following"},
		"unreadable": {nil, func(s *script) {
			s.stopUnreadable(s.table(), s.table().entry, failure)
			s.survey()
			s.expect("stopped: it cannot be read: no such file")
			s.dropColumn(1)
			s.survey()
		}, "waiting"},
	})
}

func TestGenerationsAfterGaps(t *testing.T) {
	d := &database{options: plainOptions(t), identity: "here"}
	for want, change := range map[string]func(*position, *slot){
		"":                           func(*position, *slot) {},
		"not stored with table.sync": func(p *position, _ *slot) { p.Sync.Revision = "" },
		"publication was changed":    func(p *position, _ *slot) { p.Sync.Revision = "0" },
		"another database":           func(p *position, _ *slot) { p.Database = "there" },
		"has other changes":          func(p *position, _ *slot) { p.History.IsBroken = true },
		"is gone":                    func(_ *position, s *slot) { s.exists = false },
		"has been invalidated":       func(_ *position, s *slot) { s.isLost = true },
		"ahead of the offset":        func(_ *position, s *slot) { s.confirmed++ },
		"log ends at":                func(_ *position, s *slot) { s.end-- },
	} {
		at := position{LSN: 100, Database: "here", Sync: syncPosition{Revision: "1"}}
		state := slot{exists: true, confirmed: 100, end: 100}
		change(&at, &state)
		if gap := d.syncGap(&at, state, "1"); !strings.Contains(gap, want) || (want == "" && gap != "") {
			t.Errorf("the gap is %q, want %q", gap, want)
		}
	}
	states := map[string]bool{"22P03": true, "54000": true, "XX000": true, "57P01": false, "53200": false}
	for state, isGap := range states {
		failure := &pgconn.PgError{Code: state}
		if gap := describeUndecodable(&decodingError{failure, 1}); (gap != "") != isGap {
			t.Errorf("%s gives the gap %q", state, gap)
		}
		if gap := describeUndecodable(failure); gap != "" {
			t.Errorf("%s gives the gap %q for a query", state, gap)
		}
	}
	runScripts(t, map[string]scriptCase{"gap": {nil, func(s *script) { s.outdateAll("a gap") }, "waiting: a gap"}})
}
