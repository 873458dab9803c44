//go:build integration

package streams_test

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

// forgetOrigins rewrites the manifest as release 0.3.0 has it.
func forgetOrigins(t *testing.T, cluster *embed.Cluster) {
	client := cluster.NewClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for _, r := range cluster.ReadAll("app-topology") {
		var entry map[string]any
		if r.Partition != 0 || json.Unmarshal(r.Value, &entry) != nil {
			continue
		}
		delete(entry, "step")
		delete(entry, "keys")
		delete(entry, "path")
		value, _ := json.Marshal(entry)
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: r.Topic, Key: r.Key, Value: value}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestNewStepsOnOldState(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t, embed.Set("group.initial.rebalance.delay.ms", "0"))
	cluster.CreateTopic("in", 1)
	cluster.Write("in", kgo.KeyStringRecord("ann", "Oslo"))
	type table = streams.Table[string, string]
	text := sdk.String()
	build := func(keys sdk.Codec[string], more func(*streams.Topology, table)) *streams.Topology {
		topology := streams.NewTopology()
		in := streams.From(topology, "in", text, text)
		streams.Count(streams.Tumbling(streams.GroupBy(in, "by-value", func(_, city string) string { return city }, keys), time.Hour, 0), "moves")
		more(topology, in.Table("cities"))
		return topology
	}
	nothing := func(*streams.Topology, table) {}
	residents := func(topology *streams.Topology, cities table) {
		streams.CountRows(streams.GroupRows(cities, "by-city", func(who, city string) (string, string) { return city, who }, text, text), "residents")
		topology.StartEmpty("residents")
	}
	refused := func(topology *streams.Topology, parts ...string) {
		t.Helper()
		before := topicNames(t, cluster)
		wantError(t, startApp(t, cluster, topology, inMemory).failure(t), append(parts, "troupe streams reset app")...)
		if after := topicNames(t, cluster); after != before {
			t.Fatal("the refused start has created topics: ", after)
		}
	}
	catchUp(t, cluster, build(sdk.JSON[string](), nothing), inMemory)
	refused(build(text, nothing), "keys of the store moves", "other bytes")
	forgetOrigins(t, cluster)
	refused(build(sdk.MessagePack[string](), nothing), "keys of the store moves")
	refused(build(sdk.JSON[string](), residents), "new aggregate residents", "the table cities")

	cluster.Write("in", kgo.KeyStringRecord("bob", "Rome"))
	catchUp(t, cluster, build(sdk.JSON[string](), func(topology *streams.Topology, cities table) {
		streams.Count(streams.GroupByKey(streams.From(topology, "in", text, text)), "visits")
		cities.Filter(func(_, city string) bool { return city != "" }).Stream().Table("recent").Stream().To("recent")
		topology.StartEmpty("recent")
	}), inMemory)
	if got := byKey(cluster, "recent"); got != "map[bob:[Rome]]" {
		t.Fatal(got)
	}
}

func TestOtherPartitioners(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t, embed.Set("group.initial.rebalance.delay.ms", "0"))
	producer := cluster.NewClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	const products = 20
	// The subtests may wait minutes for their turn, and retention would delete older records.
	began := time.Now().Add(-time.Hour)
	for i, topic := range []string{"products", "sales", "spread"} {
		cluster.CreateTopic(topic, 3)
		var records []*kgo.Record
		for n := range products {
			r := &kgo.Record{Topic: topic, Key: fmt.Append(nil, "p", n), Value: []byte("v"), Timestamp: began.Add(time.Duration(i) * time.Millisecond)}
			r.Partition = int32(crc32.ChecksumIEEE(r.Key) % 3)
			if topic == "spread" {
				r.Key = []byte("k")
				r.Partition = int32(n % 3)
			}
			records = append(records, r)
		}
		if err := producer.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	type (
		stream = streams.Stream[string, string]
		table  = streams.Table[string, string]
	)
	text, join := sdk.String(), func(_, a, b string) string { return a + b }
	for name, c := range map[string]struct {
		build func(t *streams.Topology, sales stream, names table)
		want  string
	}{
		"alike": {func(_ *streams.Topology, sales stream, names table) { streams.JoinTable(sales, names, join, text) }, ""},
		"repartition": {func(_ *streams.Topology, s stream, names table) {
			streams.JoinTable(s.Repartition("r"), names, join, text)
		}, "of products"},
		"foreign-key": {func(_ *streams.Topology, sales stream, names table) {
			streams.JoinForeignKey(sales.Repartition("r").Table("left"), names, "both", func(key, _ string) (string, bool) { return key, true }, join, text)
		}, "of products"},
		"round-robin": {func(t *streams.Topology, _ stream, _ table) {
			streams.Count(streams.GroupByKey(streams.From(t, "spread", text, text)), "n")
		}, "of spread"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			topology, log := streams.NewTopology(), &logLines{}
			names := streams.FromTable(topology, "products", "names", text, text)
			c.build(topology, streams.From(topology, "sales", text, text), names)
			client := connect(t, cluster, kgo.WithLogger(log))
			app, err := streams.NewApp(client, name, topology, inMemory)
			if err != nil {
				t.Fatal(err)
			}
			r := runApp(t, client, app)
			if c.want != "" {
				wantError(t, r.failure(t), "needs all records of a key in one task", c.want, "Repartition")
				return
			}
			wait.Equal(t, time.Minute, 2*products, func() int64 { return app.Status().Processed })
			for n := range products {
				wait.Equal(t, time.Minute, "v", func() string {
					row, _ := streams.Query(app, names).Get(t.Context(), fmt.Sprint("p", n))
					return row.Value
				})
			}
			if err := app.Health(); err != nil {
				t.Fatal(err, log.messages)
			}
		})
	}
}

func TestAnInputWhoseRecordsAllFailIsNotHealthy(t *testing.T) {
	t.Parallel()
	cluster, log := embed.Start(t, embed.Set("group.initial.rebalance.delay.ms", "0")), &logLines{}
	topology := streams.NewTopology()
	for _, topic := range []string{"good", "bad"} {
		cluster.CreateTopic(topic, 1)
	}
	streams.From(topology, "good", sdk.String(), streams.Int64()).Merge(streams.From(topology, "bad", sdk.String(), streams.Int64())).To("out")
	client := connect(t, cluster, kgo.WithLogger(log))
	app, err := streams.NewApp(client, "app", topology, inMemory)
	if err != nil {
		t.Fatal(err)
	}
	runApp(t, client, app)
	processed := int64(0)
	write := func(topic, value string, count int, want streams.Phase) {
		t.Helper()
		for range count {
			cluster.Write(topic, kgo.StringRecord(value))
			processed++
		}
		wait.Equal(t, time.Minute, processed, func() int64 { return app.Status().Processed })
		if got := app.Status().Tasks[0].Phase; got != want || (app.Health() == nil) != (want == streams.Running) {
			t.Fatalf("the task is %s, and the health %v", got, app.Health())
		}
	}
	write("bad", "text", 2, streams.Running)
	write("bad", "text", 1, streams.Failing)
	write("good", "1", 1, streams.Failing)
	wantError(t, app.Health(), "the last 3 records of bad", "app.dead-letters", "invalid syntax")
	if err := app.AwaitRunning(t.Context()); err != nil || !log.has("all records of an input go to the dead letters")() {
		t.Fatal(err, log.messages)
	}
	write("bad", "1", 1, streams.Running)
	write("bad", "text", 9, streams.Running)
	write("bad", "text", 1, streams.Failing)
}

func TestChangedPathsAndStoresThatReturn(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t, embed.Set("group.initial.rebalance.delay.ms", "0"))
	for _, topic := range []string{"in", "other"} {
		cluster.CreateTopic(topic, 1)
		cluster.Write(topic, kgo.KeyStringRecord("ann", "Oslo"))
	}
	text, known := sdk.String(), func(_, city string) bool { return city != "" }
	build := func(features ...string) *streams.Topology {
		topology := streams.NewTopology()
		in := streams.From(topology, "in", text, text)
		if slices.Contains(features, "stream filter") {
			in = in.Filter(known).Peek(func(_, _ string) {})
		}
		cities := in.Table("cities")
		if slices.Contains(features, "table filter") {
			cities = cities.Filter(known)
		}
		if slices.Contains(features, "groups") {
			streams.CountRows(streams.GroupRows(cities, "by-city", func(who, city string) (string, string) { return city, who }, text, text), "residents")
		}
		if slices.Contains(features, "copy") {
			streams.FromTable(topology, "in", "copy", text, text)
		}
		if slices.Contains(features, "lookup") {
			streams.JoinTable(in, streams.FromTable(topology, "other", "others", text, text), func(_, a, b string) string { return a + b }, text)
		}
		return retiring(topology, "by-city", "residents", "copy", "others")
	}
	refused := func(topology *streams.Topology, parts ...string) {
		t.Helper()
		wantError(t, startApp(t, cluster, topology, inMemory).failure(t), append(parts, "troupe streams reset app")...)
	}
	catchUp(t, cluster, build("groups", "copy", "lookup"), inMemory)
	refused(build("groups", "copy", "lookup", "table filter"), `the store residents has results of the rows "cities"`, "cities > filter")
	catchUp(t, cluster, build("groups", "copy", "lookup", "stream filter"), inMemory)

	cluster.Write("in", kgo.KeyStringRecord("ann", "Rome"))
	r := startApp(t, cluster, build(), inMemory)
	wait.Equal(t, time.Minute, 1, func() int64 { return r.Status().Processed })
	r.stop(t)
	refused(build("groups"), "without the aggregate residents", "the table cities")
	refused(build("copy"), "without the store copy", "the records of in", `StartEmpty("copy")`)
	if err := startApp(t, cluster, build("lookup"), inMemory).AwaitRunning(t.Context()); err != nil {
		t.Fatal("a table whose topic was not read meanwhile: ", err)
	}
}

func TestALostFieldEndsTheApplication(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t, embed.Set("group.initial.rebalance.delay.ms", "0"))
	cluster.CreateTopic("in", 1)
	type customer struct{ Name, city string }
	topology := streams.NewTopology()
	in := streams.From(topology, "in", sdk.String(), sdk.String())
	streams.MapValues(in, func(name, city string) customer { return customer{name, city} }, sdk.JSON[customer]()).Table("customers")
	r := startApp(t, cluster, topology, inMemory)
	cluster.Write("in", kgo.KeyStringRecord("ann", ""), kgo.KeyStringRecord("bob", "Rome"))
	wantError(t, r.failure(t), "are lost (city)", `AllowLossyCodec("customers")`)
	if rows := len(cluster.ReadAll("app-customers-changelog")); rows != 1 {
		t.Fatal("the number of rows is ", rows)
	}
}

func TestARestartDoesNotPassMisplacedKeys(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t, embed.Set("group.initial.rebalance.delay.ms", "0"))
	cluster.CreateTopic("in", 2)
	producer := cluster.NewClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	write := func(partition int32) {
		record := &kgo.Record{Topic: "in", Partition: partition, Key: []byte("k"), Value: []byte("v")}
		if err := producer.ProduceSync(t.Context(), record).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	// The keys of windows are not sampled at a start.
	build := func(allowed ...string) *streams.Topology {
		topology := streams.NewTopology()
		topology.AllowMisplacedKeys(allowed...)
		in := streams.From(topology, "in", sdk.String(), sdk.String())
		streams.Count(streams.Tumbling(streams.GroupByKey(in), time.Hour, 0), "n").Stream().To("n")
		return topology
	}
	results := func() int { return len(cluster.ReadAll("n")) }
	r := startApp(t, cluster, build(), inMemory)
	write(0)
	wait.Equal(t, time.Minute, 1, func() int64 { return r.Status().Processed })
	write(1)
	wantError(t, r.failure(t), `the key "k" is in partition 0`, `AllowMisplacedKeys("n")`)
	wantError(t, startApp(t, cluster, build(), inMemory).failure(t), `the key "k" is in partition 0`)
	if results() != 1 {
		t.Fatal("a result of the misplaced key is committed")
	}
	catchUp(t, cluster, build("n"), inMemory)
	if results() != 2 {
		t.Fatal("the option has no effect")
	}
	catchUp(t, cluster, build(), inMemory)
}
