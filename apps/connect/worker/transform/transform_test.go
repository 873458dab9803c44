package transform

import (
	"errors"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func order() connect.Data { return structOf("Order", "id", integer(7), "name", connect.String("ann")) }

func price() connect.Data {
	return connect.Data{Schema: convert.DecimalSchema(2, false), Value: []byte{0x04, 0xd2}}
}

func TestFieldsAreAddedRemovedAndMoved(t *testing.T) {
	object, nested := plain(`{"id":7,"name":"ann"}`), structOf("", "a", structOf("", "b.c", integer(1)), "n", null(order()))
	check(t, []example{
		{"InsertField$Value topic.field=t! partition.field=p offset.field=o? timestamp.field=at static.field=s static.value=x", order(),
			`Order(id:int32 name:string t:string p:int32? o:int64? at:Timestamp? s:string?) ` +
				`{"id":7,"name":"ann","t":"shop.orders","p":2,"o":9,"at":1700000000123,"s":"x"}`},
		{"InsertField$Value partition.field=p static.field=id static.value=x", object, `{"id":"x","name":"ann","p":2}`},
		{"InsertField$Key topic.field=t", object, `key={"k":1,"t":"shop.orders"} {"id":7,"name":"ann"}`},
		{"InsertField$Value topic.field=id", order(), `error: "id" twice`},
		{"InsertField$Value topic.field=t", connect.String("x"), "error: has got a string"},
		{"ReplaceField$Value exclude=id renames=name:n", order(), `Order(n:string) {"n":"ann"}`},
		{"ReplaceField$Value include=id,name renames=id:name,name:id", object, `{"name":7,"id":"ann"}`},
		{"ReplaceField$Value whitelist=id", object, `{"id":7}`},
		{"ReplaceField$Value renames=id:name", object, `error: "name" twice`},
		{"ExtractField$Value field=id", order(), "int32 7"},
		{"ExtractField$Value field=other", order(), `error: no field "other"`},
		{"ExtractField$Value field=other", object, "error: missing.field=null"},
		{"ExtractField$Value field=other missing.field=null", object, "null"},
		{"ExtractField$Value field=a.b", plain(`{"a.b":1,"a":{"b":2}}`), "1"},
		{"ExtractField$Value field=a.b field.syntax.version=v2", plain(`{"a.b":1,"a":{"b":2}}`), "2"},
		{"ExtractField$Value field=a.`b.c` field.syntax.version=V2", nested, "int32 1"},
		{"ExtractField$Value field=`a\\`.b` field.syntax.version=V2", plain("{\"a`.b\":1}"), "1"},
		{"ExtractField$Value field=n.id field.syntax.version=V2", nested, "int32? null"},
		{"HoistField$Value field=line", connect.String("x"), `(line:string) {"line":"x"}`},
		{"HoistField$Value field=line", connect.Data{}, `{"line":null}`},
		{"ValueToKey fields=name,id", order(),
			`key=(name:string id:int32) {"name":"ann","id":7} Order(id:int32 name:string) {"id":7,"name":"ann"}`},
		{"ValueToKey fields=id,other", object, `key={"id":7,"other":null} {"id":7,"name":"ann"}`},
		{"ValueToKey fields=other", order(), `error: no field "other"`},
		{"ValueToKey fields=id", connect.Data{}, "error: RecordIsTombstone"},
		{"Flatten$Value delimiter=_", nested, `(a_b.c:int32 n_id:int32? n_name:string?) {"a_b.c":1,"n_id":null,"n_name":null}`},
		{"Flatten$Value", plain(`{"a":{"b":{"c":[1]},"d":null,"e":{}},"f":1}`), `{"a.b.c":[1],"a.d":null,"f":1}`},
		{"Flatten$Value", plain(`{"a":{"b":1},"a.b":2}`), `error: "a.b" twice`},
		{"SetSchemaMetadata$Value schema.name=New schema.version=3", order(), `New(id:int32 name:string) {"id":7,"name":"ann"}`},
		{"SetSchemaMetadata$Value schema.name=New", object, "error: no schema"},
	})
}

func TestValuesAreMaskedAndCast(t *testing.T) {
	check(t, []example{
		{"MaskField$Value fields=id,name,other", order(), `Order(id:int32 name:string) {"id":0,"name":""}`},
		{"MaskField$Value fields=id,name replacement=5", order(), `Order(id:int32 name:string) {"id":5,"name":"5"}`},
		{"MaskField$Value fields=a,b,c,d,e", plain(`{"a":[1],"b":{"x":1},"c":true,"d":null,"e":1.5}`),
			`{"a":[],"b":{},"c":false,"d":null,"e":0.0}`},
		{"MaskField$Value fields=p", structOf("", "p", price()), `(p:Decimal) {"p":0.00}`},
		{"MaskField$Value fields=id replacement=***", order(), "error: field id: the setting replacement does not fit"},
		{"MaskField$Value fields=o", structOf("", "o", order()), "error: a struct cannot be masked"},
		{"Cast$Value spec=id:boolean,other:int8", structOf("Order", "id", connect.String("False")), `Order(id:boolean) {"id":false}`},
		{"Cast$Value spec=a:boolean,b:string", plain(`{"a":"TRUE","b":7}`), `{"a":true,"b":"7"}`},
		{"Cast$Value spec=a:boolean", plain(`{"a":"1"}`), "error: field a: the string is neither true nor false"},
		{"Cast$Value spec=a:int8,b:string,c:float32,d:int64,e:boolean", plain(`{"a":"-12","b":1.5,"c":0.1,"d":-2.9,"e":2}`),
			`{"a":-12,"b":"1.5","c":0.1,"d":-2,"e":true}`},
		{"Cast$Value spec=int64", plain("9007199254740993.5"), "9007199254740993"},
		{"Cast$Value spec=p:float64,q:string,r:int16", structOf("", "p", price(), "q", price(), "r", price()),
			`(p:float64 q:string r:int16) {"p":12.34,"q":"12.34","r":12}`},
		{"Cast$Value spec=d:string,b:string",
			structOf("", "d", typed(connect.TypeInt32, connect.DateName, int32(1)), "b", connect.Bytes([]byte{1})),
			`(d:string b:string) {"d":"1970-01-02","b":"AQ=="}`},
		{"Cast$Value spec=string", typed(connect.TypeFloat64, "", 15e6), `string "1.5E7"`},
		{"Cast$Value spec=string", typed(connect.TypeFloat32, "", float32(2)), `string "2.0"`},
		{"Cast$Value spec=int8", integer(300), "error: does not fit into int8"},
		{"Cast$Value spec=int64", plain("1e30"), "error: does not fit into int64"},
		{"Cast$Value spec=name:int32", order(), "error: field name: the string is no int32"},
	})
}

func TestTimesAreConverted(t *testing.T) {
	const converter = "TimestampConverter$Value target.type="
	at := typed(connect.TypeInt64, connect.TimestampName, int64(1700000000123))
	check(t, []example{
		{converter + "string format=yyyy-MM-dd'T'HH:mm:ss.SSSXXX", at, `string "2023-11-14T22:13:20.123Z"`},
		{converter + "unix unix.precision=seconds", at, "int64 1700000000"},
		{converter + "Date", at, "Date 19675"},
		{converter + "Time", at, "Time 80000123"},
		{converter + "Date", typed(connect.TypeInt64, "", int64(-1)), "Date -1"},
		{converter + "Timestamp field=t unix.precision=microseconds",
			structOf("", "t", typed(connect.TypeInt64, "", int64(1234000))), `(t:Timestamp) {"t":1234}`},
		{converter + "Timestamp field=t", structOf("", "t", null(at)), `(t:Timestamp?) {"t":null}`},
		{converter + "unix field=t format=dd.MM.yyyy", plain(`{"t":"02.01.1970"}`), `{"t":86400000}`},
		{converter + "Date field=t", plain(`{"t":86400005}`), `{"t":86400000}`},
		{converter + "unix field=t format=dd.MM.yyyy", plain(`{"t":"30.02.1970"}`), "error: no such day"},
		{converter + "Date unix.precision=seconds", plain("1700000000123456789"), "error: check unix.precision"},
		{converter + "unix", connect.String("x"), "error: needs the setting format"},
	})
}

func TestConvertedTimesKeepTheirDigitsOrStop(t *testing.T) {
	const converter, cut = "TimestampConverter$Value target.type=", "the time would be cut to milliseconds"
	at := typed(connect.TypeInt64, "io.debezium.time.MicroTimestamp", int64(1700000000123456))
	check(t, []example{
		{converter + "string format=HH:mm:ss.SSSSSS", at, `string "22:13:20.123456"`},
		{converter + "string format=HH:mm:ss.SSS", at, `string "22:13:20.123"`},
		{converter + "unix unix.precision=nanoseconds", at, "int64 1700000000123456000"},
		{converter + "unix unix.precision=microseconds", plain("-1001"), "-1001"},
		{converter + "unix unix.precision=microseconds format=yyyy-MM-dd'T'HH:mm:ss.SSSSSS",
			connect.String("1970-01-01T00:00:01.000002"), "int64 1000002"},
		{converter + "unix unix.precision=milliseconds", at, "int64 1700000000123"},
		{converter + "Date", at, "Date 19675"},
		{converter + "unix", at, "error: shop.orders: " + cut},
		{converter + "Time", at, "error: " + cut},
		{converter + "Timestamp field=t", structOf("", "t", at), "error: shop.orders.t: " + cut},
		{converter + "Timestamp field=t accept.loss=shop.orders.t", structOf("", "t", at),
			`(t:Timestamp) {"t":1700000000123}`},
	})

	const key = "TimestampConverter$Key field=k unix.precision=microseconds target.type="
	check(t, []example{
		{key + "unix", plain("1"), "error: shop.orders.k: " + cut},
		{key + "unix accept.loss=shop.orders.k", plain("1"), `key={"k":0} 1`},
		{key + "string format=yyyy", plain("1"), `key={"k":"1970"} 1`},
	})
}

func TestTopicsAndHeaders(t *testing.T) {
	one := plain("1")
	check(t, []example{
		{`RegexRouter regex=(\p{Alpha}+)\.(?<table>.*) replacement=${table}_$1x$10\$`, one, "topic=orders_shopxshop0$ 1"},
		{`RegexRouter regex=.* replacement=all-$0`, one, "topic=all-shop.orders 1"},
		{`RegexRouter regex=\Qshop.\E[\p{Lower}\u0041]+ replacement=x`, one, "topic=x 1"},
		{`RegexRouter regex=shop replacement=x`, one, "1"},
		{"TimestampRouter", one, "topic=shop.orders-20231114 1"},
		{"Filter", one, "dropped"},
		{"InsertHeader header=h value.literal=w", one, "[{h v} {h w}] 1"},
		{"DropHeaders headers=g,h", one, "[] 1"},
		{"HeaderFrom$Value fields=id headers=i operation=move", order(), `[{h v} {i 7}] Order(name:string) {"name":"ann"}`},
		{"HeaderFrom$Value fields=a,b headers=x,y operation=copy", plain(`{"a":"t","b":{"c":[1]}}`),
			`[{h v} {x t} {y {"c":[1]}}] {"a":"t","b":{"c":[1]}}`},
	})
}

func TestTombstonesStayTombstones(t *testing.T) {
	for _, transform := range []string{"InsertField$Value topic.field=t", "ReplaceField$Value exclude=a", "MaskField$Value fields=a",
		"ExtractField$Value field=a", "Cast$Value spec=a:int8", "Cast$Value spec=string", "Flatten$Value",
		"SetSchemaMetadata$Value schema.name=a",
		"TimestampConverter$Value target.type=unix", "HeaderFrom$Value fields=a headers=a operation=move"} {
		check(t, []example{{transform, connect.Data{}, "null"}})
	}
}

func TestNullBecomesTheDefaultOnlyOnRequest(t *testing.T) {
	value := structOf("", "n", connect.Data{Schema: &connect.Schema{Type: connect.TypeInt32, Optional: true, Default: int32(5)}})
	check(t, []example{
		{"Cast$Value spec=n:string", value, `(n:string?=5) {"n":null}`},
		{"Cast$Value spec=n:string replace.null.with.default=true", value, `(n:string?=5) {"n":"5"}`},
	})
}

func TestFlatNamesAreBounded(t *testing.T) {
	inner := make(connect.Map, 100)
	for i := range inner {
		inner[i].Key = string(rune('A' + i))
	}
	apply, _ := build(Classes(), "Flatten$Value", true)
	r := newRecord(connect.Data{Value: connect.Map{{Key: strings.Repeat("x", 1<<20), Value: inner}}})
	if _, err := apply(&r); err != errLongNames {
		t.Fatal(err)
	}
}

func TestSourceRecordsGetTheTimeThatTheyAreRoutedBy(t *testing.T) {
	apply, _ := build(Classes(), "TimestampRouter topic.format=${timestamp}", false)
	var r connect.Record
	if _, err := apply(&r); err != nil || r.Time.IsZero() || r.Topic != r.Time.UTC().Format("20060102") {
		t.Fatal(r, err)
	}
}

func TestPredicates(t *testing.T) {
	r := newRecord(connect.Data{})
	for line, want := range map[string]bool{"RecordIsTombstone": true, "HasHeaderKey name=h": true, "HasHeaderKey name=H": false,
		`TopicNameMatches pattern=shop\..*`: true, "TopicNameMatches pattern=shop|orders": false} {
		if holds, err := build(Predicates(), line, true); err != nil || holds(&r) != want {
			t.Errorf("%s is not %t: %v", line, want, err)
		}
	}
}

func TestWrongSettingsAreNamed(t *testing.T) {
	for line, want := range map[string]string{
		"RegexRouter regex=(?!a).* replacement=b":                  "regex: regular expressions here (RE2) have no lookahead",
		`RegexRouter regex=(a)\1 replacement=b`:                    "have no backreferences",
		"RegexRouter regex=[a-z&&[^b]] replacement=b":              "character classes",
		"RegexRouter regex=a*+ replacement=b":                      "possessive",
		"RegexRouter regex=(a replacement=b":                       "regex: error parsing",
		"RegexRouter regex=(a) replacement=$2":                     "replacement: $2 is no group",
		"RegexRouter regex=(a) replacement=${topic}":               "replacement: ${topic} is no group",
		"RegexRouter regex=(a) replacement=a$":                     "replacement: $ is no group",
		"Cast$Key spec=a:integer":                                  `spec: "integer" is no type`,
		"Cast$Key spec=a:int8,string":                              "FIELD:TYPE",
		"ReplaceField$Key renames=a":                               "OLD:NEW",
		"InsertField$Key static.field=a":                           "static.value",
		"InsertField$Key offset.field=a":                           "offset.field: only the records of a sink",
		"ExtractField$Key field=`a field.syntax.version=V2":        "not closed",
		"TimestampConverter$Key target.type=string":                "format: ",
		"TimestampRouter timestamp.format=yyyyTHH":                 "timestamp.format: the pattern letter T",
		"HeaderFrom$Key fields=a,b headers=a operation=copy":       "headers: ",
		"ExtractNewRecordState add.fields=a.b.c":                   "add.fields: ",
		"ExtractNewRecordState drop.fields.header.name=a":          "drop.fields.header.name: ",
		"ByLogicalTableRouter topic.regex=a topic.replacement=$1x": "topic.replacement: ",
	} {
		_, err := build(Classes(), line, false)
		if _, isNamed := errors.AsType[*connect.SettingError](err); !isNamed || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gives %v, want %s", line, err, want)
		}
	}
}
