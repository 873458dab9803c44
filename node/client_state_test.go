//go:build integration

package node

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/wait"
)

// limitedCluster is a cluster that restarts with other limits.
type limitedCluster struct {
	*trio
	size  int
	nodes map[int]*Node
}

func startLimited(t *testing.T, size int, settings ...string) *limitedCluster {
	c := &limitedCluster{trio: newTrio(t), size: size}
	t.Cleanup(func() { c.stop(c.nodes) })
	c.restart(settings...)
	imageOf(t, c.nodes[1], size)
	return c
}

func (c *limitedCluster) restart(settings ...string) {
	c.stop(c.nodes)
	all := map[int][]string{}
	for i := 1; i <= c.size; i++ {
		all[i] = append([]string{fmt.Sprint("bootstrap.expect=", c.size), "offsets.topic.num.partitions=3",
			"transaction.state.log.num.partitions=3"}, settings...)
		if i > 1 {
			all[i] = append(all[i], "cluster.join="+c.mesh[1])
		}
	}
	nodes, failed := c.start(all)
	c.nodes = nodes
	if len(nodes) < c.size {
		c.t.Fatal(failed)
	}
}

func (c *limitedCluster) client(id string, more ...kgo.Opt) *kgo.Client {
	var seeds []string
	for _, n := range c.nodes {
		seeds = append(seeds, n.Kafka())
	}
	client, err := kgo.NewClient(append(more, kgo.SeedBrokers(seeds...), kgo.ClientID(id),
		kgo.MetadataMinAge(50*time.Millisecond))...)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(client.Close)
	return client
}

// produce sends the first batch of a producer to the leader. Its error is that of the limit.
func (c *limitedCluster) produce(client *kgo.Client, topic string, producer int64) (offset int64, refusal error) {
	b := record.NewBuilder(0)
	b.ProducerID = producer
	b.ProducerEpoch = 0
	b.BaseSequence = 0
	b.Add(time.Now().UnixMilli(), nil, []byte("v"))
	batch, _ := b.Build(nil)
	wait.NoError(c.t, time.Minute, func() error {
		for id, n := range c.nodes {
			known := n.currentImage().Topic(topic)
			if known == nil || !known.Partitions[0].IsLeader(n.config.ID) {
				continue
			}
			q := kmsg.NewPtrProduceRequest()
			q.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, TopicID: known.ID,
				Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}
			resp, err := q.RequestWith(c.t.Context(), client.Broker(id))
			if err != nil {
				return err
			}
			p := resp.Topics[0].Partitions[0]
			offset, refusal = p.BaseOffset, kerr.ErrorForCode(p.ErrorCode)
			if p.ErrorMessage != nil && strings.Contains(*p.ErrorMessage, "producer.state.max.bytes") {
				return nil
			}
			return refusal
		}
		return errors.New("no leader")
	})
	return offset, refusal
}

func (c *limitedCluster) awaitGauge(name string, least, most float64) {
	c.t.Helper()
	for id, n := range c.nodes {
		wait.NoError(c.t, time.Minute, func() error {
			families, _ := n.registry().Gather()
			value := -1.0
			for _, f := range families {
				if f.GetName() == name {
					value = f.Metric[0].Gauge.GetValue()
				}
			}
			if value < least || value > most {
				return fmt.Errorf("%s of node %d is %v, want %v to %v", name, id, value, least, most)
			}
			return nil
		})
	}
}

func (c *limitedCluster) awaitFinding(kind admin.FindingKind) {
	doctor := admin.NewClient(c.client("doctor"))
	wait.NoError(c.t, time.Minute, func() error {
		d := doctor.Diagnose(c.t.Context(), admin.DiagnoseOptions{})
		for _, f := range d.Findings {
			if f.Kind == kind && strings.Contains(f.Evidence[0], "'job' (User:ANONYMOUS, host 127.0.0.1)") {
				return nil
			}
		}
		return fmt.Errorf("no %s names the client: %+v", kind, d)
	})
}

func TestProducersKeepTheirProtectionInAFlood(t *testing.T) {
	const limit = "producer.state.max.bytes=16384" // 64 producers
	c := startLimited(t, 3, limit)
	createTopic(t, c.nodes[1].Kafka(), "orders", 1, 3, nil)
	shop, job, written := c.client("shop"), c.client("job"), map[int64]int64{}
	for id := range int64(201) {
		from := job
		if id%100 == 0 {
			from = shop
		}
		switch offset, err := c.produce(from, "orders", id); {
		case err == nil:
			written[id] = offset
		case from == shop || !kerr.IsRetriable(err):
			t.Fatalf("producer %d: %v", id, err)
		}
	}
	c.awaitFinding(admin.FindingTooManyProducers)
	retryAll := func(when string) {
		client := c.client("job")
		for id, want := range written {
			if offset, err := c.produce(client, "orders", id); err != nil || offset != want {
				t.Fatalf("%s the retry of producer %d gets offset %d and %v, want %d", when, id, offset, err, want)
			}
		}
	}
	c.awaitGauge("troupe_producers", 32, 40)
	leader := int(c.nodes[1].currentImage().Topic("orders").Partitions[0].Leader)
	c.stop(map[int]*Node{leader: c.nodes[leader]})
	delete(c.nodes, leader)
	retryAll("after a failover")
	c.restart(limit)
	retryAll("after a restart")
}

func TestIdlePartitionsMakeRoomForProducers(t *testing.T) {
	c := startLimited(t, 1)
	createTopic(t, c.nodes[1].Kafka(), "old", 1, 1, nil)
	createTopic(t, c.nodes[1].Kafka(), "new", 1, 1, nil)
	job := c.client("job")
	for id := range int64(100) {
		c.produce(job, "old", 1e6+id)
	}
	// A topic that can be undeleted would keep its producers.
	c.restart("producer.state.max.bytes=16384", "producer.id.protection.ms=1000", "deleted.topic.retention.ms=0")
	job = c.client("job")
	if offset, err := c.produce(job, "old", 1e6+99); offset != 99 {
		t.Fatalf("the retry gets offset %d and %v", offset, err)
	}
	c.awaitGauge("troupe_producers", 1, 64)
	for i := 0; i < 30 || c.nodes[1].usage.Producers.Stats(time.Now()).EvictedIdle == 0; i++ {
		client := c.client(fmt.Sprint("job-", i))
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "new"}).FirstErr(); err != nil || i > 500 {
			t.Fatalf("producer %d: %v", i, err)
		}
	}
	if _, err := kadm.NewClient(job).DeleteTopic(t.Context(), "new"); err != nil {
		t.Fatal(err)
	}
	c.awaitGauge("troupe_producers", 1, 8)
}

func TestNewGroupsAndTransactionalIDsOfAFloodAreRefused(t *testing.T) {
	c := startLimited(t, 1, "group.state.max.bytes=40000", "transaction.state.max.bytes=10400")
	createTopic(t, c.nodes[1].Kafka(), "orders", 1, 1, nil)
	commit := func(client *kgo.Client, id string) error {
		var offsets kadm.Offsets
		offsets.AddOffset("orders", 0, 0, -1)
		return kadm.NewClient(client).CommitAllOffsets(t.Context(), id, offsets)
	}
	initialize := func(client *kgo.Client, id string) error {
		q := kmsg.NewPtrInitProducerIDRequest()
		q.TransactionalID = &id
		q.TransactionTimeoutMillis = 1000
		resp, err := q.RequestWith(t.Context(), client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	}
	const fit = 27
	shop, job := c.client("shop"), c.client("job")
	for _, create := range []func(*kgo.Client, string) error{commit, initialize} {
		for i := range fit + 5 {
			if err := create(job, fmt.Sprint("job-", i)); errors.Is(err, kerr.PolicyViolation) != (i >= fit) {
				t.Fatalf("id %d: %v", i, err)
			}
		}
		if err := errors.Join(create(job, "job-0"), create(shop, "shop")); err != nil {
			t.Fatal(err)
		}
	}
	member := c.client("job", kgo.ConsumerGroup("joined"), kgo.ConsumeTopics("orders"))
	if err := member.PollFetches(t.Context()).Err(); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("a consumer of a new group gets %v", err)
	}
	member.Close()
	c.awaitFinding(admin.FindingTooManyGroups)
	c.awaitFinding(admin.FindingTooManyTransactionalIDs)
	if lags := gatherLags(t, c.nodes); len(lags) > 7 {
		t.Errorf("idle groups have the series %q", lags)
	}
	for _, s := range reportClientState(c.nodes[1].usage, func(kmsg.ACLResourceType, string) bool { return false }) {
		if len(s.Creators) > 0 {
			t.Errorf("a user without rights sees %+v", s.Creators)
		}
	}

	c.restart("group.state.max.bytes=1000", "transaction.state.max.bytes=1000")
	c.awaitGauge("troupe_groups", fit+1, fit+1)
	c.awaitGauge("troupe_transactional_ids", fit+1, fit+1)
	shop = c.client("shop")
	if err := errors.Join(commit(shop, "shop"), initialize(shop, "shop"), commit(shop, "other")); err != nil {
		t.Fatal(err)
	}
}
