//go:build integration

package dbsink_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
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
		if !db.isPostgres {
			k.wantLoss(event(0, field), "t.v: rows with different keys could replace", exactly(texts[0]))
			k = db.openKeyed("v", "accept.loss=t.v")
		}
		for id, text := range texts {
			k.write(event(id, field), "", exactly(text))
		}
		db.want("SELECT count(*) FROM t", db.either("2", "1"))
	}
	for text, field := range map[string]connect.Data{
		"1.500": decimal("1.5"), "10.0": decimal("10"), cdc.Unavailable: connect.String(cdc.Unavailable),
	} {
		k := db.openKeyed("v")
		k.write(event(1, field), "", exactly(text))
	}
	k := db.openKeyed("v", confluent)
	db.run("CREATE TABLE t (id int, v decimal(6,2) PRIMARY KEY)")
	k.write(row(1, decimal("1.505")), "round.values=true, and trust.values=true")
	db.want("SELECT count(*) FROM t", "0")
}

func testKeysInARepeatedHour(db database) {
	const first, hour = 1730611800000, 3600000
	at := func(id int) connect.Data {
		return row(id, typed(connect.TypeInt64, connect.TimestampName, first+int64(id)*hour))
	}
	k := db.openKeyed("v", "db.timezone=America/New_York")
	db.must(k.put(at(-1)))
	k.wantLoss(at(0), "its time occurs twice in db.timezone")
	db.want("SELECT id FROM t", "-1")
	for key, zone := range map[string]string{"v": "UTC", "id": "America/New_York"} {
		k := db.openKeyed(key, "db.timezone="+zone)
		for id := range 3 {
			k.write(at(id-1), "")
		}
		db.want("SELECT count(*) FROM t", "3")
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
		array := event(1, connect.Data{Schema: &connect.Schema{Type: connect.TypeArray, Items: c.item.Schema},
			Value: []any{c.item.Value, nil}})
		k := db.openKeyed("id")
		if !db.isPostgres {
			k.wantLoss(array, "t.v: "+c.cause, exactly(c.exact))
			k = db.openKeyed("id", "accept.loss=t.v")
		}
		k.write(array, "", exactly(c.exact))
		db.want("SELECT replace(concat(v), ' ', '') FROM t", db.either(c.exact, c.json))
	}
}

// testDoublesInJSON checks that just those doubles are reported which the server changes.
func testDoublesInJSON(db database) {
	db.create("json")
	k, random := db.open("t", "accept.loss=t.v"), rand.New(rand.NewPCG(1, 2))
	var want []string
	var numbers []float64
	for id := range 2000 {
		f := (random.Float64() - 0.5) * math.Pow10(random.IntN(1+id%60)-id%30)
		k.forgetLosses()
		db.must(k.put(row(id, connect.String(strconv.FormatFloat(f, "ge"[id%2], -1, 64)))))
		numbers = append(numbers, f)
		want = append(want, fmt.Sprint(len(k.accepted) == 0))
	}
	db.must(k.flush())
	for id, text := range db.rows("SELECT v FROM t ORDER BY id") {
		if f, _ := strconv.ParseFloat(text, 64); fmt.Sprint(f == numbers[id]) != want[id] {
			db.Errorf("%v is stored as %s, and that it is kept was taken as %s", numbers[id], text, want[id])
		}
	}
	db.want("SELECT count(*) FROM t", "2000")
	db.Log(strings.Count(strings.Join(want, ""), "false"), "doubles are changed")
}

func testJavaDefaultsAreNoConsent(db database) {
	change := func(op string) connect.Data {
		return object("", "op source before after", connect.String(op), object("", "db", connect.String("shop")),
			row(1, long(1)), row(1, long(2)))
	}
	for consent, value := range map[string]connect.Data{
		"delete.enabled=false": change("d"), "truncate.enabled=false": change("t"), "insert.mode=insert": change("u"),
	} {
		db.run("DROP TABLE IF EXISTS t", "CREATE TABLE t (id int, v int)")
		k := db.named(consent, 0, consent).open("t", confluent, "rename.check=false")
		db.must(k.put(change("c")))
		k.wantLoss(value, consent)
		db.want("SELECT count(*) FROM t", "1")

		// With the setting it continues at that record.
		k = db.named(consent, 0, consent).open("t", confluent, "rename.check=false", consent)
		db.must(k.put(change("c")))
		k.write(value, "")
		db.want("SELECT count(*) FROM t", fmt.Sprint(1+strings.Count(consent, "mode")))
	}

	db.create("int")
	agreed := typed(connect.TypeInt32, "", nil)
	agreed.Schema.Default = int32(1)
	k := db.open("t", confluent)
	k.write(row(1, agreed), "")
	k.write(row(2, double(2.5)), "round.values")
	db.want("SELECT id FROM t WHERE v IS NULL", "1")
	db.want("SELECT count(*) FROM t", "1")
}

func testDatesHaveNoZone(db database) {
	const west = "db.timezone=America/New_York"
	march := row(1, typed(connect.TypeInt32, connect.DateName, int32(19783)))
	db.openKeyed("id", confluent, west).write(march, "")
	db.want("SELECT v FROM t", "2024-03-01")
	db.openKeyed("v", confluent, west).wantLoss(march, "set date.timezone")
	for setting, want := range map[string]string{
		"date.timezone=UTC": "2024-03-01", "date.timezone=DB_TIMEZONE": "2024-02-29", "db.timezone=+09": "2024-03-01",
	} {
		db.openKeyed("v", confluent, west, setting).write(march, "")
		db.want("SELECT v FROM t", want)
	}
}

func testUnscaledDecimals(db database) {
	const digits = "12345678901234567890.5"
	unscaled, _ := decimal(digits).Value.([]byte)
	value := object(cdc.VariableDecimalName, "scale value", typed(connect.TypeInt32, "", int32(1)),
		connect.Bytes(unscaled))
	db.openKeyed("id", "column.types=debezium").write(event(1, value), "")
	db.wantMeanings(digits)
}
