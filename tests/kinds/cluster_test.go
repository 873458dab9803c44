//go:build integration

package kinds

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// nodeSettings secure a node, keep it small, and have it do within seconds what usually takes
// minutes. The last release must know them all.
var nodeSettings = []string{
	"cluster.secret=" + broker.Secret, "authorizer.class.name=acl", "super.users=User:" + adminUser,
	"listener.security.protocol.map=NEAR:SASL_PLAINTEXT,FAR:SASL_PLAINTEXT", "sasl.enabled.mechanisms=" + mechanism,
	"nats.security.protocol=SASL_PLAINTEXT", "registry.security.protocol=SASL_PLAINTEXT",
	fmt.Sprintf("sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required "+
		"username=%q password=%q;", adminUser, adminPassword),

	"default.replication.factor=3", "min.insync.replicas=2", "auto.create.topics.enable=false",
	"offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=1",
	"share.coordinator.state.topic.num.partitions=1", "journal.file.bytes=1048576", "console.enabled=false",
	"log.cleaner.dedupe.buffer.size=1048576",

	"log.initial.task.delay.ms=0", "log.retention.check.interval.ms=1000", "log.cleaner.backoff.ms=1000",
	"remote.storage.upload.interval.ms=1000", "group.initial.rebalance.delay.ms=0",
	"group.consumer.min.heartbeat.interval.ms=1000", "group.consumer.heartbeat.interval.ms=1000",
	"group.consumer.min.session.timeout.ms=10000", "group.consumer.session.timeout.ms=10000",
	"group.share.min.heartbeat.interval.ms=1000", "group.share.heartbeat.interval.ms=1000",
	"group.share.min.session.timeout.ms=10000", "group.share.session.timeout.ms=10000",
	"group.share.min.record.lock.duration.ms=5000", "group.share.record.lock.duration.ms=5000",
}

// version is how the nodes of a cluster are started.
type version struct {
	program string
	// hold is their feature.level.hold, or 0.
	hold int
}

// cluster is three nodes in three racks, with an object store of their own.
type cluster struct {
	endpoints
	version
	t     *testing.T
	nodes []*node
	// lastID is that of the newest node.
	lastID int
	store  string
	link   link
	// farProperties is like properties, but leads through the link.
	farProperties string
}

type node struct {
	*broker.Broker
	id, rack, registry string
	// far is the listener for other regions, and relay the address that it advertises.
	far, relay string
}

func startCluster(t *testing.T, v version) *cluster {
	c := &cluster{t: t, version: v, store: t.TempDir()}
	var relays []string
	for _, rack := range []string{"a", "b", "c"} {
		n := c.newNode(rack)
		c.nodes = append(c.nodes, n)
		c.kafka = append(c.kafka, n.Addr)
		c.nats = append(c.nats, n.NATS)
		c.registry = append(c.registry, n.registry)
		relays = append(relays, n.relay)
	}
	c.properties = writeProperties(t, c.kafka)
	c.farProperties = writeProperties(t, relays)
	t.Cleanup(c.kill)
	c.startAll("--bootstrap-expect=3")
	return c
}

func writeProperties(t *testing.T, addresses []string) string {
	path := filepath.Join(t.TempDir(), "client.properties")
	must(t, os.WriteFile(path, fmt.Appendf(nil, "bootstrap.servers=%s\nsecurity.protocol=SASL_PLAINTEXT\n"+
		"sasl.mechanism=%s\nsasl.username=%s\nsasl.password=%s\n",
		strings.Join(addresses, ","), mechanism, adminUser, adminPassword), 0o600))
	return path
}

func (c *cluster) newNode(rack string) *node {
	free, err := freeport.Find(4)
	must(c.t, err)
	c.lastID++
	n := &node{Broker: broker.New(c.t, c.t.TempDir()), id: strconv.Itoa(c.lastID), rack: rack,
		registry: free[0], far: free[1], relay: c.link.relay(c.t, free[1])}
	n.Env = []string{"GOGC=400", "GOMAXPROCS=1"}
	n.Mesh = free[2]
	n.NATS = free[3]
	return n
}

// begin starts a node with the cluster's version, and does not wait for it.
func (c *cluster) begin(n *node, flags ...string) {
	n.Program = c.program
	n.Args = append([]string{"--node-id", n.id, "--cluster", n.Mesh, "--nats", n.NATS,
		"--listeners", "NEAR://" + n.Addr + ",FAR://" + n.far}, flags...)
	for _, other := range c.nodes {
		if other != n {
			n.Args = append(n.Args, "--join", other.Mesh)
		}
	}
	own := []string{"advertised.listeners=NEAR://" + n.Addr + ",FAR://" + n.relay, "broker.rack=" + n.rack,
		"registry.listener=" + n.registry, "remote.storage.url=file://" + c.store}
	if c.hold != 0 {
		own = append(own, fmt.Sprint("feature.level.hold=", c.hold))
	}
	for _, setting := range slices.Concat(nodeSettings, own) {
		n.Args = append(n.Args, "--set", setting)
	}
	n.Begin()
}

func (c *cluster) start(n *node) {
	c.begin(n)
	c.awaitReady(n)
}

func (c *cluster) startAll(flags ...string) {
	for _, n := range c.nodes {
		c.begin(n, flags...)
	}
	for _, n := range c.nodes {
		c.awaitReady(n)
	}
	var err error
	c.admin, err = c.client()
	must(c.t, err)
	c.awaitInSync()
}

func (c *cluster) awaitReady(n *node) {
	n.AwaitReady()
	client := http.Client{Timeout: callTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	must(c.t, poll(c.t.Context(), *patience, func(context.Context) error {
		r, err := client.Get("http://" + n.HTTP + "/readyz")
		if err != nil {
			return err
		}
		defer r.Body.Close()
		reason, err := io.ReadAll(r.Body)
		if r.StatusCode != http.StatusOK {
			return fmt.Errorf("node %s is not ready: %s", n.id, reason)
		}
		return err
	}))
}

// awaitInSync waits until all nodes are listed, and all replicas are in sync.
func (c *cluster) awaitInSync() {
	must(c.t, poll(c.t.Context(), *patience, func(ctx context.Context) error {
		m, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c.admin)
		if err != nil {
			return err
		}
		if len(m.Brokers) < len(c.nodes) {
			return fmt.Errorf("only %d nodes are listed", len(m.Brokers))
		}
		for _, topic := range m.Topics {
			for _, p := range topic.Partitions {
				if len(p.ISR) < len(p.Replicas) {
					return fmt.Errorf("%s/%d has %v in sync, of %v", *topic.Topic, p.Partition, p.ISR, p.Replicas)
				}
			}
		}
		return nil
	}))
}

// stop ends a node with a controlled shutdown.
func (c *cluster) stop(n *node) {
	n.Signal(syscall.SIGTERM)
	if code := n.Wait(); code != 0 {
		c.t.Errorf("node %s has stopped with exit code %d", n.id, code)
	}
}

// kill ends all nodes at once.
func (c *cluster) kill() {
	for _, n := range c.nodes {
		n.Kill()
	}
	if c.admin != nil {
		c.admin.Close()
		c.admin = nil
	}
}

// try runs a command of the nodes' program against the cluster.
func (c *cluster) try(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), 2**patience)
	defer cancel()
	return runCommand(ctx, c.t, c.program, slices.Concat(args, []string{"-b", c.properties})...)
}

// troupe runs a command without which the operation cannot continue.
func (c *cluster) troupe(args ...string) string {
	c.t.Helper()
	out, err := c.try(args...)
	must(c.t, err)
	return out
}

// expect runs a command whose failure fails the test, but may concern only some of the kinds.
func (c *cluster) expect(args ...string) (out string, ok bool) {
	c.t.Helper()
	out, err := c.try(args...)
	if err != nil {
		c.t.Error(err)
	}
	return out, err == nil
}

// until repeats a command until it succeeds.
func (c *cluster) until(args ...string) error {
	return poll(c.t.Context(), *patience, func(context.Context) error {
		_, err := c.try(args...)
		return err
	})
}

// sumOfEnds adds up the end offsets of all partitions that are not internal.
func (c *cluster) sumOfEnds() (sum int64) {
	must(c.t, poll(c.t.Context(), *patience, func(ctx context.Context) error {
		ends, err := kadm.NewClient(c.admin).ListEndOffsets(ctx)
		if err != nil {
			return err
		}
		sum = 0
		ends.Each(func(end kadm.ListedOffset) {
			if !strings.HasPrefix(end.Topic, "__") {
				sum += end.Offset
			}
		})
		return ends.Error()
	}))
	return sum
}
