//go:build integration

package streams_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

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

// requireFence reads the manifest as releases up to 0.4.0 do, which refuse a repartition with a
// kind.
func requireFence(t *testing.T, c *chaos.Cluster, want bool) {
	t.Helper()
	kind := ""
	for _, r := range c.ReadAll("app-topology") {
		var entry struct{ Kind string }
		if string(r.Key) == "repartition all" && json.Unmarshal(r.Value, &entry) == nil {
			kind = entry.Kind
		}
	}
	if (kind != "") != want || strings.Contains(kind, "To roll back") != want {
		t.Fatalf("the repartition has the kind %q", kind)
	}
}

func awaitSums(t *testing.T, c *chaos.Cluster, count int) {
	t.Helper()
	wait.Until(t, 5*time.Minute, fmt.Sprint(count, " sums"), func() bool {
		time.Sleep(time.Second)
		return len(c.ReadAll("out")) >= count
	})
}

// writeManifestOf writes the entry by which an earlier release is known.
func writeManifestOf(t *testing.T, c *chaos.Cluster, e manifest.Entry) {
	c.CreateTopic("app-topology", 2, "cleanup.policy=compact")
	open := func(with ...kgo.Opt) (*kgo.Client, error) { return c.NewClient(with...), nil }
	if err := manifest.Client(open).Write(t.Context(), "app", e); err != nil {
		t.Fatal(err)
	}
}

func TestRollbackIsRefusedUntilTheLastCopyStopsWithoutALag(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		in := newPacedInput(t, c, 2)
		in.write(1, 20, 0, 1)
		f := fleetOf("app", laggingSums).start(c, 2)
		awaitSums(t, c, 4)
		f.Stop(1)
		f.Stop(2)
		requireFence(t, c, true)
		f.Start(1)
		f.Start(2)
		awaitSums(t, c, 40)
		c.AwaitGroup("app")
		f.Stop(1)
		requireFence(t, c, true)
		f.Stop(2)
		requireFence(t, c, false)

		in.write(21, 40, 0, 1)
		f.Start(1)
		awaitSums(t, c, 44)
		f.Kill(1)
		requireFence(t, c, true)
	})
}

func TestRollbackTo040NeedsNoStop(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		writeManifestOf(t, c, manifest.FlowsEntry("app", nil))
		newPacedInput(t, c, 2).write(1, 5, 0, 1)
		fleetOf("app", laggingSums).start(c, 1)
		awaitOutput(t, c, "out", "map[all:[1 2 4 6 9 12 16 20 25 30]]")
		requireFence(t, c, false)
	})
}

func TestRollbackFromAHeldLevelFindsNoPassedRecord(t *testing.T) {
	plan := chaos.Plan{Nodes: 1, Settings: map[string]string{"feature.level.hold": "3"}}
	chaos.Run(t, plan, func(t *testing.T, c *chaos.Cluster) {
		in := newPacedInput(t, c, 2)
		in.write(1, 20, 0, 1)
		f := fleetOf("app", laggingSums).start(c, 1)
		awaitSums(t, c, 22)
		if reasons := fmt.Sprint(f.status().Disorders); !strings.Contains(reasons, "0.3.0 may return") {
			t.Errorf("the status has %s", reasons)
		}
		f.Stop(1)
		requireFence(t, c, false)
		// Release 0.3.0 continues at the offsets, whatever their bookmarks have.
		admin := kadm.NewClient(in.producer)
		committed, err := admin.FetchOffsets(t.Context(), "app")
		var bare kadm.Offsets
		committed.Each(func(o kadm.OffsetResponse) { bare.AddOffset(o.Topic, o.Partition, o.At, -1) })
		if err := errors.Join(err, admin.CommitAllOffsets(t.Context(), "app", bare)); err != nil {
			t.Fatal(err)
		}
		f.Start(1)
		awaitSums(t, c, 40)
		c.AwaitGroup("app")
		if sums := c.ReadAll("out"); len(sums) != 40 || string(sums[39].Value) != "420" {
			t.Fatalf("there are %d sums, and the 40th is %s", len(sums), sums[39].Value)
		}

		q := kmsg.NewPtrUpdateFeaturesRequest()
		q.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{
			{Feature: "troupe.version", MaxVersionLevel: 4, UpgradeType: 1}}
		if r, err := q.RequestWith(t.Context(), in.producer); err != nil || r.ErrorCode != 0 {
			t.Fatal(r, err)
		}
		time.Sleep(20 * time.Second)
		in.write(21, 30, 0, 1)
		awaitSums(t, c, 44)
		requireFence(t, c, true)
	})
}

// startOldCopies starts copies that run laggingSums after an upgrade. Until then they count in any
// order, and so look like release 0.3.0 to the group.
func startOldCopies(t *testing.T, c *chaos.Cluster, copies int) (f *fleet, isUpgraded *atomic.Bool) {
	writeManifestOf(t, c, manifest.Entry{Type: manifest.Version, Name: "old"})
	isUpgraded = new(atomic.Bool)
	f = fleetOf("app", func(topology *streams.Topology) {
		if isUpgraded.Load() {
			laggingSums(topology)
			return
		}
		all := allInOne(paced(topology), "all").AnyOrder()
		streams.Reduce(all, "sums", func(sum, n int64) int64 { return sum + n }).Stream().To("out")
	}).start(c, copies)
	time.Sleep(10 * time.Second)
	return f, isUpgraded
}

func TestRollbackToADeadCopyDoesNotDisorderABacklog(t *testing.T) {
	for name, before := range map[string]func(*fleet){
		"in its place": func(f *fleet) {
			f.Stop(2)
			time.Sleep(5 * time.Second)
			f.Kill(1)
		},
		"beside it": func(f *fleet) {
			f.Stop(1)
			time.Sleep(5 * time.Second)
			f.Kill(2)
		},
		"one of two": func(f *fleet) {
			f.Kill(1)
			f.Kill(2)
		},
		"within rollout": func(f *fleet) {
			f.Stop(1)
			f.Start(1)
			time.Sleep(5 * time.Second)
			f.Kill(1)
			f.Kill(2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, c *chaos.Cluster) {
				in := newPacedInput(t, c, 2)
				f, isUpgraded := startOldCopies(t, c, 2)
				isUpgraded.Store(true)
				before(f)
				in.write(1, 5, 0, 1)
				f.Start(1)
				awaitOutput(t, c, "out", "map[all:[1 2 4 6 9 12 16 20 25 30]]")
				requireNoDisorder(t, f)
				requireFence(t, c, true)
			})
		})
	}
}

func TestRollbackToAnotherTopologyOfThisReleaseKeepsTheOrder(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		writeManifestOf(t, c, manifest.Entry{Type: manifest.Version, Name: "old"})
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

func TestRollbackToARunningCopyFindsNoPassedRecord(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		in := newPacedInput(t, c, 2)
		f, isUpgraded := startOldCopies(t, c, 2)
		f.Stop(2)
		isUpgraded.Store(true)
		f.Start(2)
		time.Sleep(20 * time.Second)
		in.write(1, 5, 0, 1)
		awaitOutput(t, c, "out", "map[all:[1 3 6 10 15 16 18 21 25 30]]")
		requireFence(t, c, false)

		f.Stop(1)
		time.Sleep(30 * time.Second)
		in.write(6, 10, 0, 1)
		awaitSums(t, c, 20)
		requireFence(t, c, true)
	})
}
