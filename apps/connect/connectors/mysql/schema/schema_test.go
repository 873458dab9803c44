package schema

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T comparable](t testing.TB, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}

func asJSON(value any) string {
	text, _ := json.Marshal(value)
	return string(text)
}

func migrations(t testing.TB) []string {
	text, err := os.ReadFile("testdata/migrations.sql")
	must(t, err)
	return strings.Split(string(text), "\n\n")
}

// restored returns a history of the databases shop*, from offsets that have been stored.
func restored(t testing.TB, s *Server, offsets []connect.Offset) *History {
	t.Helper()
	var stored []connect.Offset
	decoder := json.NewDecoder(strings.NewReader(asJSON(offsets)))
	decoder.UseNumber()
	must(t, decoder.Decode(&stored))
	h, err := NewHistory(s, "p", func(database string) bool { return strings.HasPrefix(database, "shop") }, stored)
	must(t, err)
	return h
}

func someServer() *Server { return &Server{Version: 80400, charset: "utf8mb4"} }

func parsed(s *Server, text string) *Statement {
	return s.Parse(&replication.QueryEvent{Schema: []byte("shop"), Query: []byte(text)})
}

// after returns the history of statements between semicolons.
func after(t testing.TB, s *Server, script string) *History {
	h := restored(t, s, nil)
	for text := range strings.SplitSeq("CREATE DATABASE shop;"+script, ";") {
		h.Apply(parsed(s, text))
	}
	return h
}

// describe lists the tables, with a star after each column of a key. Unknown ones have no columns.
func describe(h *History) string {
	var tables []string
	for _, t := range h.Tables() {
		var columns []string
		for _, c := range t.Columns {
			if hasFold(t.Key, c.Name) {
				c.Name += "*"
			}
			columns = append(columns, c.Name)
		}
		tables = append(tables, t.Name.Table+"("+strings.Join(columns, ",")+")")
	}
	return strings.Join(tables, " ")
}

func TestStatementsAreClassified(t *testing.T) {
	for _, c := range []struct {
		kind         Kind
		tables, text string
	}{
		{KindAccount, "[]", "CREATE USER a IDENTIFIED WITH 'x' AS 'hunter2'"},
		{KindAccount, "[]", "/* c */ grant all on *.* to a identified by 'hunter2'"},
		{KindAccount, "[]", "SET STATEMENT max_statement_time=60 FOR SET PASSWORD FOR a='hunter2'"},
		{KindAccount, "[]", "CREATE DEFINER=a@b PROCEDURE p() ALTER USER a IDENTIFIED WITH x AS 'hunter2'"},
		{KindTable, "[shop.t]", "CREATE TABLE t (a int) ENGINE=FEDERATED CONNECTION='mysql://a:hunter2@h/d/t'"},
		{KindTable, "[shop.a x.b]", "ALTER TABLE a EXCHANGE PARTITION p WITH TABLE x.b"},
		{KindObject, "[]", "CREATE ALGORITHM=UNDEFINED DEFINER=a@b VIEW v AS SELECT 1"},
		{KindOther, "[]", "DROP /*!40005 TEMPORARY */ TABLE IF EXISTS t"},
		{KindOther, "[]", "ANALYZE TABLE t"},
		{KindOther, "[]", "# Dummy event"},
		{KindTransaction, "[]", "XA COMMIT X'61',X'',1"},
		{KindTruncate, "[x.t]", "truncate x.t"},
		{KindDML, "[mysql.rds_heartbeat2]", "INSERT INTO mysql.rds_heartbeat2(id, value) values (1,'hunter2')"},
		{KindDML, "[percona.checksums]", "REPLACE INTO `percona`.`checksums` SELECT 1 FROM t"},
		{KindDML, "[shop.a shop.b x.c]", "UPDATE IGNORE (a, b y) JOIN x.c ON (f(1, 2)) SET q = 1, r = 2"},
		{KindDML, "[shop.a shop.b]", "WITH w AS (SELECT 1) DELETE y FROM a JOIN b AS y WHERE 1"},
		{KindDML, "[shop.t]", "LOAD DATA LOCAL INFILE 'f' IGNORE INTO TABLE `t`"},
		{KindDML, "[shop.t]", "CREATE TABLE t (a int) SELECT 1 AS b"},
		{KindDML, "[]", "SELECT `shop`.`f`()"},
	} {
		s := parsed(someServer(), c.text)
		if s.Kind != c.kind || fmt.Sprint(s.Tables) != c.tables || strings.Contains(s.Text, "hunter2") {
			t.Errorf("%s: %+v", c.text, s)
		}
	}
}

func TestDDLChangesOnlyItsTables(t *testing.T) {
	for script, want := range map[string]string{
		"ALTER TABLE a ADD z hyperloglog":                      "a() b(y)",
		"ALTER TABLE a SHUFFLE COLUMNS; RENAME TABLE a TO c":   "b(y) c()",
		"ALTER TABLE a DROP missing; ALTER TABLE a ADD z int":  "a() b(y)",
		"ALTER TABLE a ADD x int":                              "a() b(y)",
		"ALTER TABLE a ?; DROP TABLE a; CREATE TABLE a LIKE b": "a(y) b(y)",
		"RENAME TABLE a TO other.a, other.c TO c":              "b(y) c()",
		"ALTER TABLE other.a ?":                                "a(x*) b(y)",
		"ALTER TABLE ?":                                        "a() b()",
		"ALTER TABLE a ADD z int NOT NULL UNIQUE FIRST":        "a(z,x*) b(y)",
		"ALTER TABLE a ADD z int PRIMARY KEY":                  "a(x,z*) b(y)",
		"DROP INDEX x ON a":                                    "a(x) b(y)",
		"DROP DATABASE shop":                                   "",
	} {
		h := after(t, someServer(), "CREATE TABLE a (x int UNIQUE); CREATE TABLE b (y int);"+script)
		equal(t, script+": "+describe(h), script+": "+want)
	}
}

func TestFormerNamesSurviveLaterDDL(t *testing.T) {
	h := after(t, someServer(), `CREATE TABLE a (id int, x int); ALTER TABLE a CHANGE x y int FIRST, RENAME b;
		ALTER TABLE b RENAME COLUMN y TO z; ALTER TABLE b MODIFY z text; CREATE TABLE c LIKE b; ALTER TABLE c ?`)
	for _, table := range restored(t, h.server, h.Offsets()).Tables() {
		want := map[string]string{"b": "[shop.a] [x y]", "c": "[shop.a shop.b] [x y]"}[table.Name.Table]
		equal(t, fmt.Sprint(table.FormerNames, table.Columns[0].FormerNames), want)
	}
}

func TestStoredFormStays(t *testing.T) {
	s := someServer()
	s.FoldsNames = true
	h := after(t, s, "CREATE TABLE T (a bool KEY DEFAULT 1)")
	offsets := h.Offsets()
	equal(t, asJSON(offsets[1]), `{"partition":{"database":"shop","server":"p","table":"t"},"offset":{"definition":{`+
		`"columns":[{"name":"a","type":"tinyint","length":1,"default":{"text":"1"},"declared":{"name":"BOOL"}}],`+
		`"key":["a"],"indexes":[{"name":"PRIMARY","columns":["a"],"unique":true}],"charset":"utf8mb4",`+
		`"spelling":{"Database":"shop","Table":"T"}},"version":1}}`)
	equal(t, describe(restored(t, s, offsets)), "T(a*)")
	h.Apply(parsed(s, "DROP TABLE t"))
	equal(t, asJSON(h.Offsets()), `[{"partition":{"database":"shop","server":"p","table":"t"},"offset":null}]`)
	for _, position := range []connect.Fields{{"version": 2}, {"version": 1, "definition": "x"}, {"version": 1}} {
		if CheckOffset(connect.Offset{Partition: offsets[1].Partition, Position: position}) == nil {
			t.Errorf("%v is accepted", position)
		}
	}
}

func TestHugeStatementsEnd(t *testing.T) {
	for _, repeated := range []string{"(", "ADD b int,", "/*!", "ADD b enum('a',", "'"} {
		h := after(t, someServer(), "CREATE TABLE a (x int); ALTER TABLE a "+strings.Repeat(repeated, 100000)+"?")
		equal(t, describe(h), "a()")
	}
}

// FuzzStatement holds that any statement leaves definitions that survive a restart.
func FuzzStatement(f *testing.F) {
	const start = "CREATE TABLE t0 (c0 int KEY, c1 text, c2 set('a') UNIQUE); CREATE TABLE jobs LIKE t0"
	for _, text := range migrations(f) {
		f.Add(text, []byte{}, true)
	}
	g := &generator{Rand: rand.New(rand.NewPCG(1, 2)), isMariaDB: true}
	for range 50 {
		f.Add(g.statement(after(f, someServer(), start)), []byte{statusDatabases, 1, 'a', 0, 16, 0}, false)
	}
	changeSchema := ChangeSchema()
	f.Fuzz(func(t *testing.T, text string, status []byte, isMariaDB bool) {
		s := someServer()
		s.IsMariaDB = isMariaDB
		h := after(t, s, start)
		statement := s.Parse(&replication.QueryEvent{Schema: []byte("shop"), Query: []byte(text), StatusVars: status})
		for _, c := range h.Apply(statement) {
			c.Struct(changeSchema, true)
			equal(t, statement.Names(c.Name), true)
		}
		equal(t, describe(restored(t, s, h.Offsets())), describe(h))
	})
}

func TestARepeatedBooleanCanStayANumber(t *testing.T) {
	for keepsNumbers, want := range map[bool]string{false: "true true true true ", true: "false false true true "} {
		s := someServer()
		h := after(t, s, "CREATE TABLE t (a tinyint(1), b tinyint(1), c boolean, d text)")
		h.KeepsNumbers = keepsNumbers
		h.Apply(parsed(s, "ALTER TABLE t MODIFY a boolean NOT NULL, CHANGE b e bool FIRST, MODIFY c bool, MODIFY d bool"))
		var got string
		for _, c := range h.Table(Name{Database: "shop", Table: "t"}).Columns {
			got += fmt.Sprint(c.IsBoolean(), " ")
		}
		equal(t, got, want)
	}
}
