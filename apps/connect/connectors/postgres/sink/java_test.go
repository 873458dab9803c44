//go:build integration

package sink

import (
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// flattened returns a flattened change event. A column is NAME|TYPE|LOGICAL TYPE|MORE SCHEMA|VALUE.
func flattened(columns ...string) connect.Record {
	var fields, values []string
	for _, column := range columns {
		p := strings.Split(column, "|")
		fields = append(fields, fmt.Sprintf(`{%s"field":%q,"type":%q,"name":%q}`, p[3], p[0], p[1], p[2]))
		values = append(values, fmt.Sprintf("%q:%s", p[0], p[4]))
	}
	return record("", fmt.Sprintf(`{"schema":{"type":"struct","name":"t.Value","fields":[%s]},"payload":{%s}}`,
		strings.Join(fields, ","), strings.Join(values, ",")))
}

func testJavaDefaults(f *fixture) {
	for i, class := range []string{confluentClass, aivenClass, debeziumClass} {
		archive, log := fmt.Sprint("archive", i), fmt.Sprint("log", i)
		f.exec("CREATE TABLE " + archive + " (id int PRIMARY KEY, a int); CREATE TABLE " + log + " (id int, a int)")
		changes := []connect.Record{event("c", 1, `"a":1`), event("u", 1, `"a":2`), event("d", 1, ""), tombstone(1), event("t", 0, "")}
		f.openAs(class, "tombstones", "table.name.format="+archive).wantFailure("delete.enabled", tombstone(1))
		const keepsDeleted, keepsTruncated = "delete.enabled=false", "truncate.enabled=false"
		f.openAs(class, archive, "insert.mode=upsert", "pk.mode=record_key", keepsDeleted, keepsTruncated).write(
			changes...)
		f.want("TABLE "+archive, "1|2")
		f.openAs(class, log, "insert.mode=insert", keepsDeleted, keepsTruncated).write(changes...)
		f.want("TABLE "+log, "1|1;1|2")
		f.openAs(class, archive+"_deletes", "table.name.format="+archive, "pk.mode=record_key", "delete.enabled=true").write(tombstone(1))
		f.want("TABLE "+archive, "")
	}
}

func testJavaTypes(f *fixture) {
	const uuid = "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"
	row := flattened("at|int64|"+cdc.MicroTimestampName+`|"default":0,|1000001`, "id|int32|||1",
		"day|int32|"+cdc.DateName+"||1",
		"clock|int64|"+cdc.MicroTimeName+"||5", "zoned|string|"+cdc.ZonedTimestampName+`||"2024-01-01T00:00:00Z"`,
		"span|int64|"+cdc.MicroDurationName+"||1000000", "u|string|"+cdc.UUIDName+`||"`+uuid+`"`,
		"j|string|"+cdc.JSONName+`||"{}"`,
		"price|bytes|"+connect.DecimalName+`|"parameters":{"scale":"2","connect.decimal.precision":"6"},|"AJY="`,
		"bits|bytes|"+cdc.BitsName+`|"parameters":{"length":"3"},|"BQ=="`, `note|string||"optional":true,"default":"it's",|null`)
	settings := []string{"auto.create=true", "auto.evolve=true", "pk.mode=record_value", "pk.fields=id"}

	f.openAs(confluentClass, "c", settings...).write(row)
	f.wantColumns("c", "at bigint, id integer, day integer, clock bigint, zoned text, span bigint, u text, j text, price numeric, bits bytea, note text")
	f.want("TABLE c", "1000001|1|1|5|2024-01-01T00:00:00Z|1000000|"+uuid+`|{}|1.50|\x05|NULL`)

	f.openAs(debeziumClass, "d", settings...).write(row)
	f.wantColumns("d", "id integer, at timestamp(6) without time zone, day date, clock time(6) without time zone, zoned timestamp(6) with time zone, "+
		"span interval, u uuid, j json, price numeric(6,2), bits bit(3), note text")
	f.want("SELECT at, price, bits, note FROM d", "1970-01-01 00:00:01.000001|1.50|101|NULL")

	f.openAs(debeziumClass, "plain", settings...).write(flattened("id|int32|||1",
		"n|bytes|"+connect.DecimalName+`|"parameters":{"scale":"127","connect.decimal.precision":"0"},|"AA=="`))
	f.wantColumns("plain", "id integer, n numeric")

	f.openAs(aivenClass, "a", settings...).write(flattened("id|int32|||1"), flattened("id|int32|||2", `n|int32||"default":7,|8`))
	f.want("TABLE a", "1|7;2|8")
}

func testJavaValues(f *fixture) {
	f.exec(`CREATE TABLE r (n numeric(4,1), x real, at timestamp(0), day date);
		CREATE TABLE z (at timestamp, zoned timestamptz, clock time, old date, listed timestamp)`)
	instant := "|int64|" + connect.TimestampName + "||1600"
	precise := flattened("n|double|||1.26", "x|double|||0.123456789012", "at"+instant, "day"+instant)
	f.openAs(confluentClass, "r", "round.values=true").write(precise)
	f.want("TABLE r", "1.3|0.12345679|1970-01-01 00:00:02|1970-01-01")
	f.openAs(confluentClass, "strict", "table.name.format=r").wantRejected(precise, "rounded")

	old := "old|int32|" + connect.DateName + "||-719164"
	f.openAs(confluentClass, "julian", "table.name.format=z").wantFailure("before October 1582", flattened(old))
	f.openAs(confluentClass, "z", "db.timezone=Asia/Seoul", "timestamp.fields.list=listed",
		"date.calendar.system=LEGACY").write(flattened("at"+instant, "zoned"+instant,
		"clock|int32|"+connect.TimeName+"||82800000", old, `listed|string|||"7"`))
	f.want("SELECT at, zoned AT TIME ZONE 'UTC', clock, old, listed FROM z",
		"1970-01-01 09:00:01.6|1970-01-01 00:00:01.6|08:00:00|0001-01-01|1970-01-01 09:00:00.000007")

	f.openAs(confluentClass, "s", "auto.create=true").write(connect.Record{Value: connect.String("line")})
	f.want("SELECT record_value FROM s", "line")
}

func testJavaNames(f *fixture) {
	for _, c := range [][4]string{
		{confluentClass, "table.name.format=${topic}_log", "postgres.public.A", `"public"."A_log"`},
		{confluentClass, "table.name.format=k_${topic}", "a.b", `"k_a"."b"`},
		{confluentClass, "table.name.format=copy.${topic}", "a.b", `"copy"."a_b"`},
		{confluentClass, "quote.identifiers=false", strings.Repeat("X", 70), quote(strings.Repeat("X", 63))},
		{confluentClass, "quote.sql.identifiers=never", "A", `"a"`},
		{debeziumClass, "collection.name.format=copy.${topic}", "shop.public.A", `"copy"."shop_public_a"`},
		{aivenClass, "table.name.normalize=true", "a.b-C", `"a_b_C"`},
		{aivenClass, "sql.quote.identifiers=false", "A", `"a"`},
		{aivenClass, "topics.to.tables.mapping=a:x,b:s.y", "b", `"s"."y"`},
	} {
		f.javaClass = c[0]
		task := f.task("names", c[1])
		o, err := dbsink.Dialects{Dialect()}.NewOptions(&task)
		f.must(err)
		if name, err := o.TableName(dbsink.Origin{Topic: c[2]}); err != nil || name.String() != c[3] {
			f.Errorf("%q: got %s, %v", c, name, err)
		}
	}
}

// openAs opens a sink under one of Java's classes.
func (f *fixture) openAs(class, topic string, settings ...string) *driver {
	f.Helper()
	f.javaClass = class
	return f.open(topic, settings...)
}
