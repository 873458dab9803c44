//go:build integration

package mirror

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/aside"
	"github.com/troupe-broker/troupe/tests/long"
)

// wantAsideFiles checks the ranges in a node's aside directory, each as "TOPIC/0 FIRST NEXT".
func (r *region) wantAsideFiles(node int32, want ...string) {
	r.t.Helper()
	r.eventually(func() error {
		paths, err := filepath.Glob(filepath.Join(r.Node(node).Data, aside.Dir, "*", "*.log"))
		var got []string
		for _, path := range paths {
			f, _ := aside.Parse(filepath.Base(filepath.Dir(path)), filepath.Base(path))
			got = append(got, fmt.Sprintf("%s/%d %d %d", f.Topic, f.Partition, f.First, f.Next))
		}
		return unless(slices.Equal(got, want), "node %d has set aside %q, want %q: %v", node, got, want, err)
	})
}

func TestFailbackStartsFromTheRecordedEnds(t *testing.T) { failBackThinnedLogs(t, 1) }

func TestFailbackOfThinnedLogsWithThreeNodes(t *testing.T) {
	long.Skip(t)
	failBackThinnedLogs(t, 3)
}

// failBackThinnedLogs fails over at offset 10. East then has 4 records more, and west 20.
func failBackThinnedLogs(t *testing.T, nodes int) {
	t.Parallel()
	east, west := newRegion(t, nodes), newRegion(t, 1)
	topics := []string{"t-apart", "t-beyond", "t-emptied", "t-thinned"}
	for _, topic := range append(topics, "other") {
		east.fill(topic, 10)
	}
	west.mirror(east, "--topics", "t-*", "--exclude-groups", "local")
	west.awaitCopy(east, topics...)
	ends := west.failover().Ends
	for _, topic := range topics {
		east.write(topic, 0, "lost", 4)
		west.write(topic, 0, "west", 20)
	}
	isWrong := slices.ContainsFunc(ends, func(at protocol.MirrorEnd) bool { return at.Offset != 10 })
	if later := west.status().Ends; len(ends) != len(topics) || isWrong || !slices.Equal(ends, later) {
		t.Errorf("the failover has the ends %v, and the status %v", ends, later)
	}
	west.fill("other", 3)
	west.troupe("topic", "delete-records", "t-apart=20")
	west.troupe("mirror", "delete", "m")
	for _, start := range []string{"t-beyond=12", "t-emptied=14", "t-thinned=5"} {
		east.troupe("topic", "delete-records", start)
	}
	west.restart()
	east.restart()

	east.refused("other records", "mirror", "failback", "m", "--from", west.bootstrap, "--dry-run", "--no-inherit")
	if got := east.failback(west).Inherited; !slices.Equal(got, []string{"--topics t-*", "--exclude-groups local"}) {
		t.Errorf("the failback inherits %q", got)
	}
	east.awaitCopy(west, topics...)
	east.promote()
	for node := range int32(nodes) {
		east.wantAsideFiles(node+1, "t-apart/0 10 14", "t-beyond/0 12 14", "t-thinned/0 10 14")
	}
	east.withoutEachNode("t-emptied", func() { east.awaitCopy(west, topics...) })

	// West becomes the standby again, although east no longer has any of its records.
	east.write("t-apart", 0, "back", 10)
	east.troupe("topic", "delete-records", "t-apart=35")
	east.troupe("mirror", "delete", "m")
	west.mirror(east, "--topics", "t-*")
	west.awaitCopy(east, topics...)
	west.wantAsideFiles(1)
}

// withoutEachNode runs a check while each node of several is down.
func (r *region) withoutEachNode(topic string, check func()) {
	if len(r.Nodes) == 1 {
		return
	}
	for _, node := range r.Nodes {
		r.awaitInSync(topic, len(r.Nodes))
		node.Kill()
		r.awaitInSync(topic, len(r.Nodes)-1)
		check()
		node.Start()
	}
}

func newTieredRegion(t *testing.T, nodes int, settings ...string) *region {
	return newRegion(t, nodes, append(settings, "remote.storage.url=file://"+t.TempDir(),
		"remote.storage.upload.interval.ms=100", "log.retention.check.interval.ms=200")...)
}

// awaitOnlyInTier waits until the records of orders have left the leader's disk up to an offset.
func (r *region) awaitOnlyInTier(end int64) {
	r.t.Helper()
	admin := r.admin()
	defer admin.Close()
	r.eventually(func() error {
		listed, err := admin.ListLocalLogStartOffsets(r.bounded(), "orders")
		start := listed["orders"][0].Offset
		return unless(start >= end, "the disk starts at %d, want %d: %v", start, end, err)
	})
}

func TestFailbackRewindsATier(t *testing.T) { failBackTier(t, 1) }

func TestFailbackRewindsATierWithThreeNodes(t *testing.T) {
	long.Skip(t)
	failBackTier(t, 3)
}

// failBackTier has a tail that is on no disk. It commits a transaction that the failover aborts.
func failBackTier(t *testing.T, nodes int) {
	t.Parallel()
	east, west := newTieredRegion(t, nodes), newTieredRegion(t, 1)
	east.fill("orders", 10, "remote.storage.enable=true", "local.retention.ms=1")
	east.awaitOnlyInTier(10)
	end := east.begin("shop", numbered("orders", 0, "open", 2)...)
	west.mirror(east)
	west.eventually(func() error {
		ends := west.failover("--dry-run").Ends
		return unless(len(ends) == 1 && ends[0].Offset == 12, "a failover would end at %v", ends)
	})
	west.failover()
	end(kgo.TryCommit)
	east.awaitOnlyInTier(13)
	east.write("orders", 0, "lost", 5)
	east.awaitOnlyInTier(18)
	east.read("orders") // the cache has the tail
	west.write("orders", 0, "west", 20)

	out := east.troupe("mirror", "failback", "m", "--from", west.bootstrap, "--yes")
	if !strings.Contains(out, "sets aside 6 offsets; copies 2 offsets again") {
		t.Errorf("the failback prints:\n%s", out)
	}
	east.wantSetAside(east.quorumLeader(), west, numbered("orders", 0, "lost", 5))
	east.awaitOnlyInTier(33)
	east.awaitCopy(west, "orders")
	east.promote()
	east.restart()
	east.awaitCopy(west, "orders")
	east.withoutEachNode("orders", func() { east.awaitCopy(west, "orders") })
}

func TestFailbackCopiesNothingAgainForExpiredRecords(t *testing.T) {
	long.Skip(t)
	east, west := newPair(t)
	east.create("orders", 1)
	east.produce(&kgo.Record{Topic: "orders", Timestamp: time.Now().AddDate(0, -1, 0)}, &kgo.Record{Topic: "orders"})
	west.mirror(east)
	west.awaitCopy(east, "orders")
	west.failover()
	east.troupe("topic", "delete-records", "orders=1")
	if got := east.failback(west).Topics[0]; got.CopiedAgain+got.SetAside != 0 {
		t.Errorf("the plan is %+v", got)
	}
	east.promote()
	east.awaitBounds("orders", 1, 2)
	west.awaitBounds("orders", 0, 2)
}
