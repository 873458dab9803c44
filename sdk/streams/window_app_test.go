//go:build integration

package streams_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

// closedCounts counts the records of "clicks" in windows, and writes each closed one to "counts".
func closedCounts(size time.Duration) *streams.Topology {
	t := streams.NewTopology()
	clicks := streams.GroupByKey(streams.From(t, "clicks", sdk.String(), sdk.String()))
	streams.Count(streams.Tumbling(clicks, size, 0, streams.OnClose()), "counts").Stream().To("counts")
	return t
}

// clickCluster has the topics of closedCounts. Its times count from an hour of the day before.
type clickCluster struct {
	*embed.Cluster
	t     *testing.T
	start time.Time
}

func startClickCluster(t *testing.T) clickCluster {
	c := clickCluster{embed.Start(t), t, time.Now().Add(-24 * time.Hour).Truncate(time.Hour)}
	for _, topic := range []string{"clicks", "counts", "late"} {
		c.CreateTopic(topic, 1)
	}
	return c
}

// click writes records, and waits until they are committed as processed.
func (c clickCluster) click(key string, times ...time.Duration) {
	var records []*kgo.Record
	for _, at := range times {
		records = append(records, &kgo.Record{Key: []byte(key), Value: []byte("click"), Timestamp: c.start.Add(at)})
	}
	c.Write("clicks", records...)
	c.AwaitGroup("app")
}

func (c clickCluster) counts() string {
	var all []string
	for _, r := range c.ReadAll("counts") {
		w, err := streams.WindowedCodec(sdk.String()).Decode(r.Key)
		if err != nil {
			c.t.Fatal(err)
		}
		all = append(all, fmt.Sprintf("%s@%v=%s", w.Key, w.Start.Sub(c.start), r.Value))
	}
	return fmt.Sprint(all)
}

func TestIdleApplicationClosesItsLastWindowForGood(t *testing.T) {
	t.Parallel()
	c := startClickCluster(t)
	const size = 200 * time.Millisecond
	config := streams.Config{IdleTimeout: 50 * time.Millisecond, LateRecords: "late"}
	first := startApp(t, c.Cluster, closedCounts(size), config)
	c.click("a", 0)
	wait.Equal(t, time.Minute, "[a@0s=1]", c.counts)
	first.stop(t)

	second := startApp(t, c.Cluster, closedCounts(size), config)
	c.click("a", size-time.Millisecond, size)
	wait.Equal(t, time.Minute, "[a@0s=1 a@200ms=1]", c.counts)
	wait.Equal(t, time.Minute, "map[a:[click]]", func() string { return byKey(c.Cluster, "late") })
	wait.Equal(t, time.Minute, 1, func() int64 { return second.Status().Late })
}

func TestWindowsAreRestoredAfterTheirChangelogIsCut(t *testing.T) {
	t.Parallel()
	c := startClickCluster(t)
	first := startApp(t, c.Cluster, closedCounts(time.Minute), streams.Config{})
	c.click("a", 0, 0)
	c.click("b", time.Hour)
	// Old windows expire with a record after their results, and their records are deleted after a
	// later commit.
	admin := kadm.NewClient(c.NewClient())
	clicks := 1
	wait.Equal(t, time.Minute, true, func() bool {
		c.click("b", time.Hour)
		clicks++
		starts, _ := admin.ListStartOffsets(t.Context(), "app-counts-changelog")
		start, _ := starts.Lookup("app-counts-changelog", 0)
		return start.Offset > 0
	})
	first.stop(t)

	second := startApp(t, c.Cluster, closedCounts(time.Minute), streams.Config{})
	c.click("a", 0)
	c.click("b", time.Hour, 2*time.Hour)
	wait.Equal(t, time.Minute, fmt.Sprintf("[a@0s=2 b@1h0m0s=%d]", clicks+1), c.counts)
	wait.Equal(t, time.Minute, 1, func() int64 { return second.Status().Late })
}

func TestLateRecordsAreKeptByDefault(t *testing.T) {
	t.Parallel()
	c, log := startClickCluster(t), &logLines{}
	if _, err := startNamed(t, connect(t, c.Cluster, kgo.WithLogger(log)), "app", closedCounts(time.Minute)); err != nil {
		t.Fatal(err)
	}
	c.click("a", time.Hour, 0)
	wait.Equal(t, time.Minute, "map[a:[click]]", func() string { return byKey(c.Cluster, "app.late-records") })
	wait.Equal(t, time.Minute, true, log.has("records are late"))
}
