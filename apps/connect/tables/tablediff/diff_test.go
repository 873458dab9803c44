//go:build integration

package tablediff

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tables/tableaddress"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/stored"
	"github.com/troupe-broker/troupe/tests/servers"
)

func TestDiff(t *testing.T) {
	postgres, mysql := inPostgres(servers.StartPostgres(t)), inMySQL(servers.StartMySQL(t))
	for name, test := range map[string]func(t *testing.T, from, to *database){
		"report": testReport, "names": testNames, "many": testManyRows, "migration": testMigration, "locks": testLocks,
	} {
		t.Run(name+"/postgres", func(t *testing.T) { test(t, postgres(t), mysql(t)) })
		t.Run(name+"/mysql", func(t *testing.T) { test(t, mysql(t), postgres(t)) })
	}
	t.Run("rights", func(t *testing.T) { testRights(t, postgres(t), mysql(t)) })
	t.Run("partitions", func(t *testing.T) { testPartitions(t, postgres(t), postgres(t)) })
	t.Run("inheritance", func(t *testing.T) { testInheritance(t, postgres(t), postgres(t)) })
	t.Run("manual", func(t *testing.T) { testManual(t, postgres(t), mysql(t)) })
}

func testManual(t *testing.T, from, to *database) {
	const orders = "CREATE TABLE orders (id int PRIMARY KEY, item text)"
	from.run(orders, "INSERT INTO orders VALUES (1, 'tea'), (2, 'milk'), (3, 'rice')")
	to.run(orders, "INSERT INTO orders VALUES (1, 'tea'), (2, 'Milk')")
	page, err := os.ReadFile("../../../../docs/connect/table-diff.md")
	must(t, err)
	expect(t, strings.Split(strings.Split(string(page), "```text")[1], "```")[0], from.url, to.url)
}

func testReport(t *testing.T, from, to *database) {
	expect(t, "no table to compare", from.url, to.url)
	from.run("CREATE TABLE a (v text, id varchar(9) PRIMARY KEY, old int)", "CREATE TABLE b (v text)",
		"INSERT INTO a (id, v) VALUES ('a', ''), ('b', 'x'), ('c', 'x')", "CREATE TABLE c (v int)",
		"INSERT INTO b VALUES ('x'), ('x'), ('x'), (NULL)")
	to.run(`CREATE TABLE a ("ID" varchar(9), v text, added int)`, "CREATE TABLE b (v text)",
		`INSERT INTO a ("ID", v) VALUES ('a', NULL), ('B', 'x'), ('c', 'x'), ('c', 'x')`,
		"INSERT INTO b VALUES ('x'), (NULL), (NULL), ('é''')")
	for _, wait := range []string{"--wait=0", "--wait=200ms"} {
		expect(t, `.a: differs, 3 rows in the source and 4 in the target missing columns: old extra columns: added
			different columns: v in 1 row 1 missing row id="b" 2 extra rows id="B" id="c"
			1 different row id="a" v: "" in the source, NULL in the target`, from.url, to.url, wait)
		expect(t, `2 missing rows v="x" (2 times) 2 extra rows v="é'" v=NULL`, from.url, to.url, wait)
	}
	expect(t, "no table c 3 tables: 0 equal, 2 different, 1 missing the tables differ", from.url, to.url)
	expect(t, `"d" matches no table`, from.url, to.url, "--tables=a,d")
	expect(t, "no table to compare", from.url, to.url, "--exclude=*")
	expect(t, "no column to compare", from.url, to.url, "--tables=b", "--ignore-columns=*")
	expect(t, "the same database", from.url, from.url)
	expect(t, "with itself", from.url, from.url, "--target-name={table}")
}

func testNames(t *testing.T, from, to *database) {
	const odd = "a.`'\"\"?\x1b\u009b"
	from.run(`CREATE TABLE "`+odd+`" ("`+odd+`" int PRIMARY KEY, v text)`, `INSERT INTO "`+odd+"\" VALUES (1, '\x1b')")
	to.run(`CREATE TABLE "x_`+odd+`" ("`+odd+`" int, v text, __op text)`, `INSERT INTO "x_`+odd+`" VALUES (1, '', '')`)
	args := []string{from.url, to.url, "--target-name=x_{table}", "--wait=100ms"}
	expect(t, "1 table: 1 equal <nil>", append(args, "--ignore-columns=__*,a*.v")...)
	for _, flag := range []string{"--json", "--json=false"} {
		if out, err := diff(t, append(args, flag)...); err != ErrDiffers || strings.ContainsAny(out, "\x1b\u009b") {
			t.Errorf("%q", out)
		}
	}
}

func testManyRows(t *testing.T, from, to *database) {
	for _, d := range []*database{from, to} {
		d.run("CREATE TABLE a (k varchar(9), n int, v int, PRIMARY KEY (k, n))",
			"INSERT INTO a SELECT substr('aBé', 1 + n % 3, 1), n, n FROM "+numbers(5))
	}
	expect(t, "equal, 100,000 rows", from.url, to.url)
	to.run("DELETE FROM a WHERE n < 20000", "UPDATE a SET v = 0 WHERE n >= 70000")
	r := reportOf(t, from.url, to.url, "--wait=100ms", "--samples=3")
	if a := r.Tables[0]; a.Missing.Count != 20000 || a.Different.Count != 30000 || a.Extra.Count != 0 ||
		len(a.Missing.Samples) != 3 {
		t.Error(r)
	}
}

func testMigration(t *testing.T, from, to *database) {
	from.run("CREATE TABLE a (id int PRIMARY KEY, v int)", "INSERT INTO a VALUES (1, 1)")
	done := make(chan string, 1)
	go func() {
		out, _ := diff(t, from.url, to.url, "--wait=1m")
		done <- out
	}()
	for i, statement := range []string{"CREATE TABLE a (id int, v int)", "ALTER TABLE a RENAME COLUMN v TO w",
		"INSERT INTO a VALUES (1, 1)", "ALTER TABLE a RENAME TO b", "CREATE TABLE b AS SELECT id, v w FROM a"} {
		time.Sleep(300 * time.Millisecond)
		[]*database{to, from}[i%2].run(statement)
	}
	if out := <-done; !strings.Contains(out, ".b: equal, 1 row") || !strings.HasSuffix(out, "<nil>") {
		t.Error(out)
	}
}

// testLocks alters a table during its reading. The last rows are read only after that has ended.
func testLocks(t *testing.T, from, to *database) {
	from.run("CREATE TABLE a (id int PRIMARY KEY, v text)", "INSERT INTO a SELECT n, repeat('x', 500) FROM "+numbers(5))
	pair, err := new(tableaddress.Flags).Parse(from.url, to.url)
	must(t, err)
	reader, err := openDatabase(t.Context(), pair.Source)
	must(t, err)
	defer reader.Close()
	table, err := reader.Describe(t.Context(), stored.Name{Table: "a"})
	must(t, err)
	rows, altered := 0, make(chan error, 1)
	must(t, reader.Scan(t.Context(), stored.Scan{Table: table, Columns: []int{0, 1}, Visit: func([][]byte) error {
		rows++
		switch rows {
		case 1:
			go func() { altered <- from.exec("ALTER TABLE a ADD w int") }()
			time.Sleep(2 * time.Second)
		case 50_001:
			select {
			case err := <-altered:
				return err
			case <-time.After(30 * time.Second):
				return os.ErrDeadlineExceeded
			}
		}
		return nil
	}}))
	if rows != 100_000 {
		t.Errorf("%d rows were read", rows)
	}
}

func testRights(t *testing.T, postgres, mysql *database) {
	postgres.run("CREATE TABLE a (id int)", "INSERT INTO a VALUES (1)", "CREATE USER reader PASSWORD 'hush'",
		"GRANT SELECT ON a TO reader", "ALTER TABLE a ENABLE ROW LEVEL SECURITY")
	mysql.run("CREATE TABLE a (id int, v int)", "CREATE USER reader IDENTIFIED BY 'p@s/s?#'",
		"GRANT SELECT (id) ON a TO reader")
	as := func(login string, d *database) string {
		return strings.Split(d.url, "//")[0] + "//" + login + d.url[strings.Index(d.url, "@"):]
	}
	expect(t, "row-level security 1 table: 0 equal, 1 failed 1 table could not be compared",
		as("reader:hush", postgres), mysql.url)
	expect(t, "SELECT command denied", as("reader:p@s/s?#", mysql)+"?ssl-mode=required", postgres.url)
}

func testPartitions(t *testing.T, from, to *database) {
	from.run(`CREATE TABLE a (id uuid PRIMARY KEY, n int, g int GENERATED ALWAYS AS (n) STORED) PARTITION BY LIST (id);
		CREATE TABLE a1 PARTITION OF a DEFAULT; INSERT INTO a VALUES (md5('')::uuid, 1);
		CREATE TABLE b (id int); CREATE TABLE c () INHERITS (b); INSERT INTO c VALUES (1)`)
	to.run("CREATE TABLE a AS SELECT md5('')::uuid id, 1.0 n; CREATE TABLE b AS SELECT 1 id; CREATE VIEW c AS TABLE b")
	expect(t, `public.a: equal, 1 row generated columns that are not copied: g public.b: equal, 1 row
		public.c: equal, 1 row 3 tables: 3 equal`, from.url, to.url)
	to.run("UPDATE a SET n = 2")
	expect(t, "n: 1 in the source, 2 in the target", from.url, to.url, "--wait=100ms")
}

// testInheritance has a key that the parent and its heir both use.
func testInheritance(t *testing.T, from, to *database) {
	for _, d := range []*database{from, to} {
		d.run("CREATE TABLE a (id int PRIMARY KEY, v int)", "INSERT INTO a VALUES (1, 1)")
	}
	from.run("CREATE TABLE heir (more int) INHERITS (a)", "INSERT INTO heir VALUES (1, 2, 3)")
	expect(t, "differs, 2 rows in the source and 1 in the target", from.url, to.url, "--tables=a", "--wait=0")
	to.run("ALTER TABLE a DROP CONSTRAINT a_pkey", "INSERT INTO a VALUES (1, 2)")
	expect(t, "equal, 2 rows", from.url, to.url, "--tables=a")
}

func TestDiffWithJavasIcebergDeletes(t *testing.T) {
	from := inPostgres(servers.StartPostgres(t))(t).run("CREATE TABLE a (id int PRIMARY KEY, v text)",
		"INSERT INTO a VALUES (1, 'new'), (3, 'old')")
	lake := servers.StartIceberg(t, nil)
	lake.Create(t, "public.a", `{"type":"struct","fields":[{"id":1,"name":"id","required":true,"type":"long"},
		{"id":2,"name":"v","required":false,"type":"string"}]}`, "", nil)
	row := func(id int, v string) string { return fmt.Sprintf(`{"id":%d,"v":%q}`, id, v) }
	lake.Append(t, "public.a", row(1, "old"), row(2, "old"), row(3, "old"))
	lake.DeleteByEquality(t, "public.a", "id", 1)
	lake.Append(t, "public.a", row(1, "new"))
	url := lake.URL + "?warehouse=" + lake.Warehouse
	expect(t, "3 in the target 1 extra row id=2 1 table", from.url, url)
	lake.DeleteByEquality(t, "public.a", "id", 2)
	expect(t, "equal, 2 rows", from.url, url, "--ignore-columns=id")
	expect(t, "has no table other.a", from.url, url+"&namespace=other")
}

// TestDiffWithUnvalidatedNotNull has rows that the unique index does not tell apart.
func TestDiffWithUnvalidatedNotNull(t *testing.T) {
	postgres := inPostgres(servers.StartPostgres18(t))
	from, to := postgres(t), postgres(t)
	for _, d := range []*database{from, to} {
		d.run("CREATE TABLE a (n int UNIQUE, v int)", "INSERT INTO a VALUES (1, 1), (NULL, 2), (NULL, 3)")
	}
	from.run("ALTER TABLE a ADD CONSTRAINT has_n NOT NULL n NOT VALID")
	expect(t, "equal, 3 rows", from.url, to.url)
	to.run("UPDATE a SET v = 4 WHERE v = 3")
	expect(t, "1 missing row n=NULL v=3", from.url, to.url, "--wait=0")
}
