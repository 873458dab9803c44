//go:build integration

package faults

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// orders is the NATS load on a cluster in racks. A publisher sends each number with a message id
// until it is acknowledged. A durable consumer has each of its acknowledgements confirmed.
type orders struct {
	t              *testing.T
	cluster        *broker.Cluster
	stopPublishing func()

	mu sync.Mutex
	// published is the count of numbers that were acknowledged. They begin at 0.
	published int
	// received has the numbers that the consumer got, and confirmed those whose acknowledgement was
	// confirmed.
	received, confirmed map[int]bool
}

// natsTimeout is how long a NATS client waits for a response before it asks again.
const natsTimeout = time.Second

func startOrders(t *testing.T, c *broker.Cluster) *orders {
	t.Helper()
	o := &orders{t: t, cluster: c, received: map[int]bool{}, confirmed: map[int]bool{}}
	js := o.connect()
	var consumer jetstream.Consumer
	wait.For(t, rackPatience, "the stream is created", func() (err error) {
		_, err = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "orders", Subjects: []string{"orders.>"}, Replicas: 3, Duplicates: time.Hour})
		if err == nil {
			consumer, err = o.connect().CreateConsumer(t.Context(), "orders", jetstream.ConsumerConfig{Durable: "workers", AckWait: 2 * natsTimeout})
		}
		return err
	})
	var publisher, worker sync.WaitGroup
	publishing, stop := context.WithCancel(t.Context())
	o.stopPublishing = func() {
		stop()
		publisher.Wait()
	}
	publisher.Go(func() {
		for publishing.Err() == nil {
			o.publish(js)
			time.Sleep(racksPace)
		}
	})
	worker.Go(func() {
		for t.Context().Err() == nil {
			o.consume(consumer)
		}
	})
	t.Cleanup(o.stopPublishing)
	t.Cleanup(worker.Wait)
	return o
}

// connect returns a client that soon leaves a silent node.
func (o *orders) connect() jetstream.JetStream {
	o.t.Helper()
	var addresses []string
	for _, b := range o.cluster.Nodes {
		addresses = append(addresses, b.NATS)
	}
	conn, err := nats.Connect(strings.Join(addresses, ","), nats.MaxReconnects(-1), nats.ReconnectWait(50*time.Millisecond),
		nats.Timeout(natsTimeout), nats.PingInterval(natsTimeout), nats.MaxPingsOutstanding(2))
	if err != nil {
		o.t.Fatal(err)
	}
	o.t.Cleanup(conn.Close)
	js, err := jetstream.New(conn)
	if err != nil {
		o.t.Fatal(err)
	}
	return js
}

func (o *orders) update(do func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	do()
}

// publish makes one attempt with the first number that is not acknowledged. No number may be stored
// twice or lost, so n must get the sequence n+1.
func (o *orders) publish(js jetstream.JetStream) {
	ctx, cancel := context.WithTimeout(o.t.Context(), natsTimeout)
	defer cancel()
	value := strconv.Itoa(o.published)
	ack, err := js.Publish(ctx, "orders.new", []byte(value), jetstream.WithMsgID(value))
	if err != nil {
		return
	}
	o.update(func() { o.published++ })
	if ack.Sequence != uint64(o.published) {
		o.t.Errorf("order %s was acknowledged with the sequence %d", value, ack.Sequence)
	}
}

// consume pulls one batch. It may not have a message that was confirmed before the pull.
func (o *orders) consume(consumer jetstream.Consumer) {
	confirmedBefore := maps.Clone(o.confirmed)
	batch, err := consumer.Fetch(20, jetstream.FetchMaxWait(natsTimeout))
	if err != nil {
		time.Sleep(racksPace)
		return
	}
	for m := range batch.Messages() {
		n, _ := strconv.Atoi(string(m.Data()))
		if confirmedBefore[n] {
			o.t.Errorf("order %d is delivered again after its acknowledgement was confirmed", n)
		}
		ctx, cancel := context.WithTimeout(o.t.Context(), natsTimeout)
		err := m.DoubleAck(ctx)
		cancel()
		o.update(func() {
			o.received[n] = true
			o.confirmed[n] = o.confirmed[n] || err == nil
		})
		if err != nil {
			return // the rest is delivered again
		}
	}
}

// progress returns a check that succeeds when the consumer has all orders up to one that is
// published after this call, and has had that one confirmed.
func (o *orders) progress() func() error {
	var want int
	o.update(func() { want = o.published + 5 })
	return func() (err error) {
		o.update(func() {
			err = o.checkReceived(want)
			for n := want; n <= o.published; n++ {
				if o.confirmed[n] {
					return
				}
			}
			err = fmt.Errorf("%d orders are published, and none from %d on is confirmed", o.published, want)
		})
		return err
	}
}

// checkReceived returns an error if the consumer lacks a number below end. The caller holds mu.
func (o *orders) checkReceived(end int) error {
	for n := range end {
		if !o.received[n] {
			return fmt.Errorf("%d orders are published, and the consumer has not got order %d", o.published, n)
		}
	}
	return nil
}

// verify ends the load. The consumer must get every order, and the stream must have each one once.
func (o *orders) verify() {
	o.t.Helper()
	o.stopPublishing()
	wait.For(o.t, rackPatience, "at the end", func() (err error) {
		o.update(func() { err = o.checkReceived(o.published) })
		return err
	})
	stored := o.cluster.ReadAll(o.t, "orders", 1)
	for i, r := range stored {
		if string(r.Value) != strconv.Itoa(i) {
			o.t.Fatalf("the stream has order %s in the place of %d", r.Value, i)
		}
	}
	if len(stored) < o.published {
		o.t.Errorf("%d of %d acknowledged orders are stored", len(stored), o.published)
	}
	o.t.Logf("NATS: %d orders published and consumed", o.published)
}
