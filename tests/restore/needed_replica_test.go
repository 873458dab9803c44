//go:build integration

package restore

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// newNeededCluster returns three nodes in the racks r1 to r3. Node 1 leads orders, which needs all
// of its replicas and has a segment for each request.
func newNeededCluster(t *testing.T, settings ...string) *cluster {
	t.Parallel()
	var places []broker.Place
	for n := 1; n <= 3; n++ {
		places = append(places, broker.Place{Data: t.TempDir(), Rack: fmt.Sprint("r", n)})
	}
	c := &cluster{Cluster: broker.NewCluster(t, places, append(settings, "node.probation.enable=false")...), t: t}
	c.troupe("topic", "create", "orders", "--partitions", "1", "--replicas", "3", "--config", "segment.ms=1",
		"--config", "min.insync.replicas=3", "-b", c.Node(1).Addr)
	c.troupe("partition", "move", "orders/0", "--to", "1,2,3", "--wait", "-b", c.Node(1).Addr)
	c.elect(1)
	return c
}

// restartWithoutSegment removes one of a node's segments of orders.
func (c *cluster) restartWithoutSegment(n int32, index int) {
	c.stop(n)
	segments, err := filepath.Glob(filepath.Join(c.Node(n).Data, "topics/*/0/*.log"))
	c.must(err)
	c.must(os.Remove(segments[index]))
	c.Node(n).Start()
	wait.Until(c.t, patience, "the damage in the node's log", func() bool {
		// The command makes the node open an idle log.
		_ = broker.Command(c.t, "topic", "describe", "orders", "-b", c.Node(n).Addr).Run()
		return strings.Contains(c.Node(n).Log(), "log damaged")
	})
}

// TestADamagedFollowerIsNoCopy leaves the follower no room for a repair, so that the damage stays.
func TestADamagedFollowerIsNoCopy(t *testing.T) {
	c := newNeededCluster(t, "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector")
	for range 4 {
		c.produce()
	}
	c.Node(2).Args = append(c.Node(2).Args, "--set", "disk.reserve.bytes=1000000000000000")
	c.restartWithoutSegment(2, 1)
	c.awaitInSync()

	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	reader := c.NewClient(t, kgo.ConsumeTopics("orders"), kgo.Rack("r2"))
	for read := 0; read < 400; {
		fetches := reader.PollFetches(ctx)
		c.must(fetches.Err())
		read += fetches.NumRecords()
	}
	out, _ := broker.Command(t, "cluster", "what-if", "--node=1", "--node=3", "--json", "-b", c.Node(1).Addr).Output()
	if !strings.Contains(string(out), `"only-damaged-replicas"`) {
		t.Errorf("what-if counts the damaged replica:\n%s", out)
	}
}

// TestANeededReplicaOfACompactedTopicHeals loses its first segment after compaction has removed
// tombstones, and then has the same keys as its leader.
func TestANeededReplicaOfACompactedTopicHeals(t *testing.T) {
	c := newNeededCluster(t, "log.cleaner.backoff.ms=50")
	c.troupe("config", "set", "topic", "orders", "cleanup.policy=compact", "delete.retention.ms=1",
		"min.cleanable.dirty.ratio=0.001", "-b", c.Node(1).Addr)
	writer, want := c.NewClient(t), map[string]string{}
	write := func(key string, value []byte) {
		c.must(writer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Key: []byte(key), Value: value}).FirstErr())
		want[key] = string(value)
	}
	wait.Until(t, 2*patience, "a removed tombstone", func() bool {
		n := len(want)
		write(fmt.Sprint(n), []byte("kept"))
		write(fmt.Sprint(n+1), []byte("deleted"))
		write(fmt.Sprint(n+1), nil)
		purged, _ := filepath.Glob(filepath.Join(c.Node(2).Data, "topics/*/0/purged"))
		return len(purged) > 0
	})
	c.restartWithoutSegment(2, 0)
	c.Node(2).AwaitLog("damaged segments replaced from another replica")
	if strings.Contains(c.Node(2).Log(), "damaged log set aside") {
		t.Error("the replica has left the ISR")
	}
	wait.Until(t, patience, "compaction after the repair", func() bool {
		write("0", []byte("again"))
		_, later, _ := strings.Cut(c.Node(2).Log(), "damaged segments replaced")
		return strings.Contains(later, "log compacted")
	})
	c.troupe("partition", "move", "orders/0", "--to", "2,1,3", "--wait", "-b", c.Node(1).Addr)
	c.elect(2)
	write("last", []byte("kept"))

	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	got := map[string]string{}
	for reader := c.NewClient(t, kgo.ConsumeTopics("orders")); got["last"] == ""; {
		fetches := reader.PollFetches(ctx)
		c.must(fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { got[string(r.Key)] = string(r.Value) })
	}
	isDeleted := func(_, value string) bool { return value == "" }
	maps.DeleteFunc(got, isDeleted)
	if maps.DeleteFunc(want, isDeleted); !maps.Equal(got, want) {
		t.Errorf("the table is %v, want %v", got, want)
	}
}

func TestExplainNamesADamagedLeader(t *testing.T) {
	c := newNeededCluster(t)
	for range 4 {
		c.produce()
	}
	address := c.Node(2).Addr
	c.troupe("consume", "orders", "--group", "billing", "--from", "start", "--count", "1", "-b", address)
	c.troupe("queue", "reset", "workers", "--topic", "orders", "--to", "start", "-b", address)
	c.troupe("config", "set", "topic", "orders", "min.insync.replicas=1", "-b", address)
	c.troupe("partition", "move", "orders/0", "--to", "1", "--wait", "-b", address)
	c.restartWithoutSegment(1, 1)
	for _, subject := range []string{"topic orders", "group billing", "group workers"} {
		wait.Until(t, patience, "the damage as a cause for "+subject, func() bool {
			out, _ := broker.Command(t, strings.Fields("explain "+subject+" --json -b "+address)...).Output()
			return strings.Contains(string(out), `"damaged-log"`)
		})
	}
}
