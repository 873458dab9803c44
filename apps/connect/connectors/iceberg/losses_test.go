//go:build integration

package iceberg

import (
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const byValue, largestUnsigned = "iceberg.tables.default-id-columns=c0", "18446744073709551615"

// exactRecord has the column c0, with a header if the value means something else.
func exactRecord(id int, e edge) string {
	record := "null|" + edgeRecord(id, map[int]edge{0: e})
	if e.means != "" {
		record += "|" + cdc.After + "c0=" + e.means
	}
	return record
}

// wantDetail expects a part of a status detail, or no detail for "".
func (f *fixture) wantDetail(name, part string) {
	f.Helper()
	if got := f.report(name); (got == "") != (part == "") || !strings.Contains(got, part) {
		f.Errorf("%s is %q, want %q", name, got, part)
	}
}

// stops expects a record to fail the task with a loss, and drops the record.
func (d *driver) stops(record, part string) *driver {
	d.f.Helper()
	err := d.tryPut(record)
	d.f.fails(err, part)
	if _, isLoss := errors.AsType[*connect.LossError](err); !isLoss {
		d.f.Fatalf("%v is no loss", err)
	}
	return d
}

func testInexactKeys(f *fixture) {
	const merged = "t.c0: rows with different keys could replace each other"
	infinite := edge{logical("int64", "MicroTimestamp"), fmt.Sprint(cdc.Infinity), ""}
	for i, key := range []edge{
		{`"bytes"`, `"Ag=="`, "0010"}, {logical("int32", "Date"), "0", "0000-00-00"},
		{logical("int64", "MicroDuration"), "2629800000000", "P1M"}, infinite,
		{logical("string", "ZonedTime"), `"00:00:00Z"`, "01:00:00+01"},
	} {
		g := newFixture(f.T, f.ice, fmt.Sprint(f.namespace, i))
		d := g.open(byValue, accepting+"t.c0").write(exactRecord(1, key))
		tombstone := edgeRecord(1, map[int]edge{0: key}) + "|null"
		if key.means != "" {
			tombstone += "|" + cdc.Before + "c0=" + key.means
		}
		g.wantDetail(accepted, merged)
		g.open(byValue).stops(tombstone, merged).stops(exactRecord(1, key), "t.c0: ")
		g.log = g.log[:d.next]
		g.open(byValue, accepting+"t.c0").write(tombstone)
		g.wantRejected()
		g.want()
	}
	exact := newFixture(f.T, f.ice, f.namespace+"exact")
	exact.open(byValue).write(exactRecord(1, edge{decimalOf(1), "1.5", "1.500"}))
	exact.want(`{"c0":"1.5","id":1}`)

	f.open(byValue, chosenTypes+"c0:string").
		write(exactRecord(1, infinite), exactRecord(2, edge{infinite.kind, "253402300799999999", ""}))
	f.want(`{"c0":"infinity","id":1}`, `{"c0":"9999-12-31T23:59:59.999999","id":2}`)
}

func testInfiniteDates(f *fixture) {
	date := logical("int32", "Date")
	record := func(id, days int, iso string) string {
		return edgeRecord(id, map[int]edge{0: {date, fmt.Sprint(days), ""}, 1: {logical("string", "IsoDate"), iso, ""},
			2: {`"array","items":{"type":` + date + "}", fmt.Sprint([]int{days}), ""}})
	}
	d := f.open(byID, accepting+"t").write(record(1, cdc.InfiniteDate, `"+5877613-01-01Z"`),
		record(2, cdc.NegativeInfiniteDate, `"-5877611-01-01Z"`))
	f.want(`{"c0":"9999-12-31","c1":"9999-12-31","c2":["9999-12-31"],"id":1}`,
		`{"c0":"0001-01-01","c1":"0001-01-01","c2":["0001-01-01"],"id":2}`)
	f.wantDetail(accepted, "t.c0: an infinite time")
	f.same([]string{f.metadata().Schema().Find("c0").Type.String()}, "date")

	d.write(exactRecord(3, edge{date, "2145042905", ""}))
	f.same([]string{f.texts()["3"]["c0"]}, "5874897-12-31")

	g := newFixture(f.T, f.ice, f.namespace+"widened")
	first, infinite := exactRecord(1, edge{date, "1", ""}), exactRecord(2, edge{date, fmt.Sprint(cdc.InfiniteDate), ""})
	g.open(byID, evolveSetting+"=false").write(first).stops(infinite, "accept.loss=t.c0")
	g.open(byID).write()
	g.want(`{"c0":"1970-01-02","id":1}`, `{"c0":"infinity","id":2}`)
}

func testUnsignedNumbers(f *fixture) {
	for i, kind := range []string{`"int64"`, ""} {
		small, large := exactRecord(1, edge{kind, "7", ""}), exactRecord(2, edge{kind, "-1", largestUnsigned})
		for j, records := range [][2]string{{small, large}, {large, small}} {
			g := newFixture(f.T, f.ice, fmt.Sprintf("%s%d%d", f.namespace, i, j))
			g.open(byID).write(records[0]).write(records[1])
			texts := g.texts()
			g.same([]string{texts["2"]["c0"], texts["1"]["c0"]}, largestUnsigned, "7")
		}
	}
}

func testUnsignedInFixedColumns(f *fixture) {
	for i, setting := range []string{byValue, chosenTypes + "c0:long", evolveSetting + "=false",
		"iceberg.tables.default-partition-by=c0", createPrefix + inferredProperty + "=false"} {
		g := newFixture(f.T, f.ice, fmt.Sprint(f.namespace, i))
		g.open(setting).write(exactRecord(1, edge{`"int64"`, "7", ""})).
			stops(exactRecord(2, edge{`"int64"`, "-1", largestUnsigned}), "accept.loss=t.c0")
		g.open(setting, accepting+"t.c0").write()
		g.want(`{"c0":7,"id":1}`, `{"c0":-1,"id":2}`)
		g.wantDetail(accepted, "t.c0: ")
	}
}

func testInexactBesideUnchanged(f *fixture) {
	f.open().write(event("c", 1, `{"id":1,"body":"long","n":1}`)).
		stops(event("u", 1, `{"id":1,"body":"`+cdc.Unavailable+`","n":null}`)+"|"+cdc.After+"n=NaN", "t.n: NaN")
	d := f.open(accepting + "t.n").write()
	f.want(`{"body":"long","id":1,"n":null}`)
	const ownSource = "|__debezium.context.runId=00000000-0000-8000-8000-000000000000"
	d.write(event("c", 5, `{"id":5,"body":"`+cdc.Unavailable+`"}`) + `|__debezium.oldkey={"id":4}` + ownSource)
	f.want(`{"body":"long","id":1,"n":null}`, `{"body":null,"id":5,"n":null}`)
	d.stops(event("c", 3, `{"id":3,"body":"`+cdc.Unavailable+`"}`)+`|__debezium.oldkey={"id":2}`, "t.body: ")
}

// testApacheLosses has errors.tolerance=all, which must not skip a record that Java writes in part.
func testApacheLosses(f *fixture) {
	f.class = &javaClasses()[0]
	f.ice.Create(f.T, f.table, `{"type":"struct","fields":[`+
		`{"id":1,"name":"p","type":"decimal(5, 1)","required":false},`+
		`{"id":2,"name":"to","type":"string","required":false}]}`, "", nil)
	open := func(more ...string) *driver {
		return f.open(append(more, "iceberg.tables=t", routeSetting+"=to", "iceberg.table.t.route-regex=t")...)
	}
	open().write(`{"p":"1.50","to":"t"}`,
		typed(`{"field":"p","type":"int32","optional":true,"default":7},{"field":"to","type":"string"}`,
			`"p":null,"to":"t"`)).stops(`{"p":2.55,"to":"t","more":1}`, "accept.loss=t.p")
	f.fails(open(accepting+"t.p").tryPut(), "accept.loss=t.more")
	open(accepting + "t.p,t.more").write(`{"to":"other"}`)
	open(accepting + "t.to").write(`{"to":"other"}`)
	f.wantRejected("accept.loss=t.to")
	f.want(`{"p":"1.5","to":"t"}`, `{"p":null,"to":"t"}`, `{"p":"2.6","to":"t"}`)
}

func testMovedRow(f *fixture) {
	routed := []string{routeSetting + "=after.to", dynamicSetting + "=true"}
	f.open(routed...).write(event("c", 1, `{"id":1,"to":"t"}`), event("u", 2, `{"id":2,"to":"u"}`)).
		stops(event("u", 1, `{"id":1,"to":"u"}`), moveSetting+"=true")
	f.open(append(routed, moveSetting+"=true")...).write()
	f.want()
}
