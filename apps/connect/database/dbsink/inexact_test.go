//go:build integration

package dbsink_test

import (
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func exactly(text string) connect.Header {
	return connect.Header{Key: cdc.After + "v", Value: []byte(text)}
}

// openKeyed returns a task that creates the table t, and upserts by a column.
func (db database) openKeyed(column string, settings ...string) *task {
	db.run("DROP TABLE IF EXISTS t")
	return db.open("t", append([]string{"auto.create=true", "insert.mode=upsert", "pk.mode=record_value",
		"pk.fields=" + column}, settings...)...)
}

// wantDetail expects a part of a status detail, or no detail for "".
func (k *task) wantDetail(name, part string) {
	k.db.Helper()
	if got := k.status[name]; (got == "") != (part == "") || !strings.Contains(got, part) {
		k.db.Errorf("%s is %q, want %q", name, got, part)
	}
}

func testInexactKeys(db database) {
	for texts, field := range map[[2]string]connect.Data{
		{"0010", "10"}:                 typed(connect.TypeBytes, cdc.BitsName, []byte{2}, "length=2147483647"),
		{"P1M", "P30DT10H30M"}:         typed(connect.TypeInt64, cdc.MicroDurationName, int64(2629800000000)),
		{"01:00:00+01", "00:00:00+00"}: typed(connect.TypeString, cdc.ZonedTimeName, "00:00:00Z"),
	} {
		k := db.openKeyed("v")
		for id, text := range texts {
			k.write(event(id, field), "", exactly(text))
		}
		db.want("SELECT count(*) FROM t", db.either("2", "1"))
		k.wantDetail("inexact keys", db.either("", "rows may have been merged by 1 column: t v ("))
	}
	for text, field := range map[string]connect.Data{
		"1.500": decimal("1.5"), "10.0": decimal("10"), cdc.Unavailable: connect.String(cdc.Unavailable),
	} {
		k := db.openKeyed("v")
		k.write(event(1, field), "", exactly(text))
		k.wantDetail("inexact keys", "")
		k.wantDetail("inexact columns", "")
	}
	k := db.openKeyed("v", confluent)
	db.run("CREATE TABLE t (id int, v decimal(6,2) PRIMARY KEY)")
	k.write(row(1, decimal("1.505")), "")
	k.wantDetail("inexact keys", "t v (its column rounds it)")
}

func testKeysInARepeatedHour(db database) {
	const first, hour = 1730611800000, 3600000
	at := func(id int) connect.Data {
		return row(id, typed(connect.TypeInt64, connect.TimestampName, first+int64(id)*hour))
	}
	for _, c := range []struct{ key, zone, rows, detail string }{
		{"v", "America/New_York", "2", "t v (its time occurs twice in db.timezone)"},
		{"v", "UTC", "3", ""}, {"id", "America/New_York", "3", ""},
	} {
		k := db.openKeyed(c.key, "db.timezone="+c.zone)
		k.write(at(-1), "")
		k.wantDetail("inexact keys", "")
		k.write(at(0), "")
		k.write(at(1), "")
		db.want("SELECT count(*) FROM t", c.rows)
		k.wantDetail("inexact keys", c.detail)
	}
}

func testInexactArrays(db database) {
	date := typed(connect.TypeInt32, cdc.DateName, int32(cdc.InfiniteDate))
	for _, c := range []struct {
		item               connect.Data
		exact, json, cause string
	}{
		{long(1), "{{1},{NULL}}", "[1,null]", "an array loses its dimensions"},
		{connect.Data{Schema: decimal("1").Schema}, "{NaN,NULL}", "[null,null]", "NaN or an infinity becomes null"},
		{date, "{infinity,NULL}", "[2146033979,null]", "its field has an approximation"},
	} {
		k := db.openKeyed("id")
		k.write(event(1, connect.Data{Schema: &connect.Schema{Type: connect.TypeArray, Items: c.item.Schema},
			Value: []any{c.item.Value, nil}}), "", exactly(c.exact))
		db.want("SELECT replace(concat(v), ' ', '') FROM t", db.either(c.exact, c.json))
		k.wantDetail("inexact columns", db.either("", "t v ("+c.cause))
		k.wantDetail("inexact keys", "")
	}
}
