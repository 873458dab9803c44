//go:build integration

package sdk_test

import (
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/chaos"
	"github.com/troupe-broker/troupe/sdk/embed"
)

func succeeds(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// failsWith checks that an error has all words.
func failsWith(t *testing.T, err error, words ...string) {
	t.Helper()
	for _, word := range words {
		if err == nil || !strings.Contains(err.Error(), word) {
			t.Errorf("the error is %v, want %q in it", err, word)
		}
	}
}

// topicHas checks the committed values of a topic.
func topicHas(t *testing.T, c *chaos.Cluster, topic string, want ...string) {
	t.Helper()
	if got := embed.Values(c.ReadAll(topic)); !slices.Equal(got, want) {
		t.Errorf("%s has %.20q, want %.20q", topic, got, want)
	}
}

// takesAtMost checks the duration of a function.
func takesAtMost(t *testing.T, limit time.Duration, do func()) {
	t.Helper()
	began := time.Now()
	do()
	if took := time.Since(began); took > limit {
		t.Errorf("it took %v, want at most %v", took, limit)
	}
}

// replaceTopic deletes a topic and creates it again.
func replaceTopic(t *testing.T, c *chaos.Cluster, topic string, partitions int32) {
	t.Helper()
	admin := kadm.NewClient(c.NewClient())
	_, err := admin.DeleteTopic(t.Context(), topic)
	succeeds(t, err)
	_, err = admin.CreateTopic(t.Context(), partitions, -1, nil, topic)
	succeeds(t, err)
}

var tenSeconds = kgo.RecordDeliveryTimeout(10 * time.Second)

// TestDeliveryTimeout checks that Produce gives up in time in each kind of outage, and that the
// records after it are written once and in order.
func TestDeliveryTimeout(t *testing.T) {
	for name, outage := range map[string]struct {
		nodes int
		begin func(*chaos.Cluster)
	}{
		"killed": {1, func(c *chaos.Cluster) { c.Kill(1) }},
		"paused": {1, func(c *chaos.Cluster) { c.Pause(1) }},
		"too few replicas": {3, func(c *chaos.Cluster) {
			c.Kill(2)
			c.Kill(3)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			chaos.Run(t, chaos.Plan{Nodes: outage.nodes, Limit: time.Hour}, func(t *testing.T, c *chaos.Cluster) {
				c.CreateTopic("orders", 1)
				orders := texts(connect(t, c, tenSeconds), "orders")
				succeeds(t, orders.ProduceRecord(t.Context(), &sdk.Record[string]{Value: "old", Time: time.Now().Add(-time.Hour)}))
				outage.begin(c)
				for _, value := range []string{"lost 1", "lost 2"} {
					takesAtMost(t, 11*time.Second, func() {
						err := orders.Produce(t.Context(), "", value)
						failsWith(t, err, "orders", "delivery.timeout.ms")
						if value == "lost 1" && !errors.Is(err, sdk.ErrOutcomeUnknown) {
							t.Errorf("the error is %v", err)
						}
					})
				}
				c.Heal()
				succeeds(t, orders.Produce(t.Context(), "", "next"))
				succeeds(t, orders.Produce(t.Context(), "", "last"))
				got := embed.Values(c.ReadAll("orders"))
				chaos.NothingTwice(t, got)
				if got[0] != "old" || !slices.Equal(got[len(got)-2:], []string{"next", "last"}) {
					t.Errorf("the topic has %q", got)
				}
			})
		})
	}
}

func TestProduceOutlastsAShortOutage(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		orders := texts(connect(t, c), "orders")
		succeeds(t, orders.Produce(t.Context(), "a", "1"))
		c.Kill(1)
		impatient, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		first := orders.ProduceAsync(impatient, "a", "2")
		second := orders.ProduceAsync(t.Context(), "a", "3")
		if err := first.Wait(); !errors.Is(err, sdk.ErrOutcomeUnknown) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the error is %v", err)
		}
		if err := orders.Produce(impatient, "a", "never"); errors.Is(err, sdk.ErrOutcomeUnknown) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("with a context that has ended, the error is %v", err)
		}
		time.Sleep(90 * time.Second)
		c.Heal()
		if _, offset, err := second.Result(); err != nil || offset != 2 {
			t.Errorf("the offset is %d, %v", offset, err)
		}
		topicHas(t, c, "orders", "1", "2", "3")
	})
}

// TestFullBuffer fills the buffer with the records of a topic that has no leader.
func TestFullBuffer(t *testing.T) {
	chaos.Run(t, chaos.Plan{Nodes: 3, Limit: time.Hour}, func(t *testing.T, c *chaos.Cluster) {
		client := connect(t, c, tenSeconds, kgo.MaxBufferedRecords(10))
		c.CreateTopic("healthy", 1)
		lonely := texts(client, "lonely")
		succeeds(t, lonely.Ensure(t.Context(), sdk.TopicSpec{Partitions: 1, Replicas: 1}))
		topics, err := kadm.NewClient(c.NewClient()).ListTopics(t.Context(), "lonely")
		succeeds(t, err)
		succeeds(t, lonely.Produce(t.Context(), "", "before"))
		c.Kill(int(topics["lonely"].Partitions[0].Leader))
		time.Sleep(30 * time.Second)
		batch := make([]sdk.Record[string], 50)
		writer := background(t, func(ctx context.Context) error { return lonely.ProduceBatch(ctx, batch) })
		time.Sleep(time.Second)
		if buffered := client.Kafka().BufferedProduceRecords(); buffered != 10 {
			t.Errorf("%d records are buffered", buffered)
		}
		takesAtMost(t, 2*time.Second, func() { succeeds(t, texts(client, "healthy").Produce(t.Context(), "", "passes")) })
		failed, ok := errors.AsType[*sdk.BatchError](writer.result(11 * time.Second))
		if !ok || !errors.Is(failed.Errors[0], sdk.ErrOutcomeUnknown) || errors.Is(failed.Errors[49], sdk.ErrOutcomeUnknown) {
			t.Fatalf("the batch: %v", writer.result(0))
		}
		c.Heal()
		succeeds(t, lonely.Produce(t.Context(), "", "after"))
		topicHas(t, c, "lonely", "before", "after")
	})
}

func TestBatchReportsEachRecord(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("images", 1, "max.message.bytes=10000000")
		client := connect(t, c)
		batch := []sdk.Record[string]{{Value: "a"}, {Value: strings.Repeat("x", 2<<20)}, {Value: "c"}}
		err := texts(client, "images").ProduceBatch(t.Context(), batch)
		failsWith(t, err, "1 of 3", "max.request.size", "not written")
		if batch[0].Offset != 0 || batch[1].Offset != -1 || batch[2].Offset != 1 {
			t.Errorf("the offsets are %d, %d and %d", batch[0].Offset, batch[1].Offset, batch[2].Offset)
		}
		c.CreateTopic("small", 1, "max.message.bytes=100")
		err = texts(connect(t, c, kgo.ProducerBatchCompression(kgo.NoCompression())), "small").Produce(t.Context(), "", strings.Repeat("x", 200))
		failsWith(t, err, "the broker refuses", "max.message.bytes")
	})
}

func TestBatchWithAnUnreachablePartition(t *testing.T) {
	chaos.Run(t, chaos.Plan{Nodes: 3}, func(t *testing.T, c *chaos.Cluster) {
		orders := texts(connect(t, c, tenSeconds), "orders")
		succeeds(t, orders.Ensure(t.Context(), sdk.TopicSpec{Partitions: 3, Replicas: 1}))
		c.Kill(2)
		time.Sleep(30 * time.Second)
		batch := make([]sdk.Record[string], 300)
		for i := range batch {
			batch[i] = sdk.Record[string]{Key: strconv.Itoa(i), Value: strconv.Itoa(i)}
		}
		takesAtMost(t, 11*time.Second, func() { failsWith(t, orders.ProduceBatch(t.Context(), batch), "of 300", "delivery.timeout.ms") })
		c.Heal()
		got := embed.Values(c.ReadAll("orders"))
		for _, r := range batch {
			if written := slices.Contains(got, r.Value); written != (r.Offset >= 0) || len(got) < 100 {
				t.Fatalf("record %s has the offset %d; of %d written ones: %v", r.Value, r.Offset, len(got), written)
			}
		}
	})
}

func TestProducerFollowsItsTopic(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 3)
		client := connect(t, c)
		orders := texts(client, "orders")
		for range 3 {
			succeeds(t, orders.Produce(t.Context(), "a", "old"))
			succeeds(t, client.Transact(t.Context(), func(tx context.Context) error { return orders.Produce(tx, "a", "old") }))
			replaceTopic(t, c, "orders", 1)
			var futures []*sdk.Future
			var want []string
			for i := range 300 {
				want = append(want, strconv.Itoa(i))
				futures = append(futures, orders.ProduceAsync(t.Context(), "a", want[i]))
				time.Sleep(time.Millisecond)
			}
			for _, f := range futures {
				succeeds(t, f.Wait())
			}
			topicHas(t, c, "orders", want...)
			replaceTopic(t, c, "orders", 1)
			batch := make([]sdk.Record[string], len(want))
			for i, value := range want {
				batch[i] = sdk.Record[string]{Key: "a", Value: value}
			}
			succeeds(t, orders.ProduceBatch(t.Context(), batch))
			succeeds(t, client.Transact(t.Context(), func(tx context.Context) error { return orders.Produce(tx, "a", "last") }))
			topicHas(t, c, "orders", append(want, "last")...)
		}
	})
}

func TestProducerUsesNewPartitions(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 1)
		client := connect(t, c)
		orders := texts(client, "orders")
		grow := func(partitions int) {
			succeeds(t, orders.Produce(t.Context(), "", "first"))
			_, err := kadm.NewClient(c.NewClient()).UpdatePartitions(t.Context(), partitions, "orders")
			succeeds(t, err)
		}
		grow(2)
		key := 0
		eventually(t, 15*time.Second, "a key goes to the new partition", func() bool {
			key++
			partition, _, err := orders.ProduceAsync(t.Context(), strconv.Itoa(key), "").Result()
			succeeds(t, err)
			return partition == 1
		})
		grow(3)
		r := sdk.Record[string]{Key: "a", Headers: []kgo.RecordHeader{{Key: "source", Value: []byte("shop")}}}
		succeeds(t, orders.ProduceTo(t.Context(), 2, &r))
		succeeds(t, client.Transact(t.Context(), func(tx context.Context) error {
			return orders.ProduceTo(tx, 2, &sdk.Record[string]{Key: "a"})
		}))
		got := slices.DeleteFunc(c.ReadAll("orders"), func(r *kgo.Record) bool { return r.Partition != 2 })
		if r.Partition != 2 || r.Offset != 0 || len(got) != 2 || len(got[0].Headers) != 1 {
			t.Errorf("the record is %+v, and the partition has %d", r, len(got))
		}
		failsWith(t, orders.ProduceTo(t.Context(), 3, &r), "no such partition")
	})
}

func TestClose(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 1)
		client := connect(t, c, kgo.ProducerLinger(time.Minute))
		orders := texts(client, "orders")
		takesAtMost(t, time.Second, func() { succeeds(t, orders.ProduceBatch(t.Context(), []sdk.Record[string]{{Value: "batch"}})) })
		orders.ProduceAsync(t.Context(), "", "lingers")
		takesAtMost(t, 3*time.Second, func() {
			var all sync.WaitGroup
			for range 3 {
				all.Go(func() { succeeds(t, client.Close()) })
			}
			all.Wait()
		})
		topicHas(t, c, "orders", "batch", "lingers")
		for _, err := range []error{
			orders.Produce(t.Context(), "", ""),
			orders.ProduceBatch(t.Context(), make([]sdk.Record[string], 2)),
			orders.Ensure(t.Context(), sdk.TopicSpec{}),
			client.Transact(t.Context(), func(context.Context) error { return nil }),
		} {
			if !errors.Is(err, kgo.ErrClientClosed) {
				t.Errorf("after Close the error is %v", err)
			}
		}
	})
}

func TestCloseDuringAnOutage(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		first, second := connect(t, c, tenSeconds), connect(t, c)
		c.Pause(1)
		defer c.Heal()
		texts(first, "orders").ProduceAsync(t.Context(), "", "unseen")
		takesAtMost(t, 13*time.Second, func() { failsWith(t, first.Close(), "1 records") })

		future := texts(second, "orders").ProduceAsync(t.Context(), "", "waits")
		transaction := background(t, func(ctx context.Context) error {
			return second.Transact(ctx, func(tx context.Context) error { return texts(second, "orders").Produce(tx, "", "") })
		})
		time.Sleep(time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		takesAtMost(t, 4*time.Second, func() {
			failsWith(t, second.Shutdown(ctx), "1 records", "transactions have not ended")
			failsWith(t, future.Wait(), "closed")
			failsWith(t, transaction.result(time.Second), "aborted", "closed")
		})
	})
}

func TestConnectPassesABrokerThatHangs(t *testing.T) {
	chaos.Run(t, chaos.Plan{Nodes: 3, Limit: time.Hour}, func(t *testing.T, c *chaos.Cluster) {
		c.Pause(1)
		defer c.Heal()
		client, err := sdk.Connect(context.Background(), strings.Join(c.Addrs(), ","), kgo.Dialer(c.DialContext), kgo.WithLogger(silent{}))
		succeeds(t, err)
		succeeds(t, client.Close())
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		takesAtMost(t, 3*time.Second, func() {
			_, err := sdk.Connect(ctx, c.Addrs()[0], kgo.Dialer(c.DialContext), kgo.WithLogger(silent{}))
			failsWith(t, err, "no broker answers")
		})
	})
}

func TestConnectRefusesOptions(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		for name, options := range map[string][]kgo.Opt{
			"ManualFlushing":            {kgo.ManualFlushing()},
			"ConsumeTopics":             {kgo.ConsumeTopics("orders")},
			"ConsumerGroup":             {kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders")},
			"ConsumePartitions":         {kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": {0: kgo.NewOffset()}})},
			"KeepControlRecords":        {kgo.KeepControlRecords()},
			"DefaultProduceTopicAlways": {kgo.DefaultProduceTopic("all"), kgo.DefaultProduceTopicAlways()},
			"InflightPerBroker":         {kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(5)},
			"linger.ms":                 {kgo.ProducerLinger(time.Minute), tenSeconds},
		} {
			_, err := sdk.Connect(t.Context(), c.Addrs()[0], append(options, kgo.Dialer(c.DialContext))...)
			failsWith(t, err, name)
		}
		client := connect(t, c, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()))
		succeeds(t, texts(client, "orders").Produce(t.Context(), "", "works"))
		failsWith(t, client.Transact(t.Context(), func(context.Context) error { return nil }), "acks=all")
	})
}

func TestEnsure(t *testing.T) {
	chaos.Run(t, chaos.Plan{Nodes: 3, Limit: time.Hour}, func(t *testing.T, c *chaos.Cluster) {
		spec := sdk.TopicSpec{Partitions: 6, Replicas: 3,
			Settings: map[string]string{"cleanup.policy": "delete, compact", "min.cleanable.dirty.ratio": "0.20"}}
		var copies []*task
		for range 4 {
			prices := texts(connect(t, c), "prices")
			copies = append(copies, background(t, func(ctx context.Context) error { return prices.Ensure(ctx, spec) }))
		}
		for _, program := range copies {
			succeeds(t, program.result(time.Minute))
		}
		client := connect(t, c)
		spec = sdk.TopicSpec{Partitions: 2, Replicas: 1, Settings: map[string]string{"retention.ms": "5"}}
		err := texts(client, "prices").Ensure(t.Context(), spec)
		failsWith(t, err, "6 partitions instead of 2", "3 replicas instead of 1", `instead of "5"`)
		if !errors.Is(err, sdk.ErrTopicDiffers) {
			t.Errorf("the error is %v", err)
		}
		spec = sdk.TopicSpec{Settings: map[string]string{"retention": "5"}}
		failsWith(t, texts(client, "other").Ensure(t.Context(), spec), "other", "retention")
		failsWith(t, texts(client, "a topic").Ensure(t.Context(), sdk.TopicSpec{}), "letters")
	})
}

// TestTransactionIsAllOrNothing spoils transactions in ways that their function ignores.
func TestTransactionIsAllOrNothing(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("debits", 1)
		c.CreateTopic("compacted", 1, "cleanup.policy=compact")
		client, other := connect(t, c, kgo.MaxBufferedBytes(4<<20)), connect(t, c)
		debits, shares := texts(client, "debits"), sdk.NewTopic(client, "shares", sdk.JSON[float64]())
		for want, spoil := range map[string]func(context.Context){
			"cannot encode": func(tx context.Context) {
				shares.ProduceAsync(tx, "", math.NaN())
			},
			"compacted: ":      func(tx context.Context) { texts(client, "compacted").ProduceAsync(tx, "", "no key") },
			"max.request.size": func(tx context.Context) { debits.ProduceAsync(tx, "", strings.Repeat("x", 1_010_000)) },
			"buffer.memory":    func(tx context.Context) { debits.ProduceAsync(tx, "", strings.Repeat("x", 5<<20)) },
			"another Client":   func(tx context.Context) { texts(other, "debits").ProduceAsync(tx, "", "elsewhere").Wait() },
			"nested": func(tx context.Context) {
				client.Transact(tx, func(context.Context) error { return errors.New("nested") })
			},
			"panicked": func(tx context.Context) {
				defer func() { recover() }()
				client.Transact(tx, func(context.Context) error { panic("planted") })
			},
		} {
			failsWith(t, client.Transact(t.Context(), func(tx context.Context) error {
				succeeds(t, debits.Produce(tx, "", want))
				spoil(tx)
				return nil
			}), "aborted", want)
		}
		takesAtMost(t, 5*time.Second, func() { // no transaction is left open
			succeeds(t, client.Transact(t.Context(), func(tx context.Context) error { return debits.Produce(tx, "", "good") }))
			topicHas(t, c, "debits", "good")
		})
		succeeds(t, client.Close())
	})
}

func TestLongTransactions(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 1)
		client := connect(t, c, kgo.MaxBufferedRecords(3))
		write := func(pause time.Duration, values ...string) error {
			return client.Transact(t.Context(), func(tx context.Context) error {
				for _, value := range values {
					texts(client, "orders").ProduceAsync(tx, "", value)
				}
				time.Sleep(pause)
				return nil
			})
		}
		succeeds(t, write(5*time.Minute, "slow"))
		failsWith(t, write(time.Minute, "large", "and", "too", "slow"), "aborted", "transaction.timeout.ms")
		succeeds(t, write(0, "a", "b", "c"))
		succeeds(t, write(0, "d", "e", "f", "g"))
		topicHas(t, c, "orders", "slow", "a", "b", "c", "d", "e", "f", "g")
	})
}

// atCommit calls a function when the request of a commit has been sent.
type atCommit chan func()

func (h atCommit) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	const endTxn = 26
	if key == endTxn && len(h) > 0 {
		(<-h)()
	}
}

// TestOutageDuringACommit checks that Transact finds out the result of a commit without an answer.
func TestOutageDuringACommit(t *testing.T) {
	for name, options := range map[string][]kgo.Opt{"own IDs": nil, "chosen ID": {kgo.TransactionalID("bank")}} {
		t.Run(name, func(t *testing.T) {
			oneNode(t, func(t *testing.T, c *chaos.Cluster) {
				c.CreateTopic("orders", 1)
				hook := make(atCommit, 1)
				client := connect(t, c, append(options, kgo.WithHooks(hook))...)
				var want []string
				commit := func(fault func(int), delay, outage time.Duration) error {
					want = append(want, strconv.Itoa(len(want)))
					sent := make(chan struct{})
					hook <- func() { close(sent) }
					transaction := background(t, func(ctx context.Context) error {
						return client.Transact(ctx, func(tx context.Context) error { return texts(client, "orders").Produce(tx, "", want[len(want)-1]) })
					})
					<-sent
					time.Sleep(delay)
					fault(1)
					time.Sleep(outage)
					c.Heal()
					return transaction.result(2 * time.Minute)
				}
				for _, delay := range []time.Duration{0, 500 * time.Microsecond, 2 * time.Millisecond} {
					succeeds(t, commit(c.Kill, delay, 5*time.Second))
					succeeds(t, commit(c.Kill, delay, time.Minute))
					succeeds(t, commit(c.Pause, delay, time.Minute))
				}
				topicHas(t, c, "orders", want...)
				if err := commit(c.Kill, 0, 3*time.Minute); !errors.Is(err, sdk.ErrOutcomeUnknown) || strings.Contains(err.Error(), "aborted") {
					t.Errorf("after a long outage the error is %v", err)
				}
				succeeds(t, commit(func(int) {}, 0, 0))
			})
		})
	}
}

func TestChosenTransactionalID(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 1)
		write := func(client *sdk.Client, value string) error {
			return client.Transact(t.Context(), func(tx context.Context) error { return texts(client, "orders").Produce(tx, "", value) })
		}
		first, second := connect(t, c, kgo.TransactionalID("bank")), connect(t, c, kgo.TransactionalID("bank"))
		succeeds(t, write(first, "first"))
		succeeds(t, write(second, "second"))
		for range 2 {
			if err := write(first, "zombie"); !errors.Is(err, sdk.ErrFenced) {
				t.Errorf("the predecessor's error is %v", err)
			}
		}
		succeeds(t, write(second, "again"))
		succeeds(t, texts(second, "orders").Produce(t.Context(), "", "plain"))
		topicHas(t, c, "orders", "first", "second", "again", "plain")
		listed, err := kadm.NewClient(c.NewClient()).ListTransactions(t.Context(), nil, nil)
		if ids := listed.TransactionalIDs(); err != nil || !slices.Equal(ids, []string{"bank"}) {
			t.Errorf("the IDs are %q, %v", ids, err)
		}
	})
}

// TestTransactWhileTheBrokerIsDown also checks that no request is repeated without a pause, which
// would stop the virtual clock.
func TestTransactWhileTheBrokerIsDown(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 1)
		client := connect(t, c)
		write := func(ctx context.Context, value string) error {
			return client.Transact(ctx, func(tx context.Context) error { return texts(client, "orders").Produce(tx, "", value) })
		}
		succeeds(t, write(t.Context(), "before"))
		c.Kill(1)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		takesAtMost(t, 6*time.Second, func() { failsWith(t, write(ctx, "impatient"), "aborted", "deadline") })
		takesAtMost(t, 121*time.Second, func() { failsWith(t, write(t.Context(), "too long"), "aborted", "delivery.timeout.ms") })
		patient := background(t, func(ctx context.Context) error { return write(ctx, "patient") })
		time.Sleep(90 * time.Second)
		c.Heal()
		succeeds(t, patient.result(time.Minute))
		topicHas(t, c, "orders", "before", "patient")
	})
}

// TestProducersUnderFaults checks that each result is true: an acknowledged record is there once
// and in order, and one that is reported as not written is not there.
func TestProducersUnderFaults(t *testing.T) {
	chaos.Run(t, chaos.Plan{Nodes: 3, Seeds: 3, Faults: 4, Limit: time.Hour}, func(t *testing.T, c *chaos.Cluster) {
		client := connect(t, c, kgo.RecordDeliveryTimeout(2*time.Second))
		results := map[string][]error{}
		for _, name := range []string{"plain", "transactional"} {
			c.CreateTopic(name, 1)
		}
		for i := range 100 {
			value := strconv.Itoa(i)
			future := texts(client, "plain").ProduceAsync(t.Context(), "", value)
			results["transactional"] = append(results["transactional"], client.Transact(t.Context(), func(tx context.Context) error {
				return texts(client, "transactional").Produce(tx, "", value)
			}))
			results["plain"] = append(results["plain"], future.Wait())
			time.Sleep(300 * time.Millisecond)
		}
		c.Heal()
		succeeds(t, client.Close())
		time.Sleep(time.Minute) // until an open transaction has timed out
		for name, errs := range results {
			got := embed.Values(c.ReadAll(name))
			var want []string
			for i, err := range errs {
				if value := strconv.Itoa(i); err == nil || errors.Is(err, sdk.ErrOutcomeUnknown) && slices.Contains(got, value) {
					want = append(want, value)
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s has %q, want %q", name, got, want)
			}
		}
	})
}

func TestProducerWorksOnceItHasTheRights(t *testing.T) {
	settings := map[string]string{"authorizer.class.name": "acl", "allow.everyone.if.no.acl.found": "true"}
	chaos.Run(t, chaos.Plan{Nodes: 1, Settings: settings}, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 1)
		admin := kadm.NewClient(c.NewClient())
		denied := kadm.NewACLs().Deny("User:ANONYMOUS").DenyHosts("*").Clusters().Topics("*").
			Operations(kadm.OpWrite, kadm.OpIdempotentWrite).ResourcePatternType(kadm.ACLPatternLiteral)
		allowed := kadm.NewACLs().Allow("User:ANONYMOUS").Clusters().Topics("*").
			Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternLiteral)
		for _, rules := range []*kadm.ACLBuilder{allowed, denied} {
			_, err := admin.CreateACLs(t.Context(), rules)
			succeeds(t, err)
		}
		client := connect(t, c)
		orders := texts(client, "orders")
		transact := func(value string) error {
			return client.Transact(t.Context(), func(tx context.Context) error { return orders.Produce(tx, "", value) })
		}
		takesAtMost(t, 10*time.Second, func() {
			failsWith(t, orders.Produce(t.Context(), "", "refused"), "not written", "ACL")
			failsWith(t, transact("refused"), "aborted", "orders", "ACL")
		})
		_, err := admin.DeleteACLs(t.Context(), denied)
		succeeds(t, err)
		succeeds(t, orders.Produce(t.Context(), "", "plain"))
		succeeds(t, transact("transactional"))
		topicHas(t, c, "orders", "plain", "transactional")
	})
}
