//go:build integration

package sink

import (
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
)

func typedEvent(schema, value string) connect.Record {
	return record(`{"id":1}`, `{"schema":{"type":"struct","fields":[{"field":"op","type":"string"},{"field":"source","type":"struct",
		"fields":[]},{"field":"after","type":"struct","fields":[{"field":"v","type":`+schema+`}]}]},
		"payload":{"op":"c","source":{},"after":{"v":`+value+`}}}`)
}

// testRetyped sends events of a changed type, and runs the statement that each refusal names.
func testRetyped(f *fixture) {
	// A case has the column's type, the field's schema if any, its value, and the stored text.
	for i, c := range [][4]string{
		{"int", `"string"`, `"001"`, "001"}, {"int", "", `"001"`, "001"}, {"int", "", `" 1"`, " 1"}, {"int", `"double"`, "1.5", "1.5"},
		{"int", `"int64"`, "2147483648", "2147483648"}, {"int", "", "2147483648", "2147483648"}, {"bool", `"string"`, `"yes"`, "yes"},
		{"bool", `"int32"`, "1", "1"}, {"date", `"string"`, `"1/2/2024"`, "1/2/2024"}, {"date", "", `"20240102"`, "20240102"},
		{"numeric", `"string"`, `"1e3"`, "1e3"}, {"float8", `"string"`, `"1.50"`, "1.50"}, {"numeric(3,1)", "", "1.25", "1.25"},
		{"numeric(3,1)", "", "100", "100"}, {"char(2)", `"string"`, `"ab "`, "ab "}, {"varchar(2)", "", `"ab "`, "ab "},
		{"timestamp(0)", `"int64","name":"io.debezium.time.MicroTimestamp"`, "1", "1970-01-01 00:00:00.000001"},
		{"uuid", `"string"`, `"A0EEBC999C0B4EF8BB6D6BB9BD380A11"`, "A0EEBC999C0B4EF8BB6D6BB9BD380A11"},
		{"timestamp", `"int64"`, "1577836800", "1577836800"}, {"date", `"int32"`, "20200101", "20200101"},
		{"interval", `"int32"`, "60", "60"}, {"interval", `"double"`, "1.5", "1.5"}, {"interval", "", "1.5", "1.5"},
	} {
		name := fmt.Sprint("t", i)
		f.exec("CREATE TABLE " + name + " (id int PRIMARY KEY, v " + c[0] + ")")
		r := event("c", 1, `"v":`+c[2])
		if c[1] != "" {
			r = typedEvent(c[1], c[2])
		}
		d := f.open(name)
		d.wantRejected(r, `run ALTER TABLE "retyped"."`+name+`" ALTER "v" TYPE `)
		_, remedy, _ := strings.Cut(d.rejected[0].Error(), "run ")
		statement, _, _ := strings.Cut(remedy, ",")
		f.exec(statement + " USING NULL")
		d.write(r)
		f.want("SELECT v FROM "+name, c[3])
		f.must(d.Close())
	}
	f.exec("CREATE TABLE unnamed (id int PRIMARY KEY, v timestamp)")
	unnamed := f.open("unnamed", "time.precision.mode=connect")
	unnamed.write(typedEvent(`"int64"`, "1000"))
	f.want("SELECT v FROM unnamed", "1970-01-01 00:00:01")
	f.must(unnamed.Close())
	f.exec("CREATE TABLE plain (n int, b bool, d date, u uuid, p numeric(4, 2))")
	d := f.open("plain")
	d.write(plain(`{"n":"12","b":"yes","d":"2024-02-29T00:00:00Z","u":"A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11","p":"0.5"}`))
	d.wantRejected(plain(`{"n":"001"}`), `the column "n"`)
	f.want("TABLE plain", "12|t|2024-02-29|a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11|0.50")
	f.must(d.Close())
	f.exec("CREATE TABLE spans (v interval)")
	f.open("spans").wantRejected(plain(`{"v":1.5}`), "the unit of the number is unknown")
}

// testMigration renames a column with long values in the source, and adds its old name again.
func testMigration(f *fixture) {
	f.exec(`CREATE TABLE notes (id int PRIMARY KEY, n int, body text); ALTER TABLE notes ALTER body SET STORAGE EXTERNAL;
		INSERT INTO notes VALUES (1, 0, repeat('x', 3000)), (2, 0, repeat('y', 3000))`)
	c := connecttest.Start(f.T, capture.Connector(), Connector())
	c.Broker.CreateTopic("m.migration.notes", 1)
	c.Put("from", "connector.class=PostgresConnector", "database.hostname=127.0.0.1", "database.port="+f.server.Port,
		"database.user=postgres", "database.dbname=postgres", "topic.prefix=m", "slot.name=migration", "publication.name=migration",
		"table.include.list=migration.notes", "key.converter=JsonConverter", "value.converter=JsonConverter")
	c.Put("to", "connector.class=PostgresSink", "connection.url="+f.url, "topics=m.migration.notes", "table.name.format=copied",
		"auto.create=true", "auto.evolve=true")
	c.Await("the rows", func() bool { return f.rows("SELECT count(*) FROM copied") == "2" })
	f.exec("ALTER TABLE notes RENAME body TO story; ALTER TABLE notes ADD body text; UPDATE notes SET n = 1 WHERE id = 1")
	const query = "SELECT id, n, story, body FROM %s ORDER BY id"
	c.Await("an equal copy", func() bool { return f.rows(fmt.Sprintf(query, "copied")) == f.rows(fmt.Sprintf(query, "notes")) })
}
