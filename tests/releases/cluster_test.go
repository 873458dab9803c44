//go:build integration

package releases

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/tests/broker"
)

const newestLevel = int(message.NewestLevel)

// A node ignores the stored addresses of its peers if it is configured with none of them. Clusters
// are therefore recorded on one loopback address and opened on another, with any free ports.
const recordingHost, localHost = "127.0.0.70", "127.0.0.1"

// clusterSlots bounds how many tests run a cluster at once.
var clusterSlots = make(chan struct{}, 3)

// runCluster runs a parallel subtest that starts a cluster.
func runCluster(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		clusterSlots <- struct{}{}
		t.Cleanup(func() { <-clusterSlots })
		test(t)
	})
}

// cluster is one node or three. Clients bootstrap from the first.
type cluster []*node

// newCluster prepares nodes whose data directories are named after their IDs, within dir.
func newCluster(t *testing.T, program, dir, host string, size, level int, settings ...string) (c cluster) {
	if level >= 4 {
		settings = append(settings, smallQueues)
	}
	for id := 1; id <= size; id++ {
		n := newNode(t, program, filepath.Join(dir, strconv.Itoa(id)), host, level, settings...)
		n.Mesh = freeAddress(t, host)
		n.streamReplicas = size
		c = append(c, n)
	}
	if size == 1 {
		return c
	}
	for i, n := range c {
		n.Args = append(n.Args, "--node-id", strconv.Itoa(i+1), "--cluster", n.Mesh,
			"--bootstrap-expect", strconv.Itoa(size), "--set", "cluster.secret="+broker.Secret)
		for _, other := range c {
			if other != n {
				n.Args = append(n.Args, "--join", other.Mesh)
			}
		}
	}
	return c
}

// foundCluster starts new nodes of a release, with a replica of every topic on each.
func foundCluster(t *testing.T, r release, dir string, size int) cluster {
	c := newCluster(t, r.program(t), dir, recordingHost, size, r.level,
		append([]string{fmt.Sprint("default.replication.factor=", size)}, eagerly...)...)
	c.start()
	return c
}

func (c cluster) start() {
	for _, n := range c {
		n.Begin()
	}
	for _, n := range c {
		n.AwaitReady()
	}
}

func (c cluster) stop(t *testing.T) {
	for _, n := range c {
		n.Signal(syscall.SIGTERM)
	}
	for i, n := range c {
		if code := n.Wait(); code != 0 {
			t.Fatalf("node %d has ended with exit code %d", i+1, code)
		}
	}
}

// kill freezes all nodes first, so that none reacts to the end of another.
func (c cluster) kill() {
	for _, n := range c {
		n.Signal(syscall.SIGSTOP)
	}
	for _, n := range c {
		n.Kill()
	}
}

// copyTo copies the data directories of nodes that do not run.
func (c cluster) copyTo(t *testing.T, dir string) {
	for _, n := range c {
		must(t, os.CopyFS(filepath.Join(dir, filepath.Base(n.Data)), os.DirFS(n.Data)))
	}
}

// awaitInSync waits until each node reports that every partition has just these nodes in sync.
func (c cluster) awaitInSync(t *testing.T) {
	t.Helper()
	for _, n := range c {
		client := n.clients(t)
		await(t, "the in-sync replicas", func() string {
			metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), client.SeedBrokers()[0])
			if err != nil {
				return err.Error()
			}
			for _, topic := range metadata.Topics {
				for _, p := range topic.Partitions {
					if p.Leader < 0 || len(p.ISR) != len(c) || int(slices.Max(p.ISR)) != len(c) {
						return fmt.Sprintf("%s/%d has the leader %d and %v", *topic.Topic, p.Partition, p.Leader, p.ISR)
					}
				}
			}
			return ""
		})
		client.Close()
	}
}

// levelInForce returns the feature level of the node's cluster, or 0 if it has recorded none.
func (n *node) levelInForce(t *testing.T) int {
	client := n.clients(t)
	defer client.Close()
	request := &kmsg.ApiVersionsRequest{ClientSoftwareName: "test", ClientSoftwareVersion: "1"}
	versions, err := request.RequestWith(t.Context(), client.SeedBrokers()[0])
	must(t, err)
	for _, feature := range versions.FinalizedFeatures {
		if feature.Name == message.LevelFeature {
			return int(feature.MaxVersionLevel)
		}
	}
	return 0
}

func (n *node) awaitLevel(t *testing.T, want int) {
	t.Helper()
	await(t, "the feature level", func() string {
		if got := n.levelInForce(t); got != want {
			return fmt.Sprintf("got %d, want %d", got, want)
		}
		return ""
	})
}

// fill stores something of every kind that the cluster's level has, including queues.
func (c cluster) fill(t *testing.T) {
	c[0].fill(t)
	if c[0].level >= 4 {
		c[0].fillQueues(t)
	}
}

func (c cluster) describe(t *testing.T) map[string][]string {
	lists := c[0].describe(t)
	if c[0].level >= 4 {
		maps.Copy(lists, c[0].describeQueues(t))
	}
	return lists
}

// check reads everything back from running nodes, and goes on writing.
func (c cluster) check(t *testing.T, expected map[string][]string) {
	c.awaitInSync(t)
	checkLists(t, c.describe(t), expected)
	first := c[0]
	first.checkOpenTransaction(t)
	if first.level >= 4 {
		first.checkQueuesWork(t)
	}
	_, err := kadm.NewClient(first.clients(t)).CreateTopic(t.Context(), 1, int16(len(c)), nil, "new")
	must(t, err)
	produce(t, first.clients(t), numbered("new", 0))
	first.checkWork(t)
	for _, n := range c[1:] {
		checkLog(t, n.Log())
	}
}

// checkComplete checks a cluster whose nodes are all present, so that it gets the newest level.
func (c cluster) checkComplete(t *testing.T, expected map[string][]string) {
	c.start()
	for _, n := range c {
		n.awaitLevel(t, newestLevel)
	}
	c.check(t, expected)
}

// writeCluster leaves three nodes that were killed, the same after a clean stop, and two that have
// gone on without the third.
func writeCluster(t *testing.T, r release, dir string) {
	c := foundCluster(t, r, t.TempDir(), 3)
	c.fill(t)
	c[0].fillMore(t)
	lists := c.describe(t)
	saveExpected(t, dir, lists)
	c[0].leaveTransactionOpen(t)
	c.awaitInSync(t)
	c.kill()
	c.copyTo(t, filepath.Join(dir, "killed"))

	c.start()
	c.awaitInSync(t)
	checkLists(t, c.describe(t), lists)
	c.stop(t)
	c.copyTo(t, filepath.Join(dir, "stopped"))

	c.start()
	c.awaitInSync(t)
	c[2:].kill()
	c = c[:2]
	c.awaitInSync(t)
	c[0].fillMore(t)
	lists = c.describe(t)
	c.stop(t)
	c.copyTo(t, filepath.Join(dir, "node-gone"))
	saveExpected(t, filepath.Join(dir, "node-gone"), lists)
}

// TestCluster opens the directories of three nodes of a release.
func TestCluster(t *testing.T) {
	withFixture(t, "cluster", 1, writeCluster, func(t *testing.T, r release, dir string) {
		open := func(t *testing.T, name string) cluster {
			return newCluster(t, thisProgram, filepath.Join(dir, name), localHost, 3, r.level)
		}
		open(t, "killed")[:1].copyTo(t, filepath.Join(dir, "recovered"))
		for _, name := range []string{"stopped", "killed"} {
			runCluster(t, name, func(t *testing.T) { open(t, name).checkComplete(t, loadExpected(t, dir)) })
		}
		runCluster(t, "node-gone", func(t *testing.T) {
			c := open(t, "node-gone")[:2]
			c.start()
			c.check(t, loadExpected(t, filepath.Join(dir, "node-gone")))
			// The third node is still registered, so the level rises no further than the floor.
			if got, floor := c[0].levelInForce(t), releases[len(releases)-1].level; got != floor {
				t.Errorf("the feature level is %d, want %d", got, floor)
			}
		})
		// Only the first directory is left. The other nodes join with empty ones.
		runCluster(t, "recovered", func(t *testing.T) {
			c := open(t, "recovered")
			out, err := broker.Command(t, "cluster", "recover", "--data", c[0].Data, "--execute").CombinedOutput()
			if err != nil {
				t.Fatalf("troupe cluster recover: %v\n%s", err, out)
			}
			c[0].mayLackHistory = true
			c.checkComplete(t, loadExpected(t, dir))
		})
	})
}

// TestHeldLevel opens a single node and three nodes without the hold with which a release has run.
// The release before it has founded them.
func TestHeldLevel(t *testing.T) {
	sizes := map[string]int{"single": 1, "three": 3}
	write := func(t *testing.T, r release, dir string) {
		founder := releaseOf(r.level - 1)
		for name, size := range sizes {
			c := foundCluster(t, founder, filepath.Join(dir, name), size)
			c.fill(t)
			c.awaitInSync(t)
			c.stop(t)
			for _, n := range c {
				n.Program = *recordProgram
				n.Args = append(n.Args, "--set", fmt.Sprint("feature.level.hold=", founder.level))
			}
			c.start()
			c.awaitInSync(t)
			c[0].fillMore(t)
			saveExpected(t, filepath.Join(dir, name), c.describe(t))
			c[0].leaveTransactionOpen(t)
			if level := c[0].levelInForce(t); level > founder.level {
				t.Fatalf("the release has raised the level to %d", level)
			}
			c.stop(t)
		}
	}
	withFixture(t, "held", 3, write, func(t *testing.T, r release, dir string) {
		for name, size := range sizes {
			runCluster(t, name, func(t *testing.T) {
				dir := filepath.Join(dir, name)
				newCluster(t, thisProgram, dir, localHost, size, r.level-1).checkComplete(t, loadExpected(t, dir))
			})
		}
	})
}
