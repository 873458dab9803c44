package capture

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	wire "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// script plays the server for a tracker. Its tables have two integer columns.
type script struct {
	*testing.T
	*tracker
}

// newScript follows the tables t, parent and keyless of the database shop.
func newScript(t *testing.T, offsets ...connect.Offset) *script {
	s := &script{T: t}
	config, err := connect.NewConfig(Connector().Settings, map[string]string{"database.hostname": "db",
		"database.user": "u", "topic.prefix": "p", "table.sync": "true"})
	s.check(err)
	task := &connect.SourceTask{Offsets: offsets,
		Task: connect.Task{Config: config, Log: slog.New(slog.DiscardHandler), Report: func(string, string) {}}}
	o, err := newOptions(&task.Task)
	s.check(err)
	tables := &definitions{options: o, task: task, dialect: &schema.Server{Version: 80400},
		status: &reporter{task: task, at: &position{}, found: core.Findings{}}, sourceSchema: sourceSchema("mysql")}
	tables.history, err = schema.NewHistory(tables.dialect, o.Prefix, o.follows, nil)
	s.check(err)
	tables.guards, err = readGuards(o.Prefix, nil)
	s.check(err)
	s.tracker, err = newTracker(tables, core.NewEvents(o.Options, "mysql"), func(schema.Name) {})
	s.check(err)
	if offsets != nil {
		return s
	}
	s.ddl("CREATE DATABASE shop CHARACTER SET utf8mb4", "CREATE TABLE t (id int PRIMARY KEY, v int)",
		"CREATE TABLE parent (id int PRIMARY KEY, v int)", "CREATE TABLE keyless (id int, v int)")
	for _, synced := range s.synced {
		s.endReading(s.begin(synced.name.Table))
	}
	return s
}

func (s *script) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func inShop(table string) schema.Name { return schema.Name{Database: "shop", Table: table} }

func (s *script) table(name string) *syncedTable { return s.synced[inShop(name)] }

func (s *script) begin(name string) *syncedTable {
	_, shape, err := s.describeShape(s.table(name))
	s.check(err)
	s.generations.Begin(s.table(name).SyncedTable, shape, 0)
	return s.table(name)
}

func (s *script) beginCursor(name string) *syncedTable {
	s.begin(name).cursor = &cursor{close: func() {}, superseded: map[[32]byte]bool{}}
	return s.table(name)
}

func (s *script) parse(sql string) *schema.Statement {
	return s.tables.dialect.Parse(&replication.QueryEvent{Schema: []byte("shop"), Query: []byte(sql)})
}

func (s *script) ddl(statements ...string) {
	for _, sql := range statements {
		m, _ := s.tables.followDDL(s.parse(sql))
		s.takeDDL(m)
	}
}

// rows sends an event whose images have some numbers each.
func (s *script) rows(table string, kind replication.EventType, flags uint16, images ...[]uint32) {
	width := len(images[0])
	tableMap := slices.Concat(make([]byte, 8), []byte("\x04shop\x00"), []byte{byte(len(table))}, []byte(table),
		[]byte{0, byte(width)}, slices.Repeat([]byte{wire.MYSQL_TYPE_LONG}, width), []byte{0, 0xfe})
	e := &binlog.Event{Body: binary.LittleEndian.AppendUint16(make([]byte, 6), flags)}
	e.EventType = kind
	e.Body = append(append(e.Body, 2, 0, byte(width)), slices.Repeat([]byte{0xff}, len(images))...)
	for _, image := range images {
		e.Body = append(e.Body, 0)
		for _, n := range image {
			e.Body = binary.LittleEndian.AppendUint32(e.Body, n)
		}
	}
	_, err := s.admitRows(&mappedTable{event: binlog.Event{Body: tableMap}, name: inShop(table)}, e, e.Kind())
	s.check(s.contain(err))
}

func (s *script) deleteRow(table string) {
	s.rows(table, replication.DELETE_ROWS_EVENTv2, 0, []uint32{1, 1})
}

func (s *script) updateRow(table string, id, v uint32) {
	s.rows(table, replication.UPDATE_ROWS_EVENTv2, 0, []uint32{1, 1}, []uint32{id, v})
}

// cascadeFromParent gives t a foreign key that follows deletes and new IDs.
func (s *script) cascadeFromParent() *script {
	causes := []schema.Write{{Table: inShop("parent")}, {Table: inShop("parent"), Column: "id"}}
	s.check(s.takeCauses(s.table("t"), causes, nil))
	return s
}

func (s *script) restart() {
	s.adopt(&position{Sync: syncVersion}, "server", binlog.Place{File: "log.1", Pos: 9})
}

// expectCause demands that a table waits for a cause, or keeps its generation if that is empty.
func (s *script) expectCause(table, want string) {
	s.Helper()
	t := s.table(table)
	if (t.Phase == tablestatus.Waiting) != (want != "") || !strings.Contains(t.Cause, want) {
		s.Errorf("%s is %s with the cause %q, want %q", table, t.Phase, t.Cause, want)
	}
}

// runScripts takes scripts by the cause that each gives the table t.
func runScripts(t *testing.T, scripts map[string]func(*script)) {
	for cause, play := range scripts {
		t.Run(cause, func(t *testing.T) {
			s := newScript(t)
			play(s)
			s.expectCause("t", cause)
		})
	}
}

func TestStatementsThatEndAGeneration(t *testing.T) {
	for statements, cause := range map[string]string{
		"ALTER TABLE t ADD x int; ALTER TABLE t ADD y int DEFAULT 3; ALTER TABLE t DROP v": "",
		"CREATE INDEX i ON t (v); ALTER TABLE parent MODIFY v date; DROP TABLE keyless":    "",

		"RENAME TABLE t TO old, parent TO t":            "another table has taken its name",
		"ALTER TABLE t ADD x text CHARACTER SET dec8":   "dec8",
		"ALTER TABLE t ENGINE=MyISAM":                   "its partitions or its engine have changed",
		"ALTER TABLE t MODIFY v date":                   "values of v may have been converted",
		"ALTER TABLE t CHANGE v w int":                  "w is a new name",
		"ALTER TABLE t DROP v; ALTER TABLE t ADD v int": "v was replaced",
		"ALTER TABLE t ADD x int AS (v + 1) STORED":     "x was added with values",
		"ALTER TABLE t DROP PRIMARY KEY":                "its key has changed",
		"ALTER TABLE t TRUNCATE PARTITION p":            "a partition or tablespace was replaced",
		"ALTER TABLE parent TRADE ROWS WITH t":          "its DDL was not understood",
	} {
		t.Run(statements, func(t *testing.T) {
			s := newScript(t)
			s.ddl(strings.Split(statements, "; ")...)
			s.expectCause("t", cause)
		})
	}
	runScripts(t, map[string]func(*script){
		"":                         func(s *script) { s.takeTruncate(s.parse("TRUNCATE parent")) },
		"truncated":                func(s *script) { s.takeTruncate(s.parse("TRUNCATE t")) },
		"of a TRUNCATE cannot be":  func(s *script) { s.takeTruncate(&schema.Statement{}) },
		"is logged as a statement": func(s *script) { s.check(s.contain(s.takeDML(s.parse("DELETE FROM parent")))) },
		"altered while it was read": func(s *script) {
			s.beginCursor("t")
			s.ddl("ALTER TABLE t ADD x int")
		},
	})
}

func TestRowsThatEndAGeneration(t *testing.T) {
	runScripts(t, map[string]func(*script){
		"": func(s *script) {
			s.cascadeFromParent().updateRow("parent", 1, 2)
			s.rows("parent", replication.WRITE_ROWS_EVENTv2, 0, []uint32{2, 2})
			s.deleteRow("t")
			s.deleteRow("keyless")
			s.expectCause("keyless", "it has no key, and a row was updated or deleted")
		},
		"have 3 columns":         func(s *script) { s.rows("t", replication.WRITE_ROWS_EVENTv2, 0, []uint32{1, 2, 3}) },
		"cascaded from shop.par": func(s *script) { s.cascadeFromParent().deleteRow("parent") },
		"may have cascaded from": func(s *script) { s.cascadeFromParent().updateRow("parent", 2, 1) },
		"a changed foreign key": func(s *script) {
			s.ddl("ALTER TABLE t ADD FOREIGN KEY (v) REFERENCES other (id) ON DELETE CASCADE")
			s.expectCause("t", "")
			s.deleteRow("other")
		},
		"too many of its rows changed": func(s *script) {
			c := s.beginCursor("t").cursor
			for key := range uint32(supersededMax) {
				c.superseded[[32]byte{byte(key), byte(key >> 8), byte(key >> 16)}] = true
			}
			s.deleteRow("t")
			s.expectCause("t", "") // the cursor first finishes its generation
			s.endReading(s.table("t"))
		},
	})
}

func TestReadingsThatEndAGeneration(t *testing.T) {
	denied := requestFault{errors.New("it is denied")}
	runScripts(t, map[string]func(*script){
		"":                            func(s *script) { s.check(s.failTurn(s.begin("t"), errStale)) },
		"its reading was interrupted": func(s *script) { s.check(s.failTurn(s.beginCursor("t"), errStale)) },
		"it is denied":                func(s *script) { s.check(s.failTurn(s.begin("t"), denied)) },
		"is denied":                   func(s *script) { s.check(s.takeCauses(s.table("t"), nil, denied)) },
		"it was altered while it was read": func(s *script) {
			s.tables.followDDL(s.parse("ALTER TABLE t DROP PRIMARY KEY"))
			s.describeChunks(s.table("t"))
		},
	})
	s := newScript(t)
	s.check(errors.Join(s.failTurn(s.begin("t"), denied), s.failTurn(s.begin("t"), denied)))
	lost := errors.New("the server is gone")
	if !s.generations.IsHeld(s.table("t").SyncedTable) || s.failTurn(s.table("parent"), lost) != lost {
		t.Errorf("the table is %s after two faults, or an error of all tables is contained", s.table("t").Phase)
	}
}

func TestStartsThatEndAGeneration(t *testing.T) {
	readUpTo := func(s *script, server string, pos int64) {
		border, _ := json.Marshal(chunkProgress{Server: server, Seen: binlog.Place{File: "log.1", Pos: pos}})
		s.generations.Remember(s.begin("t").SyncedTable, nil, border)
		s.restart()
	}
	runScripts(t, map[string]func(*script){
		"":                            func(s *script) { readUpTo(s, "server", 9) },
		"its reading was interrupted": func(s *script) { readUpTo(s, "server", 10) },
		"was interrupted":             func(s *script) { readUpTo(s, "another server", 9) },
		"moved without table.sync":    func(s *script) { s.adopt(&position{}, "server", binlog.Place{}) },
		"its settings have changed": func(s *script) {
			s.logsCascades = true
			s.restart()
		},
	})
	newScript(t, storedTable("no object")).expectCause("t", "its offset was edited")
}

// storedTable returns the offset of t while it follows.
func storedTable(facts any) connect.Offset {
	return connect.Offset{Partition: connect.Fields{"sync": "p", "topic": "p.shop.t"}, Position: connect.Fields{
		"name": connect.Fields{"schema": "shop", "table": "t"}, "phase": "following", "generation": 1,
		"shape": connect.Fields{}, "facts": facts}}
}

func TestEachEventShowsWhetherItsCascadesAreLogged(t *testing.T) {
	const logged = 1 << 4
	for cause, prepare := range map[string]func() *script{
		"cascaded from shop.parent": func() *script { return newScript(t).cascadeFromParent() },
		"parent that cannot be read": func() *script {
			s := newScript(t)
			s.check(s.takeCauses(s.table("t"), []schema.Write{{}}, nil))
			return s
		},
		// Release 0.6.0 has stored no causes.
		"a changed foreign key": func() *script {
			return newScript(t, storedTable(connect.Fields{"logs_cascades": true}))
		},
	} {
		s := prepare()
		s.logsCascades = true
		s.rows("parent", replication.DELETE_ROWS_EVENTv2, logged, []uint32{1, 1})
		s.expectCause("t", "")
		s.deleteRow("parent")
		s.expectCause("t", cause)
	}
}
