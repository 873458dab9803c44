//go:build integration

package claims

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe-broker/troupe/tests/wait"
)

// TestConcurrentAutoCreation sends Metadata requests that create the same topic on several
// connections. All of them must succeed (S138).
func TestConcurrentAutoCreation(t *testing.T) {
	b := newBroker(t, "num.partitions=2")
	const connections = 8
	for round := range 5 {
		name := fmt.Sprintf("wanted-%d", round)
		all := make([]*broker, connections)
		// All requests are sent before the first response is read.
		for i := range all {
			all[i] = b.newConnection()
			q := metadataRequest(9, name, [16]byte{})
			q.AllowAutoTopicCreation = true
			all[i].send(9, q)
		}
		for _, connection := range all {
			resp := kmsg.NewPtrMetadataResponse()
			resp.SetVersion(9)
			if connection.receive(resp); resp.Topics[0].ErrorCode != 0 || len(resp.Topics[0].Partitions) != 2 {
				t.Errorf("%s: %+v", name, resp.Topics[0])
			}
		}
	}
}

// TestRecreateTopicInUse deletes and recreates a topic while a producer and a consumer use it. Both
// use the request versions of Kafka 2.7, which have no topic ids, so they do not see that the id
// changes (S43). They may get only errors from which clients recover, and must produce and consume
// again after each round.
func TestRecreateTopicInUse(t *testing.T) {
	b := newBroker(t, "auto.create.topics.enable=false")
	b.createTopic("t", 3)
	byName := kgo.MaxVersions(kversion.V2_7_0())
	producer := newRetryingClient(t, b, kgo.DefaultProduceTopic("t"), kgo.RecordRetries(3), kgo.UnknownTopicRetries(2), kgo.DisableIdempotentWrite(), byName)
	consumer := newRetryingClient(t, b, kgo.ConsumeTopics("t"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxWait(20*time.Millisecond), byName)
	admin := kadm.NewClient(newRetryingClient(t, b))
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	defer func() {
		stop()
		running.Wait()
	}()
	var written, read atomic.Int64
	running.Go(func() {
		for ctx.Err() == nil {
			if err := producer.ProduceSync(ctx, kgo.StringRecord("value")).FirstErr(); err == nil {
				written.Add(1)
			} else if ctx.Err() == nil && !expectedError(err) {
				t.Errorf("produce: %v", err)
				return
			}
		}
	})
	running.Go(func() {
		for ctx.Err() == nil {
			fetches := consumer.PollFetches(ctx)
			fetches.EachError(func(_ string, _ int32, err error) {
				if ctx.Err() == nil && !expectedError(err) {
					t.Errorf("fetch: %v", err)
				}
			})
			read.Add(int64(fetches.NumRecords()))
		}
	})
	for range 8 {
		wrote, has := written.Load(), read.Load()
		wait.Until(t, 20*time.Second, "the producer writes again", func() bool { return written.Load() > wrote+20 })
		wait.Until(t, 20*time.Second, "the consumer reads again", func() bool { return read.Load() > has })
		if _, err := admin.DeleteTopic(ctx, "t"); err != nil {
			t.Fatal(err)
		}
		if _, err := admin.CreateTopic(ctx, 3, 1, nil, "t"); err != nil {
			t.Fatal(err)
		}
	}
}

// newRetryingClient returns a client that repeats requests after 5 ms and refreshes its metadata
// every 200 ms.
func newRetryingClient(t *testing.T, b *broker, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(b.node.Kafka()), kgo.MetadataMinAge(20 * time.Millisecond), kgo.MetadataMaxAge(200 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 5 * time.Millisecond }), kgo.DisableClientMetrics()}, opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// expectedError reports whether clients may get this error when their topic was deleted.
func expectedError(err error) bool {
	for _, ok := range []error{kerr.UnknownTopicOrPartition, kerr.UnknownTopicID, kerr.NotLeaderForPartition, kerr.LeaderNotAvailable, kerr.InconsistentTopicID} {
		if errors.Is(err, ok) {
			return true
		}
	}
	var lost *kgo.ErrDataLoss
	return errors.Is(err, kgo.ErrRecordRetries) || errors.As(err, &lost)
}

// TestMetadataOfManyTopics creates 5,000 topics, and limits the time of Metadata requests for all
// of them (2 s) and for one (100 ms).
func TestMetadataOfManyTopics(t *testing.T) {
	b := newBroker(t)
	const topics = 5000
	q := kmsg.NewPtrCreateTopicsRequest()
	for i := range topics {
		q.Topics = append(q.Topics, createTopicRequest(fmt.Sprintf("topic-%d", i), 1, 1).Topics[0])
	}
	q.TimeoutMillis = 60_000
	began := time.Now()
	for _, topic := range request[*kmsg.CreateTopicsResponse](b, 4, q).Topics {
		if topic.ErrorCode != 0 {
			t.Fatalf("%s: %d", topic.Topic, topic.ErrorCode)
		}
	}
	created := time.Since(began)
	all, fastest := kmsg.NewPtrMetadataRequest(), [2]time.Duration{time.Minute, time.Minute}
	for range 5 {
		began = time.Now()
		all.Topics = nil
		if n := len(request[*kmsg.MetadataResponse](b, 12, all).Topics); n != topics {
			t.Fatalf("the metadata has %d topics", n)
		}
		fastest[0] = min(fastest[0], time.Since(began))
		began = time.Now()
		b.topic("topic-4711")
		fastest[1] = min(fastest[1], time.Since(began))
	}
	t.Logf("created in %v; metadata of all topics in %v, including the schema check; of one topic in %v", created, fastest[0], fastest[1])
	if created > 15*time.Second || fastest[0] > 2*time.Second || fastest[1] > 100*time.Millisecond {
		t.Error("one of these times exceeds its limit: 15 s, 2 s and 100 ms")
	}
}
