//go:build integration

package memory_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/wait"
)

const smallestMiB = 256

// growth is a load whose state would grow with a count, if no share limited it.
type growth struct {
	name string
	// count is the smaller load.
	count int
	// fill creates the state, and check uses it. check runs again after a restart.
	fill, check func(n *node, count int)
}

// The peak still grows with the load, because garbage may double the heap until it reaches
// memory.limit.bytes, which is half of the container. It must end near that limit.
func TestTenTimesTheLoadEndsAtTheMemoryLimit(t *testing.T) {
	const peakMax = smallestMiB / 2 * 6 / 5
	for _, g := range []growth{
		{"ids", 300_000, fillIDs, checkIDs},
		{"subjects", 300_000, fillSubjects, checkSubjects},
		{"keys", 700_000, fillKeys, checkKeys},
		{"backlog", 300_000, fillBacklog, checkBacklog},
	} {
		t.Run(g.name, func(t *testing.T) {
			once, tenTimes := g.peak(t, g.count), g.peak(t, 10*g.count)
			t.Logf("the peak is %d MiB, and %d MiB with ten times the load", once, tenTimes)
			if tenTimes > peakMax {
				t.Errorf("that is above %d MiB", peakMax)
			}
		})
	}
}

// peak returns the larger one of the peaks before and after a restart, in MiB.
func (g growth) peak(t *testing.T, count int) (peak int) {
	t.Run(strconv.Itoa(count), func(t *testing.T) {
		n := startNode(t, smallestMiB)
		g.fill(n, count)
		g.check(n, count)
		peak = n.checkPeak("running")
		n.restart()
		g.check(n, count)
		peak = max(peak, n.checkPeak("after a restart"))
	})
	return peak
}

func withID(i int) *nats.Msg {
	return &nats.Msg{Subject: "orders.new", Header: nats.Header{jetstream.MsgIDHeader: {fmt.Sprintf("%036d", i)}}}
}

func withSubject(i int) *nats.Msg {
	return &nats.Msg{Subject: fmt.Sprintf("orders.%036d", i), Data: []byte(strconv.Itoa(i))}
}

// publishRange publishes messages in order, and awaits the acknowledgement of the last.
func publishRange(n *node, js jetstream.JetStream, from, to int, message func(int) *nats.Msg) error {
	for i := from; i < to-1; i++ {
		must(n.t, js.Conn().PublishMsg(message(i)))
	}
	ctx, cancel := context.WithTimeout(n.t.Context(), patience)
	defer cancel()
	_, err := js.PublishMsg(ctx, message(to-1))
	return err
}

func fillStream(n *node, count int, message func(int) *nats.Msg) {
	const step = 5000
	n.createStream("orders", time.Hour)
	js := n.connectNATS()
	for i := 0; i < count; i += step {
		if err := publishRange(n, js, i, min(i+step, count), message); err != nil {
			n.t.Fatalf("after %d messages: %v", i, err)
		}
	}
}

func fillIDs(n *node, count int)      { fillStream(n, count, withID) }
func fillSubjects(n *node, count int) { fillStream(n, count, withSubject) }

// samples returns 200 numbers below count, with the first and the last.
func samples(count int) (all []int) {
	for i := range 200 {
		all = append(all, i*(count-1)/199)
	}
	return all
}

func checkIDs(n *node, count int) {
	js := n.connectNATS()
	if stored := n.openStream(js, "orders").CachedInfo().State.Msgs; stored != uint64(count) {
		n.t.Errorf("the stream has %d of %d messages", stored, count)
	}
	checkDuplicates(n, js, count)
}

func checkDuplicates(n *node, js jetstream.JetStream, count int) {
	for _, i := range samples(count) {
		ack, err := js.PublishMsg(n.t.Context(), withID(i))
		if err != nil || !ack.Duplicate || ack.Sequence != uint64(i+1) {
			n.t.Fatalf("message %d is sent again, and gets %+v, %v", i+1, ack, err)
		}
	}
}

func checkSubjects(n *node, count int) {
	stream := n.openStream(n.connectNATS(), "orders")
	if subjects := stream.CachedInfo().State.NumSubjects; subjects != uint64(count) {
		n.t.Errorf("the stream has %d of %d subjects", subjects, count)
	}
	for _, i := range samples(count) {
		m, err := stream.GetLastMsgForSubject(n.t.Context(), withSubject(i).Subject)
		if err != nil || string(m.Data) != strconv.Itoa(i) {
			n.t.Fatalf("subject %d has %+v, %v", i, m, err)
		}
	}
}

func produceAll(n *node, count int, record func(int) *kgo.Record) {
	client := n.NewClient(n.t, kgo.MaxBufferedRecords(100_000), kgo.RecordDeliveryTimeout(patience))
	defer client.Close()
	var failed atomic.Int64
	note := func(_ *kgo.Record, err error) {
		if err != nil && failed.Add(1) == 1 {
			n.t.Error(err)
		}
	}
	for i := 0; i < count && failed.Load() == 0; i++ {
		client.Produce(n.t.Context(), record(i), note)
	}
	must(n.t, client.Flush(n.t.Context()))
}

// staleKeys are written twice: at the start of the log, and after -memory.keys records.
const staleKeys = 1000

// fillKeys writes all keys before compaction is switched on, so that it meets them at once.
func fillKeys(n *node, count int) {
	n.CreateTopic(n.t, "users", 1, map[string]string{"segment.bytes": "4194304", "min.cleanable.dirty.ratio": "0"})
	again := min(count, *compactedKeys)
	produceAll(n, count+staleKeys, func(i int) *kgo.Record {
		switch {
		case i >= again+staleKeys:
			i -= staleKeys
		case i >= again:
			i -= again
		}
		return &kgo.Record{Topic: "users", Key: strconv.AppendInt(nil, int64(i), 10), Value: []byte("x")}
	})
	n.command("config", "set", "topic", "users", "segment.ms=1", "cleanup.policy=compact")
	produceAll(n, 1, func(int) *kgo.Record { return &kgo.Record{Topic: "users", Key: []byte("closes the segment")} })
}

// checkKeys waits until compaction has removed the stale keys, and then counts the keys.
func checkKeys(n *node, count int) {
	wait.NoError(n.t, 4*patience, func() error {
		time.Sleep(200 * time.Millisecond)
		client := n.NewClient(n.t, kgo.ConsumeTopics("users"), kgo.FetchMaxPartitionBytes(1))
		defer client.Close()
		if first := poll(n, client)[0].Offset; first != staleKeys {
			return fmt.Errorf("the log begins at %d", first)
		}
		return nil
	})
	client := n.NewClient(n.t, kgo.ConsumeTopics("users"))
	defer client.Close()
	for next := int64(staleKeys); next < int64(count+staleKeys); {
		for _, r := range poll(n, client) {
			if r.Offset != next {
				n.t.Fatalf("compaction has removed the only record of a key, at %d", next)
			}
			next++
		}
	}
}

// poll returns at least one record.
func poll(n *node, client *kgo.Client) []*kgo.Record {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.t.Context(), patience)
	defer cancel()
	var last error
	for {
		fetches := client.PollFetches(ctx)
		if fetches.NumRecords() > 0 {
			return fetches.Records()
		} else if ctx.Err() != nil {
			n.logMemory()
			n.t.Fatalf("no record of %v arrives; the last error is %v", client.GetConsumeTopics(), last)
		}
		last = cmp.Or(fetches.Err(), last)
	}
}

// fillBacklog writes jobs with keys of their own. Every second one is due in an hour.
func fillBacklog(n *node, count int) {
	n.createQueue("jobs", "share.key.order.enable=true")
	delay := []kgo.RecordHeader{{Key: "troupe-delay-ms", Value: []byte("3600000")}}
	produceAll(n, count, func(i int) *kgo.Record {
		return &kgo.Record{Topic: "jobs", Key: fmt.Appendf(nil, "customer-%d", i), Headers: delay[:i%2]}
	})
}

// checkBacklog finishes some jobs, and waits until the index has stopped growing.
func checkBacklog(n *node, _ int) {
	worker := n.NewClient(n.t, kgo.ShareGroup("jobs"), kgo.ConsumeTopics("jobs"),
		kgo.FetchMaxWait(100*time.Millisecond))
	defer worker.Close()
	for done := 0; done < 10_000; {
		for _, r := range poll(n, worker) {
			if len(r.Headers) > 0 {
				n.t.Fatalf("the job %s is delivered before its time", r.Key)
			}
			r.Ack(kgo.AckAccept)
			done++
		}
	}
	before := 0.0
	wait.Until(n.t, patience, "an index that grows no more", func() bool {
		time.Sleep(time.Second)
		last := before
		before = n.metric(`troupe_memory_share_bytes{share="queue_indexes"}`)
		return before > 0 && before <= last
	})
	n.t.Logf("the index has %.0f KiB", before/1024)
}

func TestManyConsumersOfManyPartitionsFit(t *testing.T) {
	const consumers, partitions = 300, 1000
	n := startNode(t, smallestMiB)
	n.CreateTopic(t, "wide", partitions, nil)
	producer := n.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RecordDeliveryTimeout(patience))
	var clients []*kgo.Client
	for range consumers {
		clients = append(clients, n.NewClient(t, kgo.ConsumeTopics("wide"), kgo.MetadataMinAge(5*time.Second)))
	}
	// The first record shows that all consumers fetch. So the second arrives while they wait.
	for _, partition := range []int32{0, partitions - 1} {
		must(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "wide", Partition: partition}).FirstErr())
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		var all sync.WaitGroup
		var served atomic.Int64
		for _, client := range clients {
			all.Go(func() {
				for ctx.Err() == nil {
					records := client.PollFetches(ctx).Records()
					if len(records) > 0 && records[0].Partition == partition {
						served.Add(1)
						return
					}
				}
			})
		}
		all.Wait()
		cancel()
		n.checkPeak(fmt.Sprintf("%d consumers have the record after %v", served.Load(), time.Since(began)))
		if served.Load() != consumers {
			t.FailNow()
		}
	}
}

// crowdIndexes fills all but a MiB of the streams' share. A stream alone holds millions of IDs.
func crowdIndexes(n *node, js jetstream.JetStream) {
	const share = `{share="stream_indexes"}`
	for i := range 600 {
		if i%10 == 0 {
			all := n.metrics()
			if all["troupe_memory_share_max_bytes"+share]-all["troupe_memory_share_bytes"+share] < 1<<20 {
				return
			}
		}
		name := fmt.Sprint("other-", i)
		_, err := js.CreateStream(n.t.Context(), jetstream.StreamConfig{Name: name, Subjects: []string{name + ".>"}})
		must(n.t, err)
		withLongSubject := func(k int) *nats.Msg { return nats.NewMsg(fmt.Sprintf("%s.%01000d", name, k)) }
		must(n.t, publishRange(n, js, 0, 30, withLongSubject))
	}
	n.t.Fatalf("the streams hold only %.0f bytes", n.metric("troupe_memory_share_bytes"+share))
}

func TestFullDuplicateWindowRefusesOnlyNewIDs(t *testing.T) {
	const step, countMax, tooManyRequests = 1000, 3_000_000, 10167
	n := startNode(t, smallestMiB, "memory.limit.bytes=67108864")
	n.createStream("orders", time.Hour)
	js := n.connectNATS()
	crowdIndexes(n, js)
	isRefusal := func(err error) bool {
		api, ok := errors.AsType[*jetstream.APIError](err)
		return ok && api.ErrorCode == tooManyRequests && api.Code == 429
	}
	var err error
	count := 0
	for ; err == nil && count < countMax; count += step {
		err = publishRange(n, js, count, count+step, withID)
	}
	if !isRefusal(err) {
		t.Fatalf("after %d IDs the error is %v", count, err)
	}
	t.Logf("the window is full at %d IDs", count)
	checkDuplicates(n, js, count-step)
	if ack, err := js.PublishMsg(t.Context(), withID(countMax)); !isRefusal(err) {
		t.Errorf("a new ID gets %+v, %v", ack, err)
	}
	_, err = js.Publish(t.Context(), "orders.plain", nil)
	must(t, err)
	n.checkPeak("running")
	n.restart()
	n.openStream(js, "orders")
	checkDuplicates(n, js, count-step)
	n.checkPeak("after a restart")
}
