//go:build integration

package objects

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/store"
	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/persistence/objstore/blob"
	"github.com/troupe-broker/troupe/persistence/objstore/gcs"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/tests/servers"
)

// cloudBench runs connectors below a prefix of an emulator.
type cloudBench struct {
	*bench
	cloud   *servers.Cloud
	service service
	prefix  string
	// login has the settings for the endpoint and the key.
	login []string
	store store.Store
}

func TestAzure(t *testing.T) {
	t.Parallel()
	c := servers.StartAzure(t)
	login := []string{"azblob.endpoint=" + c.Endpoint, "azblob.account.name=" + c.Account,
		"azblob.account.key=" + c.Key}
	cloudBench{cloud: c, service: azure(), login: login}.testAll(t, AzureSink, AzureSource, cloudBench.testAzure)
}

func TestGoogle(t *testing.T) {
	t.Parallel()
	c := servers.StartGCS(t)
	login := []string{"gcs.endpoint=" + c.Endpoint, "gcs.credentials.json=" + c.Key}
	cloudBench{cloud: c, service: google(), login: login}.testAll(t, GoogleSink, GoogleSource, cloudBench.testGoogle)
}

func (b cloudBench) testAll(t *testing.T, sink, source func() *connect.Connector, own func(cloudBench)) {
	b.cloud.SetFaults(servers.Faults{ThrottleEvery: 23, TruncateEvery: 29, LoseEvery: 4, PageSize: 3})
	for name, test := range map[string]func(cloudBench){"store": cloudBench.testStore, "sink": cloudBench.testSink,
		"source": cloudBench.testSource, "intents": cloudBench.testIntents, "classes": cloudBench.testClasses,
		"own": own} {
		t.Run(name, func(t *testing.T) {
			b := b
			b.bench = newBench(t)
			b.sink = sink()
			b.source = source()
			b.prefix = name
			var err error
			b.store, err = b.service.open(new(b.task(b.sink, b.with()...)))
			must(t, err)
			t.Cleanup(func() { b.store.Close() })
			test(b)
		})
	}
}

func (b cloudBench) with(settings ...string) []string {
	return slices.Concat(b.login, []string{"store.url=" + b.cloud.URL(b.prefix)}, settings)
}

func (b cloudBench) objects() map[string]string {
	all := map[string]string{}
	must(b.t, b.store.List(b.t.Context(), "", 0, func(o store.Object, _ bool) error {
		data := make([]byte, o.Size)
		err := b.store.ReadAt(b.t.Context(), o, data, 0)
		all[o.Key] = string(data)
		return err
	}))
	return all
}

func (b cloudBench) testStore() {
	const key = "k=a b+%2F?#/größe"
	t, s := b.t, b.store
	if err := s.Create(t.Context(), key, "one", []byte("first"), nil); !errors.Is(err, fs.ErrExist) {
		must(t, err) // or else the response was lost
	}
	equal(t, s.Create(t.Context(), key, "two", []byte("second"), nil), fs.ErrExist)
	equal(t, fmt.Sprint(s.Writer(t.Context(), key)), "one<nil>")
	equal(t, fmt.Sprint(s.Recover(t.Context(), "k=a")), "false <nil>")
	equal(t, b.objects(), map[string]string{key: "first"})
	old, err := s.Stat(t.Context(), key)
	must(t, err)
	line := strings.Repeat("a", 100_000)
	must(t, s.Replace(t.Context(), key, bytes.Repeat([]byte(line+"\n"), 43))) // more than one block
	equal(t, s.ReadAt(t.Context(), old, make([]byte, 1), 0), store.ErrChanged)
	values := b.poll(b.with("topic=t", "format.class=lines")...)
	equal(t, slices.Equal(values, slices.Repeat([]string{`"` + line + `"`}, 43)), true)
}

func (b cloudBench) testSink() {
	connecttest.TestSink(b.t, connecttest.Sink{Connector: b.sink,
		Settings: func(string) []string { return b.with("flush.size=20", "rotate.schedule.interval.ms=100") },
		Read:     func(string) []string { return slices.Collect(maps.Values(b.objects())) }})
}

func (b cloudBench) testSource() {
	connecttest.TestSource(b.t, connecttest.Source{Connector: b.source, Topic: "items",
		Settings: func(string) []string { return b.with("topic=items", b.service.names[amazonPoll]+"=200") },
		Add: func(_ string, items []string) {
			must(b.t, b.store.Replace(b.t.Context(), items[0]+".txt", []byte(strings.Join(items, "\n"))))
		}})
}

// testIntents freezes a task after its commit. Another connector takes one of its two keys.
func (b cloudBench) testIntents() {
	const a, other = "topics/orders/k=a/orders+0+0000000000", "topics/orders/k=b/orders+0+0000000001"
	records := jsonRecords(`{"k":"a"}`, `{"k":"b"}`)
	frozen := b.open(b.with("partitioner.class=Field", "partition.field.name=k", "flush.size=2")...)
	b.afterCommit = func() error {
		b.afterCommit = func() error { return nil }
		_ = b.store.Create(b.t.Context(), a+".json", "foreign", []byte("foreign"), nil) // checked below
		intent := maps.Clone(b.committed)
		for range 2 {
			b.committed = maps.Clone(intent)
			b.run(records, b.with("format.class=csv")...)
		}
		b.afterCommit = func() error { return errors.New("fenced") }
		return nil
	}
	equal(b.t, frozen.Put(b.t.Context(), records), "fenced")
	equal(b.t, b.objects(), map[string]string{a + ".json": "foreign",
		a + "+" + frozen.writer + ".json": `{"k":"a"}` + "\n", other + ".json": `{"k":"b"}` + "\n"})
}

func (b cloudBench) testClasses() {
	records := jsonRecords(`{"n":1}`, `{"n":2}`)
	b.java = &b.sink.Java[0]
	b.run(records, b.with("flush.size=1", b.service.names[amazonCompression]+"=gzip")...)
	b.java = &b.source.Java[0]
	equal(b.t, b.poll(b.with("file.settle.ms=0")...), `[{"n":1} {"n":2}]`)
	equal(b.t, b.polled[0].Topic, "orders")
	b.java = &b.sink.Java[1]
	b.run(records, b.with("file.name.prefix={{key}}/x-", "format.output.type=jsonl")...)
	all := b.objects()
	equal(b.t, namesOf(all), "[topics/orders/partition=0/orders+0+0000000000.json.gz "+
		"topics/orders/partition=0/orders+0+0000000001.json.gz {{key}}/x-orders-0-0]")
	equal(b.t, all["{{key}}/x-orders-0-0"], `{"value":{"n":1}}`+"\n"+`{"value":{"n":2}}`)

	long := strings.Repeat(strings.Repeat("a", 197)+"/", 5) // too long only with the URL's prefix
	b.run(records[:1], b.with("file.name.prefix="+long, "format.output.type=jsonl")...)
	equal(b.t, b.rejected, "[0 the object's key and the prefix of store.url would exceed 1000 bytes]")
}

// check compares the start of a validation's result.
func (b cloudBench) check(want string, settings ...string) {
	b.t.Helper()
	got := fmt.Sprint(b.sink.Check(b.t.Context(), new(b.task(b.sink, b.with(settings...)...))))
	if !strings.HasPrefix(got, want) || strings.Contains(got, "hush") || strings.Contains(got, "AZURE_") {
		b.t.Errorf("got %s, want %s", got, want)
	}
}

func (b cloudBench) testAzure() {
	const noKey = "azblob.account.key="
	c := b.cloud
	b.check("<nil>", noKey, "azblob.sas.token=?"+c.SAS())
	b.check("<nil>", "azblob.account.name=", "store.url="+c.URL("?storage_account="+c.Account))
	b.check("<nil>", "azblob.endpoint=", "store.url="+c.Endpoint, "azblob.container.name="+c.Bucket)
	b.check("azblob.account.key: ", "azblob.account.key=hush")
	b.check("azblob.sas.token: ", noKey, "azblob.sas.token="+c.LimitedSAS("rl", "2001-01-01T00:00:00Z"))
	b.check("store.url: "+c.Endpoint+" has no container missing", "store.url=azblob://missing")
	b.java = new(confluentAzureSink())
	b.check("azblob.container.name: "+c.Endpoint+" has no container default", "store.url=")

	b.java = new(aivenAzureSink())
	b.login = []string{"azure.storage.connection.string=" + c.ConnectionString()}
	b.check("azure.storage.container.name: ", "store.url=", "azure.storage.container.name=missing")
	records := jsonRecords("1", "2", "3")
	for i, key := range []string{"a", "a", "Inc."} {
		records[i].Key.Value = key
	}
	latest := b.openAny(b.with("file.name.template=in/{{key}}", "format.output.type=jsonl")...)
	must(b.t, latest.Put(b.t.Context(), records))
	b.flush(latest, 3)
	equal(b.t, b.rejected, "[2 the object's key would end in a dot or have a name of only dots, which Azure drops]")
	must(b.t, b.store.Replace(b.t.Context(), "out/a", []byte("{}")))
	b.java = new(aivenAzureSource())
	values := b.poll(b.with("azure.blob.prefix=in/", "file.name.template=.*", "topic=t", "input.format=jsonl")...)
	equal(b.t, values, `[{"value":2}]`)
}

func (b cloudBench) testGoogle() {
	const noKey = "gcs.credentials.json="
	c := b.cloud
	must(b.t, os.WriteFile(b.dir+"/key.json", []byte("\uFEFF"+c.Key+"\r\n"), 0o600))
	b.check("<nil>", noKey, "gcs.credentials.path="+b.dir+"/key.json")
	b.check("<nil>", noKey, "gcs.endpoint="+c.Emulator)
	b.check("gcs.credentials.json: ", noKey)
	b.check("gcs.credentials.path: "+c.KeyFile+" is outside", noKey, "gcs.credentials.path="+c.KeyFile)
	b.check("gcs.bucket.name: "+c.Endpoint+" has no bucket missing", "store.url=", "gcs.bucket.name=missing")

	b.java = new(aivenGoogleSink())
	b.run(jsonRecords("1"),
		b.with("format.output.type=jsonl", "file.compression.type=gzip", "gcs.object.content.encoding=gzip")...)
	client, err := gcs.New(c.Bucket, blob.Options{Getenv: servers.Getenv(c.Variables()...)})
	must(b.t, err)
	defer client.Close()
	o, err := client.Stat(b.t.Context(), b.prefix+"/orders-0-0.gz")
	must(b.t, err)
	equal(b.t, o.Encoding, "gzip")
	b.java = nil
	equal(b.t, b.poll(b.with("topic=t", "format.class=json")...), `[{"value":1}]`)
}

func TestKeysOfCloudsAreHiddenUnderAnyClass(t *testing.T) {
	catalog := plan.Catalog{Connectors: []*connect.Connector{Sink(), AzureSink(), AzureSource(), GoogleSink()}}
	for _, class := range []string{"S3Sink", "AzureBlobSink", "GcsSink", aivenAzureSourceClass, "Misspelled"} {
		for name := range strings.FieldsSeq("azblob.account.key azblob.sas.token azblob.connection.string " +
			"azblob.client.secret azblob.proxy.password azure.storage.connection.string gcs.credentials.json") {
			equal(t, catalog.Hide(map[string]string{"connector.class": class, name: "hush"})[name], plan.Hidden)
		}
	}
}
