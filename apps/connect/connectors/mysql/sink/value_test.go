//go:build integration

package sink

import (
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const point = `{"wkb":"AQEAAAAAAAAAAADwPwAAAAAAAABA","srid":3857}`

// createColumns creates the table t with a column cN for the type in each case.
func (f *fixture) createColumns(cases [][]string) {
	sql := "CREATE TABLE t (id int PRIMARY KEY DEFAULT 0"
	for i, c := range cases {
		sql += fmt.Sprintf(", c%d %s NULL", i, c[0])
	}
	f.db.Run(sql + ")")
}

func testValues(f *fixture) {
	cases := [][]string{
		{"text", `"a'\\',\n\u0000\"?😀"`, "a'\\',\n\x00\"?😀"},
		{"varchar(2) CHARACTER SET latin1", `"é "`, "é "},
		{"text", `true`, "true"},
		{"bigint unsigned", `-1`, "18446744073709551615"},
		{"bigint", `9007199254740993e2`, "900719925474099300"},
		{"decimal(6,2)", `"/2o="`, "-1.50"},
		{"decimal(6,4)", `-0.001`, "-0.0010"},
		{"decimal(6,2)", `{"scale":1,"value":"GQ=="}`, "2.50"},
		{"float", `3.4028235e38`, "1", "@ > 3.4e38"},
		{"double", `0.1`, "1", "@ = 0.1e0"},
		{"bit(1)", `true`, "1", "@ + 0"},
		{"bit(10)", `"AQI="`, "513", "@ + 0"},
		{"blob", `"AP8="`, "00FF", "hex(@)"},
		{"year", `2006`, "2006"},
		{"enum('2','it''s')", `"it's"`, "it's"},
		{"set('a','b')", `"a,b"`, "a,b"},
		{"json", `"{\"a\": 1}"`, `{"a": 1}`},
		{"date", `-1`, "1969-12-31"},
		{"date", `"0000-00-00"`, "0000-00-00"},
		{"time", `-360000000000`, "-100:00:00"},
		{"datetime(3)", `1500`, "1970-01-01 00:00:01.500"},
		{"timestamp", `"2024-01-01T05:00:00+05:00"`, "2024-01-01 02:00:00"},
		{"geometry", point, "POINT(1 2)|3857", "ST_AsText(@), ST_SRID(@)"},
		{"point", `{"wkb":"AQEAACARDwAAAAAAAAAA8D8AAAAAAAAAQA=="}`, "POINT(1 2)|3857", "ST_AsText(@), ST_SRID(@)"},
	}
	if !f.server.IsMariaDB && f.db.GetServerVersion() > "9" {
		cases = append(cases, []string{"vector(2)", `[1,0.5]`, "0000803F0000003F", "hex(@)"})
	}
	f.createColumns(cases)
	k := f.open("t", usualTimes, usualBytes)
	for i, c := range cases {
		name := fmt.Sprint("c", i)
		k.write(event("u", 1, fmt.Sprintf(",%q:%s", name, c[1])))
		f.want("SELECT "+strings.ReplaceAll(append(c, "@")[3], "@", name)+" FROM t", c[2])
	}
	f.db.Run("CREATE TABLE exact (id int PRIMARY KEY, day date, flag boolean)")
	r := event("c", 1, `,"day":0,"flag":true`)
	r.Headers = []connect.Header{{Key: "__troupe.value.day", Value: []byte("2024-00-00")},
		{Key: "__troupe.value.flag", Value: []byte("2")}}
	f.open("exact").write(r)
	f.want("SELECT * FROM exact", "1|2024-00-00|2")
}

func testUnfitValues(f *fixture) {
	cases := [][]string{
		{"int", `2.5`, `"007"`, `"1 OR 1"`, `""`, `1e10`, `1e400`, `[1]`},
		{"int unsigned", `-1`},
		{"decimal(4,2)", `1.505`, `100`},
		{"float", `0.123456789`, `1e39`, `1e-60`, `"NaN"`},
		{"double(5,1)", `1.25`},
		{"varchar(2)", `"abc"`, `"ab "`},
		{"tinytext", `"` + strings.Repeat("é", 127) + `  "`},
		{"text CHARACTER SET latin1", `"😀"`},
		{"binary(2)", `"AA=="`, `"AAAA"`, `"?"`},
		{"bit(2)", `4`, `-1`},
		{"year", `6`, `1800`},
		{"enum('a','b')", `"2"`, `"A"`, `"c"`},
		{"set('a','b')", `3`, `"a,c"`},
		{"date", `"2024-01-01 10:00:00"`, `"01/02/03"`, `"10:11:12"`, `"2024-02-30"`, `20240101`},
		{"datetime", `"2024-01-01 10:00:00.5"`, `"2024-01-01T10:00:00+02:00"`, `"infinity"`},
		{"timestamp", `"1960-01-01 00:00:00"`},
		{"time", `"2024-01-01 10:00:00"`, `"900:00:00"`},
		{"point", `"POINT(1 2)"`, `{"wkb":""}`},
	}
	f.createColumns(cases)
	k := f.open("t")
	for i, c := range cases {
		for _, value := range c[1:] {
			if err := k.try(plain(fmt.Sprintf(`{"id":%d,"c%d":%s}`, k.at.Next, i, value))...); len(k.rejected) != 1 {
				f.Errorf("%s for %s gives %v", value, c[0], err)
			}
		}
	}
	f.want("SELECT id FROM t")
	wide := flattened(typed(connect.TypeFloat64, "", 2.5))
	f.runRemedy(k.try(wide), "ALTER TABLE")
	k.write(wide)
}

func testCreatedTypes(f *fixture) {
	seven := typed(connect.TypeInt32, "", nil)
	seven.Schema.Default = int32(7)
	r := flattened(connect.String("k"), connect.String("v"), connect.Bytes([]byte("b")),
		typed(connect.TypeBytes, connect.DecimalName, []byte{25}, "scale=1", "connect.decimal.precision=4"),
		typed(connect.TypeInt64, connect.TimestampName, int64(1)), typed(connect.TypeInt32, cdc.DateName, int32(1)),
		typed(connect.TypeString, cdc.ZonedTimestampName, "2024-01-01T00:00:00Z"),
		typed(connect.TypeString, cdc.EnumName, "a,b", `allowed=x'),a\,b`),
		typed(connect.TypeBytes, cdc.BitsName, []byte{65}, "length=7"),
		typed(connect.TypeInt32, yearName, int32(2006)), seven)
	const raw = "k|v|b|2.5|1970-01-01 00:00:00.001|1|2024-01-01T00:00:00Z|a,b|A|2006|NULL"
	for name, c := range map[string][3]string{
		"own": {evolves,
			"varchar(768) longtext longblob decimal(65,1) datetime(6) date datetime(6) longtext bit(7) year int",
			"k|v|b|2.5|1970-01-01 00:00:00.001000|1970-01-02|2024-01-01 00:00:00.000000|a,b|A|2006|NULL"},
		"c": {confluent,
			"varchar(256) text varbinary(1024) decimal(65,1) datetime(3) int text text varbinary(1024) int int", raw},
		"a": {aiven,
			"varchar(256) varchar(256) varbinary(1024) decimal(65,1) datetime(3) int varchar(256) varchar(256) varbinary(1024) int int", raw},
		"D": {debezium,
			"varchar(255) longtext longblob decimal(4,1) datetime(6) date timestamp(6) enum('x'')','a,b') bit(7) year int",
			"k|v|b|2.5|1970-01-01 00:00:00.001000|1970-01-02|2024-01-01 02:00:00.000000|a,b|A|2006|NULL"},
	} {
		f.open(name, c[0], evolves, "pk.mode=record_value", "pk.fields=c0", "insert.mode=upsert").write(r, r)
		f.want("SELECT group_concat(IF(data_type IN ('int', 'year'), data_type, column_type) ORDER BY ordinal_position SEPARATOR ' ') "+
			"FROM information_schema.columns WHERE table_schema = database() AND table_name = '"+name+"'", c[1])
		f.want("SELECT * FROM "+name, c[2])
	}
}

// Change events have the epoch as the default of a column whose default is the present time.
func testCreatedTimestamps(f *fixture) {
	zoned := func(value, fallback any) connect.Data {
		d := typed(connect.TypeString, cdc.ZonedTimestampName, value)
		d.Schema.Default = fallback
		return d
	}
	const epoch, day = "1970-01-01T00:00:00.000000Z", "2024-01-01T00:00:00Z"
	k := f.open("t", debezium, evolves)
	k.write(flattened(zoned(nil, nil), zoned(nil, epoch), zoned(day, "9999-12-31T00:00:00Z"), zoned(nil, day)))
	f.want("SELECT * FROM t", "NULL|NULL|2024-01-01 02:00:00.000000|NULL")
	k.write(flattened(zoned(nil, nil), zoned(nil, epoch), zoned(nil, nil), zoned(nil, day), zoned(nil, epoch)))
	f.db.Run("INSERT INTO t () VALUES ()")
	f.want("SELECT count(c0), count(c1), count(c2), max(c3), count(c4) FROM t", "0|0|1|2024-01-01 02:00:00.000000|0")

	f.db.Run("CREATE TABLE required (c0 timestamp(6) NOT NULL DEFAULT current_timestamp(6))")
	f.expect(f.open("required", debezium).try(flattened(zoned(nil, nil))), "rejected 1")
}

func testJavaValues(f *fixture) {
	f.db.Run("CREATE TABLE t (c0 int AUTO_INCREMENT PRIMARY KEY, c1 varchar(2), c2 int, c3 int, c4 date, c5 datetime)")
	k := f.open("t", confluent, "insert.mode=upsert", "pk.mode=record_value", "pk.fields=c0", "db.timezone=Asia/Seoul",
		"round.values=true", "trust.values=true", trustsTables)
	r := flattened(typed(connect.TypeInt32, "", nil), connect.String("ab "), connect.String("007"),
		typed(connect.TypeFloat64, "", 2.5), connect.String("2024/3/25"),
		typed(connect.TypeInt64, connect.TimestampName, int64(1400)))
	k.write(r, r)
	f.want("SELECT * FROM t", "1|ab|7|3|2024-03-25|1970-01-01 09:00:01", "2|ab|7|3|2024-03-25|1970-01-01 09:00:01")
	f.expect(k.try(flattened(connect.String("01"), connect.String("abc")), flattened(connect.String("x"))),
		"rejected 2")
	f.open("t", "rename.check=false").write(plain(`{"c0":0}`)...)
	f.want("SELECT min(c0) FROM t", "0")

	f.db.Run("CREATE TABLE flags (c0 text)")
	f.open("flags", confluent).write(flattened(typed(connect.TypeBoolean, "", true)))
	f.want("SELECT * FROM flags", "1")
}

func testNames(f *fixture) {
	k := f.open("t", evolves, "table.name.format=made`'db.a` b'\\%s?")
	k.write(event("c", 1, ",\"x`; --\":\"a\",\"%d@?\":\"b\",\"Größe\":\"c\""), event("u", 1, `,"größe":"d"`))
	f.want("SELECT * FROM `made``'db`.`a`` b'\\%s?`", "1|a|b|d")
	f.expect(k.try(plain(`{"a ":1}`, `{"😀":1}`, `{"a":1,"A":2}`, `{"`+strings.Repeat("x", 65)+`":1}`)...), "rejected 4")

	f.open("shop.source.Orders", evolves).write(event("c", 1, ""))
	f.open("shop.source.Orders", evolves, debezium).write(event("c", 1, ""))
	f.open("names.two", evolves, confluent).write(event("c", 1, ""))
	f.want("SELECT count(*) FROM Orders, shop_source_Orders, two", "1")
	f.expect(f.newTask("mysql.user", confluent).check(), "reserved")
	f.expect(f.newTask("t", "connection.url="+f.server.JDBCURL("")).check(), "/DATABASE")
	f.expect(f.newTask("t", "dialect.name=PostgreSqlDatabaseDialect").check(), "dialect.name")
}
