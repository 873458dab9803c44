//go:build integration

package capture

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Each line has a type, a value in SQL, and its field. Without a field, the ways must only agree.
const commonValues = `TINYINT | -128 | -128
TINYINT UNSIGNED | 255 | 255
SMALLINT UNSIGNED | 65535 | 65535
MEDIUMINT | -8388608 | -8388608
MEDIUMINT UNSIGNED | 16777215 | 16777215
INT(5) ZEROFILL | 4294967295 | 4294967295
BIGINT | -9223372036854775808 | -9223372036854775808
BIGINT UNSIGNED | 18446744073709551615 | -1
FLOAT | 1234567.9 | 1.2345679e+06
FLOAT(7,2) | 1.1 | 1.100000023841858
DOUBLE | -1e308 | -1e+308
DECIMAL(10,2) | -1.28 | [128]
DECIMAL(65,30) | -12345678901234567890123456789012345.000000000123456789000000000001
BIT | 1 | true
BIT(10) | 513 | [1 2]
BIT(64) | 18446744073709551614 | [254 255 255 255 255 255 255 255]
YEAR | 0 | 0
YEAR | 2155 | 2155
DATE | '1969-12-31' | -1
DATE | '0001-01-01' | -719162
DATE | '2020-00-01' | <nil>
DATE | '2021-02-30' | <nil>
DATE NOT NULL | 0 | 0
DATETIME NOT NULL DEFAULT '1970-01-02' | 0 | 86400000
DATETIME(1) | '1969-12-31 23:59:59.9' | -100
DATETIME(6) | '9999-12-31 23:59:59.999999' | 253402300799999999
TIMESTAMP NULL | '2024-01-01 05:30:00' | 2024-01-01T00:00:00Z
TIMESTAMP(4) NULL | '2024-01-01 05:30:00.12' | 2024-01-01T00:00:00.1200Z
TIMESTAMP NULL | 0 | <nil>
TIME | '-838:59:59' | -3020399000000
TIME(1) | '-00:00:00.1' | -100000
TIME(4) | '-00:00:01.0001' | -1000100
TIME(6) | '100:00:00.000001' | 360000000001
CHAR(100) | 'a😀  ' | a😀
CHAR(3) CHARSET utf32 | 'é' | é
VARCHAR(5) CHARSET latin1 | '€é' | €é
TEXT CHARSET cp1251 | 'Жук' | Жук
TINYTEXT CHARSET sjis | '表示' | 表示
ENUM('b', 'é,''', '1') CHARSET latin1 | 2 | é,'
ENUM('😀', 'b') | 1 | 😀
ENUM('a') | 'invalid'
SET('a','b','c','d','e','f','g','h','i') | 'i,a' | a,i
BINARY(4) | 0x0120 | [1 32 0 0]
VARBINARY(4) | 0xff00 | [255 0]
LONGBLOB | '' | []
POINT | POINT(1, 2) | {x:1.0,y:2.0,wkb:AQEAAAAAAAAAAADwPwAAAAAAAABA,srid:null}
GEOMETRY | ST_GeomFromText('POINT(1 2)', 3857) | {wkb:AQEAAAAAAAAAAADwPwAAAAAAAABA,srid:3857,extensions:null}
GEOMETRYCOLLECTION | ST_GeomFromText('GEOMETRYCOLLECTION(LINESTRING(0 0, 1 1))')
INT AS (id * 0 + 7) VIRTUAL | DEFAULT | 7`

const mySQLValues = `
JSON | '{"b": [-70000, true, null, {}], "a b": "\\" \\n\\u0001é"}' | {"b":[-70000,true,null,{}],"a b":"\" \n\u0001é"}
JSON | '[0.0, -0.0, 1.5, 1e14, 1e15, 1.5e300, 1e-15, 1e-16, 1234567890123456.5, 18446744073709551615, 40000]'
JSON | JSON_ARRAY(1.50, -0.05, DATE'2020-01-02', TIME'-01:02:03.5', TIMESTAMP'2020-01-02 03:04:05', 0xff)
JSON | JSON_OBJECT('long', REPEAT('x', 70000), 'n', -70000, 'b', CAST(REPEAT('y', 114) AS BINARY))
JSON | '""' | ""`

const mariaDBValues = `
JSON | '{"a":  1}' | {"a":  1}
UUID | '123e4567-e89b-12d3-a456-426614174000' | 123e4567-e89b-12d3-a456-426614174000
UUID | '023e4567-e89b-72d3-a456-426614174001' | 023e4567-e89b-72d3-a456-426614174001
INET4 | '192.0.2.0' | 192.0.2.0
INET6 | '2001:db8:0:1:1:1:1:100' | 2001:db8:0:1:1:1:1:100`

// expectValues reads a row in a snapshot, through a user's query and from the log.
func (r *rig) expectValues(lines string, settings ...string) connect.Record {
	r.Helper()
	var columns, literals string
	var cases [][]string
	for i, line := range strings.Split(lines, "\n") {
		cases = append(cases, strings.Split(line, " | "))
		columns += fmt.Sprintf(", c%d %s", i, cases[i][0])
		literals += ", " + cases[i][1]
	}
	r.stop()
	clear(r.offsets)
	r.exec("SET sql_mode = 'ALLOW_INVALID_DATES'", "DROP TABLE IF EXISTS a, signals",
		"CREATE TABLE a (id INT PRIMARY KEY"+columns+")", "INSERT a VALUES (1"+literals+")")
	r.startWithSignals(settings...)
	records := r.drain()
	r.exec("INSERT a VALUES (2" + literals + ")")
	r.sendSignal("execute", `{"type": "blocking", "data-collections": ["DB.a"],
		"additional-condition": "SELECT * FROM DB.a LIMIT 1"}`)
	records = append(records, r.drainWithoutSignals()...)
	if len(records) != 3 {
		r.Fatalf("%d records", len(records))
	}
	for i, c := range cases {
		for way, record := range records {
			got := columnOf(record, i)
			text := fmt.Sprint(got.Value)
			if got.Schema.Type == connect.TypeStruct {
				text = field(got)
			}
			if first := columnOf(records[0], i); !reflect.DeepEqual(got, first) || (len(c) > 2 && text != c[2]) {
				r.Errorf("%q, way %d: %.300s, and at first %.300v", c, way, text, first.Value)
			}
		}
	}
	return records[1]
}

func columnOf(record connect.Record, i int) connect.Data {
	after, _ := record.Value.Field("after")
	column, _ := after.Field(fmt.Sprint("c", i))
	return column
}

// testSnapshotAndStreamAgree is about peerdb#3183 and materialize#36649.
func testSnapshotAndStreamAgree(r *rig) {
	r.settings = append(r.settings, "exact.value.headers=false", "bigint.unsigned.handling.mode=long")
	if r.server.IsMariaDB {
		r.expectValues(commonValues + mariaDBValues)
		r.exec("SET GLOBAL mysql56_temporal_format = OFF")
		defer r.exec("SET GLOBAL mysql56_temporal_format = ON")
		r.expectValues("TIME | '-01:02:03' | -3723000000\nDATETIME | '2024-02-29 01:02:03'\nTIMESTAMP | '2024-02-29'")
		return
	}
	r.expectValues(commonValues + mySQLValues)
	if !strings.HasPrefix(r.db.GetServerVersion(), "8.") {
		r.expectValues("VECTOR(3) | STRING_TO_VECTOR('[1.5, -2]') | [1.5 -2]")
	}
}

func testValueModes(r *rig) {
	record := r.expectValues("BIGINT UNSIGNED | 18446744073709551615\nDATE | 0", "exact.value.headers=true",
		"bigint.unsigned.handling.mode=long")
	r.contains(fmt.Sprintf("%s", record.Headers), "18446744073709551615")
	r.contains(fmt.Sprintf("%s", record.Headers), "0000-00-00")
	r.expectValues(`BIGINT UNSIGNED | 9223372036854775808 | [0 128 0 0 0 0 0 0 0]
DECIMAL(12,3) ZEROFILL | 0.5 | 0.500
DECIMAL(2,2) | -0.05 | -0.05
DECIMAL(19,0) | 1000000000000000001 | 1000000000000000001
DECIMAL(9,0) | 0 | 0
BINARY(2) | 0xff | ff00
DATE | '0069-01-02' | 2069-01-02Z
DATETIME(3) | '2024-02-29 01:02:03.5' | 2024-02-29T01:02:03.5Z`, "bigint.unsigned.handling.mode=precise",
		"decimal.handling.mode=string", "binary.handling.mode=hex", "time.precision.mode=isostring",
		"enable.time.adjuster=true")
	r.expectValues("DECIMAL(5,2) | 1.25 | 1.25\nTIME(6) | '00:00:01.5' | 1500\nTIME | '-01:00:00' | <nil>",
		"decimal.handling.mode=double", "time.precision.mode=connect")
}

// testMisfitsStop declares its columns in the stream, where BOOLEAN and REAL get Debezium's types.
func testMisfitsStop(r *rig) {
	r.asDebezium()
	r.streaming("include.schema.changes=false")
	r.exec("SET sql_mode = ''", "CREATE TABLE a (c0 DATE, c1 REAL, c2 BIGINT UNSIGNED, c3 BOOLEAN)",
		"INSERT a VALUES ('0001-01-01', 0.1, 7, 1)")
	r.expect(r.drain(), "a c null null {c0:-719162,c1:0.1,c2:7,c3:true}")
	for i, c := range [][3]string{
		{"DATE NOT NULL", "0", "a zero or invalid date would become a real date"},
		{"DATETIME", "'2020-00-01'", "a zero or invalid date would become null"},
		{"BIGINT UNSIGNED", "18446744073709551615", "a BIGINT UNSIGNED from 2^63 on"},
		{"BOOLEAN", "2", "a BOOLEAN other than 0 and 1"},
		{"REAL", "0.123456789012", "a REAL would lose digits"},
		{"CHAR(1) CHARSET cp932 PRIMARY KEY", "0x879a", "a key does not convert back"},
	} {
		name := fmt.Sprint("t", i)
		r.exec("CREATE TABLE "+name+" (v "+c[0]+")", "INSERT "+name+" VALUES ("+c[1]+")")
		r.expectStop(name+".v: "+c[2], "accept.loss=DB."+name+".v")
		if records := r.drain(); len(records) != 1 {
			r.Errorf("%s: %d records after the consent", c[0], len(records))
		}
	}
}

func testColumnSchemas(r *rig) {
	r.start("column.propagate.source.type=DB.a.c0", "snapshot.mode=no_data")
	const typed = "__debezium.source.column."
	cases := [][2]string{
		{"VARCHAR(5) DEFAULT 'é'",
			"string  true é map[" + typed + "length:5 " + typed + "name:c0 " + typed + "type:VARCHAR]"},
		{"BOOLEAN NOT NULL DEFAULT TRUE", "boolean  false true map[]"},
		{"TINYINT DEFAULT -1", "int8  true -1 map[]"},
		{"INT UNSIGNED DEFAULT (1 + 1)", "int64  true <nil> map[]"},
		{"DECIMAL(4,1) DEFAULT 2", "Decimal true [20] map[connect.decimal.precision:4 scale:1]"},
		{"ENUM('a,b', 'c') DEFAULT 'c'", `Enum true c map[allowed:a\,b,c]`},
		{"BIT(9) DEFAULT b'101'", "Bits true [5 0] map[length:9]"},
		{"BINARY(2) DEFAULT 'a'", "bytes  true [97 0]"},
		{"TIME(1) DEFAULT '-00:00:01.5'", "MicroTime true -1500000"},
		{"DATE DEFAULT '1970-01-03'", "time.Date true 2"},
		{"DATETIME DEFAULT NOW()", "time.Timestamp true 0"},
		{"TIMESTAMP NULL DEFAULT NOW()", "ZonedTimestamp true <nil>"},
		{"TIMESTAMP NOT NULL DEFAULT NOW()", "ZonedTimestamp false 1970-01-01T00:00:00Z"},
	}
	var columns []string
	for i, c := range cases {
		columns = append(columns, fmt.Sprintf("c%d %s", i, c[0]))
	}
	r.exec("CREATE TABLE a ("+strings.Join(columns, ", ")+")", "INSERT a VALUES ()")
	record := r.drain()[0]
	for i, c := range cases {
		s := columnOf(record, i).Schema
		r.contains(fmt.Sprintln(s.Type, s.Name, s.Optional, s.Default, s.Parameters), c[1])
	}
}
