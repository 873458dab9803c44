//go:build integration

package fromkafka

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

const scramModule = "org.apache.kafka.common.security.scram.ScramLoginModule required"

// secret is part of every password, so that a test finds any of them in an output.
const secret = "-s3cret"

func passwordOf(user string) string { return user + secret }

// loginOf returns the properties with which a user logs in.
func loginOf(user string) []string {
	return []string{"sasl.mechanism=SCRAM-SHA-512", fmt.Sprintf("sasl.jaas.config=%s username=%q password=%q;", scramModule, user, passwordOf(user))}
}

// cluster is how a client reaches Kafka or Troupe.
type cluster struct {
	addrs []string
	// user is empty for a listener without logins.
	user string
}

func (c cluster) bootstrap() string { return strings.Join(c.addrs, ",") }

// client returns one that is closed when the test ends.
func (c cluster) client(t *testing.T, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	all := []kgo.Opt{kgo.SeedBrokers(c.addrs...), kgo.DisableClientMetrics(), kgo.MetadataMinAge(50 * time.Millisecond), kgo.UnknownTopicRetries(-1),
		kgo.RetryBackoffFn(func(n int) time.Duration { return min(time.Duration(n)*50*time.Millisecond, time.Second) }),
		kgo.RequestRetries(200), kgo.RetryTimeout(patience), kgo.ProducerLinger(0)}
	if c.user != "" {
		all = append(all, kgo.SASL(scram.Auth{User: c.user, Pass: passwordOf(c.user)}.AsSha512Mechanism()))
	}
	client, err := kgo.NewClient(append(all, opts...)...)
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

func (c cluster) admin(t *testing.T) *kadm.Client { return kadm.NewClient(c.client(t)) }

func (c cluster) setPassword(t *testing.T, user string) {
	t.Helper()
	altered, err := c.admin(t).AlterUserSCRAMs(bounded(t), nil,
		[]kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: passwordOf(user)}})
	must(t, errors.Join(err, altered.Error()))
}

// createTopic returns when all partitions have leaders. settings are NAME=VALUE.
func (c cluster) createTopic(t *testing.T, topic string, partitions int32, settings ...string) {
	t.Helper()
	configs, admin := map[string]*string{}, c.admin(t)
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		configs[name] = &value
	}
	// Kafka 2.8 may still be deleting a topic of that name.
	wait.For(t, patience, "the creation of "+topic, func() error {
		_, err := admin.CreateTopic(bounded(t), partitions, -1, configs, topic)
		return err
	})
	c.ends(t, topic)
}

// ends returns the high watermark of each partition.
func (c cluster) ends(t *testing.T, topic string) (ends []int64) {
	t.Helper()
	wait.For(t, patience, "the ends of "+topic, func() error {
		admin := c.admin(t)
		defer admin.Close()
		listed, err := admin.ListEndOffsets(bounded(t), topic)
		ends = make([]int64, len(listed[topic]))
		if err := errors.Join(err, listed.Error()); err != nil || len(ends) == 0 {
			return errors.Join(err, kerr.UnknownTopicOrPartition)
		}
		listed.Each(func(o kadm.ListedOffset) { ends[o.Partition] = o.Offset })
		return nil
	})
	return ends
}

// produce writes records in one batch for each partition, as far as they fit.
func produce(t *testing.T, client *kgo.Client, records ...*kgo.Record) {
	t.Helper()
	defer time.AfterFunc(patience, client.Close).Stop() // an idempotent producer ignores its context
	must(t, client.ProduceSync(t.Context(), records...).FirstErr())
}

// numbered returns records with the values "PREFIX 0", "PREFIX 1" and so on, which are their keys
// too.
func numbered(topic, prefix string, count int) (all []*kgo.Record) {
	for i := range count {
		text := fmt.Append(nil, prefix, " ", i)
		all = append(all, &kgo.Record{Topic: topic, Key: text, Value: text, Headers: []kgo.RecordHeader{{Key: "origin", Value: []byte(prefix)}}})
	}
	return all
}

// transact writes records in a transaction, and ends it.
func transact(t *testing.T, client *kgo.Client, end kgo.TransactionEndTry, records ...*kgo.Record) {
	t.Helper()
	must(t, client.BeginTransaction())
	produce(t, client, records...)
	must(t, client.EndTransaction(bounded(t), end))
}

// read returns the committed records of a topic. Every partition must end with a record or marker.
func (c cluster) read(t *testing.T, topic string) (all []*kgo.Record) {
	t.Helper()
	ends := c.ends(t, topic)
	client := c.client(t, broker.FromStart(topic, int32(len(ends))), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
		kgo.FetchMaxWait(200*time.Millisecond))
	defer client.Close()
	for ctx := bounded(t); slices.Max(ends) > 0; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("reading %s up to %v: %v", topic, ends, err)
		}
		for _, r := range fetches.Records() {
			if r.Offset+1 >= ends[r.Partition] {
				ends[r.Partition] = 0
			}
			if !r.Attrs.IsControl() {
				all = append(all, r)
			}
		}
	}
	return all
}

// described returns a line with all that a consumer sees of each record.
func described(records []*kgo.Record) (all []string) {
	for _, r := range records {
		all = append(all, fmt.Sprintf("%d/%d at %d (type %d, codec %d) %q=%q %q", r.Partition, r.Offset, r.Timestamp.UnixMilli(), r.Attrs.TimestampType(),
			r.Attrs.CompressionType(), r.Key, r.Value, r.Headers))
	}
	return all
}

func valuesOf(records []*kgo.Record) (all []string) {
	for _, r := range records {
		all = append(all, string(r.Value))
	}
	return all
}

// tableOf returns the last value of each key, as KEY=VALUE.
func tableOf(records []*kgo.Record) (all []string) {
	last := map[string][]byte{}
	for _, r := range records {
		last[string(r.Key)] = r.Value
	}
	for key, value := range last {
		if value != nil {
			all = append(all, key+"="+string(value))
		}
	}
	return all
}

// expectSame compares lines in any order.
func expectSame(t *testing.T, what string, got, want []string) {
	t.Helper()
	if len(want) == 0 {
		t.Fatalf("%s is compared with nothing", what)
	}
	if difference := broker.Difference(got, want); difference != "" {
		t.Errorf("%s %.2000s", what, difference)
	}
}

// batches returns those of the topic's first partition, as a cluster of one broker stores them.
func (c cluster) batches(t *testing.T, topic string) (all []kmsg.RecordBatch) {
	t.Helper()
	client := c.client(t)
	defer client.Close()
	topics, err := kadm.NewClient(client).ListTopics(bounded(t), topic)
	must(t, errors.Join(err, topics.Error()))
	for at, end := int64(0), c.ends(t, topic)[0]; at < end; {
		q, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
		p.FetchOffset = at
		p.PartitionMaxBytes = 1 << 20
		q.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: topics[topic].ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		var raw []byte
		wait.For(t, patience, "a fetch of "+topic, func() error {
			r, err := q.RequestWith(bounded(t), client.SeedBrokers()[0])
			if err != nil {
				return err
			}
			raw = r.Topics[0].Partitions[0].RecordBatches
			if len(raw) == 0 {
				return fmt.Errorf("no batch at offset %d: %v", at, kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode))
			}
			return nil
		})
		const lengthEnd = 12
		for b := (kmsg.RecordBatch{}); b.ReadFrom(raw) == nil; raw = raw[lengthEnd+b.Length:] {
			all = append(all, b)
			at = b.FirstOffset + int64(b.LastOffsetDelta) + 1
		}
	}
	return all
}
