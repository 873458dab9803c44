package convert

import (
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const nulls = `{"schema":{"type":"struct","fields":[{"type":"string","optional":true,"default":"d","field":"a"},` +
	`{"type":"int32","optional":true,"field":"b"}]},"payload":{"a":null,"b":null}}`

func openJava(name string, settings ...string) connect.Converter {
	return must(tryOpen(name, connect.Use{IsJava: true}, settings...))
}

func TestJSONHasJavasBytesOnlyUnderJavasName(t *testing.T) {
	const plain, column = "schemas.enable=false", "__debezium.source.column."
	const head, tail = `{"schema":{"type":"string","optional":true,"parameters":{"` + column, `}},"payload":""}`
	text := &connect.Schema{Type: connect.TypeString, Optional: true, Parameters: map[string]string{column + "type": "T", column + "length": "1"}}
	for _, c := range []struct {
		settings  []string
		data      connect.Data
		java, own string
	}{
		{[]string{plain}, connect.String("é😀"), `"é\uD83D\uDE00"`, `"é😀"`},
		{[]string{plain}, fromEnvelope(t, nulls), `{"a":null,"b":null}`, `{"a":null,"b":null}`},
		{[]string{plain, "replace.null.with.default=true"}, fromEnvelope(t, nulls), `{"a":"d","b":null}`,
			`{"a":"d","b":null}`},
		{[]string{plain}, connect.Data{Schema: text}, "null", ""},
		{nil, connect.Data{}, "", ""},
		{nil, connect.Data{Value: true}, `{"schema":null,"payload":true}`, "true"},
		{nil, connect.Data{Schema: text, Value: ""}, head + `type":"T","` + column + `length":"1"` + tail,
			head + `length":"1","` + column + `type":"T"` + tail},
	} {
		equal(t, string(must(openJava("Json", c.settings...).Encode(t.Context(), "", c.data))), c.java)
		equal(t, string(must(open("Json", c.settings...).Encode(t.Context(), "", c.data))), c.own)
	}
}

func TestBinaryDataPassesBytesAndDelegatesTheRest(t *testing.T) {
	c := openJava("BinaryData", delegateSetting+"=org.apache.kafka.connect.json.JsonConverter", delegateSetting+".schemas.enable=false")
	equal(t, string(must(c.Encode(t.Context(), "", connect.Bytes([]byte{0, 255})))), "\x00\xff")
	equal(t, string(must(c.Encode(t.Context(), "", connect.String("a")))), `"a"`)
	equal(t, must(c.Encode(t.Context(), "", connect.Data{})) == nil, true)
	_, err := open("BinaryData").Encode(t.Context(), "", connect.String("a"))
	fails(t, err, delegateSetting)
	_, err = tryOpen("BinaryData", connect.Use{}, delegateSetting+"=com.example.Own")
	fails(t, err, connect.AdviceJavaWorker)
}

func (r registry) testJavaDefaults(t *testing.T) {
	url := "schema.registry.url=" + r.url
	for _, c := range []struct {
		name     string
		settings []string
		want     string
	}{
		{"Avro", []string{url}, `{"a":null,"b":null}`},
		{"Avro", []string{url, "ignore.default.for.nullables=false"}, `{"a":"d","b":null}`},
		{"JsonSchema", []string{url}, `{"a":null,"b":null}`},
		{"Protobuf", []string{url, "optional.for.nullables=false"}, `{"a":"","b":0}`},
	} {
		data := must(openJava(c.name, c.settings...).Encode(t.Context(), "java"+c.name, fromEnvelope(t, nulls)))
		equal(t, readable(must(r.open(c.name).Decode(t.Context(), "java"+c.name, data, nil))), c.want)
	}
	r.written(t, "versions", sr.TypeAvro, `{"type":"record","name":"V","fields":[{"name":"a","type":"int"}]}`, `{"a":1}`)
	data := r.written(t, "versions", sr.TypeAvro, `{"type":"record","name":"V","fields":[{"name":"a","type":"long"}]}`, `{"a":1}`)
	equal(t, must(openJava("Avro", url).Decode(t.Context(), "versions", data, nil)).Schema.Version, 2)
	equal(t, must(r.open("Avro").Decode(t.Context(), "versions", data, nil)).Schema.Version, 0)
}
