package broker

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Place describes where a node of a cluster runs.
type Place struct {
	Data  string // the data directory
	Host  string // the address for clients and other nodes; empty: 127.0.0.1
	Netns string // the node's network namespace; empty: that of the test
	NATS  bool   // it also serves NATS clients
	Rack  string // its broker.rack; empty: none
	// Program is the executable; empty: Executable.
	Program string
	// Env has further variables, as NAME=VALUE.
	Env []string
}

// Secret is the cluster.secret of every Cluster.
const Secret = "a-secret-of-the-tests"

// Cluster is a cluster of a few brokers. Node n is Nodes[n-1].
type Cluster struct {
	Nodes []*Broker

	t *testing.T
}

// NewCluster starts a cluster with a node at each place, and waits until all serve and are
// connected. settings are "name=value" and apply to every node. Topics have as many replicas as
// there are nodes, up to three, and two of them must be in sync.
func NewCluster(t *testing.T, places []Place, settings ...string) *Cluster {
	t.Helper()
	c := &Cluster{t: t}
	settings = append([]string{"cluster.secret=" + Secret, fmt.Sprintf("default.replication.factor=%d", min(len(places), 3)),
		"min.insync.replicas=2", "auto.create.topics.enable=false"}, settings...)
	for _, at := range places {
		c.addPlace(at)
	}
	for _, b := range c.Nodes {
		b.Args = append(b.Args, "--bootstrap-expect", strconv.Itoa(len(places)))
		c.addContacts(b)
		for _, s := range settings {
			b.Args = append(b.Args, "--set", s)
		}
	}
	c.StartAll()
	c.awaitLinks()
	return c
}

// addPlace prepares the next node, with the arguments that are its own.
func (c *Cluster) addPlace(at Place) *Broker {
	b := New(c.t, at.Data)
	b.Program = at.Program
	b.Env = at.Env
	host := cmp.Or(at.Host, "127.0.0.1")
	b.Addr = withHost(b.Addr, host)
	b.Mesh = withHost(freeAddr(c.t), host)
	b.Args = []string{"--node-id", strconv.Itoa(len(c.Nodes) + 1), "--cluster", b.Mesh}
	if at.NATS {
		b.NATS = withHost(freeAddr(c.t), host)
		b.Args = append(b.Args, "--nats", b.NATS)
	}
	if at.Rack != "" {
		b.Args = append(b.Args, "--set=broker.rack="+at.Rack)
	}
	if at.Netns != "" {
		b.netnsCommand = []string{"ip", "netns", "exec", at.Netns}
	}
	c.Nodes = append(c.Nodes, b)
	return b
}

// addContacts gives a node the addresses of all others.
func (c *Cluster) addContacts(b *Broker) {
	for _, other := range c.Nodes {
		if other != b {
			b.Args = append(b.Args, "--join", other.Mesh)
		}
	}
}

// withHost returns the address with its host replaced.
func withHost(address, host string) string {
	_, port, _ := net.SplitHostPort(address) // cannot fail: freeAddr made the address
	return net.JoinHostPort(host, port)
}

// StartAll starts all nodes that do not run, at the same time, and waits until they serve.
func (c *Cluster) StartAll() {
	c.t.Helper()
	var begun []*Broker
	for _, b := range c.Nodes {
		if !b.Runs() {
			b.Begin()
			begun = append(begun, b)
		}
	}
	for _, b := range begun {
		b.AwaitReady()
	}
}

// Node returns the node with this number, which counts from 1.
func (c *Cluster) Node(number int32) *Broker { return c.Nodes[number-1] }

// Addrs returns the addresses of all nodes for Kafka clients.
func (c *Cluster) Addrs() (all []string) {
	for _, b := range c.Nodes {
		all = append(all, b.Addr)
	}
	return all
}

// NewClient returns a client of the whole cluster with short pauses between retries. It waits only
// seconds for a node that does not answer. It is closed when the test ends.
func (c *Cluster) NewClient(t *testing.T, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	return newClient(t, append([]kgo.Opt{kgo.SeedBrokers(c.Addrs()...), kgo.DialTimeout(time.Second),
		kgo.ProduceRequestTimeout(2 * time.Second), kgo.RequestTimeoutOverhead(time.Second)}, opts...))
}

// Topic returns the leader and the in-sync replicas of each of a topic's partitions, as a client or
// one of its brokers knows them. The leader is -1 if a partition has none.
func Topic(ctx context.Context, from kmsg.Requestor, topic string) (leaders []int32, insync [][]int32, err error) {
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	m, err := q.RequestWith(ctx, from)
	if err != nil {
		return nil, nil, err
	}
	at := m.Topics[0]
	leaders = make([]int32, len(at.Partitions))
	insync = make([][]int32, len(at.Partitions))
	for _, p := range at.Partitions {
		leaders[p.Partition] = p.Leader
		insync[p.Partition] = p.ISR
	}
	return leaders, insync, kerr.ErrorForCode(at.ErrorCode)
}

// Quorum returns the leader and the voters of the metadata quorum.
func (c *Cluster) Quorum(ctx context.Context, client *kgo.Client) (leader int32, voters []int32, err error) {
	q := kmsg.NewPtrDescribeQuorumRequest()
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Partitions = append(topic.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition())
	topic.Topic = "__cluster_metadata"
	q.Topics = append(q.Topics, topic)
	r, err := q.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(r.ErrorCode)
	}
	if err == nil && (len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1) {
		err = fmt.Errorf("the DescribeQuorum response has no partition: %+v", r)
	}
	if err != nil {
		return 0, nil, err
	}
	at := r.Topics[0].Partitions[0]
	for _, v := range at.CurrentVoters {
		voters = append(voters, v.ReplicaID)
	}
	return at.LeaderID, voters, kerr.ErrorForCode(at.ErrorCode)
}

// ReadAll reads a topic's partitions from their start to their current end.
func (c *Cluster) ReadAll(t *testing.T, topic string, partitions int32) []*kgo.Record {
	t.Helper()
	return readAll(t, c.NewClient(t, FromStart(topic, partitions)), topic)
}
