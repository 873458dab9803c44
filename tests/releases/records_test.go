//go:build integration

package releases

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// clients makes Kafka clients of one broker, as Broker.NewClient does.
type clients func(t *testing.T, opts ...kgo.Opt) *kgo.Client

// epoch is the time of the first record that a test writes.
var epoch = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)

// numbered returns record n of a topic. Its key is one of five.
func numbered(topic string, n int) *kgo.Record {
	return &kgo.Record{Topic: topic, Key: fmt.Append(nil, "key-", n%5), Value: fmt.Append(nil, "value-", n), Timestamp: epoch.Add(time.Duration(n) * time.Second),
		Headers: []kgo.RecordHeader{{Key: "number", Value: fmt.Append(nil, n)}}}
}

func produce(t *testing.T, client *kgo.Client, records ...*kgo.Record) {
	t.Helper()
	must(t, client.ProduceSync(t.Context(), records...).FirstErr())
}

// transact writes records in a transaction, and commits or aborts it.
func transact(t *testing.T, client *kgo.Client, end kgo.TransactionEndTry, records ...*kgo.Record) {
	t.Helper()
	must(t, client.BeginTransaction())
	produce(t, client, records...)
	must(t, client.EndTransaction(t.Context(), end))
}

// read returns a topic's records, partition after partition. With isCommitted it ends at the last
// stable offset, and leaves out aborted records. A missing topic has none.
func (c clients) read(t *testing.T, topic string, isCommitted bool) (all []*kgo.Record) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	admin := kadm.NewClient(c(t))
	defer admin.Close()
	list, isolation := admin.ListEndOffsets, kgo.ReadUncommitted()
	if isCommitted {
		list, isolation = admin.ListCommittedOffsets, kgo.ReadCommitted()
	}
	ends, err := list(ctx, topic)
	must(t, err)
	for p := int32(0); ; p++ {
		end, exists := ends.Lookup(topic, p)
		if !exists {
			return all
		}
		must(t, end.Err)
		from := map[string]map[int32]kgo.Offset{topic: {p: kgo.NewOffset().AtStart()}}
		consumer := c(t, kgo.ConsumePartitions(from), kgo.FetchIsolationLevel(isolation), kgo.KeepControlRecords())
		for next := int64(0); next < end.Offset; {
			fetches := consumer.PollFetches(ctx)
			must(t, fetches.Err())
			for _, r := range fetches.Records() {
				next = r.Offset + 1
				if !r.Attrs.IsControl() {
					all = append(all, r)
				}
			}
		}
		consumer.Close()
	}
}

// values returns those of a topic's committed records.
func (c clients) values(t *testing.T, topic string) (values []string) {
	t.Helper()
	for _, r := range c.read(t, topic, true) {
		values = append(values, string(r.Value))
	}
	return values
}

// describeTopic adds a topic's records, under both isolation levels, and some of its offsets.
func (c clients) describeTopic(t *testing.T, topic string, lists map[string][]string) {
	t.Helper()
	for name, isCommitted := range map[string]bool{"records of " + topic: false, "committed records of " + topic: true} {
		for _, r := range c.read(t, topic, isCommitted) {
			lists[name] = append(lists[name], fmt.Sprintf("%d/%d at %d: %q %q tombstone=%v %q", r.Partition, r.Offset, r.Timestamp.UnixMilli(),
				r.Key, r.Value, r.Value == nil, r.Headers))
		}
	}
	admin := kadm.NewClient(c(t))
	starts, err := admin.ListStartOffsets(t.Context(), topic)
	must(t, err)
	ends, err := admin.ListEndOffsets(t.Context(), topic)
	must(t, err)
	found, err := admin.ListOffsetsAfterMilli(t.Context(), epoch.Add(20*time.Second).UnixMilli(), topic)
	must(t, err)
	for p := range int32(len(ends[topic])) {
		lists["offsets of "+topic] = append(lists["offsets of "+topic], fmt.Sprintf("%d: from %d to %d; %d by time", p, starts[topic][p].Offset,
			ends[topic][p].Offset, found[topic][p].Offset))
	}
}

// createTopic creates a topic with the default replicas. settings are names and values in turn.
func (c clients) createTopic(t *testing.T, topic string, partitions int32, settings ...string) {
	t.Helper()
	configs := map[string]*string{}
	for i := 0; i < len(settings); i += 2 {
		configs[settings[i]] = &settings[i+1]
	}
	_, err := kadm.NewClient(c(t)).CreateTopic(t.Context(), partitions, -1, configs, topic)
	must(t, err)
}

// checkLists compares each list that a release has recorded.
func checkLists(t *testing.T, got, want map[string][]string) {
	t.Helper()
	for name := range want {
		equal(t, name, got[name], want[name])
	}
}
