//go:build integration

package objects

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/tests/servers"
)

// as returns a bench with a new directory, for a class of Java.
func (b *bench) as(class connect.JavaClass) *bench {
	return &bench{t: b.t, dir: b.t.TempDir(), java: &class, committed: connect.Checkpoints{orders: {}}, afterCommit: func() error { return nil },
		status: map[string]string{}, offsets: map[string]connect.Offset{}}
}

// python runs a script in the directory, and returns what it prints.
func (b *bench) python(script string) string {
	python := exec.Command(servers.Python(b.t), "-X", "utf8", "-c", script)
	python.Dir = b.dir
	out, err := python.CombinedOutput()
	if err != nil {
		b.t.Fatalf("%v\n%s", err, out)
	}
	return strings.TrimSpace(string(out))
}

func price() connect.Data {
	d := typed(connect.TypeBytes, connect.DecimalName, []byte{3, 0xb6})
	d.Schema.Parameters = map[string]string{"scale": "2"}
	return d
}

func optionalText(value, fallback any) connect.Data {
	return connect.Data{Schema: &connect.Schema{Type: connect.TypeString, Optional: true, Default: fallback}, Value: value}
}

func listOf(d connect.Data) connect.Data {
	return connect.Data{Schema: &connect.Schema{Type: connect.TypeArray, Items: d.Schema}, Value: []any{d.Value, d.Value}}
}

// keyed gives records the keys k0, k1 and so on, a header and a time.
func keyed(records []connect.Record) []connect.Record {
	for i := range records {
		records[i].Key = connect.String(fmt.Sprint("k", i))
		records[i].Headers = []connect.Header{{Key: "h", Value: []byte("v")}}
		records[i].Time = time.UnixMilli(7_200_010)
	}
	return records
}

func contentsOf(files map[string]string) (all []string) {
	for _, name := range namesOf(files) {
		all = append(all, strings.Join(strings.Fields(files[name]), " "))
	}
	return all
}

func TestConfluentsDefaults(t *testing.T) {
	own := newBench(t)
	b := own.as(confluentSink())
	records := recordsOf(structOf("p", price(), "s", optionalText(nil, "new")), connect.Data{}, structOf("q", price()))
	equal(t, contentsOf(own.run(records)), []string{`{"p":9.50,"s":null} {"q":9.50}`})
	equal(t, b.run(records), map[string]string{"partition=0/orders+0+0000000000.json": `{"p":"A7Y=","s":null}` + "\n",
		"partition=0/orders+0+0000000002.json": `{"q":"A7Y="}` + "\n"})
	equal(t, b.rejected, "[1 it is a tombstone, and behavior.on.null.values is fail]")
	equal(t, contentsOf(b.as(confluentSink()).run(records[:1], "replace.null.with.default=true")),
		`[{"p":"A7Y=","s":"new"}]`)
	equal(t, namesOf(b.as(confluentSink()).run(records[:1], "partitioner.class=Field", "partition.field.name=s")),
		"[s=null/orders+0+0000000000.json]")
	equal(t, contentsOf(b.as(aivenSink()).run(records[:1], "format.output.type=jsonl", "file.compression.type=none")),
		`[{"value":{"p":"A7Y=","s":null}}]`)
	equal(t, b.open("flush.size=3").schedule, "0s")
	equal(t, contentsOf(b.as(confluentSink()).run(records[2:], "json.decimal.format=NUMERIC")), `[{"q":9.50}]`)
}

func TestConfluentsNames(t *testing.T) {
	b := newBench(t)
	records := jsonRecords(`{"k":"a:b/c","timestamp":0}`, `{"k":null,"timestamp":"0000086400000"}`,
		`{"k":"/../x","timestamp":1001894400000.0}`)
	for settings, want := range map[string]string{
		"partitioner.class=Field partition.field.name=k":                                   "k=%2F.%2E%2Fx/orders+0+2.json k=a:b/c/orders+0+0.json k=null/orders+0+1.json",
		"directory.delim=_ file.delim=# partition.field.name=unused":                       "topics_orders_partition=0_orders#0#0.json",
		"s3.schema.partition.affix.type=SUFFIX format.class=avro s3.compression.type=gzip": "partition=0/schema_name=null/orders+0+0.avro",
		"rotate.interval.ms=1": "partition=0/orders+0+0.json",
		"partitioner.class=TimeBased path.format=dd rotate.interval.ms=99h":       "01/orders+0+0.json 01/orders+0+2.json 02/orders+0+1.json",
		"partitioner.class=TimeBased path.format=dd partitioner.max.open.files=1": "01/orders+0+0.json 01/orders+0+2.json 02/orders+0+1.json",
		"partitioner.class=TimeBased path.format=HH timezone=+05:00":              "05/orders+0+0.json",
	} {
		files := b.as(confluentSink()).run(records, strings.Fields(settings+" filename.offset.zero.pad.width=0 timestamp.extractor=RecordField")...)
		equal(t, namesOf(files), "["+want+"]")
	}
}

func TestSchemaCompatibility(t *testing.T) {
	b := newBench(t)
	older := structOf("n", typed(connect.TypeInt32, "", int32(1)))
	newer := structOf("n", typed(connect.TypeInt32, "", int32(2)), "s", optionalText("x", nil))
	run := func(mode string, values ...connect.Data) string {
		return strings.Join(contentsOf(b.as(confluentSink()).run(recordsOf(values...), "schema.compatibility="+mode)), "|")
	}
	const backward = `{"n":1}|{"n":2,"s":"x"} {"n":1,"s":null}`
	equal(t, run("FORWARD", older, newer, older), backward) // without versions no field is dropped
	equal(t, run("FULL", structOf("n", typed(connect.TypeFloat64, "", 0.5)), older, structOf("n", price())), `{"n":0.5} {"n":1.0}|{"n":"A7Y="}`)
	older.Schema.Version = 1
	newer.Schema.Version = 2
	for mode, want := range map[string]string{"NONE": `{"n":1}|{"n":2,"s":"x"}|{"n":1}`, "BACKWARD": backward, "FULL": backward,
		"FORWARD": `{"n":1} {"n":2} {"n":1}`} {
		equal(t, run(mode, older, newer, older), want)
	}
}

func TestParquetHasJavasColumns(t *testing.T) {
	b := newBench(t).as(confluentSink())
	small := typed(connect.TypeInt8, "", int8(1))
	pairs := connect.Data{Schema: &connect.Schema{Type: connect.TypeMap, Keys: small.Schema, Items: small.Schema},
		Value: connect.Map{{Key: int8(1), Value: int8(2)}}}
	b.run(recordsOf(structOf("p", price(), "t", typed(connect.TypeInt64, "io.debezium.time.MicroTimestamp", int64(5)),
		"d", typed(connect.TypeInt32, connect.DateName, int32(1)), "l", listOf(structOf("x", small)), "m", pairs),
		structOf("l", listOf(optionalText(nil, nil)))), "format.class=parquet")
	equal(t, b.python(`
import glob, pyarrow.parquet as pq
for name in sorted(glob.glob("topics/*/*/*.snappy.parquet")):
    f = pq.ParquetFile(name)
    print(*(f"{c.path}:{c.physical_type}:{c.max_definition_level}" for c in f.schema), b"parquet.avro.schema" in f.metadata.metadata)
    print(*f.read().to_pylist()[0].values())`),
		`p:BYTE_ARRAY:0 t:INT64:0 d:INT32:0 l.array.x:INT32:1 m.array.key:INT32:1 m.array.value:INT32:1 True
9.50 5 1970-01-02 [{'x': 1}, {'x': 1}] [{'key': 1, 'value': 2}]
l.list.element:BYTE_ARRAY:2 True
[None, None]`)
	equal(t, b.restore(), `[{"p":9.50,"t":5,"d":1,"l":[{"x":1},{"x":1}],"m":[{"key":1,"value":2}]} {"l":[null,null]}]`)
}

func (b *bench) restore(settings ...string) []string {
	b.java = new(confluentSource())
	return b.poll(append(settings, "file.settle.ms=0", "errors.tolerance=all")...)
}

func TestKeysAndHeadersSurviveACrash(t *testing.T) {
	b := newBench(t).as(confluentSink())
	records := keyed(jsonRecords("0", "1", "null", "3"))
	records[1].Key = connect.Data{}
	var intent connect.Checkpoints
	b.afterCommit = func() error {
		intent = maps.Clone(b.committed)
		return nil
	}
	want := b.run(records, "store.kafka.keys=true", "store.kafka.headers=true", "keys.format.class=bytes", "headers.format.class=json",
		"behavior.on.null.values=write", "filename.offset.zero.pad.width=0")
	const headers = `{"headers":[{"key":"h","value":"v"}]}` + "\n"
	equal(t, want, map[string]string{"partition=0/orders+0+0.json": "0\n3\n", "partition=0/orders+0+0.keys.bin": "k0\nk3\n",
		"partition=0/orders+0+0.headers.json": headers + headers, "tombstone/orders+0+2.keys.bin": "k2\n", "tombstone/orders+0+2.headers.json": headers})
	for name := range want {
		must(t, os.Remove(filepath.Join(b.dir, "topics/orders", name)))
		b.committed = maps.Clone(intent)
		equal(t, b.run(records, "format.class=csv"), want)
	}
	equal(t, b.rejected, "[1 it has no key, which store.kafka.keys requires]")
	equal(t, b.restore(), "[0 3]")
	equal(t, fmt.Sprintf("%s %.8s", b.polled[1].Key.Value, b.status["left out"]), "k3 1 object")
}

func TestRestoreKeepsPartitionsOrderKeysAndHeaders(t *testing.T) {
	own := newBench(t)
	for _, name := range []string{"json", "avro", "parquet"} {
		b := own.as(confluentSink())
		records := keyed(recordsOf(structOf("k", connect.String("z")), structOf("k", connect.String("z")), structOf("k", connect.String("a"))))
		records[1].Key = connect.Data{}
		b.run(records, "partitioner.class=Field", "partition.field.name=k", "store.kafka.keys=true", "store.kafka.headers=true",
			"format.class="+name, "keys.format.class="+name, "headers.format.class="+name)
		equal(t, b.restore("format.class="+name), `[{"k":"z"} {"k":"a"}]`)
		r := b.polled[1]
		equal(t, fmt.Sprintf("%s %d %s %s", r.Topic, *r.Partition, r.Key.Value, r.Headers), "orders 0 k2 [{h v}]")
	}
	own.save("topics/t/t+7+0.bin", "a;;\n;")
	own.save("topics/t/t+7+0.keys.json", "1\n2\n")
	equal(t, own.restore("format.class=ByteArrayFormat", "format.bytearray.separator=;"),
		`["YQ==" "" topics/t/t+7+0.keys.json does not have as many records as its values]`)
	equal(t, *own.polled[0].Partition, 7)
}

func TestGenericSources(t *testing.T) {
	b := newBench(t)
	b.save("topics/a.json", `{"schema":{"type":"int32"},"payload":1}`+"\n2\n")
	b.save("topics/b.csv", "title\na,b:c\n1,2:3\n")
	generic := []string{"mode=GENERIC", "topic.regex.list=t:.*"}
	equal(t, b.restore(append(generic, fmt.Sprint("file.discovery.starting.timestamp=", time.Now().UnixMilli()))...), "[]")
	equal(t, b.restore(append(generic, "format.json.schema.enable=true", "behavior.on.error=log", "csv.separator.char=58", "csv.skip.lines=1")...),
		`[1 {"a,b":"1,2","c":"3"}]`)
	equal(t, b.status["skipped"], "1 by behavior.on.error; the last is in topics/a.json")

	b = b.as(aivenSource())
	b.save("in/my-logs-3-10", "c")
	b.save("in/my-logs-3-9", "aab")
	b.save("other-0-0", "x")
	equal(t, b.poll("aws.s3.prefix=in", "file.name.template={{topic}}-{{partition}}-{{start_offset}}", "transformer.max.buffer.size=2"),
		`["YWE=" "Yg==" "Yw=="]`)
	equal(t, fmt.Sprintf("%s %d %s", b.polled[0].Topic, *b.polled[0].Partition, b.polled[0].Key.Value), "my-logs 3 in/my-logs-3-9")
}

func TestAivensObjects(t *testing.T) {
	b := newBench(t)
	records := keyed(recordsOf(connect.String("a"), connect.Data{}))
	const all = "format.output.fields=key,value,offset,timestamp,headers "
	for settings, want := range map[string]string{
		all: "orders-0-0:azA=,YQ==,0,7200010,aA==:dg==;\nazE=,,1,7200010,aA==:dg==;",
		"format.output.fields.value.encoding=none aws.s3.prefix=p/": "p/orders-0-00000000000000000000:a\n",
		"format.output.type=json format.output.fields=key,value":    "orders-0-0:[\n" + `{"value":"a","key":"k0"},` + "\n" + `{"value":null,"key":"k1"}` + "\n]",
		"format.output.type=jsonl format.output.envelope=false file.max.records=1 file.name.timestamp.source=event " +
			"file.name.template=/{{timestamp:unit=HH}}/{{partition:padding=true}}-{{start_offset}}": `02/0000000000-0:"a" 02/0000000000-1:null`,
	} {
		equal(t, b.as(aivenSink()).run(records, strings.Fields(settings+" file.compression.type=none")...), "map["+want+"]")
	}
	b.java = new(aivenSink())
	for _, settings := range []string{"jsonl", "avro file.compression.type=zstd", "parquet file.compression.type=snappy"} {
		b.run(records, strings.Fields(all+"format.output.type="+settings)...)
	}
	equal(t, b.python(`
import cramjam, fastavro, gzip, io, pyarrow.parquet as pq
print(gzip.open("orders-0-0.gz", "rt").readline().strip())
print(*list(fastavro.reader(io.BytesIO(cramjam.zstd.decompress(open("orders-0-0.avro.zst", "rb").read()))))[1].values())
print(*pq.read_table("orders-0-0.snappy").to_pylist()[0].values())`),
		`{"headers":[{"key":"h","value":"v"}],"offset":0,"value":"a","key":"k0","timestamp":"1970-01-01T02:00:00.010Z"}
k1 None 1 7200010 {'h': 'v'}
k0 a 0 7200010 [('h', 'v')]`)
}

func TestATemplateLosesNoJoinedTopic(t *testing.T) {
	b := newBench(t).as(aivenSink())
	records := recordsOf(connect.String("a"), connect.String("b"))
	records[1].From.Topic = "routed"
	records[1].Offset = 0
	b.committed[records[1].From] = connect.Checkpoint{}
	equal(t, slices.Sorted(maps.Values(b.run(records, "file.compression.type=none"))), "[YQ== Yg==]")
}

func TestATemplateOfKeysKeepsTheLastRecords(t *testing.T) {
	b := newBench(t).as(aivenSink())
	s := b.openAny("file.name.template=p/{{key}}", "file.compression.type=none", "format.output.type=jsonl", "format.output.envelope=false")
	records := keyed(jsonRecords("0", "1", "2", "3"))
	records[1].Key = connect.String("../x")
	records[2].Key = records[0].Key
	for i := range 3 {
		must(t, s.Put(t.Context(), records[i:i+1]))
		b.flush(s, i+1)
	}
	b.afterCommit = func() error { return errors.New("fenced") }
	must(t, s.Put(t.Context(), records[3:]))
	equal(t, s.Flush(t.Context(), b.committed), "fenced")
	equal(t, filesIn(b.dir), "map[p/%2E%2E%2Fx:1 p/k0:2]")
}

// TestBoundsOfBinaryDecimals matters because queries skip files by these bounds.
func TestBoundsOfBinaryDecimals(t *testing.T) {
	b := newBench(t).as(confluentSink())
	var rows []connect.Data
	for _, unscaled := range [][]byte{{0x7f}, {1, 0}, {0xff}, {0xfe, 0}, {5}} {
		rows = append(rows, structOf("p", connect.Data{Schema: price().Schema, Value: unscaled}))
	}
	b.run(recordsOf(rows...), "format.class=parquet")
	equal(t, b.python(`
import glob, pyarrow.parquet as pq
s = pq.read_metadata(glob.glob("topics/*/*/*")[0]).row_group(0).column(0).statistics
print(s.min_raw.hex(), s.max_raw.hex())`), "fe00 0100")
}
