//go:build integration

// Package queues tests share groups with real processes: Kafka's behaviour with raw requests,
// Troupe's additions, failures of nodes, and the share consumers of Java, librdkafka and franz-go.
package queues

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// patience is how long anything may take on a busy machine.
const patience = time.Minute

// TestMain runs more tests at once than there are processors, because they mostly wait.
func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", "6"); err != nil {
		panic(err)
	}
	m.Run()
}

// quick are the settings of all nodes. Locks last for longer than any test unless it shortens them.
var quick = []string{"offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
	"group.share.min.record.lock.duration.ms=1000", "group.share.record.lock.duration.ms=600000", "group.share.max.record.lock.duration.ms=600000",
	"log.initial.task.delay.ms=0", "log.retention.check.interval.ms=200", "log.cleaner.backoff.ms=200", "auto.create.topics.enable=false"}

// nodes are those of one test.
type nodes struct {
	*broker.Cluster
	queues atomic.Int32
}

// startNode makes the test a parallel one, and starts a single node for it and its subtests.
func startNode(t *testing.T, settings ...string) *nodes {
	t.Helper()
	t.Parallel()
	b := broker.New(t, t.TempDir(), "--node-id", "1")
	for _, s := range slices.Concat(quick, settings) {
		b.Args = append(b.Args, "--set", s)
	}
	b.Start()
	return checkLogsAtEnd(t, &broker.Cluster{Nodes: []*broker.Broker{b}})
}

var crashed = regexp.MustCompile(`.*(actor failed|panic|could not be decoded|state cannot be read).*`)

func checkLogsAtEnd(t *testing.T, c *broker.Cluster) *nodes {
	t.Cleanup(func() {
		for i, b := range c.Nodes {
			if line := crashed.FindString(b.Log()); line != "" {
				t.Errorf("node %d: %s", i+1, line)
			}
		}
	})
	return &nodes{Cluster: c}
}

// queue is a topic and a share group of one test.
type queue struct {
	*testing.T
	*nodes
	topic, group string
	id           [16]byte
	// client writes each call of produce as one batch for each partition.
	client *kgo.Client
	admin  *kadm.Client
}

// newQueue creates a topic with one partition, and a group with these settings that starts at the
// earliest offset.
func (s *nodes) newQueue(t *testing.T, settings ...string) *queue {
	t.Helper()
	q := s.nameQueue(t)
	q.id = q.createTopic(q.topic, 1)
	q.set("share.auto.offset.reset=earliest")
	q.set(settings...)
	return q
}

// nameQueue returns a queue whose topic and group do not exist yet.
func (s *nodes) nameQueue(t *testing.T) *queue {
	n := s.queues.Add(1)
	q := &queue{T: t, nodes: s, topic: fmt.Sprint("jobs-", n), group: fmt.Sprint("workers-", n)}
	q.client = q.newProducer(kgo.ProducerBatchCompression(kgo.NoCompression()))
	q.admin = kadm.NewClient(q.client)
	return q
}

// otherGroup returns the same topic with a new group that has only these settings.
func (q *queue) otherGroup(settings ...string) *queue {
	q.Helper()
	other := *q
	other.group = fmt.Sprint("workers-", q.queues.Add(1))
	other.set(settings...)
	return &other
}

func (q *queue) newProducer(opts ...kgo.Opt) *kgo.Client {
	return q.NewClient(q.T, append(opts, kgo.DefaultProduceTopic(q.topic), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ManualFlushing(),
		kgo.ProducerBatchMaxBytes(1<<20), kgo.RequestTimeoutOverhead(10*time.Second))...)
}

// limited returns a context that ends after patience.
func (q *queue) limited() context.Context {
	ctx, cancel := context.WithTimeout(q.Context(), patience)
	q.Cleanup(cancel)
	return ctx
}

func (q *queue) must(err error) {
	q.Helper()
	if err != nil {
		q.Fatal(err)
	}
}

func (q *queue) createTopic(name string, partitions int32, settings ...string) [16]byte {
	q.Helper()
	configs := map[string]*string{}
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		configs[name] = &value
	}
	created, err := q.admin.CreateTopic(q.limited(), partitions, -1, configs, name)
	q.must(err)
	return created.ID
}

// alter changes settings, which are written as NAME=VALUE.
func (q *queue) alter(kind kmsg.ConfigResourceType, name string, settings ...string) error {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	request := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	r, err := request.RequestWith(q.limited(), q.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(r.Resources[0].ErrorCode)
}

// set changes settings of the group.
func (q *queue) set(settings ...string) {
	q.Helper()
	if len(settings) > 0 {
		q.must(q.alter(kmsg.ConfigResourceTypeGroupConfig, q.group, settings...))
	}
}

func (q *queue) setTopic(settings ...string) {
	q.Helper()
	q.must(q.alter(kmsg.ConfigResourceTypeTopic, q.topic, settings...))
}

// padding makes a batch worth compressing.
var padding = strings.Repeat("job ", 50)

// job returns a record. An empty key is null, and headers are written as NAME=VALUE.
func job(key string, headers ...string) *kgo.Record {
	r := kgo.StringRecord(padding)
	if key != "" {
		r.Key = []byte(key)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, "=")
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
	}
	return r
}

// jobs returns n records without a key.
func jobs(n int, headers ...string) (all []*kgo.Record) {
	for range n {
		all = append(all, job("", headers...))
	}
	return all
}

// aged gives a record a timestamp in the past.
func aged(age time.Duration, r *kgo.Record) *kgo.Record {
	r.Timestamp = time.Now().Add(-age)
	return r
}

func (q *queue) produce(records ...*kgo.Record) {
	q.Helper()
	q.produceWith(q.client, records...)
}

func (q *queue) produceWith(client *kgo.Client, records ...*kgo.Record) {
	q.Helper()
	ctx, result := q.limited(), kgo.AbortingFirstErrPromise(client)
	for _, r := range records {
		client.Produce(ctx, r, result.Promise())
	}
	q.must(client.Flush(ctx))
	q.must(result.Err())
}

// describe returns the group's state in partition 0. It asks each node, because franz-go drops the
// tagged field when it finds the coordinator itself.
func (q *queue) describe() (state protocol.QueueState, err error) {
	request := kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: q.group,
		Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: q.topic, Partitions: []int32{0}}}}}}
	request.UnknownTags.Set(protocol.QueueTag, protocol.QueueQuery{MaxRecords: 3}.Encode())
	for i := range q.Nodes {
		r, failure := request.RequestWith(q.limited(), q.client.Broker(i+1))
		if failure == nil {
			failure = kerr.ErrorForCode(r.Groups[0].ErrorCode)
		}
		if failure != nil {
			err = errors.Join(err, failure)
			continue
		}
		p := r.Groups[0].Topics[0].Partitions[0]
		field, _ := protocol.Field(&p.UnknownTags, protocol.QueueTag) // without it, the JSON is invalid
		err = cmp.Or(kerr.ErrorForCode(p.ErrorCode), json.Unmarshal(field, &state))
		if err == nil && (p.StartOffset != state.Start || p.Lag != state.Lag) {
			q.Errorf("Kafka's fields have the start offset %d and the lag %d, and Troupe's %+v", p.StartOffset, p.Lag, state)
		}
		return state, err
	}
	return state, err
}

func (q *queue) awaitState(what string, ok func(protocol.QueueState) bool) {
	q.Helper()
	wait.For(q, patience, what, func() error {
		if state, err := q.describe(); err != nil || !ok(state) {
			return fmt.Errorf("the state is %+v, %v", state, err)
		}
		return nil
	})
}

// awaitProgress waits until the group has this start offset and this lag in partition 0.
func (q *queue) awaitProgress(start, lag int64) {
	q.Helper()
	q.awaitState(fmt.Sprintf("the start offset is %d and the lag %d", start, lag), func(s protocol.QueueState) bool {
		return s.Start == start && s.Lag == lag
	})
}

// awaitTotals waits until the group has these totals in partition 0, apart from their time.
func (q *queue) awaitTotals(want protocol.QueueTotals) {
	q.Helper()
	q.awaitState(fmt.Sprintf("the totals are %+v", want), func(s protocol.QueueState) bool {
		s.Totals.DeletedMillis = 0
		return s.Totals == want
	})
}

func (q *queue) awaitLog(text string) {
	q.Helper()
	wait.Until(q, patience, "a node logs "+text, func() bool {
		return slices.ContainsFunc(q.Nodes, func(b *broker.Broker) bool { return strings.Contains(b.Log(), text) })
	})
}

// notBefore fails if a time has not come. It is called when a record has arrived that is due then.
func (q *queue) notBefore(due time.Time) {
	q.Helper()
	if early := time.Until(due.Truncate(time.Millisecond)); early > 0 {
		q.Fatalf("the record has arrived %v early", early)
	}
}
