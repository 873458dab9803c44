//go:build integration

package dialect

import (
	"fmt"
	"strings"
)

// testTypes expects of Confluent's class the JDBC types and values of Connector/J 9.1 and of
// MariaDB's driver 3.5, apart from the differences in the manual.
func testTypes(f *fixture) {
	mariaDB := strings.Replace(f.url, "jdbc:mysql", "jdbc:mariadb", 1)
	zeros := f.url + "zeroDateTimeBehavior="
	for _, c := range [][4]string{
		{confluent, "", "bool=5;tinyint=-5;tinyint unsigned=200;smallint=-1;smallint unsigned=65535;mediumint=-1",
			"int8 5;int8 -5;int16 200;int16 -1;int32 65535;int32 -1"},
		{confluent, "", "mediumint unsigned=1;int unsigned=4294967295;bigint unsigned=1;float=1234567.9;double=0.1",
			"int64 1;int64 4294967295;int64 1;float32 1234567.9;float64 0.1"},
		{confluent, "numeric.mapping=best_fit", "decimal(6,2)=1.5;decimal(6,2) zerofill=1.5;decimal(6)=1",
			`Decimal6 "AJY=";Decimal6 "AJY=";Decimal6 "AQ=="`},
		{own, "numeric.mapping=best_fit", "decimal(6,2)=1.5;decimal(4)=1", "float64 1.5;int16 1"},
		{confluent, "", "bit=1;bit(8)=200;bit(16)=5;year=2006", "int8 1;int8 -56;int8 5;Date 13149"},
		{confluent, "", "year=0", "bad: yearIsDateType=false"},
		{own, mariaDB, "bool=5;bit=0;bit(16)=500;year=2006", "int8 5;boolean false;int64 500;int32 2006"},
		{own, "", "time(6)='00:00:01.000002';datetime(6)='1970-01-01 00:00:01.234567';datetime='1970-01-02'",
			"int64 1000002;int64 1234567;Timestamp 86400000"},
		{confluent, "timestamp.granularity=connect_logical date.calendar.system=LEGACY",
			"date='1000-01-01';time(3)='12:00:00.123';datetime(6)='1970-01-01 00:00:01.234567'",
			"Date -354280;Time 43200123;Timestamp 1234"},
		{confluent, "", "json='[1]';enum('a')='a';set('a','b')=3;char(3) CHARSET latin1='ä';text BINARY='';text=NULL",
			`string "[1]";string "a";string "a,b";string "ä";string "";string null`},
		{confluent, "", "binary(2)='a';blob='';point=POINT(0, 0)",
			`bytes "YQA=";bytes "";bytes "AAAAAAEBAAAAAAAAAAAAAAAAAAAAAAAAAA=="`},
		{confluent, f.url + "transformedBitIsBoolean=true&yearIsDateType=false", "bool=5;bit=1;year=2006",
			"boolean true;int8 1;int32 2006"},
		{confluent, mariaDB, "bool=1;bit=1", "boolean true;boolean true"},
		{confluent, mariaDB, "bool=5", "bad: tinyInt1isBit=false"},
		{confluent, mariaDB, "date=0", "bad: CONVERT_TO_NULL"},
		{confluent, mariaDB + "tinyInt1isBit=false", "bool=5", "int8 5"},
		{confluent, zeros + "convertToNull", "date=0;datetime=0", "Date null;Timestamp null"},
		{confluent, zeros + "ROUND date.calendar.system=LEGACY", "datetime NOT NULL=0", "Timestamp -62135769600000"},
		{confluent, f.url + "serverTimezone=GMT+8", "timestamp NULL=FROM_UNIXTIME(1)", "Timestamp 1000"},
		{confluent, f.url + "serverTimezone=GMT+8&forceConnectionTimeZoneToSession=true accept.loss=.*",
			"timestamp NULL=FROM_UNIXTIME(1)", "Timestamp 28801000"},
		{confluent, zeros + "convertToNull", "date NOT NULL=0", "bad: ROUND"},
		{confluent, "", "date=0", "bad: CONVERT_TO_NULL"},
		{confluent, "", "date='2020-00-00'", "bad: no valid date"},
		{confluent, "", "time='25:00'", "bad: time of day"},
		{confluent, "", "bit(16)=500", "bad: AS UNSIGNED"},
		{confluent, "", "bigint unsigned=18446744073709551615", "bad: AS DECIMAL(20)"},
	} {
		columns, values := "id int NOT NULL", "1"
		for i, pair := range strings.Split(c[2], ";") {
			column, value, _ := strings.Cut(pair, "=")
			columns += fmt.Sprintf(", c%d %s", i, column)
			values += ", " + value
		}
		f.create(columns, "VALUES ("+values+"), ("+values+")")
		for _, more := range [][]string{{"mode=bulk"}, {}, {"query=SELECT * FROM t"}} {
			settings := strings.Fields("mode=incrementing incrementing.column.name=id " + f.url + " " + c[1])
			f.wantFields(c[3], c[0], append(settings, more...))
		}
	}
}

// wantFields checks the types and values after the first field, or a part of a bad row's error.
func (f *fixture) wantFields(want, class string, settings []string) {
	b := f.Batch(class, settings...)
	if part, isBad := strings.CutPrefix(want, "bad: "); isBad || len(b.Skipped) > 0 {
		if !strings.Contains(fmt.Sprint(b.Skipped), part) {
			f.Errorf("the bad rows are %v, want %s", b.Skipped, want)
		}
		return
	}
	var got []string
	for _, field := range b.Records[0].Value.Schema.Fields[1:] {
		name, isLogical := strings.CutPrefix(field.Schema.Name, "org.apache.kafka.connect.data.")
		if !isLogical {
			name = field.Schema.Type.String()
		}
		got = append(got, name+field.Schema.Parameters["connect.decimal.precision"]+" "+f.Column(b, field.Name)[0])
	}
	f.Equal(strings.Join(got, ";"), want)
}
