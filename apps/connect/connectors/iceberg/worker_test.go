//go:build integration

package iceberg

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/icetest"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/internal/registry/rest"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/servers"
)

const soon = "commit.interval.ms=100"

// start runs the connector "sink" for the topic t in a real worker.
func (f *fixture) start(c *connecttest.Cluster, more ...string) {
	f.Helper()
	c.Put("sink", append(f.settings("connector.class=IcebergSink", "topics=t", soon), more...)...)
}

func produce(c *connecttest.Cluster, values ...string) {
	var records []*kgo.Record
	for _, value := range values {
		records = append(records, kgo.StringRecord(value))
	}
	c.Broker.Write("t", records...)
}

func (f *fixture) await(c *connecttest.Cluster, want ...string) {
	f.Helper()
	var got []string
	defer func() { f.same(got, want...) }()
	c.Await("the rows", func() bool {
		got, _ = f.ice.TryRead(servers.IcebergJava, f.table)
		return slices.Equal(got, slices.Sorted(slices.Values(want)))
	})
}

func testConformance(f *fixture) {
	connecttest.TestSink(f.T, connecttest.Sink{Connector: Connector(),
		Settings: func(string) []string { return f.settings("iceberg.tables=t", createSetting+"=true", soon) },
		Read: func(string) []string {
			got, _ := f.ice.TryRead(servers.IcebergJava, f.table)
			return got
		}})
}

// testDirectory has an interval of an hour, since the first records must not wait for it.
func testDirectory(f *fixture) {
	c := connecttest.Start(f.T, Connector())
	c.Broker.CreateTopic("shop.orders", 1)
	now := time.Now().UTC().Truncate(time.Second)
	c.Broker.Write("shop.orders", &kgo.Record{Value: []byte(`{"n":1}`), Timestamp: now})
	given := []string{"connector.class=IcebergSink", "topics=shop.orders", "iceberg.catalog.warehouse=" + c.Dir,
		"commit.interval.ms=1h"}
	c.Put("sink", given...)
	c.Await("a commit in the status", func() bool {
		tasks := c.Status("sink").Tasks
		return len(tasks) == 1 && strings.HasPrefix(tasks[0].Details["table shop_orders"], "committed at ")
	})
	f.table = filepath.Join(c.Dir, "shop_orders")
	f.wantAll(fmt.Sprintf(`{"_kafka_offset":0,"_kafka_partition":0,"_kafka_timestamp":%q,"n":1}`,
		now.Format("2006-01-02T15:04:05.000000Z")))
	_, _, err := c.Worker.Put(f.Context(), "second", connecttest.Settings(given...))
	f.fails(err, "has one writer")
}

func testSeveralTasks(f *fixture) {
	c := connecttest.Start(f.T, Connector())
	c.Broker.CreateTopic("t", 4)
	for round, tasks := range []string{"3", "3", "2"} {
		var records []*kgo.Record
		var want []string
		for id := range 100 {
			want = append(want, fmt.Sprintf(`{"id":%d,"round":%d}`, id, round))
			records = append(records, kgo.KeyStringRecord(fmt.Sprint(id), want[id]))
		}
		c.Broker.Write("t", records...)
		f.start(c, byID, "tasks.max="+tasks)
		f.await(c, want...)
	}
}

// See apache/iceberg#16360.
func testRecreatedTopic(f *fixture) {
	c := connecttest.Start(f.T, Connector())
	c.Broker.CreateTopic("t", 1)
	produce(c, numbered(0, 1, 2)...)
	f.start(c)
	f.await(c, numbered(0, 1, 2)...)
	c.Worker.Close()
	_, err := kadm.NewClient(c.Broker.NewClient()).DeleteTopic(f.Context(), "t")
	f.must(err)
	c.Broker.CreateTopic("t", 1)
	f.must(c.Broker.NewClient().ProduceSync(f.Context(), &kgo.Record{Topic: "t", Value: []byte(`{"n":3}`)}).FirstErr())
	c.Worker = c.AddWorker("later")
	f.await(c, numbered(0, 1, 2, 3)...)
}

// testRegistryFormats adds a field to a nested type that was empty. See apache/iceberg#15395.
func testRegistryFormats(f *fixture) {
	c := connecttest.StartWith(f.T, worker.Options{Connectors: []*connect.Connector{Connector()}}, embed.Registry())
	registry := icetest.Must(rest.Open(rest.Config{URL: c.Broker.RegistryURL(), NoFile: true}))
	for _, format := range []struct {
		name          string
		kind          sr.SchemaType
		schema, field string
	}{
		{"Avro", sr.TypeAvro, `{"type":"record","name":"R","fields":[{"name":"n","type":"int"},` +
			`{"name":"part","type":{"type":"record","name":"P","fields":[%s]}}]}`, `{"name":"x","type":"string"}`},
		{"Protobuf", sr.TypeProtobuf, `syntax = "proto3"; message R { int32 n = 1; P part = 2; } message P { %s }`,
			"string x = 1;"},
		{"JsonSchema", sr.TypeJSON, `{"type":"object","properties":{"n":{"type":"integer"},` +
			`"part":{"type":"object","properties":{%s}}}}`, `"x":{"type":"string"}`},
	} {
		for i, version := range [][2]string{{"", `{"n":1,"part":{}}`}, {format.field, `{"n":2,"part":{"x":"new"}}`}} {
			subject, schema := fmt.Sprint(format.name, i), fmt.Sprintf(format.schema, version[0])
			icetest.Must(registry.API.CreateSchema(f.Context(), subject, sr.Schema{Type: format.kind, Schema: schema}))
			encoder := icetest.Must(icetest.Must(registry.ByVersion(f.Context(), subject, rest.Latest)).Encoder(""))
			c.Broker.Write(format.name, &kgo.Record{Value: icetest.Must(encoder.Encode([]byte(version[1])))})
		}
		f.start(c, "topics="+format.name, "value.converter="+format.name+"Converter",
			"value.converter.schema.registry.url="+c.Broker.RegistryURL())
		f.table = f.namespace + "." + format.name
		f.await(c, `{"n":1,"part":null}`, `{"n":2,"part":{"x":"new"}}`)
	}
}

func testLosslessConverters(f *fixture) {
	c := connecttest.StartWith(f.T, worker.Options{Connectors: []*connect.Connector{Connector()}}, embed.Registry())
	registry := icetest.Must(rest.Open(rest.Config{URL: c.Broker.RegistryURL(), NoFile: true}))
	const epoch = `"1970-01-01T00:00:00.`
	for _, format := range []struct {
		name                          string
		kind                          sr.SchemaType
		schema, payload, own, apaches string
	}{
		{"Avro", sr.TypeAvro, `{"type":"record","name":"R","fields":[` +
			`{"name":"a","type":["null",{"type":"long","logicalType":"timestamp-micros"}]},` +
			`{"name":"b","type":{"type":"long","logicalType":"local-timestamp-millis"}}]}`, "\x02\x02\x02",
			`{"a":` + epoch + `000001Z","b":` + epoch + `001000"}`, `{"a":1,"b":` + epoch + `001000Z"}`},
		{"Protobuf", sr.TypeProtobuf, `syntax = "proto3"; import "google/protobuf/timestamp.proto"; ` +
			`import "google/type/timeofday.proto"; message R { google.protobuf.Timestamp a = 1; google.type.TimeOfDay b = 2; }`,
			"\x00\x0a\x03\x10\xe9\x07\x12\x05\x08\x01\x20\xe8\x07",
			`{"a":` + epoch + `000001Z","b":"01:00:00.000001"}`, `{"a":` + epoch + `000000Z","b":"01:00:00.000000"}`},
		{"JsonSchema", sr.TypeJSON, `{"type":"object","properties":{"a":{"type":"integer"}}}`,
			`{"a":1,"b":[2]}`, `{"a":1,"b":[2]}`, `{"a":1}`},
		{"JsonSchema", sr.TypeJSON, `{"type":"object","properties":{"a":{"type":"string","connect.type":"bytes"}}}`,
			`{"a":"AQ==","b":2}`, "", `{"a":"01"}`},
	} {
		id := icetest.Must(registry.API.CreateSchema(f.Context(), fmt.Sprint(format.name, len(format.schema)),
			sr.Schema{Type: format.kind, Schema: format.schema})).ID
		for class, want := range map[string]string{"IcebergSink": format.own, apacheClass: format.apaches} {
			topic := fmt.Sprintf("t%d_%d", id, len(class))
			c.Broker.Write(topic, &kgo.Record{Value: append([]byte{0, 0, 0, 0, byte(id)}, format.payload...)})
			f.table = f.namespace + "." + topic
			consent := accepting
			if format.kind == sr.TypeProtobuf || (format.kind == sr.TypeJSON && class == apacheClass) {
				consent += topic
			}
			c.Put(topic, f.settings("connector.class="+class, "topics="+topic, "iceberg.tables="+f.table, soon, consent,
				createSetting+"=true", "value.converter="+format.name+"Converter",
				"value.converter.schema.registry.url="+c.Broker.RegistryURL())...)
			if want == "" {
				c.AwaitError(topic, "the schema lacks this property")
			} else {
				f.await(c, want)
			}
			if format.kind == sr.TypeProtobuf {
				awaitDetail(c, topic, accepted, topic)
			}
		}
	}
}

func testIntegerBecomesDouble(f *fixture) {
	f.open().write(typed(`{"field":"a","type":"int32"},{"field":"b","type":"int64"}`, `"a":1,"b":2`)).
		write(typed(`{"field":"a","type":"double"},{"field":"b","type":"float"}`, `"a":1.5,"b":2.5`),
			typed(`{"field":"a","type":"int32"},{"field":"b","type":"int64"}`, `"a":3,"b":4`))
	f.wantAll(`{"a":1,"b":2}`, `{"a":1.5,"b":2.5}`, `{"a":3,"b":4}`)
}

func testDeadLetters(f *fixture) {
	c := connecttest.Start(f.T, Connector())
	c.Broker.CreateTopic("t", 1)
	produce(c, `{"n":0}`, `{"n":"bad"}`, `{"n":2}`)
	f.start(c, chosenTypes+"n:long")
	c.AwaitError("sink", `offset 1 of t/0`)
	f.await(c, numbered(0)...)
	f.start(c, "errors.tolerance=all", "errors.deadletterqueue.topic.name=letters",
		"errors.deadletterqueue.context.headers.enable=true")
	f.await(c, numbered(0, 2)...)
	f.same(c.AwaitValues("letters", 1), `{"n":"bad"}`)
	headers := fmt.Sprintf("%s", c.Broker.ReadAll("letters")[0].Headers)
	if !strings.Contains(headers, "the type long") {
		f.Errorf("the dead letter has the headers %s", headers)
	}
}

func TestTheRecordsBeforeALossAreCommitted(t *testing.T) {
	c := connecttest.Start(t, Connector())
	c.Broker.CreateTopic("t", 1)
	inexact := kgo.StringRecord(`{"v":null}`)
	inexact.Headers = []kgo.RecordHeader{{Key: cdc.After + "v", Value: []byte("NaN")}}
	c.Broker.Write("t", kgo.StringRecord(`{"v":1}`), kgo.StringRecord(`{"v":2}`), inexact, kgo.StringRecord(`{"v":4}`))
	c.Put("sink", "connector.class=IcebergSink", "topics=t", "iceberg.catalog.warehouse="+c.Dir)
	c.AwaitError("sink", "offset 2 of t/0")
	c.Await("a lag of two", func() bool {
		lag := c.Status("sink").Lag
		return lag != nil && *lag == 2
	})
}

// testRestoredBroker gives new records the offsets of those that the table has.
func testRestoredBroker(f *fixture) {
	c := connecttest.StartWith(f.T, worker.Options{Connectors: []*connect.Connector{Connector()}}, embed.OnDisk())
	// The broker's temporary directory follows that for connectors.
	data := icetest.Must(filepath.Glob(filepath.Join(filepath.Dir(c.Dir), "*")))[1]
	backup := f.TempDir()
	copyStopped := func(to, from string) {
		c.Worker.Close()
		c.Broker.Kill(1)
		f.must(errors.Join(os.RemoveAll(to), os.CopyFS(to, os.DirFS(from))))
		c.Broker.Restart(1)
		c.Worker = c.AddWorker("worker")
	}
	produce(c, numbered(0)...)
	f.start(c)
	f.await(c, numbered(0)...)
	copyStopped(backup, data)
	produce(c, numbered(1)...)
	f.await(c, numbered(0, 1)...)
	copyStopped(data, backup)
	produce(c, numbered(11, 12)...)
	c.AwaitError("sink", "as after a restore")
	f.must(c.Worker.SetState(f.Context(), "sink", worker.Stopped))
	f.must(c.Worker.AlterOffsets(f.Context(), "sink", []connect.Offset{{Position: connect.Fields{"kafka_offset": 1},
		Partition: connect.Fields{"kafka_topic": "t", "kafka_partition": 0}}}))
	f.must(c.Worker.SetState(f.Context(), "sink", worker.Running))
	f.await(c, numbered(0, 1, 11, 12)...)
}
