//go:build integration

package dbsink_test

import (
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const evolves = "auto.evolve=true"

func testWidening(db database) {
	instant := is(typed(connect.TypeInt64, cdc.MicroTimestampName, int64(1)), "1970-01-01 00:00:00.000001")
	story := strings.Repeat("é", 1000)
	for _, c := range []struct {
		column, old string
		value       edge
	}{
		{"smallint", "-32768", is(long(32768), "32768")}, {"int", "7", is(long(1<<31), "2147483648")},
		{"int", "7", is(bare("2147483648"), "2147483648")},
		{"bigint", "9223372036854775807", is(typed(connect.TypeFloat64, "", 0.5), "0.5")},
		{"decimal(65,2)", "1.25", is(decimal("0.0001"), "0.0001")},
		{"decimal(4,2)", "99.99", is(decimal("100"), "100")},
		{"varchar(2)", "a ", is(connect.String("ab "), "ab ")}, {"varchar(2)", "a", is(connect.String(story), story)},
		{"date", "2024-02-29", instant}, {db.either("timestamp(3)", "datetime(3)"), "2024-02-29 10:00:00.5", instant},
		{"time(0)", "10:00:00", is(typed(connect.TypeInt64, cdc.MicroTimeName, int64(1)), "00:00:00.000001")},
	} {
		db.create(c.column)
		db.run("INSERT INTO t VALUES (1, '" + c.old + "')")
		db.open("t").write(event(2, c.value.Data), "ALTER TABLE")
		k := db.open("t", evolves)
		k.write(event(2, c.value.Data), "")
		got := db.rows("SELECT v FROM t ORDER BY id")
		if len(got) != 2 || meaning(got[0]) != meaning(c.old) || !c.value.equals(got[1], "text") ||
			k.status["widened"] != "1" {
			db.Errorf("%s has %.50q, with the status %v", c.column, got, k.status)
		}
	}
}

func testWideningKeepsTheDefinition(db database) {
	collation := db.either(`"C"`, "latin1_bin")
	db.create("varchar(2) COLLATE " + collation + " NOT NULL DEFAULT 'x,' UNIQUE")
	k := db.open("t", evolves, "insert.mode=upsert", "pk.mode=record_value", "pk.fields=id")
	db.must(k.put(row(1, connect.String("a"))))
	db.must(k.put(row(1<<30, connect.String("b"))))
	k.write(object("", "id v", long(1<<40), connect.String("abc")), "")
	k.write(row(1, connect.String("abcd")), "")
	db.run("INSERT INTO t (id) VALUES (2)")
	db.want("SELECT * FROM t ORDER BY id", "1|abcd", "2|x,", "1073741824|b", "1099511627776|abc")
	db.want("SELECT collation_name, is_nullable FROM information_schema.columns WHERE table_name = 't' AND column_name = 'v'",
		strings.Trim(collation, `"`)+"|NO")
}

// testWideningByTwoTasks has a task that wants a bigint after another task has stored a fraction.
func testWideningByTwoTasks(db database) {
	db.create("int")
	late := db.open("t", evolves)
	db.must(late.put(row(1, long(1))))
	db.open("t", evolves).write(row(2, decimal("2.5")), "")
	late.write(row(3, long(1<<40)), "")
	db.want("SELECT sum(v) FROM t", "1099511627779.5")
}

func testRefusedWidening(db database) {
	const refusal = `the column "v"`
	for column, value := range map[string]connect.Data{
		"int": row(1, connect.String("v1.5")), "float(24)": row(1, bare("0.123456789")),
		"decimal(4,2)": event(1, bare("1.255")), "date": row(1, connect.String("2024-02-29 10:00:00")),
	} {
		db.create(column)
		k := db.open("t", evolves)
		k.write(value, refusal)
		if len(k.status) > 0 {
			db.Errorf("%s has the status %v", column, k.status)
		}
	}
	db.create("int UNIQUE")
	db.open("t", evolves, confluent).write(row(1, long(1<<40)), refusal)
	db.run(db.either("CREATE VIEW u AS TABLE t", "CREATE TABLE u (v int, FOREIGN KEY (v) REFERENCES t (v))"))
	k := db.open("t", evolves)
	db.must(k.put(row(1, long(1))))
	k.write(row(2, long(1<<40)), "auto.evolve cannot widen it")
	k.write(row(3, long(3)), "")
	db.want("SELECT v FROM t ORDER BY v", "1", "3")
	db.run(db.either("DROP VIEW u", "DROP TABLE u"))
	if db.isPostgres {
		db.run("CREATE DOMAIN amount AS int CHECK (VALUE > 0)")
		db.create("amount")
		k.write(row(1, long(1<<40)), refusal)
	}
}

// testAssumedModes sends Debezium's events without schemas, in its default modes and in others.
func testAssumedModes(db database) {
	const millis, instant = "1709200801000", "2024-02-29 10:00:01"
	timestamp := db.either("timestamp", "datetime")
	for _, c := range []struct{ column, usual, other, setting string }{
		{timestamp + "(6)", millis + "000", millis, "time.precision.mode=connect"},
		{timestamp + "(6)", millis + "000", millis + "000000", "time.precision.mode=nanoseconds"},
		{timestamp + "(3)", millis, millis + "000", "time.precision.mode=microseconds"},
		{db.either("bytea", "blob"), `"MjAyNC0wMi0yOSAxMDowMDowMQ=="`, `"323032342d30322d32392031303a30303a3031"`,
			"binary.handling.mode=hex"},
	} {
		db.create(c.column)
		name, _, _ := strings.Cut(c.setting, "=")
		db.open("t").wantLoss(event(1, bare(c.usual)), "set "+name)
		k := db.open("t", "accept.loss=t.v")
		k.write(event(1, bare(c.usual)), "")
		k.write(event(2, bare(c.other)), "set "+name)
		informed := db.open("t", c.setting)
		informed.write(event(2, bare(c.other)), "")
		db.want("SELECT count(*) FROM t WHERE v = '"+instant+"'", "2")
	}
}
