//go:build integration

package iceberg

import "fmt"

func testRetypedFloats(f *fixture) {
	price := edge{decimalOf(2), "19.99", ""}
	old := map[int]edge{0: {`"float"`, "12345.67", ""}, 1: {`"double"`, "0.1", ""}, 2: {`"float"`, "1.2345", ""},
		3: {`"float"`, "1.5", ""}, 4: {`"float"`, `"NaN"`, ""}}
	f.open(stopping).write(edgeRecord(1, old)).
		write(edgeRecord(2, map[int]edge{0: price, 1: price, 2: price, 3: {`"double"`, "19.99", ""}, 4: price}))
	f.wantAll(`{"c0":"12345.67","c1":"0.10","c2":"1.234500000000000000","c3":1.5,"c4":"NaN","id":1}`,
		`{"c0":"19.99","c1":"19.99","c2":"19.990000000000000000","c3":19.99,"c4":"19.99","id":2}`)
}

func testBytesInAStringColumn(f *fixture) {
	captured := func(id int, e edge) string {
		return fmt.Sprintf(`{"id":%d}|%s|__debezium.context.taskId=0`, id, edgeRecord(id, map[int]edge{0: e}))
	}
	f.open().write(captured(1, edge{`"string"`, `"x"`, ""})).write(captured(2, edge{`"bytes"`, `"AQI="`, ""}))
	f.want(`{"c0":"x","id":1}`, `{"c0":"AQI=","id":2}`)
}

func testFixedFloats(f *fixture) {
	for i, setting := range []string{chosenTypes + "c0:double", evolveSetting + "=false",
		"iceberg.tables.default-partition-by=c0", createPrefix + inferredProperty + "=false"} {
		g := newFixture(f.T, f.ice, fmt.Sprint(f.namespace, i))
		g.open(setting).write(exactRecord(1, edge{`"double"`, "0.1", ""})).
			write(exactRecord(3, edge{decimalOf(2), "1.25", ""})).
			stops(exactRecord(2, edge{decimalOf(2), "19.99", ""}), "t.c0: the number becomes the nearest float")
		g.open(setting, accepting+"t.c0").write()
		g.want(`{"c0":0.1,"id":1}`, `{"c0":19.99,"id":2}`, `{"c0":1.25,"id":3}`)
	}
	f.open().write(exactRecord(1, edge{decimalOf(2), "19.99", ""}))
	f.open(chosenTypes + "c0:double").write(`{"id":2}`)
	f.want(`{"c0":19.99,"id":1}`, `{"c0":null,"id":2}`)
}

// testBooleansAndIntegers flips the type of MySQL's BOOLEAN both ways. The column c2 must stay.
func testBooleansAndIntegers(f *fixture) {
	yes, no, two := edge{`"boolean"`, "true", ""}, edge{`"boolean"`, "false", ""}, edge{`"int16"`, "2", ""}
	zero := edge{`"int16"`, "0", ""}
	f.open("iceberg.tables.default-partition-by=c2").write(edgeRecord(1, map[int]edge{0: two, 1: yes, 2: yes})).write(
		edgeRecord(2, map[int]edge{0: yes, 1: zero, 2: zero}), edgeRecord(3, map[int]edge{0: no, 1: two, 2: no}))
	f.wantAll(`{"c0":2,"c1":1,"c2":true,"id":1}`, `{"c0":1,"c1":0,"c2":false,"id":2}`,
		`{"c0":0,"c1":2,"c2":false,"id":3}`)
	f.open().write(exactRecord(4, edge{yes.kind, "true", "2"}))
	f.same([]string{f.texts()["4"]["c0"]}, "2")
}

func testKeysInAnotherCase(f *fixture) {
	f.open().write(`{"v":{"aB3x":1}}`, `{"V":{"aB3x":2}}`).stops(`{"v":{"Ab3X":3}}`, "t.v: a key gets the case")
	f.open(ignoreCaseSetting + "=true").write()
	f.want(`{"v":{"aB3x":1}}`, `{"v":{"aB3x":2}}`, `{"v":{"aB3x":3}}`)
}

func testEarlierRowsAsTexts(f *fixture) {
	f.open(stopping).write(`{"n":1.0,"v":{"a":1.10,"b":null,"c":[]}}`).write(`{"n":"x","v":"x"}`)
	f.want(`{"n":"1","v":"{\"a\":1.1}"}`, `{"n":"x","v":"x"}`)
}

// testPlainBooleans flips MySQL's BOOLEAN in events without schemas, also in a table's first batch.
func testPlainBooleans(f *fixture) {
	change := func(id int, values string) string {
		return fmt.Sprintf(`{"id":%d}|{"op":"c","source":{"connector":"mysql"},"after":{"id":%[1]d,%s}}`, id, values)
	}
	f.open(stopping).write(change(1, `"a":2,"b":true,"c":true`), change(2, `"a":0,"b":false,"c":0`)).
		write(change(3, `"a":true,"b":2,"c":false`))
	f.want(`{"a":2,"b":1,"c":1,"id":1}`, `{"a":0,"b":0,"c":0,"id":2}`, `{"a":1,"b":2,"c":0,"id":3}`)
}
