//go:build integration

package streams_test

import (
	"encoding/json"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/manifest"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/chaos"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

// laggingSums adds up two partitions. The second takes a second for each record, so the records of
// the first wait in the repartition, and are passed.
func laggingSums(topology *streams.Topology) {
	s := paced(topology).Peek(func(partition string, _ int64) {
		if partition == "1" {
			time.Sleep(time.Second)
		}
	})
	streams.Reduce(allInOne(s, "all"), "sums", func(sum, n int64) int64 { return sum + n }).Stream().To("out")
}

func awaitSums(t *testing.T, c *chaos.Cluster, count int) {
	t.Helper()
	wait.Until(t, 5*time.Minute, fmt.Sprint(count, " sums"), func() bool {
		time.Sleep(time.Second)
		return len(c.ReadAll("out")) >= count
	})
}

// Releases up to 0.7.0 store a predecessor, and a suffix of each kind while records wait.
func TestAFencedManifestIsRead(t *testing.T) {
	const fence = " [written by a newer Troupe. To roll back, run the newer build until its lag is 0, " +
		"and stop all its copies with SIGTERM. Do not rename or reset anything]"
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		in := newPacedInput(t, c, 2)
		in.write(1, 20, 0, 1)
		f := fleetOf("app", laggingSums).start(c, 1)
		awaitSums(t, c, 4)
		f.Stop(1)
		entries := []manifest.Entry{{Type: "predecessor", Kind: "0.3.0"}}
		for _, r := range c.ReadAll("app-topology") {
			var e manifest.Entry
			if json.Unmarshal(r.Value, &e) == nil && e.TopicID != "" {
				e.Kind += fence
				entries = append(entries, e)
			}
		}
		open := func(with ...kgo.Opt) (*kgo.Client, error) { return c.NewClient(with...), nil }
		if err := manifest.Client(open).Write(t.Context(), "app", entries...); err != nil || len(entries) < 3 {
			t.Fatal(entries, err)
		}
		f.Start(1)
		awaitSums(t, c, 40)
		c.AwaitGroup("app")
		if sums := c.ReadAll("out"); len(sums) != 40 || string(sums[39].Value) != "420" {
			t.Errorf("there are %d sums, and the 40th is %s", len(sums), sums[39].Value)
		}
	})
}

func TestARolloutOfAnotherTopologyKeepsTheOrder(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("more", 1)
		in := newPacedInput(t, c, 2)
		var isChanged atomic.Bool
		f := fleetOf("app", func(topology *streams.Topology) {
			laggingSums(topology)
			if isChanged.Load() {
				streams.From(topology, "more", sdk.String(), sdk.String()).To("copied")
			}
		}).start(c, 2)
		time.Sleep(10 * time.Second)
		f.Stop(2)
		isChanged.Store(true)
		f.Start(2)
		time.Sleep(20 * time.Second)
		in.write(1, 5, 0, 1)
		awaitOutput(t, c, "out", "map[all:[1 2 4 6 9 12 16 20 25 30]]")
	})
}
