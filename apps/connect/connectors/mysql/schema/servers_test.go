//go:build integration

package schema

import (
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/servers"
)

// follower applies a server's binlog to a history.
type follower struct {
	t       *testing.T
	db      *servers.MySQLConn
	query   Query
	history *History
	log     *os.File
	parser  *replication.BinlogParser
	// maps are the table maps of the last catchUp.
	maps []*replication.TableMapEvent
}

func follow(t *testing.T, m *servers.MySQL) *follower {
	m.Connect(t, "").Run("DROP DATABASE IF EXISTS shop", "FLUSH BINARY LOGS")
	address := mysql.Server{Host: mysql.Value{Text: "127.0.0.1"}, Port: mysql.Value{Text: m.Port},
		User: mysql.Value{Text: "root"}}
	conn, err := address.Connect(t.Context())
	must(t, err)
	t.Cleanup(conn.Close)
	f := &follower{t: t, db: m.CreateDatabase(t, "shop"), query: On(t.Context(), conn),
		parser: replication.NewBinlogParser()}
	server, err := ReadServer(f.query)
	must(t, err)
	f.history = restored(t, server, nil)
	logs, _ := filepath.Glob(m.Dir + "/binlog.0*[0-9]")
	f.log, err = os.Open(slices.Max(logs))
	must(t, err)
	t.Cleanup(func() { f.log.Close() })
	_, err = f.log.Seek(4, io.SeekStart)
	must(t, err)
	f.parser.SetRowsEventDecodeFunc(func(*replication.RowsEvent, []byte) error { return nil })
	return f
}

func (f *follower) catchUp() (changes []Change) {
	f.maps = nil
	must(f.t, f.parser.ParseReader(f.log, func(e *replication.BinlogEvent) error {
		switch e := e.Event.(type) {
		case *replication.QueryEvent:
			changes = append(changes, f.history.Apply(f.history.server.Parse(e))...)
		case *replication.TableMapEvent:
			f.maps = append(f.maps, e)
		}
		return nil
	}))
	return changes
}

// verify compares the tables that a statement has changed with the catalog and with a table map.
func (f *follower) verify(statement string) {
	f.t.Helper()
	server := f.history.server
	for _, c := range f.catchUp() {
		want, err := server.ReadTable(f.query, c.Name)
		must(f.t, err)
		got := f.history.Table(c.Name)
		if got != nil && got.Unknown == errUncertainConversion.Error() {
			f.history.Put(want)
			continue
		}
		if a, b := outline(got), outline(want); !slices.Equal(a, b) {
			f.t.Errorf("after %s\nonly the history has %q\nonly the catalog has %q", statement, only(a, b), only(b, a))
			must(f.t, f.history.Load(f.query))
			return
		}
		if got == nil {
			continue
		}
		table := mysql.Quote(c.Name.Database, c.Name.Table)
		if _, err := f.db.Execute("INSERT IGNORE INTO " + table + " () VALUES ()"); err == nil && !got.IsSequence {
			f.db.Run("DELETE FROM " + table)
		}
		f.catchUp()
		for _, e := range f.maps {
			t := f.history.Table(Name{string(e.Schema), string(e.Table)})
			if matched, err := server.Match(t, e); matched != t {
				f.t.Errorf("after %s\nthe table map has %q: %v", statement, only(outline(matched), outline(t)), err)
			}
		}
	}
}

func only(lines, others []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return slices.Contains(others, line) })
}

// outline leaves out what the catalog does not keep: spellings, former names, and display widths.
func outline(t *Table) []string {
	if t == nil {
		return nil
	}
	var columns, indexes []string
	for i, c := range t.Columns {
		c.Declared = Declared{}
		c.Inputs = t.InputsOf(&c)
		c.FormerNames = nil
		if c.Default != nil {
			c.Default = &Default{Kind: c.Default.Kind, Text: c.Default.Text}
		}
		if strings.HasSuffix(c.Type, "int") {
			c.Length = 0
		}
		columns = append(columns, strings.ReplaceAll(asJSON([]any{i, c}), `"`, ""))
	}
	for _, x := range t.Indexes {
		if x.IsUnique {
			indexes = append(indexes, asJSON(x))
		}
	}
	slices.Sort(indexes)
	rest := *t
	rest.Columns = nil
	rest.FormerNames = nil
	rest.Indexes = nil
	if t.PrimaryKey() == nil && len(indexes) > 1 { // the server reorders them, and a key must stay
		rest.Key = nil
	}
	return slices.Concat(columns, indexes, []string{t.Name.String(), asJSON(rest)})
}

func TestDDLGivesTheDefinitionsOfTheCatalog(t *testing.T) {
	for name, start := range map[string]func(*testing.T) *servers.MySQL{
		"MySQL":   func(t *testing.T) *servers.MySQL { return servers.StartMySQL(t) },
		"MariaDB": func(t *testing.T) *servers.MySQL { return servers.StartMariaDB(t, "--lower-case-table-names=1") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := start(t)
			t.Run("migrations", func(t *testing.T) { follow(t, m).runMigrations() })
			t.Run("client character sets", func(t *testing.T) { follow(t, m).runEncoded() })
			t.Run("unlogged DDL", func(t *testing.T) { follow(t, m).runUnlogged() })
			t.Run("generated", func(t *testing.T) {
				for seed := range long.Sample(t, uint64(9), 1) {
					follow(t, m).runGenerated(seed)
				}
			})
		})
	}
}

func (f *follower) runMigrations() {
	other := "/* MariaDB */"
	if f.history.server.IsMariaDB {
		other = "/* MySQL */"
	}
	for _, statement := range migrations(f.t) {
		if !strings.HasPrefix(statement, other) {
			f.db.Run(statement)
			f.verify(statement)
		}
	}
	loaded := restored(f.t, f.history.server, nil)
	must(f.t, loaded.Load(f.query))
	isSame := func(a, b *Table) bool { return slices.Equal(outline(a), outline(b)) }
	if !slices.EqualFunc(loaded.Tables(), f.history.Tables(), isSame) {
		f.t.Errorf("the catalog has %s\nand the history %s", describe(loaded), describe(f.history))
	}
}

func (f *follower) runEncoded() {
	for charset, word := range map[string]string{"latin1": "caf\xe9", "cp1251": "\xe4\xee\xec", "sjis": "\x95\x5c"} {
		statement := strings.ReplaceAll("CREATE TABLE `%` (`%` enum('%', 'b') DEFAULT '%')", "%", word)
		f.db.Run("SET NAMES "+charset, statement, "SET NAMES utf8mb4")
		f.verify(statement)
	}
	equal(f.t, describe(f.history), "café(café) дом(дом) 表(表)")
}

func (f *follower) runUnlogged() {
	server, name := f.history.server, Name{"shop", "t"}
	f.db.Run("CREATE TABLE t (id int PRIMARY KEY, paid bool DEFAULT 1)", "SET sql_log_bin = 0",
		`ALTER TABLE t ADD (a char(99), b blob, c decimal(9,2) unsigned, d point, e enum('é') CHARSET latin1, f bit(11))`,
		"SET sql_log_bin = 1", "INSERT INTO t (id) VALUES (1)", "SET GLOBAL binlog_row_metadata = FULL",
		"INSERT INTO t (id) VALUES (2)")
	f.catchUp()
	if _, err := server.Match(f.history.Table(name), f.maps[0]); err == nil {
		f.t.Error("a map without names fits an outdated definition")
	}
	got, err := server.Match(f.history.Table(name), f.maps[1])
	must(f.t, err)
	want, err := server.ReadTable(f.query, name)
	must(f.t, err)
	equal(f.t, asJSON(outline(got)), asJSON(outline(want)))
	equal(f.t, got.Columns[1].IsBoolean(), true)
}

func (f *follower) runGenerated(seed uint64) {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 70)), isMariaDB: f.history.server.IsMariaDB}
	f.db.Run("SET GLOBAL binlog_row_metadata = " + []string{"FULL", "MINIMAL", "DEFAULT"}[seed%3])
	const tries = 150
	accepted := 0
	for range tries {
		statement := g.statement(f.history)
		if _, err := f.db.Execute(statement); err == nil {
			accepted++
			f.verify(statement)
		}
	}
	f.t.Logf("seed %d: %d statements", seed, accepted)
	if accepted < tries/3 {
		f.t.Error("the server refuses too many statements")
	}
}
