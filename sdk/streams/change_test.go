//go:build integration

package streams_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

var inMemory = streams.Config{InMemory: true, CommitInterval: 10 * time.Millisecond}

// counting counts the keys of the topic "in" in each store, into the topic of the store's name.
func counting(stores ...string) *streams.Topology {
	t := streams.NewTopology()
	in := streams.From(t, "in", sdk.String(), sdk.String())
	for _, name := range stores {
		streams.Count(streams.GroupByKey(in), name).Stream().To(name)
	}
	return t
}

func retiring(t *streams.Topology, names ...string) *streams.Topology {
	t.Retire(names...)
	return t
}

// clusterWithInput has the topic "in" with one record of the key k.
func clusterWithInput(t *testing.T) *embed.Cluster {
	cluster := embed.Start(t)
	cluster.CreateTopic("in", 1)
	cluster.Write("in", kgo.KeyStringRecord("k", "v"))
	return cluster
}

// catchUp runs a copy until it has committed all of its inputs.
func catchUp(t *testing.T, cluster *embed.Cluster, topology *streams.Topology, config streams.Config) {
	t.Helper()
	r := startApp(t, cluster, topology, config)
	if err := r.AwaitRunning(t.Context()); err != nil {
		t.Fatal(err)
	}
	cluster.AwaitGroup("app")
	r.stop(t)
}

// startNamed starts an application with a name, and returns the result of AwaitRunning.
func startNamed(t *testing.T, client *sdk.Client, name string, topology *streams.Topology) (stop func(), err error) {
	app, err := streams.NewApp(client, name, topology, inMemory)
	if err != nil {
		return func() {}, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	var run sync.WaitGroup
	run.Go(func() { _ = app.Run(ctx) }) // AwaitRunning has the error
	stop = func() {
		cancel()
		run.Wait()
	}
	t.Cleanup(stop)
	return stop, app.AwaitRunning(ctx)
}

func connect(t *testing.T, cluster *embed.Cluster, options ...kgo.Opt) *sdk.Client {
	t.Helper()
	client, err := sdk.Connect(t.Context(), strings.Join(cluster.Addrs(), ","), options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Fatalf("got %v, want an error with %q", err, part)
		}
	}
}

func topicNames(t *testing.T, cluster *embed.Cluster) string {
	t.Helper()
	topics, err := kadm.NewClient(cluster.NewClient()).ListTopics(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(topics.Names(), " ")
}

// logLines is a log that has each message.
type logLines struct {
	mu       sync.Mutex
	messages []string
}

func (*logLines) Level() kgo.LogLevel { return kgo.LogLevelWarn }

func (l *logLines) Log(_ kgo.LogLevel, message string, keyValues ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.messages = append(l.messages, fmt.Sprint(message, " ", keyValues))
}

func (l *logLines) has(text string) func() bool {
	return func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return slices.ContainsFunc(l.messages, func(m string) bool { return strings.Contains(m, text) })
	}
}

func TestAddingAFilterRenamesNothing(t *testing.T) {
	t.Parallel()
	cluster := clusterWithInput(t)
	build := func(filtered bool) *streams.Topology {
		topology := streams.NewTopology()
		in := streams.From(topology, "in", sdk.String(), sdk.String())
		if filtered {
			in = in.Filter(func(_, v string) bool { return v != "noise" })
		}
		streams.Count(streams.GroupBy(in, "by-value", func(_, v string) string { return v }, sdk.String()), "n").Stream().To("n")
		return topology
	}
	catchUp(t, cluster, build(false), inMemory)
	cluster.Write("in", kgo.StringRecord("noise"), kgo.StringRecord("v"))
	startApp(t, cluster, build(true), inMemory)
	wait.Equal(t, time.Minute, "map[v:[1 2]]", func() string { return byKey(cluster, "n") })
	if got := topicNames(t, cluster); got != "app-by-value-repartition app-n-changelog app-topology app.dead-letters in n" {
		t.Fatal(got)
	}
}

func TestARenamedStoreIsAnErrorUntilItIsRetired(t *testing.T) {
	t.Parallel()
	cluster := clusterWithInput(t)
	catchUp(t, cluster, counting("old"), inMemory)
	before := topicNames(t, cluster)
	wantError(t, startApp(t, cluster, counting("new"), inMemory).failure(t), "store old", `Retire("old")`, "troupe streams reset app")
	if got := topicNames(t, cluster); got != before {
		t.Fatal("the refused start has created topics: ", got)
	}
	cluster.Write("in", kgo.KeyStringRecord("k", "v"))
	catchUp(t, cluster, retiring(counting("new"), "old"), inMemory)
	catchUp(t, cluster, counting("new"), inMemory)

	log := &logLines{}
	cluster.Write("in", kgo.KeyStringRecord("k", "v"))
	if _, err := startNamed(t, connect(t, cluster, kgo.WithLogger(log)), "app", counting("old")); err != nil {
		t.Fatal("going back: ", err)
	}
	wait.Equal(t, time.Minute, "map[k:[1 2]] map[k:[1]]", func() string {
		return byKey(cluster, "old") + " " + byKey(cluster, "new")
	})
	if !log.has("a store is used again")() || !log.has("app-new-changelog")() {
		t.Fatal(log.messages)
	}
}

func TestAStoreOfAnotherKindIsAnError(t *testing.T) {
	t.Parallel()
	cluster := clusterWithInput(t)
	windows := func(size time.Duration) *streams.Topology {
		topology := streams.NewTopology()
		streams.Count(streams.Tumbling(streams.GroupByKey(streams.From(topology, "in", sdk.String(), sdk.String())), size, 0), "n")
		return topology
	}
	catchUp(t, cluster, windows(time.Minute), inMemory)
	for _, other := range []*streams.Topology{windows(time.Hour), retiring(windows(time.Hour), "n"), counting("n")} {
		wantError(t, startApp(t, cluster, other, inMemory).failure(t), "the store n has rows of the kind", "1m0s", "new name")
	}
	catchUp(t, cluster, windows(time.Minute), inMemory)
}

// passing copies the topic "in" to "out" through a repartition.
func passing(repartition string) *streams.Topology {
	t := streams.NewTopology()
	streams.From(t, "in", sdk.String(), sdk.String()).Repartition(repartition).To("out")
	return t
}

func TestRecordsOfARetiredRepartitionDoNotVanishInSilence(t *testing.T) {
	t.Parallel()
	cluster := clusterWithInput(t)
	catchUp(t, cluster, passing("old"), inMemory)
	cluster.Write("app-old-repartition", kgo.KeyStringRecord("k", "left"))
	wantError(t, startApp(t, cluster, passing("new"), inMemory).failure(t), "repartition old", `Retire("old")`)
	wantError(t, startApp(t, cluster, retiring(passing("new"), "old"), inMemory).failure(t), "not processed", "run the old topology")

	old := startApp(t, cluster, passing("old"), inMemory)
	if err := old.AwaitRunning(t.Context()); err != nil {
		t.Fatal(err)
	}
	stop, err := startNamed(t, connect(t, cluster), "app", retiring(passing("new"), "old"))
	if err != nil {
		t.Fatal("beside an old copy: ", err)
	}
	cluster.Write("in", kgo.KeyStringRecord("k", "later"))
	wait.Equal(t, time.Minute, "map[k:[v left later]]", func() string { return byKey(cluster, "out") })
	old.stop(t)
	stop()

	cluster.Write("app-old-repartition", kgo.KeyStringRecord("k", "in flight"))
	wantError(t, startApp(t, cluster, passing("new"), inMemory).failure(t), "app-old-repartition", "not processed")
	startApp(t, cluster, passing("old"), inMemory)
	wait.Equal(t, time.Minute, "map[k:[v left later in flight]]", func() string { return byKey(cluster, "out") })
}

func TestTwoApplicationsNeverShareATopic(t *testing.T) {
	t.Parallel()
	cluster := clusterWithInput(t)
	client := connect(t, cluster)
	if _, err := startNamed(t, client, "shop", counting("eu-sales")); err != nil {
		t.Fatal(err)
	}
	_, err := startNamed(t, client, "shop-eu", counting("sales"))
	wantError(t, err, "shop-eu-sales-changelog belongs to the application shop:")

	var errs [4]error
	var all sync.WaitGroup
	for i, names := range [][2]string{{"a", "b-c"}, {"a-b", "c"}, {"twin", "n"}, {"twin", "n"}} {
		all.Go(func() { _, errs[i] = startNamed(t, client, names[0], counting(names[1])) })
	}
	all.Wait()
	wantError(t, errors.Join(errs[0], errs[1]), "a-b-c-changelog belongs to the application")
	if err := errors.Join(errs[2], errs[3]); err != nil {
		t.Fatal("copies that start at once: ", err)
	}
}

func TestNamesThatDifferOnlyInDotsAndUnderscoresAreRefused(t *testing.T) {
	t.Parallel()
	client := connect(t, clusterWithInput(t))
	silent := func(stores ...string) *streams.Topology {
		topology := streams.NewTopology()
		for _, name := range stores {
			streams.Count(streams.GroupByKey(streams.From(topology, "in", sdk.String(), sdk.String())), name)
		}
		return topology
	}
	if _, err := startNamed(t, client, "a.x", silent("b.y-c")); err != nil {
		t.Fatal(err)
	}
	for _, app := range []string{"a_x", "a.x-b_y", "a_x-b.y"} {
		_, err := startNamed(t, client, app, silent("c"))
		wantError(t, err, "collides with existing topic: a.x-", "more than '.' and '_'")
	}
	if _, err := startNamed(t, client, "a.x-b_y", silent("d")); err != nil {
		t.Fatal("with another name for the store: ", err)
	}
}

func TestExistingTopicsWithInternalNames(t *testing.T) {
	t.Parallel()
	cluster := clusterWithInput(t)
	client := connect(t, cluster)
	cluster.Write("filled-n-changelog", kgo.KeyStringRecord("k", "v"))
	cluster.Write("network-topology", kgo.KeyStringRecord("router", "{}"))
	cluster.CreateTopic("empty-topology", 1)
	cluster.CreateTopic("single-topology", 1, "cleanup.policy=compact")
	cluster.CreateTopic("plain-n-changelog", 1)
	cluster.CreateTopic("sized-n-changelog", 1, "cleanup.policy=compact,delete", "retention.ms=-1", "retention.bytes=1000000000")
	cluster.CreateTopic("compacted-r-repartition", 1, "cleanup.policy=compact")
	cluster.CreateTopic("short-r-repartition", 1, "retention.ms=60000")
	for app, want := range map[string]string{"filled": "has records that this application has not written",
		"network": "give the application another name", "empty": "empty-topology cleanup.policy=compact'",
		"plain": "'troupe config set topic plain-n-changelog cleanup.policy=compact'", "sized": "retention.bytes=-1'",
		"single": "--partitions 2'", "compacted": "cleanup.policy=delete'", "short": "retention.ms=-1'"} {
		topology := counting("n")
		streams.From(topology, "in", sdk.String(), sdk.String()).Repartition("r").To("out")
		_, err := startNamed(t, client, app, topology)
		wantError(t, err, want)
	}
	if n := len(cluster.ReadAll("network-topology")) + len(cluster.ReadAll("empty-topology")); n != 1 {
		t.Fatal("a user's topic was written")
	}
	topology := streams.NewTopology()
	streams.From(topology, "in", sdk.String(), sdk.String()).To("network-topology")
	_, err := streams.NewApp(client, "network", topology, inMemory)
	wantError(t, err, "network-topology is an internal topic")
	err = startApp(t, cluster, counting("n"), streams.Config{InMemory: true, DeadLetters: "app-n-changelog"}).failure(t)
	wantError(t, err, "app-n-changelog is an internal topic")
}

func TestAnOperatorCanCreateTheTopicsAndDeleteTheirList(t *testing.T) {
	t.Parallel()
	cluster := clusterWithInput(t)
	cluster.CreateTopic("app-n-changelog", 1, "cleanup.policy=compact")
	catchUp(t, cluster, counting("n"), inMemory)
	deleteTopic(t, cluster, "app-topology")
	cluster.Write("in", kgo.KeyStringRecord("k", "v"))
	catchUp(t, cluster, counting("n"), inMemory)
	if got := byKey(cluster, "n"); got != "map[k:[1 2]]" {
		t.Fatal(got)
	}
}

func deleteTopic(t *testing.T, cluster *embed.Cluster, name string) {
	t.Helper()
	if _, err := kadm.NewClient(cluster.NewClient()).DeleteTopic(t.Context(), name); err != nil {
		t.Fatal(err)
	}
}
