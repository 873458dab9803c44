//go:build integration

package sink

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func testModes(f *fixture) {
	f.db.Run("CREATE TABLE t (id int PRIMARY KEY, a int NOT NULL, b int, twice int AS (2 * a))")
	k := f.open("t", "truncate.enabled=true")
	k.write(event("c", 1, `,"a":1,"twice":9`), event("c", 2, `,"a":2`), event("c", 3, `,"a":3`),
		event("u", 1, `,"b":5`),
		event("d", 2, ""), connect.Record{Key: parse(`{"id":3}`)})
	f.want("SELECT * FROM t", "1|1|5|2")
	f.expect(k.try(event("c", 4, `,"b":1`)), "rejected 1")
	f.open("t", "insert.mode=update").write(event("u", 1, `,"a":7`), event("u", 9, `,"a":7`))
	f.want("SELECT id, a FROM t", "1|7")
	k.write(event("t", 0, ""), event("c", 5, `,"a":5`))
	f.want("SELECT id FROM t", "5")
	f.open("log", evolves, "pk.mode=kafka").write(plain(`{"a":"x"}`, `{"b":true}`)...)
	f.want("SELECT * FROM log", "log|0|0|x|NULL", "log|0|1|NULL|1")
}

func testKeyAdvice(f *fixture) {
	r := flattened(connect.String("k"), typed(connect.TypeInt32, "", nil))
	for class, prefix := range map[string]string{confluent: "pk.", debezium: "primary.key."} {
		k := f.open("t", class, evolves, "insert.mode=upsert", "pk.mode=record_value", "rename.check=false")
		f.expect(k.try(r), "rejected 1")
		f.expect(k.rejected[0], `the field "c1" of the key is null: choose other fields in `+prefix+"fields")
		f.expect(k.try(event("d", 1, "")), "set delete.enabled=true and "+prefix+"mode=record_key, or")
		k = f.open("t", class, evolves, "pk.mode=record_key", "rename.check=false")
		f.expect(k.try(event("d", 1, "")), "set delete.enabled=true, or")
	}
}

func testUnchangedValues(f *fixture) {
	const unchanged = `,"v":2,"body":"` + cdc.Unavailable + `"`
	with := func(r connect.Record, header, key string) connect.Record {
		r.Headers = []connect.Header{{Key: "__debezium." + header, Value: []byte(`{"id":` + key + `}`)}}
		return r
	}
	f.db.Run("CREATE TABLE t (id int PRIMARY KEY, v int, body text NOT NULL)")
	k := f.open("t", "accept.loss=t")
	k.write(event("c", 1, `,"v":1,"body":"long"`), event("u", 1, unchanged), with(event("d", 1, ""), "newkey", "2"),
		with(event("c", 2, unchanged), "oldkey", "1"), with(event("c", 4, unchanged), "oldkey", "3"))
	f.want("SELECT * FROM t", "2|2|long", "4|2|"+cdc.Unavailable)
	f.expect(k.try(event("u", 5, unchanged)), "lacks the row")
}

func testRandomChanges(f *fixture) {
	for name, class := range map[string]string{"own": evolves, "java": confluent} {
		f.db.Run("CREATE TABLE " + name + " (id int PRIMARY KEY, c0 int DEFAULT 0, c1 int DEFAULT 0)")
		k := f.open(name, class, "insert.mode=upsert", "pk.mode=record_key", "delete.enabled=true", "batch.size=64")
		random, model := rand.New(rand.NewPCG(1, 2)), map[int][2]int{}
		for range 5 {
			var records []connect.Record
			for n := range 200 {
				id, field := random.IntN(30), random.IntN(3)
				if field == 2 {
					delete(model, id)
					records = append(records, event("d", id, ""))
					continue
				}
				row := model[id]
				row[field] = n
				model[id] = row
				records = append(records, event("u", id, fmt.Sprintf(`,"c%d":%d`, field, n)))
			}
			k.write(records...)
			var rows []string
			for _, id := range slices.Sorted(maps.Keys(model)) {
				rows = append(rows, fmt.Sprintf("%d|%d|%d", id, model[id][0], model[id][1]))
			}
			f.want("SELECT * FROM "+name+" ORDER BY id", rows...)
		}
	}
}

// testSecondUniqueKey has the case of kafka-connect-jdbc#575.
func testSecondUniqueKey(f *fixture) {
	f.db.Run("CREATE TABLE t (id int PRIMARY KEY, mail int UNIQUE, v int)")
	for _, class := range []string{evolves, confluent} {
		k := f.open("t", class, "insert.mode=upsert", "pk.mode=record_value", "pk.fields=id")
		err := k.try(plain(`{"id":1,"mail":1,"v":1}`, `{"id":2,"mail":1,"v":2}`, `{"id":3,"mail":3,"v":3}`)...)
		f.expect(err, "rejected 1")
		f.expect(err, "mail'")
		f.want("SELECT * FROM t", "1|1|1", "3|3|3")
	}
	k := f.open("t")
	k.write(event("u", 1, `,"mail":9`), event("u", 3, `,"mail":1`), event("u", 1, `,"mail":3`))
	f.expect(k.try(event("c", 4, `,"mail":3,"v":4`)), "can arrive before")
	f.want("SELECT * FROM t", "1|3|1", "3|1|3")

	f.db.Run("CREATE TABLE prefixed (id varbinary(9), v int, PRIMARY KEY (id(1)))")
	f.expect(f.open("prefixed", usualBytes).try(event("c", `"YWE="`, `,"v":1`), event("c", `"YWI="`, `,"v":2`)),
		"Duplicate")
	f.want("SELECT * FROM prefixed", "aa|1")
}

func testCollations(f *fixture) {
	twins := []connect.Record{event("c", `"é"`, `,"v":1`), event("c", `"É"`, `,"v":2`), event("c", `"é "`, `,"v":3`)}
	f.open("made", evolves).write(twins...)
	f.want("SELECT count(*) FROM made", "3")

	f.db.Run("CREATE TABLE t (id varchar(9) COLLATE latin1_general_ci PRIMARY KEY, v int)")
	f.open("t", confluent, "insert.mode=upsert", "pk.mode=record_key", trustsTables).write(twins...)
	k := f.open("t")
	k.write(event("d", `"É"`, ""))
	f.want("SELECT * FROM t", "é|3")
	k.write(event("d", `"é"`, ""))
	f.want("SELECT * FROM t")
	f.runRemedy(k.try(twins...), "ALTER TABLE")
	f.open("t").write(twins...)
	f.want("SELECT count(*) FROM t", "3")
}

// testKeyTypes checks that upserts and deletes find just their row, and leave its key alone.
func testKeyTypes(f *fixture) {
	for i, c := range [][3]string{
		{"bigint unsigned", "18446744073709551615", "18446744073709551614"},
		{"decimal(30,2)", "90071992547409930.01", "90071992547409930.02"},
		{"float", "0.1", "0.2"}, {"bit(9)", "1", "257"}, {"char(3)", `"a "`, `"b"`}, {"varchar(3)", "0", `"b"`},
		{"enum('2','1')", `"1"`, `"2"`}, {"binary(2)", `"AAA="`, `"AP8="`}, {"datetime(6)", "1", "2"},
		{"year", "0", "2000"},
	} {
		name := fmt.Sprint("t", i)
		f.db.Run("CREATE TABLE " + name + " (id " + c[0] + " PRIMARY KEY, v int UNIQUE)")
		k := f.open(name, usualTimes, usualBytes)
		k.write(event("c", c[1], `,"v":1`), event("c", c[2], `,"v":2`))
		k.write(event("u", c[1], `,"v":3`), event("u", c[2], `,"v":4`))
		k.write(event("d", c[1], ""))
		f.want("SELECT v FROM "+name, "4")
	}
}

func testNewKey(f *fixture) {
	k := f.open("t", evolves)
	k.write(plain(`{"id":"a","v":"old"}`)...)
	f.expect(f.open("t").try(event("u", `"a"`, "")), "ADD PRIMARY KEY")
	f.expect(f.newTask("t", "insert.mode=upsert", "pk.mode=record_key").check(), "unique index")
	k.write(event("u", `"a"`, `,"v":"new"`))
	f.want("SELECT * FROM t", "a|new")
	f.expect(k.try(connect.Record{Key: parse(`{"other":1}`), Value: event("c", 1, "").Value}), "DROP PRIMARY KEY")
}

func testForeignKeys(f *fixture) {
	f.db.Run("CREATE TABLE t (id int PRIMARY KEY)",
		"CREATE TABLE child (id int PRIMARY KEY, FOREIGN KEY (id) REFERENCES t (id) ON DELETE CASCADE)")
	f.expect(f.open("child").try(event("c", 1, "")), "session.replication.role")
	f.expect(f.open("t").try(event("c", 1, "")), "DROP FOREIGN KEY")
	f.open("child", "session.replication.role=replica").write(event("c", 1, ""), event("c", 2, ""))
	f.open("t", confluent, "pk.mode=record_key", "delete.enabled=true", trustsTables).write(event("c", 1, ""),
		event("d", 1, ""))
	f.want("SELECT * FROM child", "2")
}

func testEngines(f *fixture) {
	f.db.Run("CREATE TABLE t (n tinyint) ENGINE = MyISAM")
	records := plain(`{"n":1}`, `{"n":2}`, `{"n":300}`, `{"n":4}`)
	f.expect(f.open("t").try(records...), "ENGINE = InnoDB")
	f.expect(f.open("t", confluent).try(records...), "ENGINE = InnoDB")
	k := f.open("t", confluent, trustsTables)
	f.expect(k.try(records...), "rejected 1")
	f.want("SELECT * FROM t", "1", "2", "4")
	f.expect(errors.New(k.status["table `engines`.`t`"]), "no transactions")
	f.runRemedy(f.newTask("t").check(), "ALTER TABLE")
	f.expect(f.newTask("t").check(), "")
}

func testPackets(f *fixture) {
	var values []string
	for _, size := range []int{300_000, 900_000, 1 << 20, 200_000, 200_000, 200_000} {
		values = append(values, `{"v":"`+strings.Repeat("x", size)+`"}`)
	}
	f.expect(f.open("t", evolves).try(plain(values...)...), "SET GLOBAL max_allowed_packet")
	f.want("SELECT sum(length(v)) FROM t", "1800000")
}
