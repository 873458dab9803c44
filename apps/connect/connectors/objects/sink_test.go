//go:build integration

package objects

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
)

var orders = connect.Partition{Topic: "orders"}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal(t *testing.T, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("got\n%v\nwant\n%v", got, want)
	}
}

// bench runs connectors on a directory without a worker, so that a test decides when they crash.
type bench struct {
	t         *testing.T
	dir       string
	committed connect.Checkpoints
	// afterCommit runs when an intent has been committed.
	afterCommit func() error
	// sink and source are nil for those of S3.
	sink, source *connect.Connector
	// java is the class whose behaviour applies, or nil.
	java     *connect.JavaClass
	rejected []string
	status   map[string]string
	// polled has the records of all polls.
	polled  []connect.Record
	offsets map[string]connect.Offset
}

func newBench(t *testing.T) *bench {
	t.Parallel()
	return &bench{t: t, dir: t.TempDir(), committed: connect.Checkpoints{orders: {}}, afterCommit: func() error { return nil },
		status: map[string]string{}, offsets: map[string]connect.Offset{}}
}

func (b *bench) task(c *connect.Connector, settings ...string) connect.Task {
	config, err := b.java.NewConfig(append(c.Settings, connect.Setting{Name: "errors.tolerance"},
		connect.Setting{Name: connect.AcceptLossSetting}),
		connecttest.Settings(append([]string{"store.url=" + b.dir}, settings...)...))
	must(b.t, err)
	losses, err := connect.NewLosses(config)
	must(b.t, err)
	return connect.Task{Count: 1, Config: config, Directories: []string{b.dir}, Log: slog.New(slog.DiscardHandler),
		Losses: losses,
		Report: func(name, value string) { b.status[name] = value }}
}

func (b *bench) open(settings ...string) *sink { return b.openAny(settings...).(*sink) }

func (b *bench) openAny(settings ...string) connect.Sink {
	c := cmp.Or(b.sink, Sink())
	s, err := c.OpenSink(b.t.Context(), &connect.SinkTask{
		Task: b.task(c, settings...), Checkpoints: maps.Clone(b.committed),
		Commit: func(_ context.Context, c connect.Checkpoints) error {
			maps.Copy(b.committed, c)
			return b.afterCommit()
		},
		Reject: func(_ context.Context, r *connect.Record, reason error) error {
			b.rejected = append(b.rejected, fmt.Sprint(r.Offset, " ", reason))
			return nil
		}})
	must(b.t, err)
	b.t.Cleanup(func() { s.Close() })
	return s
}

func (b *bench) flush(s connect.Sink, next int) {
	c := connect.Checkpoints{orders: {Next: int64(next), State: b.committed[orders].State}}
	must(b.t, s.Flush(b.t.Context(), c))
	b.committed = c
}

// run writes records with a new sink, and returns all files.
func (b *bench) run(records []connect.Record, settings ...string) map[string]string {
	s := b.open(settings...)
	must(b.t, s.Put(b.t.Context(), records))
	must(b.t, s.Finish(b.t.Context()))
	b.flush(s, int(records[len(records)-1].Offset)+1)
	equal(b.t, s.bytes, 0)
	return filesIn(b.dir)
}

func filesIn(dir string) map[string]string {
	all := map[string]string{}
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, _ error) error {
		if data, err := os.ReadFile(filepath.Join(dir, name)); err == nil {
			all[strings.TrimPrefix(name, "topics/orders/")] = string(data)
		}
		return nil
	})
	return all
}

func namesOf(files map[string]string) []string { return slices.Sorted(maps.Keys(files)) }

func recordsOf(values ...connect.Data) (records []connect.Record) {
	for i, v := range values {
		records = append(records, connect.Record{Topic: orders.Topic, From: orders, Offset: int64(i), Value: v})
	}
	return records
}

func jsonRecords(texts ...string) []connect.Record {
	values := make([]connect.Data, len(texts))
	for i, text := range texts {
		values[i].Value, _ = convert.ParseJSON([]byte(text))
	}
	return recordsOf(values...)
}

func TestFlushSizeNamesObjectsAndHoldsTheRest(t *testing.T) {
	b := newBench(t)
	s := b.open("flush.size=2")
	must(t, s.Put(t.Context(), jsonRecords("0", "1", "null", "3", "4", "5")))
	b.flush(s, 6)
	equal(t, filesIn(b.dir), map[string]string{"partition=0/orders+0+0000000000.json": "0\n1\n",
		"partition=0/orders+0+0000000003.json": "3\n4\n"})
	equal(t, b.committed[orders], connect.Checkpoint{Next: 5})
	equal(t, []string{b.status["ignored"], b.status["held"]}, "[1 tombstone 1 record until the next rotation]")
	equal(t, []time.Duration{s.schedule, b.open().schedule}, "[1m0s 10s]")
	must(t, b.open("behavior.on.null.values=fail").Put(t.Context(), jsonRecords("null")))
	equal(t, b.rejected, "[0 it is a tombstone, and behavior.on.null.values is fail]")
}

func TestACrashRepeatsTheIntentWhateverHasChanged(t *testing.T) {
	b := newBench(t)
	records := jsonRecords(`{"k":"a"}`, `{"k":"b"}`, `{}`, `{"k":"a"}`, `{"k":"b","n":4}`, `{"k":"c"}`, `{"k":"a"}`)
	a, other := filepath.Join(b.dir, "topics/orders/k=a/orders+0+0000000000.json"), filepath.Join(b.dir, "topics/orders/k=b")
	fenced := b.open("partitioner.class=Field", "partition.field.name=k")
	must(t, fenced.Put(t.Context(), records[:6]))
	b.afterCommit = func() error {
		b.afterCommit = func() error { return nil }
		// The task has written one object and is frozen. Compaction then removes offset 0.
		must(t, os.MkdirAll(filepath.Dir(a), 0o777))
		must(t, os.WriteFile(a, []byte("{\"k\":\"a\"}\n{\"k\":\"a\"}\n"), 0o666))
		next := b.open("format.class=csv")
		must(t, next.Put(t.Context(), records[1:3]))
		state := b.committed[orders]
		b.flush(next, 3)
		equal(t, b.committed[orders], state)
		if _, err := os.Stat(other); err == nil {
			t.Error("an object was written before its last record")
		}
		b.run(records[1:], "format.class=csv")
		return nil
	}
	must(t, fenced.Finish(t.Context()))
	equal(t, filesIn(b.dir), map[string]string{"k=a/orders+0+0000000000.json": "{\"k\":\"a\"}\n{\"k\":\"a\"}\n",
		"k=b/orders+0+0000000001.json": "{\"k\":\"b\"}\n{\"k\":\"b\",\"n\":4}\n", "k=c/orders+0+0000000005.json": "{\"k\":\"c\"}\n",
		"partition=0/orders+0+0000000006.csv": "k\na\n"})
	equal(t, b.rejected, `[2 it has no field "k", which partition.field.name requires]`)
}

func TestARepeatEndsWithoutItsLastRecords(t *testing.T) {
	b := newBench(t)
	b.afterCommit = func() error { return errors.New("crash") }
	if b.open("flush.size=3").Put(t.Context(), jsonRecords("0", "1", "2")) == nil || len(filesIn(b.dir)) > 0 {
		t.Fatal("an object was written without a commit")
	}
	const key = "topics/orders/partition=0/orders+0+0000000000.json"
	sum := sha256.Sum256([]byte(key))
	b.save(fmt.Sprintf("topics/orders/partition=0/.troupe-%x-unfinished", sum[:12]), "0")
	s := b.open()
	must(t, s.Put(t.Context(), jsonRecords("0", "1")))
	b.flush(s, 4)
	equal(t, filesIn(b.dir), map[string]string{"partition=0/orders+0+0000000000.json": "0\n1\n"})
	equal(t, b.committed[orders], connect.Checkpoint{Next: 4})
}

func TestOlderObjectsAreKept(t *testing.T) {
	b := newBench(t)
	b.run(jsonRecords(`"old"`))
	b.committed = connect.Checkpoints{orders: {Lineage: "new"}}
	files := b.run(jsonRecords(`"new"`))
	names := namesOf(files)
	equal(t, []string{files[names[0]], files[names[1]], names[1]}, "[\"new\"\n \"old\"\n partition=0/orders+0+0000000000.json]")
	equal(t, b.status["renamed"], "1 object got a suffix, since an older one has the name")

	b.afterCommit = func() error { // another writer takes the key after its check
		return os.WriteFile(filepath.Join(b.dir, "topics/orders/partition=0/orders+0+0000000001.json"), []byte("other"), 0o666)
	}
	equal(t, slices.Sorted(maps.Values(b.run(jsonRecords("0", "1")[1:]))), "[\"new\"\n \"old\"\n 1\n other]")
}

func TestARepeatDoesNotTakeTheObjectOfAnotherConnector(t *testing.T) {
	b := newBench(t)
	b.afterCommit = func() error { return errors.New("crash") }
	crashed := b.open("flush.size=2")
	equal(t, crashed.Put(t.Context(), jsonRecords("0", "1")), "crash")
	intent := maps.Clone(b.committed)
	b.afterCommit = func() error { return nil }
	b.committed = connect.Checkpoints{orders: {}}
	b.run(jsonRecords(`"other"`))
	if mark, _ := crashed.store.Writer(t.Context(), "topics/orders/partition=0/orders+0+0000000000.json"); mark == "" {
		t.Skip("the file system has no extended attributes")
	}
	for range 2 {
		b.committed = maps.Clone(intent)
		equal(t, b.run(jsonRecords("0", "1")), map[string]string{"partition=0/orders+0+0000000000.json": "\"other\"\n",
			"partition=0/orders+0+0000000000+" + crashed.writer + ".json": "0\n1\n"})
	}
}

func TestTimestampFormat(t *testing.T) {
	b := newBench(t)
	files := b.run(jsonRecords(`{"timestamp":"31/12/2024 23:10"}`, `{"timestamp":"soon"}`), "partitioner.class=Hourly",
		"timezone=Asia/Tokyo", "timestamp.extractor=RecordField", "timestamp.format=dd/MM/yyyy HH:mm")
	equal(t, namesOf(files), "[year=2024/month=12/day=31/hour=23/orders+0+0000000000.json]")
	equal(t, len(b.rejected), 1)
}

func TestValuesStayNames(t *testing.T) {
	b := newBench(t)
	records := jsonRecords(`{"a":{"k":"../../x"}}`, `{"a":null}`, `{"a":{"k":"ü \u001b\\"}}`, `{"a":{"k":"`+strings.Repeat("x", 300)+`"}}`,
		`{"a":{"k":1.5}}`)
	records[4].Topic = ".."
	equal(t, namesOf(b.run(records, "partitioner.class=io.confluent.connect.storage.partitioner.FieldPartitioner",
		"partition.field.name=a.k")),
		[]string{"a.k=%2E%2E%2F.%2E%2Fx/orders+0+0000000000.json", "a.k=__HIVE_DEFAULT_PARTITION__/orders+0+0000000001.json",
			"a.k=ü %1B%5C/orders+0+0000000002.json", "topics/%2E%2E/a.k=1.5/orders+0+0000000004.json"})
	equal(t, b.rejected, "[3 a name in the object's key would have more than 240 bytes]")
}

func TestTimesDecideDirectoriesAndRotation(t *testing.T) {
	for name, c := range map[string]struct{ settings, want []string }{
		"daily": {[]string{"partitioner.class=Daily", "timezone=Asia/Tokyo", "timestamp.extractor=RecordField"},
			[]string{"year=2024/month=12/day=31/orders+0+0000000000.json", "year=2025/month=01/day=01/orders+0+0000000002.json"}},
		"hourly": {[]string{"partitioner.class=Hourly", "timestamp.extractor=Record"},
			[]string{"year=1970/month=01/day=01/hour=02/orders+0+0000000000.json"}},
		"spans": {[]string{"partitioner.class=TimeBased", "timestamp.extractor=RecordField", "path.format=HH/mm", "partition.duration.ms=30m"},
			[]string{"14/00/orders+0+0000000000.json", "14/30/orders+0+0000000001.json", "15/00/orders+0+0000000002.json"}},
		"interval": {[]string{"timestamp.extractor=RecordField", "rotate.interval.ms=45m"},
			[]string{"partition=0/orders+0+0000000000.json", "partition=0/orders+0+0000000002.json"}},
	} {
		t.Run(name, func(t *testing.T) {
			records := jsonRecords(`{"timestamp":"2024-12-31T14:10:00Z"}`, `{"timestamp":"2024-12-31 15:40:00+01"}`, `{"timestamp":1735657200000}`)
			for i := range records {
				records[i].Time = time.Unix(7200, 0)
			}
			equal(t, namesOf(newBench(t).run(records, c.settings...)), c.want)
		})
	}
}

func TestMemoryIsBounded(t *testing.T) {
	b := newBench(t)
	s := b.open("partitioner.class=Field", "partition.field.name=k", "buffer.bytes=64KiB")
	for i := range 100 {
		r := jsonRecords(fmt.Sprintf(`{"k":%d,"text":%q}`, i%20, strings.Repeat("x", 1000)))
		r[0].Offset = int64(i)
		must(t, s.Put(t.Context(), r))
		if s.bytes > 64<<10 {
			t.Fatalf("%d bytes are held", s.bytes)
		}
	}
	must(t, s.Finish(t.Context()))
	equal(t, strings.Count(fmt.Sprint(filesIn(b.dir)), "\n"), 100)
}

func TestTextFormats(t *testing.T) {
	rows := jsonRecords(`{"a":"x,\"y\"\n","b":{"c":[1]}}`, `{"b":"","a":null}`, `{"a":"=1+1","b":"-1.5","@c":-2}`)
	for name, c := range map[string]struct {
		records  []connect.Record
		settings []string
		want     string
	}{
		"csv":      {rows, []string{"format.class=csv"}, "a,b,'@c\n\"x,\"\"y\"\"\n\",\"{\"\"c\"\":[1]}\",\n,\"\",\n'=1+1,-1.5,-2\n"},
		"formulas": {rows[2:], []string{"format.class=csv", "csv.escape.formulas=false"}, "a,b,@c\n=1+1,-1.5,-2\n"},
		"bytes": {recordsOf(connect.Bytes([]byte{'a', 0}), rows[0].Value, connect.String("b")),
			[]string{"format.class=io.confluent.connect.s3.format.bytearray.ByteArrayFormat", `format.bytearray.separator=\r\n`}, "a\x00\r\nb\r\n"},
	} {
		t.Run(name, func(t *testing.T) {
			equal(t, slices.Collect(maps.Values(newBench(t).run(c.records, c.settings...))), []string{c.want})
		})
	}
}
