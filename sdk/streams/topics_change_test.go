//go:build integration

package streams_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/chaos"
	"github.com/troupe-broker/troupe/tests/wait"
)

// startWordCount starts a copy that has counted the word "a" twice.
func startWordCount(t *testing.T, c *chaos.Cluster, mayFail bool) *fleet {
	c.CreateTopic("lines", 1)
	c.CreateTopic("counts", 1)
	c.Write("lines", kgo.StringRecord("a"), kgo.StringRecord("a"))
	f := (&fleet{topology: wordCountOf, mayFail: mayFail}).start(c, 1)
	awaitOutput(t, c, "counts", "map[a:[1 2]]")
	return f
}

func TestInputWithMorePartitionsIsReadInFull(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		startWordCount(t, c, false)
		c.AddPartitions("lines", 1)
		producer := c.NewClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
		if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "lines", Partition: 1, Value: []byte("a")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		awaitOutput(t, c, "counts", "map[a:[1 2 3]]")
	})
}

func TestMorePartitionsForAStoreAreAnError(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("in", 1)
		f := (&fleet{topology: keyCount, mayFail: true}).start(c, 1)
		time.Sleep(time.Second)
		c.AddPartitions("in", 1)
		wait.Equal(t, time.Minute, true, func() bool {
			return strings.Contains(f.failures(), "Keys would not find their state")
		})
	})
}

// TestInputThatIsCreatedAgainIsReadFromItsStart has a commit for the old topic arrive late.
func TestInputThatIsCreatedAgainIsReadFromItsStart(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		f := startWordCount(t, c, false)
		admin := kadm.NewClient(c.NewClient())
		if _, err := admin.DeleteTopic(t.Context(), "lines"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Second)
		c.Write("lines", kgo.StringRecord("a"))
		awaitOutput(t, c, "counts", "map[a:[1 2 3]]")

		c.RecreateTopic("lines")
		c.Write("lines", kgo.StringRecord("a"))
		awaitOutput(t, c, "counts", "map[a:[1 2 3 4]]")

		f.Stop(1)
		old, err := admin.FetchOffsets(t.Context(), "app")
		if err != nil {
			t.Fatal(err)
		}
		c.RecreateTopic("lines")
		late := kadm.Offsets{}
		late.Add(kadm.Offset{Topic: "lines", At: old["lines"][0].At, LeaderEpoch: -1, Metadata: old["lines"][0].Metadata})
		if err := kadm.NewClient(c.NewClient()).CommitAllOffsets(t.Context(), "app", late); err != nil {
			t.Fatal(err)
		}
		c.Write("lines", kgo.StringRecord("b"), kgo.StringRecord("a"))
		f.Start(1)
		awaitOutput(t, c, "counts", "map[a:[1 2 3 4 5] b:[1]]")
	})
}

func TestDeletedChangelogIsAnError(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		f := startWordCount(t, c, true)
		if _, err := kadm.NewClient(c.NewClient()).DeleteTopic(t.Context(), "app-counts-changelog"); err != nil {
			t.Fatal(err)
		}
		c.Write("lines", kgo.StringRecord("a"))
		wait.Equal(t, time.Minute, true, func() bool {
			return strings.Contains(f.failures(), "state is lost: app-counts-changelog/0 was deleted")
		})
		awaitOutput(t, c, "counts", "map[a:[1 2]]")
	})
}

func TestRepartitionIsPurgedWithoutFurtherInput(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		startWordCount(t, c, false)
		left := func() int { return len(c.ReadAll("app-by-word-repartition")) }
		if left() != 2 {
			t.Fatal("the repartition does not have the words")
		}
		time.Sleep(30 * time.Second)
		wait.Equal(t, time.Minute, 0, left)
	})
}
