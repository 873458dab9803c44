//go:build integration

package iceberg

import (
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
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

func testInexactKeys(f *fixture) {
	const merged = "rows may have been merged by 1 column: t c0 ("
	infinite := edge{logical("int64", "MicroTimestamp"), fmt.Sprint(cdc.Infinity), ""}
	for i, c := range []struct {
		key    edge
		detail string
	}{
		{edge{`"bytes"`, `"Ag=="`, "0010"}, merged}, {edge{logical("int32", "Date"), "0", "0000-00-00"}, merged},
		{edge{logical("int64", "MicroDuration"), "2629800000000", "P1M"}, merged}, {infinite, merged},
		{edge{logical("string", "ZonedTime"), `"00:00:00Z"`, "01:00:00+01"}, merged},
		{edge{decimalOf(1), "1.5", "1.500"}, ""}, {edge{`"int64"`, "-1", largestUnsigned}, ""},
	} {
		g := newFixture(f.T, f.ice, fmt.Sprint(f.namespace, i))
		g.open(byValue).write(exactRecord(1, c.key))
		g.wantDetail("inexact keys", c.detail)
		g.reports.Clear()
		tombstone := edgeRecord(1, map[int]edge{0: c.key}) + "|null"
		if c.key.means != "" {
			tombstone += "|" + cdc.Before + "c0=" + c.key.means
		}
		g.open(byValue).write(tombstone)
		g.wantDetail("inexact keys", c.detail)
		g.wantRejected()
		g.want()
	}
	f.open(byValue, chosenTypes+"c0:string").
		write(exactRecord(1, infinite), exactRecord(2, edge{infinite.kind, "253402300799999999", ""}))
	f.want(`{"c0":"infinity","id":1}`, `{"c0":"9999-12-31T23:59:59.999999","id":2}`)
	f.wantDetail("inexact keys", "")
}

func testInfiniteDates(f *fixture) {
	date := logical("int32", "Date")
	record := func(id, days int, iso string) string {
		return edgeRecord(id, map[int]edge{0: {date, fmt.Sprint(days), ""}, 1: {logical("string", "IsoDate"), iso, ""},
			2: {`"array","items":{"type":` + date + "}", fmt.Sprint([]int{days}), ""}})
	}
	d := f.open(byID).write(record(1, cdc.InfiniteDate, `"+5877613-01-01Z"`),
		record(2, cdc.NegativeInfiniteDate, `"-5877611-01-01Z"`))
	f.want(`{"c0":"9999-12-31","c1":"9999-12-31","c2":["9999-12-31"],"id":1}`,
		`{"c0":"0001-01-01","c1":"0001-01-01","c2":["0001-01-01"],"id":2}`)
	f.wantDetail("changed values", "6: "+f.table+" c0 (2: an infinite time")
	f.wantDetail("inexact keys", "")
	f.same([]string{f.metadata().Schema().Find("c0").Type.String()}, "date")

	d.write(exactRecord(3, edge{date, "2145042905", ""}))
	f.same([]string{f.texts()["3"]["c0"]}, "5874897-12-31")
}

func testUnsignedNumbers(f *fixture) {
	for i, kind := range []string{`"int64"`, ""} {
		small, large := exactRecord(1, edge{kind, "7", ""}), exactRecord(2, edge{kind, "-1", largestUnsigned})
		for j, records := range [][2]string{{small, large}, {large, small}} {
			g := newFixture(f.T, f.ice, fmt.Sprintf("%s%d%d", f.namespace, i, j))
			g.open(byID).write(records[0]).write(records[1])
			texts := g.texts()
			g.same([]string{texts["2"]["c0"], texts["1"]["c0"]}, largestUnsigned, "7")
			g.wantDetail("inexact columns", "")
		}
	}
}

func testUnsignedInFixedColumns(f *fixture) {
	for i, setting := range []string{byValue, chosenTypes + "c0:long", evolveSetting + "=false",
		"iceberg.tables.default-partition-by=c0", createPrefix + inferredProperty + "=false"} {
		g := newFixture(f.T, f.ice, fmt.Sprint(f.namespace, i))
		g.open(setting).write(exactRecord(1, edge{`"int64"`, "7", ""})).
			write(exactRecord(2, edge{`"int64"`, "-1", largestUnsigned}))
		g.want(`{"c0":7,"id":1}`, `{"c0":-1,"id":2}`)
		g.wantDetail("inexact columns", "t c0 (")
	}
}

func testInexactBesideUnchanged(f *fixture) {
	f.open().write(event("c", 1, `{"id":1,"body":"long","n":1}`),
		event("u", 1, `{"id":1,"body":"`+cdc.Unavailable+`","n":null}`)+"|"+cdc.After+"n=NaN")
	f.want(`{"body":"long","id":1,"n":null}`)
	f.wantDetail("inexact columns", "1 column: t n (NaN")
}
