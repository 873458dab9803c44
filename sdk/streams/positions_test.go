//go:build integration

package streams_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

// loseOffsets deletes the group, as brokers do when its offsets have expired.
func loseOffsets(t *testing.T, cluster *embed.Cluster) {
	t.Helper()
	if _, err := kadm.NewClient(cluster.NewClient()).DeleteGroup(t.Context(), "app"); err != nil {
		t.Fatal(err)
	}
}

func seek(t *testing.T, cluster *embed.Cluster, to admin.Position) {
	t.Helper()
	if _, err := admin.NewClient(cluster.NewClient()).ResetGroup(t.Context(), "app", admin.ResetTarget{Topic: "in", To: to}); err != nil {
		t.Fatal(err)
	}
}

func TestLostOffsetsDoubleNothing(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t)
	cluster.CreateTopic("lines", 3)
	onDisk := streams.Config{Dir: t.TempDir()}
	for round, config := range []streams.Config{onDisk, onDisk, inMemory} {
		cluster.Write("lines", kgo.KeyStringRecord("k", "a"))
		r := startApp(t, cluster, wordCount(), config)
		if err := r.AwaitRunning(t.Context()); err != nil {
			t.Fatal(err)
		}
		want := fmt.Sprintf("map[a:%v]", []int{1, 2, 3}[:round+1])
		wait.Equal(t, time.Minute, want, func() string { return byKey(cluster, "counts") })
		r.stop(t)
		if processed := r.Status().Counts.Processed; processed != 2 {
			t.Fatalf("round %d has processed %d records of the input and the repartition", round, processed)
		}
		loseOffsets(t, cluster)
	}
}

func TestLostOffsetsReopenNoWindow(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t)
	cluster.CreateTopic("in", 1)
	build := func() *streams.Topology {
		topology := streams.NewTopology()
		streams.Count(streams.Tumbling(streams.GroupByKey(streams.From(topology, "in", sdk.String(), sdk.String())), time.Minute, 0), "n")
		return topology
	}
	cluster.Write("in", kgo.KeyStringRecord("k", "v"))
	catchUp(t, cluster, build(), inMemory)
	loseOffsets(t, cluster)
	cluster.Write("in", &kgo.Record{Key: []byte("k"), Value: []byte("v"), Timestamp: time.Now().Add(-time.Hour)})
	r := startApp(t, cluster, build(), inMemory)
	wait.Equal(t, time.Minute, streams.Counts{Processed: 1, Late: 1}, func() streams.Counts {
		return r.Status().Counts
	})
}

func TestTheGroupsOffsetsComeBeforeTheirCopy(t *testing.T) {
	t.Parallel()
	cluster := clusterWithInput(t)
	runUntil := func(want string) {
		t.Helper()
		catchUp(t, cluster, counting("n"), inMemory)
		if got := byKey(cluster, "n"); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
	runUntil("map[k:[1]]")
	loseOffsets(t, cluster)
	seek(t, cluster, admin.AtStart())
	runUntil("map[k:[1 2]]")

	cluster.Write("in", kgo.KeyStringRecord("skipped", "v"))
	seek(t, cluster, admin.AtEnd())
	r := startApp(t, cluster, counting("n"), inMemory)
	wait.Equal(t, time.Minute, true, func() bool { return r.Status().Commits > 0 })
	r.stop(t)
	loseOffsets(t, cluster)
	runUntil("map[k:[1 2]]")

	deleteTopic(t, cluster, "in")
	cluster.CreateTopic("in", 1)
	cluster.Write("in", kgo.KeyStringRecord("k", "v"))
	runUntil("map[k:[1 2 3]]")
}

func TestLostOffsetsDoNotHideLostState(t *testing.T) {
	t.Parallel()
	cluster := clusterWithInput(t)
	catchUp(t, cluster, counting("n"), inMemory)
	loseOffsets(t, cluster)
	deleteTopic(t, cluster, "app-n-changelog")
	wantError(t, startApp(t, cluster, counting("n"), inMemory).failure(t), "state is lost")
}

func TestADeletedRepartitionIsAnError(t *testing.T) {
	t.Parallel()
	const topic = "app-by-word-repartition"
	cluster := embed.Start(t, embed.Set("deleted.topic.retention.ms", "3600000"))
	cluster.CreateTopic("lines", 1)
	cluster.Write("lines", kgo.StringRecord("a"))
	countAgain := func(topology *streams.Topology, want string) {
		t.Helper()
		r := startApp(t, cluster, topology, inMemory)
		wait.Equal(t, time.Minute, want, func() string { return byKey(cluster, "counts") })
		r.stop(t)
	}
	countAgain(wordCount(), "map[a:[1]]")
	cluster.Write(topic, kgo.KeyStringRecord("a", "a"))
	deleteTopic(t, cluster, topic)
	for range 2 {
		err := startApp(t, cluster, wordCount(), inMemory).failure(t)
		wantError(t, err, topic+" was deleted", `StartEmpty("by-word")`)
	}
	operator := admin.NewClient(cluster.NewClient())
	if _, err := operator.UndeleteTopic(t.Context(), topic, admin.UndeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	countAgain(wordCount(), "map[a:[1 2]]")

	deleteTopic(t, cluster, topic)
	allowed := wordCount()
	allowed.StartEmpty("by-word")
	cluster.Write("lines", kgo.StringRecord("a"))
	countAgain(allowed, "map[a:[1 2 3]]")
	cluster.Write("lines", kgo.StringRecord("a"))
	countAgain(wordCount(), "map[a:[1 2 3 4]]")
}

// clusterWithGap has counted the word a, and has then lost an unread record of a topic.
func clusterWithGap(t *testing.T, topic string) *embed.Cluster {
	cluster := embed.Start(t)
	cluster.CreateTopic("lines", 1)
	cluster.Write("lines", kgo.StringRecord("a"))
	r := startApp(t, cluster, wordCount(), inMemory)
	wait.Equal(t, time.Minute, "map[a:[1]]", func() string { return byKey(cluster, "counts") })
	r.stop(t)
	cluster.Write(topic, kgo.KeyStringRecord("b", "b"))
	var below kadm.Offsets
	below.AddOffset(topic, 0, -1, -1) // the high watermark
	if _, err := kadm.NewClient(cluster.NewClient()).DeleteRecords(t.Context(), below); err != nil {
		t.Fatal(err)
	}
	return cluster
}

func TestRecordsOfAnInputThatWereDeletedUnreadAreReported(t *testing.T) {
	t.Parallel()
	cluster, log := clusterWithGap(t, "lines"), &logLines{}
	if _, err := startNamed(t, connect(t, cluster, kgo.WithLogger(log)), "app", wordCount()); err != nil {
		t.Fatal(err)
	}
	wait.Equal(t, time.Minute, true, log.has("lines/0: records are lost"))
}

func TestRecordsOfARepartitionThatWereDeletedUnreadAreAnError(t *testing.T) {
	t.Parallel()
	const topic = "app-by-word-repartition"
	cluster := clusterWithGap(t, topic)
	cluster.Write("lines", kgo.StringRecord("a"))
	for range 2 {
		err := startApp(t, cluster, wordCount(), inMemory).failure(t)
		wantError(t, err, topic+"/0: records are lost", "troupe group seek app "+topic+":0=")
	}
	if got := byKey(cluster, "counts"); got != "map[a:[1]]" {
		t.Fatal(got)
	}
	target := admin.ResetTarget{Topic: topic, To: admin.AtStart()}
	if _, err := admin.NewClient(cluster.NewClient()).ResetGroup(t.Context(), "app", target); err != nil {
		t.Fatal(err)
	}
	startApp(t, cluster, wordCount(), inMemory)
	wait.Equal(t, time.Minute, "map[a:[1 2]]", func() string { return byKey(cluster, "counts") })
}

func TestLostOffsetsShowNoBacklogInARetiredRepartition(t *testing.T) {
	t.Parallel()
	cluster := clusterWithInput(t)
	r := startApp(t, cluster, passing("old"), inMemory)
	wait.Equal(t, time.Minute, 2, func() int64 { return r.Status().Processed })
	r.stop(t)
	catchUp(t, cluster, retiring(passing("new"), "old"), inMemory)
	loseOffsets(t, cluster)
	r = startApp(t, cluster, passing("new"), inMemory)
	wait.Equal(t, time.Minute, true, func() bool { return r.Status().Commits > 0 })
	time.Sleep(2 * time.Second) // the check repeats each second until the copy has joined
	r.stop(t)
}
