//go:build integration

package dbsink_test

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func double(f float64) connect.Data { return typed(connect.TypeFloat64, "", f) }

func (db database) wantMeanings(want ...string) {
	db.Helper()
	got := db.rows("SELECT v FROM t ORDER BY id")
	if !slices.EqualFunc(got, want, func(a, b string) bool { return meaning(a) == meaning(b) }) {
		db.Errorf("got %q, want %q", got, want)
	}
}

func (k *task) wantStatus(want string) {
	k.db.Helper()
	if got := fmt.Sprint(k.status); got != "map["+want+"]" {
		k.db.Errorf("the status is %s, want %s", got, want)
	}
}

// followAdvice has a value refused, runs the statements of the refusal, and writes the value again.
func (k *task) followAdvice(value connect.Data) {
	k.db.Helper()
	k.write(value, "run ALTER")
	advice := fmt.Sprint(k.rejected[k.next-1])
	for _, match := range regexp.MustCompile(`(ALTER TABLE.*?)(;|, and|$)`).FindAllStringSubmatch(advice, -1) {
		k.db.run(match[1])
	}
	k.write(value, "")
}

func testRetypedFloats(db database) {
	for _, c := range []struct {
		column, old, kept string
		value             edge
	}{
		{"float4", "12345.67", db.either("12345.67", "12345.669921875"), is(decimal("19.99"), "19.99")},
		{"float4", "12345.67", "12345.669921875", is(double(19.99), "19.99")},
		{"float4", "1.5", "1.5", is(decimal("1234567.125"), "1234567.125")},
		{"float4", "1.5", "1.5", is(long(123456790), "123456790")},
		{"float8", "0.30000000000000004", "0.30000000000000004", is(decimal("19.99"), "19.99")},
	} {
		db.create(c.column)
		db.run("INSERT INTO t VALUES (1, " + c.old + ")")
		k := db.open("t", evolves)
		k.write(event(2, c.value.Data), "")
		k.wantStatus("widened:1")
		db.wantMeanings(c.kept, c.value.texts[0])
	}
}

func testKeptFloats(db database) {
	db.create("float4")
	k := db.open("t")
	for i, value := range []connect.Data{decimal("19.99"), double(0.1)} {
		db.open("t").wantLoss(row(i, value), "round.values=true")
		db.open("t", "round.values=true").write(row(i, value), "")
	}
	k.write(row(2, decimal("1.50")), "")
	k.write(row(3, bare("0.1")), "")

	// The column cannot become a decimal.
	db.run("DELETE FROM t", "INSERT INTO t VALUES (1, 1e-35)", "CREATE VIEW u AS SELECT v FROM t")
	defer db.run("DROP VIEW u")
	db.open("t", evolves).wantLoss(row(2, decimal("19.99")), "t.v: its column rounds it")
	k = db.open("t", evolves, "accept.loss=t.v")
	k.write(row(2, decimal("19.99")), "")
	k.write(row(3, decimal("1234567.89")), "would be rounded")
	db.wantMeanings("1e-35", "19.99")
}

func testAdviceKeepsRows(db database) {
	for _, c := range []struct {
		column, old string
		value       edge
	}{
		{"float4", "123456.5", is(decimal("1234567.89"), "1234567.89")},
		{"float4", "123456.5", is(connect.String("007"), "007")}, {"float4", "1.5", is(long(1<<24+1), "16777217")},
		{"float8", "0.30000000000000004", is(decimal("12345678901234567.89"), "12345678901234567.89")},
		{"bigint", "9007199254740993", is(double(0.5), "0.5")}, {"decimal(5,4)", "1.2345", is(long(10), "10")},
		{"decimal(5,4)", "1.2345", is(decimal("10.25"), "10.25")},
	} {
		db.create(c.column)
		db.run("INSERT INTO t VALUES (1, " + c.old + ")")
		db.open("t").followAdvice(event(2, c.value.Data))
		db.wantMeanings(c.old, c.value.texts[0])
	}
}

func testRetypedToText(db database) {
	// A case has a column, a text that the column gives back, and a text that it would change.
	cases := [][3]string{{"int", "7", "1e3"}, {db.either("numeric", "decimal(65,2)"), "1.10", db.either("1e1", "1.5")},
		{db.either("timestamp", "datetime(6)"), "2024-01-02 03:04:05.000001", "2024-01-03"}}
	if !db.isPostgres && db.rows("SELECT version() LIKE '%MariaDB%'")[0] == "0" {
		cases = append(cases, [3]string{"json", "12.5", "12.50"})
	}
	for _, c := range cases {
		db.create(c[0])
		k := db.open("t", evolves)
		k.write(event(1, connect.String(c[1])), "")
		k.followAdvice(event(2, connect.String(c[2])))
		k.wantStatus("")
		db.want("SELECT v FROM t ORDER BY id", c[1], c[2])
	}
	// The source may send its decimals as strings.
	for column, setting := range map[string]string{"decimal(10,2)": evolves, "decimal(65,2)": "auto.evolve=false"} {
		db.create(column)
		db.open("t", setting).wantLoss(event(1, connect.String("1.5")), "decimal.handling.mode=string")
		db.open("t", setting, "decimal.handling.mode=string").write(event(1, connect.String("1.5")), "")
		db.want("SELECT v FROM t", "1.50")
	}
}

// testRetypedBytes has a source whose column was binary and no longer is, and then the reverse.
func testRetypedBytes(db database) {
	binary := db.either("bytea", "longblob")
	for _, value := range []connect.Data{long(42), double(1.5), decimal("1.50"), typed(connect.TypeBoolean, "", true),
		typed(connect.TypeInt32, connect.DateName, int32(1)), object("", "x", long(1))} {
		db.create(binary)
		k := db.open("t", evolves)
		k.write(event(1, connect.Bytes([]byte("42"))), "")
		k.write(event(2, value), "would change the value")
		k.wantStatus("")
		db.want("SELECT id FROM t", "1")
	}
	for _, c := range []struct {
		column, setting string
		value           connect.Data
	}{
		{binary, "widen.columns=false", long(42)}, {binary, confluent, long(42)},
		{"text", evolves, connect.Bytes([]byte("42"))}, {"bigint", evolves, connect.Bytes([]byte("42"))},
	} {
		db.create(c.column)
		db.open("t", evolves, c.setting).wantLoss(event(1, c.value), "its column is binary")
		db.open("t", evolves, c.setting, "accept.loss=t.v").write(event(1, c.value), "")
		db.want("SELECT id FROM t WHERE v = '42'", "1")
	}
}
