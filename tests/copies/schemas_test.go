//go:build integration

package copies

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

const orderSchema = `{"type":"record","name":"Order","fields":[{"name":"city","type":"string"}]}`

func (c cluster) register(subject, file, schema string) {
	c.t.Helper()
	c.run("schema register --registry " + c.registry + " " + subject + " " + c.file(file, schema))
}

// withSchemas returns records of all three formats, for a city with four letters.
func withSchemas(city string) []*kgo.Record {
	const avro, proto, json = "\x00\x00\x00\x00\x01", "\x00\x00\x00\x00\x02", "\x00\x00\x00\x00\x03"
	inHeader := []kgo.RecordHeader{{Key: "__value_schema_id", Value: []byte(proto + "\x02\x02")}}
	all := []*kgo.Record{
		{Value: []byte(avro + "\x08" + city)},
		{Value: []byte(proto + "\x02\x02\x12\x04" + city)}, // the second message
		{Value: []byte("\x12\x04" + city), Headers: inHeader},
		{Value: []byte(proto + "\x00\x08\x01\x78\x05")}, // an unknown field
		{Key: []byte(json + `{"id": 1.0}`), Value: []byte(json + `{"city":"` + city + `"}`)},
		{Key: []byte(json + `"<&>"`), Value: []byte(json + "null")},
		{Key: []byte(avro + "\x00")},
	}
	for i, r := range all {
		r.Timestamp = timeOf(i)
	}
	return all
}

func startWithSchemas(t *testing.T) cluster {
	c := withSource(t, "-p 1", 0)
	c.register("avro", "s.avsc", orderSchema)
	c.register("proto", "s.proto", `syntax = "proto3"; message A { int32 n = 1; } message B { string city = 2; }`)
	c.register("json", "s.json", `{"$schema":"http://json-schema.org/draft-07/schema#"}`)
	c.write("a", withSchemas("Oslo"))
	return c
}

func TestRecordsWithSchemasCanBeEdited(t *testing.T) {
	c := startWithSchemas(t)
	flags := " --json --registry " + c.registry + " "
	saved := c.run("consume a --from start --until-end --exact"+flags, `"value":{"city":"Oslo"},"value_schema_id":1}`)
	for _, city := range []string{"Oslo", "Bern"} {
		c.run("produce " + city + flags + c.file("saved", strings.ReplaceAll(saved, "Oslo", city)))
		c.wantRecords(city, withSchemas(city), byPartition)
	}
	c.refused("produce b --json "+c.file("saved", saved), "line 1 of", "no schema registry is named")
	c.refused("produce b --schema avro"+flags+c.file("saved", saved), "line 4 of", "Records sent before it: 3.")
	want := withSchemas("Oslo")[:3]
	for _, r := range want {
		*r = kgo.Record{Value: want[0].Value, Timestamp: r.Timestamp}
	}
	c.wantRecords("b", want, byPartition)
}

func TestTheConsolesExportKeepsSchemas(t *testing.T) {
	c := startWithSchemas(t)
	saved := c.consoleExport("a", " --registry "+c.registry)
	if !strings.Contains(saved, `"value_schema_id":1`) {
		t.Errorf("the export is %s", saved)
	}
	// The fourth record has an unknown field.
	c.refused("produce b --json --registry "+c.registry+" "+c.file("saved", saved), "line 4 of", "does not restore")
	c.wantRecords("b", withSchemas("Oslo")[:3], byKey)
}

func TestAnExportHasNoHiddenContent(t *testing.T) {
	c := startWithSchemas(t)
	flags := " --json --registry " + c.registry + " "
	saved := c.run("consume a --from start --until-end" + flags)
	got := regexp.MustCompile(`stored_base64":"[^"]*|\w+_inexact`).FindAllString(saved, -1)
	const stored = `stored_base64":"` // followed by the schema's ID and the message's index
	want := []string{stored + "AAAAAAICAg==", stored + "AAAAAAIA", "value_inexact",
		stored + "AAAAAAM=", "key_inexact", stored + "AAAAAAM=", "key_inexact"}
	if !slices.Equal(got, want) {
		t.Errorf("the export is\n%s", saved)
	}
	c.refused("produce b"+flags+c.file("saved", saved), "line 4 of", "--exact")
	c.wantRecords("b", withSchemas("Oslo")[:3], byPartition)
	c.run("produce c" + flags + c.file("saved", regexp.MustCompile(`,"\w+_inexact":true`).ReplaceAllString(saved, "")))
}

func TestSchemaIDsOnAnotherCluster(t *testing.T) {
	c := startWithSchemas(t)
	empty, used := start(t), start(t)
	line := "topic copy a a --registry " + c.registry + " --target-cluster "
	c.refused(line+empty.addr, "schema 1", "--target-registry")
	file := c.file("target.properties", "bootstrap.servers="+empty.addr+"\nschema.registry.url="+empty.registry)
	c.refused(line+file, "troupe schema copy")
	empty.run("schema copy --from " + c.registry + " --registry " + empty.registry)
	c.run(line + file)
	empty.wantRecords("a", withSchemas("Oslo"), byPartition)
	used.register("other", "s.avsc", strings.ReplaceAll(orderSchema, "city", "name"))
	c.refused(line+used.addr+" --target-registry "+used.registry, "belongs to another schema")
	c.run(line+used.addr+" --raw", "copied 7 records")
}
