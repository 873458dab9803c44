//go:build integration

package iceberg

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/icetest"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/tests/servers"
)

func newFixture(t *testing.T, ice *servers.Iceberg, namespace string) *fixture {
	return &fixture{T: t, ice: ice, namespace: namespace, table: namespace + ".t", cluster: "one",
		committed: connect.Checkpoint{Lineage: "first"}}
}

// edge is a value in JSON. kind is its type in Connect's envelope, or empty for plain JSON.
type edge struct {
	kind, value string
	// means has the texts that a reader may show, between bars. The default is the value itself.
	means string
}

func logical(physical, name string) string {
	return fmt.Sprintf(`%q,"name":"io.debezium.time.%s"`, physical, name)
}

func decimalOf(scale int) string {
	return fmt.Sprintf(`"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"%d"}`, scale)
}

const (
	listOfInts  = `"array","items":{"type":"int32"}`
	mapOfInts   = `"map","keys":{"type":"string"},"values":{"type":"int32"}`
	structOfInt = `"struct","fields":[{"field":"a","type":"int32"}]`
	objectTexts = `{"a":1}|{'a': 1}|{a=1}`
	someUUID    = `"123e4567-e89b-12d3-a456-426614174000"`
)

// edgeColumn is a type of Iceberg, with a value for which the sink creates such a column.
type edgeColumn struct {
	kind  string
	first edge
}

func edgeColumns() []edgeColumn {
	return []edgeColumn{
		{`"boolean"`, edge{`"boolean"`, "true", "true|1|1.0|1.00"}},
		{`"int"`, edge{`"int32"`, "-2147483648", ""}},
		{`"long"`, edge{`"int64"`, "9007199254740993", ""}}, {`"float"`, edge{`"float"`, "1.5", ""}},
		{`"double"`, edge{`"double"`, "0.1", ""}}, {`"decimal(10, 2)"`, edge{decimalOf(2), "-1.25", ""}},
		{`"date"`, edge{logical("int32", "Date"), "20516", "2026-03-04"}},
		{`"time"`, edge{logical("int64", "MicroTime"), "55800000001", "15:30:00.000001"}},
		{`"timestamp"`, edge{logical("int64", "MicroTimestamp"), "1772638200000001", "2026-03-04 15:30:00.000001"}},
		{`"timestamptz"`, edge{logical("string", "ZonedTimestamp"), `"2026-03-04T15:30:00+02:00"`, ""}},
		{`"string"`, edge{`"string"`, `"é😀"`, ""}}, {`"uuid"`, edge{`"string","name":"uuid"`, someUUID, ""}},
		{`"binary"`, edge{`"bytes"`, `"AP8="`, `\x00\xFF|AP8=`}},
		{`{"type":"list","element-id":101,"element":"int","element-required":false}`, edge{listOfInts, "[1]", ""}},
		{`{"type":"map","key-id":102,"key":"string","value-id":103,"value":"int","value-required":false}`,
			edge{mapOfInts, `{"a":1}`, objectTexts}},
		{`{"type":"struct","fields":[{"id":104,"name":"a","type":"int","required":false}]}`,
			edge{structOfInt, `{"a":1}`, objectTexts}},
	}
}

func edges() []edge {
	all := []edge{
		{logical("int32", "Date"), "1", "1970-01-02"}, {logical("int32", "Date"), "-719162", "0001-01-01"},
		{logical("int64", "MicroTime"), "-90000000000", "-25:00:00.000000"},
		{logical("int64", "Timestamp"), "-1", "1969-12-31 23:59:59.999"},
		{logical("int64", "NanoTimestamp"), "1772638200000000001", "2026-03-04 15:30:00.000000001"},
		{logical("int64", "MicroTimestamp"), "9223372036825200000", "infinity"},
		{`"array","items":{"type":` + decimalOf(2) + "}", "[1.25]", ""},
		{`"double"`, `"NaN"`, "nan|NaN"}, {`"double"`, `"-Infinity"`, "-inf|-Infinity"}, {"", `{"a":1}`, objectTexts},
	}
	for _, c := range edgeColumns() {
		all = append(all, c.first)
	}
	for _, group := range [][2]string{
		{`"int32"`, "1 16777217"}, {`"int64"`, "-9223372036854775808 1772638200"},
		{`"double"`, "5e-324 1.7976931348623157e308 0.30000000000000004"},
		{decimalOf(4), "1.2345 1234567890123456789012345678901234.5678"},
		{`"string"`, `"01234" "7" "1.10" "t" "" "2026-03-04"`},
		{"", `false 10.5 18446744073709551615 99999999999999.99 1e-400 1e400 1772638200.5 [1] "+4930123" "1e3" ` +
			`"9007199254740993" "2026-03-04T15:30:00-08:00"`},
	} {
		for value := range strings.FieldsSeq(group[1]) {
			all = append(all, edge{group[0], value, ""})
		}
	}
	return all
}

// edgeRecord has values by the numbers of their columns. All or none of them have a type.
func edgeRecord(id int, values map[int]edge) string {
	fields, payload := `{"field":"id","type":"int32"}`, fmt.Sprint(`"id":`, id)
	isTyped := false
	for column, e := range values {
		fields += fmt.Sprintf(`,{"field":"c%d","type":%s}`, column, e.kind)
		payload += fmt.Sprintf(`,"c%d":%s`, column, e.value)
		isTyped = e.kind != ""
	}
	if isTyped {
		return typed(fields, payload)
	}
	return "{" + payload + "}"
}

func instantOf(text string) (time.Time, bool) {
	for _, layout := range []string{time.DateOnly, time.DateTime, time.DateTime + "Z07", time.DateTime + "Z07:00"} {
		if at, err := time.Parse(layout, strings.Replace(text, "T", " ", 1)); err == nil {
			return at, true
		}
	}
	return time.Time{}, false
}

// isShownAs compares numbers and times by their values, and all else by its text.
func (e edge) isShownAs(got string) bool {
	want := e.means
	if want == "" {
		want = strings.Trim(e.value, `"`)
	}
	// DuckDB prints these exact values of a double, a float and a list of decimals in its own way.
	if slices.Contains([]string{"7 7.0", "-2147483648 -2147483600.0", "[1] [1.00]"}, want+" "+got) {
		return true
	}
	a, isNumber := new(big.Rat).SetString(got)
	if b, wantsNumber := new(big.Rat).SetString(e.value); isNumber && wantsNumber && e.means == "" {
		return a.Cmp(b) == 0
	}
	at, isTime := instantOf(got)
	wanted, wantsTime := instantOf(want)
	return (isTime && wantsTime && at.Equal(wanted)) || slices.Contains(strings.Split(want, "|"), got)
}

// isDocumentedAs allows the manual's rules for values without a logical type: a number counts days
// or milliseconds unless it looks like seconds, and a text is Base64 for bytes.
func (e edge) isDocumentedAs(column, got string) bool {
	n, err := strconv.ParseInt(e.value, 10, 64)
	at, isTime := instantOf(got)
	switch {
	case strings.Contains(e.kind, "name"):
		return false
	case column == `"binary"`:
		return e.value[0] == '"' && len(e.value)%4 == 2 && strings.Contains(got, `\x`)
	case err != nil || (n > 1e9 && n < 1e10):
		return false
	case column == `"date"`:
		return got == time.Unix(n*86400, 0).UTC().Format(time.DateOnly)
	case column == `"time"`:
		return got == time.UnixMilli(n).UTC().Format("15:04:05.999")
	}
	return isTime && at.UnixMilli() == n
}

// texts returns DuckDB's text for each value of the table, by ID and column.
func (f *fixture) texts() map[string]map[string]string {
	response := icetest.Must(http.Get(f.ice.URL + "/v1/namespaces/" + f.namespace + "/tables/t"))
	defer response.Body.Close()
	var loaded map[string]any
	f.must(json.NewDecoder(response.Body).Decode(&loaded))
	all := map[string]map[string]string{}
	const query = "SELECT coalesce(COLUMNS(*)::varchar, 'NULL') FROM iceberg_scan('%s')"
	for _, line := range f.ice.SQL(f.T, fmt.Sprintf(query, loaded["metadata-location"])) {
		var row map[string]string
		f.must(json.Unmarshal([]byte(line), &row))
		all[row["id"]] = row
	}
	return all
}

// TestEdgeValues sends each value into each type of column. DuckDB must read the same value, unless
// the record was refused or has stopped the task.
func TestEdgeValues(t *testing.T) {
	ice := servers.StartIceberg(t, servers.StartS3(t))
	t.Run("GivenColumns", func(t *testing.T) { testGivenColumns(newFixture(t, ice, "given")) })
	t.Run("ApachesClass", func(t *testing.T) {
		f := newFixture(t, ice, "apache")
		f.class = &javaClasses()[0]
		testGivenColumns(f)
	})
	t.Run("InferredColumns", func(t *testing.T) {
		outcomes := map[string]int{}
		for n, e := range edges() {
			testInferredColumns(newFixture(t, ice, fmt.Sprint("inferred", n)), e, outcomes)
		}
		t.Log(outcomes)
	})
}

// send returns "refused", also for a stop, or "equal", which the reader must still confirm.
func (d *driver) send(record string) string {
	rejected, err := len(d.f.rejected), d.tryPut(record)
	if _, isLoss := errors.AsType[*connect.LossError](err); isLoss || len(d.f.rejected) > rejected {
		return "refused"
	}
	d.f.must(err)
	return "equal"
}

// isConvertedTo reports whether a column has the value's own number or truth.
func (e edge) isConvertedTo(column, got string) bool {
	written := strings.Trim(e.value, `"`)
	if truth, err := strconv.ParseBool(written); column == `"boolean"` {
		return err == nil && got == fmt.Sprint(truth)
	}
	a, isNumber := new(big.Rat).SetString(got)
	b, wasNumber := new(big.Rat).SetString(written)
	return column != `"string"` && isNumber && wasNumber && a.Cmp(b) == 0
}

func testGivenColumns(f *fixture) {
	columns, fields := edgeColumns(), `{"id":100,"name":"id","type":"int","required":false}`
	for i, c := range columns {
		fields += fmt.Sprintf(`,{"id":%d,"name":"c%d","type":%s,"required":false}`, i+1, i, c.kind)
	}
	f.ice.Create(f.T, f.table, `{"type":"struct","fields":[`+fields+`]}`, "", nil)
	d, values := f.open(evolveSetting+"=false", "iceberg.tables=t"), edges()
	if f.class != nil { // that class keeps the physical values of Debezium's types and nested decimals
		values = slices.DeleteFunc(values, func(e edge) bool {
			return strings.Contains(e.kind, "debezium") || e.value == "[1.25]"
		})
	}
	var sent []string
	for _, e := range values {
		for i := range columns {
			sent = append(sent, d.send(edgeRecord(len(sent), map[int]edge{i: e})))
		}
	}
	d.write()
	texts, outcomes := f.texts(), map[string]int{}
	for id, outcome := range sent {
		e, c := values[id/len(columns)], columns[id%len(columns)]
		got, isStored := texts[fmt.Sprint(id)][fmt.Sprint("c", id%len(columns))]
		isSame := e.isShownAs(got) || e.isDocumentedAs(c.kind, got) || e.isConvertedTo(c.kind, got)
		if isStored == (outcome == "refused") || (outcome == "equal" && !isSame) || (e == c.first && !isSame) {
			f.Errorf("%v in a column of %s is %s, and reads %q", e, c.kind, outcome, got)
			outcome = "wrong"
		}
		outcomes[outcome]++
	}
	f.Log(outcomes)
}

// testInferredColumns changes the types of all fields at once, which must keep the first row too.
func testInferredColumns(f *fixture, e edge, outcomes map[string]int) {
	columns, first, second := edgeColumns(), map[int]edge{}, map[int]edge{}
	for i, c := range columns {
		first[i] = c.first
		second[i] = e
	}
	d := f.open(maintainSetting + "=false").put(edgeRecord(-2, first))
	whole := d.send(edgeRecord(-1, second))
	if whole == "refused" && e.kind != "" {
		f.Errorf("the columns do not follow %v", e)
	}
	var sent []string
	for i := range columns {
		sent = append(sent, d.send(edgeRecord(i, map[int]edge{i: e})))
	}
	d.write()
	texts := f.texts()
	for i, outcome := range sent {
		c, name := columns[i], fmt.Sprint("c", i)
		got, isStored := texts[fmt.Sprint(i)][name]
		isSame := e.isShownAs(got) || (e.kind == "" && (e.isDocumentedAs(c.kind, got) || e.isConvertedTo(c.kind, got)))
		if isStored == (outcome == "refused") || !c.first.isShownAs(texts["-2"][name]) ||
			(outcome == "equal" && !isSame) {
			f.Errorf("%v after %v is %s, and they read %q and %q", e, c.first, outcome, got, texts["-2"][name])
			outcome = "wrong"
		}
		outcomes[outcome]++
	}
}
