//go:build integration

package jetstream

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/node"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// tiered is a cluster in this process whose disks keep nothing that is uploaded. Its NATS client is
// connected to one node, and reaches the streams that this node leads.
type tiered struct {
	*bothClients
	t     *testing.T
	url   string
	store objstore.Memory
	// down fails all requests to the store. reads counts those for records.
	down  atomic.Bool
	reads atomic.Int64

	network   *node.Network
	disks     []*node.Disk
	addresses []string
	nodes     []*node.Node
}

func startTiered(t *testing.T, count int) *tiered {
	t.Parallel()
	c := &tiered{t: t, url: "file://" + t.TempDir(), nodes: make([]*node.Node, count)}
	c.store.SetFaults(func(op objstore.Op, name string) objstore.Fault {
		if c.down.Load() {
			return objstore.Fault{Err: objstore.ErrInjected}
		}
		if op == objstore.OpRead && strings.HasPrefix(name, "topics/") {
			c.reads.Add(1)
		}
		return objstore.Fault{}
	})
	if count > 1 {
		c.network = must(node.NewNetwork(count))(t)
	}
	t.Cleanup(func() {
		var closing sync.WaitGroup
		for _, n := range c.nodes {
			if n != nil {
				closing.Go(func() { _ = n.Close() }) // the last one has no majority to report to
			}
		}
		closing.Wait()
	})
	for range count {
		c.disks = append(c.disks, node.MemoryDisk())
		c.addresses = append(c.addresses, must(node.FreeAddress())(t))
	}
	results := make(chan error, count)
	for i := range count {
		go func() { results <- c.start(i + 1) }()
	}
	var err error
	for range count {
		err = cmp.Or(<-results, err)
	}
	k := must(kgo.NewClient(kgo.SeedBrokers(c.addresses...), kgo.DefaultProduceTopic("T"), kgo.MetadataMinAge(10*time.Millisecond)))(t)
	t.Cleanup(k.Close)
	if err != nil {
		t.Fatal(err)
	}
	c.bothClients = &bothClients{connect(t, c.nodes[0].NATS()), k, kadm.NewClient(k)}
	return c
}

func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

func (c *tiered) start(number int) error {
	config, err := node.NewConfig(map[string]string{"node.id": strconv.Itoa(number), "listeners": "PLAINTEXT://" + c.addresses[number-1],
		"nats.listener": "127.0.0.1:0", "http.listener": "", "log.level": "warn", "remote.storage.url": c.url,
		"remote.storage.upload.interval.ms": "10", "remote.storage.object.bytes": "20000", "log.local.retention.ms": "1",
		"log.retention.check.interval.ms": "20", "log.initial.task.delay.ms": "0", "auto.leader.rebalance.enable": "false"})
	if err != nil {
		return err
	}
	machine := node.Machine{Disk: c.disks[number-1], Network: c.network, Store: &c.store}
	c.nodes[number-1], err = machine.Start(context.Background(), config, os.Stderr)
	return err
}

func (c *tiered) stop(number int) {
	c.t.Helper()
	if err := c.nodes[number-1].Close(); err != nil {
		c.t.Fatal(err)
	}
	c.nodes[number-1] = nil
}

// restart stops and starts the only node, which empties its caches.
func (c *tiered) restart() {
	c.t.Helper()
	c.conn.Close()
	c.stop(1)
	if err := c.start(1); err != nil {
		c.t.Fatal(err)
	}
	c.client = connect(c.t, c.nodes[0].NATS())
}

// open returns a stream once it serves.
func (c *tiered) open(name string) (s jetstream.Stream) {
	c.t.Helper()
	wait.NoError(c.t, time.Minute, func() (err error) {
		s, err = c.js.Stream(c.t.Context(), name)
		return err
	})
	return s
}

// alter changes a topic's setting.
func (c *tiered) alter(topic, name, value string) error {
	r, err := c.admin.AlterTopicConfigs(c.t.Context(), []kadm.AlterConfig{{Name: name, Value: &value}}, topic)
	if err == nil && r[0].Err != nil {
		return fmt.Errorf("%w: %s", r[0].Err, r[0].ErrMessage)
	}
	return err
}

// upload tiers topics, and waits until the disks of their leaders have no records.
func (c *tiered) upload(topics ...string) {
	c.t.Helper()
	for _, topic := range topics {
		wait.NoError(c.t, time.Minute, func() error { return c.alter(topic, "remote.storage.enable", "true") })
	}
	for _, topic := range topics {
		wait.NoError(c.t, time.Minute, func() error {
			ends, err := c.admin.ListEndOffsets(c.t.Context(), topic)
			starts, err2 := c.admin.ListLocalLogStartOffsets(c.t.Context(), topic)
			if start, end := starts[topic][0].Offset, ends[topic][0].Offset; start < end || end <= 0 {
				return fmt.Errorf("the disk of %s has the offsets from %d to %d", topic, start, end)
			}
			return cmp.Or(err, err2, ends.Error(), starts.Error())
		})
	}
}

// leader returns the leader of a stream, and connects the NATS client to it.
func (c *tiered) leader(name string, among ...int32) (number int32) {
	c.t.Helper()
	wait.NoError(c.t, time.Minute, func() error {
		leaders, _, err := broker.Topic(c.t.Context(), c.kafka, name)
		if err != nil || !slices.Contains(among, leaders[0]) {
			return fmt.Errorf("the leaders are %v: %v", leaders, err)
		}
		number = leaders[0]
		return nil
	})
	c.client = connect(c.t, c.nodes[number-1].NATS())
	c.open(name)
	return number
}

// payload is that of the message with a sequence.
func payload(sequence uint64) string { return fmt.Sprintf("%0500d", sequence) }

// fill publishes the messages with a range of sequences. Their subjects end with a digit up to 4,
// the remainder of the sequence.
func (c *tiered) fill(prefix string, first, last uint64) {
	c.t.Helper()
	for sequence := first; sequence <= last; sequence++ {
		var a *jetstream.PubAck
		wait.NoError(c.t, time.Minute, func() (err error) {
			a, err = c.js.Publish(c.t.Context(), fmt.Sprint(prefix, ".", sequence%5), []byte(payload(sequence)), jetstream.WithRetryAttempts(0))
			return err
		})
		if a.Sequence != sequence {
			c.t.Fatalf("the sequence is %d, want %d", a.Sequence, sequence)
		}
	}
}

// every returns the sequences from first to last in steps.
func every(first, last, step uint64) (all []uint64) {
	for ; first <= last; first += step {
		all = append(all, first)
	}
	return all
}

// expect checks the next messages of a consumer, and returns them.
func (c *tiered) expect(k jetstream.Consumer, want ...uint64) (all []jetstream.Msg) {
	c.t.Helper()
	var got []uint64
	for m := range must(k.Fetch(len(want), jetstream.FetchMaxWait(time.Minute), jetstream.FetchHeartbeat(25*time.Second)))(c.t).Messages() {
		sequence := must(m.Metadata())(c.t).Sequence.Stream
		if string(m.Data()) != payload(sequence) {
			c.t.Errorf("message %d has %q", sequence, m.Data())
		}
		got = append(got, sequence)
		all = append(all, m)
	}
	if !slices.Equal(got, want) {
		c.t.Fatalf("the consumer gets %v, want %v", got, want)
	}
	return all
}

// expectNothing checks that a consumer delivers nothing for a moment.
func (c *tiered) expectNothing(k jetstream.Consumer) {
	c.t.Helper()
	for m := range must(k.Fetch(1, jetstream.FetchMaxWait(400*time.Millisecond)))(c.t).Messages() {
		c.t.Fatalf("the consumer gets %s", m.Reply())
	}
}

// newConsumer creates a consumer that does not expire during a test.
func (c *tiered) newConsumer(stream string, config jetstream.ConsumerConfig) jetstream.Consumer {
	c.t.Helper()
	config.InactiveThreshold = time.Hour
	config.AckWait = time.Hour
	return must(c.open(stream).CreateConsumer(c.t.Context(), config))(c.t)
}

func startingAt(sequence uint64) jetstream.ConsumerConfig {
	return jetstream.ConsumerConfig{DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: sequence}
}
