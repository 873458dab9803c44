//go:build integration

package restore

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// TestLastLeaderWithADamagedEndHandsOver stops the whole cluster, so that the damaged replica is
// the last in the ISR. The damage hides leader epochs.
func TestLastLeaderWithADamagedEndHandsOver(t *testing.T) {
	for name, harm := range map[string]func(content []byte) []byte{
		"cut in the middle":      func(b []byte) []byte { return b[:len(b)/2] },
		"cut in the first batch": func(b []byte) []byte { return b[:65] },
		"emptied":                func([]byte) []byte { return nil },
		"second half zeroed":     func(b []byte) []byte { return append(b[:len(b)/2], make([]byte, (len(b)+1)/2)...) },
		"all zeroed":             func(b []byte) []byte { return make([]byte, len(b)) },
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, "node.probation.enable=false")
			for i, replicas := range []string{"1,2,3", "2,3,1", "3,1,2"} {
				c.troupe("partition", "move", "orders/0", "--to", replicas, "--wait", "-b", c.Node(1).Addr)
				c.elect(int32(i + 1))
				c.produce()
			}
			c.awaitDurable(3, 300)
			c.stop(1, 2, 3)
			file := c.filesByKind(3)["topics/.log"]
			content, err := os.ReadFile(file)
			c.must(err)
			c.must(os.WriteFile(file, harm(content), 0o600))
			if broker.Command(t, "log", "verify", "--data", c.Node(3).Data).Run() == nil {
				t.Error("log verify finds nothing")
			}
			c.StartAll()
			c.awaitWholeLeader(3)
			c.wantRecords(300)
			if strings.Contains(c.Node(1).Log()+c.Node(2).Log(), "log truncated") {
				t.Error("an intact replica has truncated its log")
			}
		})
	}
}

func TestAWholeReplicaThatReturnsLateHealsTwoDamagedOnes(t *testing.T) {
	c := newCluster(t, "node.probation.enable=false")
	c.troupe("config", "set", "topic", "orders", "segment.ms=1", "-b", c.Node(1).Addr)
	c.troupe("partition", "move", "orders/0", "--to", "1,2,3", "--wait", "-b", c.Node(1).Addr)
	for range 5 {
		c.produce()
	}
	c.stop(3, 2, 1)
	for _, n := range []int32{1, 2} {
		segments, err := filepath.Glob(filepath.Join(c.Node(n).Data, "topics/*/0/*.log"))
		c.must(err)
		c.must(os.Remove(segments[1]))
	}
	var starts sync.WaitGroup
	starts.Go(func() { c.Node(1).Start() })
	starts.Go(func() { c.Node(2).Start() })
	starts.Wait()
	wait.Until(t, 2*patience, "the last hand-overs", func() bool {
		return strings.Count(c.Node(1).Log()+c.Node(2).Log(), "leadership resigned") >= 6
	})
	c.Node(3).Start()
	c.awaitWholeLeader(1)
	c.wantRecords(500)
}
