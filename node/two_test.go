package node

import (
	"os"
	"testing"

	"go.uber.org/goleak"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/tests/long"
)

// TestTwoClustersInOneProcess checks that two clusters in one process do not connect to each other,
// and that nothing of them is left after they have stopped.
func TestTwoClustersInOneProcess(t *testing.T) {
	long.Skip(t)
	red, blue := newTrio(t), newTrio(t)
	round := func() {
		reds, failed := red.start(founding(red))
		blues, failedToo := blue.start(founding(blue))
		for i := 1; i <= 3; i++ {
			if failed[i] != nil || failedToo[i] != nil {
				t.Fatal(failed[i], failedToo[i])
			}
		}
		defer blue.stop(blues)
		defer red.stop(reds)
		r, b := imageOf(t, reds[1], 3), imageOf(t, blues[1], 3)
		if r.Cluster == b.Cluster {
			t.Errorf("both are cluster %s", r.Cluster)
		}
		produceOne(t, reds[2].Kafka())
		if got := readOne(t, reds[3].Kafka()); got != "hello" {
			t.Errorf("read %q", got)
		}
		for i, n := range blues {
			if img := n.stage.Published(message.BrokerAt(n.config.ID)).(*image.Image); img.Topic("first") != nil {
				t.Errorf("node %d of the other cluster knows the topic", i)
			}
		}
	}
	round() // opens what the runtime opens once and keeps
	descriptors, routines := descriptorsOpen(t), goleak.IgnoreCurrent()
	round()
	goleak.VerifyNone(t, routines)
	if now := descriptorsOpen(t); now > descriptors {
		t.Errorf("%d descriptors before, %d after", descriptors, now)
	}
}

// founding returns the settings with which three nodes found a cluster.
func founding(r *trio) map[int][]string {
	set := []string{"bootstrap.expect=3", "cluster.join=" + r.mesh[1], "default.replication.factor=3"}
	return map[int][]string{1: set, 2: set, 3: set}
}

// descriptorsOpen returns the number of open descriptors of the process.
func descriptorsOpen(t *testing.T) int {
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Skip("no /proc here")
	}
	return len(entries)
}
