//go:build integration

package upgrade

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

const (
	// waitMax is how long a record may take from the first attempt to send it, until it is
	// acknowledged and until it is read.
	waitMax = 2 * time.Second
	// sendPause is the time between two records of a producer.
	sendPause = 5 * time.Millisecond
	// attemptTimeout is how long a NATS client waits for a response before it asks again.
	attemptTimeout = 250 * time.Millisecond
)

// flow is a producer of numbered records and their consumer.
type flow struct {
	name, topic   string
	stopProducing func()
	// isUntimed is set if waitMax is not promised to these clients.
	isUntimed bool

	mu sync.Mutex
	// sentAt has the time of the first attempt of each record.
	sentAt       []time.Time
	acknowledged int
	read         map[int]bool
	// slowestAck and slowestRead are the longest waits since await was called last.
	slowestAck, slowestRead time.Duration
}

// startFlow sends each record until it is acknowledged, and calls receive again and again.
func startFlow(t *testing.T, name, topic string, send func(context.Context, string) error, receive func(context.Context, *flow)) *flow {
	f := &flow{name: name, topic: topic, read: map[int]bool{}}
	var running sync.WaitGroup
	producing, cancel := context.WithCancel(t.Context())
	f.stopProducing = cancel
	running.Go(func() {
		for n := 0; producing.Err() == nil; n++ {
			began := time.Now()
			f.update(func() { f.sentAt = append(f.sentAt, began) })
			for send(t.Context(), strconv.Itoa(n)) != nil && t.Context().Err() == nil {
				time.Sleep(sendPause)
			}
			f.update(func() {
				f.acknowledged++
				f.slowestAck = max(f.slowestAck, time.Since(began))
			})
			time.Sleep(sendPause)
		}
	})
	running.Go(func() {
		for t.Context().Err() == nil {
			receive(t.Context(), f)
		}
	})
	t.Cleanup(running.Wait)
	return f
}

func (f *flow) update(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

func (f *flow) received(value []byte) {
	n, _ := strconv.Atoi(string(value))
	f.update(func() {
		if !f.read[n] {
			f.read[n] = true
			f.slowestRead = max(f.slowestRead, time.Since(f.sentAt[n]))
		}
	})
}

// await waits until more records are acknowledged and all up to them are read. It returns the
// longest wait since its last call.
func (f *flow) await(t *testing.T, step string) (slowest time.Duration) {
	t.Helper()
	var end, next int
	more := 50
	if f.isUntimed { // it has run while the timed flows were awaited
		more = 2
	}
	f.update(func() { end = f.acknowledged + more })
	wait.Until(t, patience, f.name+" records are read "+step, func() bool {
		f.update(func() {
			for f.read[next] {
				next++
			}
		})
		return next >= end
	})
	f.update(func() {
		t.Logf("%s, %s: %d records, acknowledged within %v, read within %v", step, f.name, next,
			f.slowestAck.Round(time.Millisecond), f.slowestRead.Round(time.Millisecond))
		slowest = max(f.slowestAck, f.slowestRead)
		f.slowestAck = 0
		f.slowestRead = 0
	})
	return slowest
}

// load is the clients of a cluster.
type load struct {
	c     *cluster
	flows []*flow
	// natsConns have no other way than updateNATSServers to learn of a new node.
	natsConns []*nats.Conn
	// lastChecks run after the producers have stopped.
	lastChecks []func()
}

// startLoad starts an idempotent Kafka producer and a consumer group. In a secured cluster it adds
// a NATS publisher and a durable consumer, and all of them log in as a user with rules.
func startLoad(c *cluster) *load {
	c.succeeds(1, "topic create events --partitions 3")
	if c.secured {
		c.succeeds(1, "user add anna")
		c.succeeds(1, "acl allow anna all topic *")
		c.succeeds(1, "acl allow anna read group *")
	}
	l := &load{c: c}
	l.startKafka()
	if c.secured {
		l.startNATS()
	}
	l.await("at the start")
	return l
}

func (l *load) startKafka() {
	consumer := l.c.client("anna", kgo.ConsumerGroup("readers"), kgo.ConsumeTopics("events"), kgo.AutoCommitInterval(200*time.Millisecond),
		kgo.FetchMaxWait(500*time.Millisecond))
	l.flows = append(l.flows, startFlow(l.c.t, "Kafka", "events", l.c.sendTo("events"), receiveFrom(consumer)))
}

// sendTo returns the producer of a flow.
func (c *cluster) sendTo(topic string) func(context.Context, string) error {
	producer := c.client("anna", kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(0))
	return func(ctx context.Context, value string) error {
		return producer.ProduceSync(ctx, kgo.KeyStringRecord(value, value)).FirstErr()
	}
}

// receiveFrom returns the consumer of a flow.
func receiveFrom(consumer *kgo.Client) func(context.Context, *flow) {
	return func(ctx context.Context, f *flow) {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { f.received(r.Value) })
	}
}

func (l *load) natsAddresses() (all []string) {
	for _, b := range l.c.Nodes {
		all = append(all, b.NATS)
	}
	return all
}

// updateNATSServers gives the NATS clients the addresses of all nodes.
func (l *load) updateNATSServers() {
	for _, conn := range l.natsConns {
		must(l.c.t, conn.SetServerPool(l.natsAddresses()))
	}
}

func (l *load) connectNATS(user string) jetstream.JetStream {
	conn, err := nats.Connect(strings.Join(l.natsAddresses(), ","), nats.UserInfo(user, password), nats.MaxReconnects(-1),
		nats.ReconnectWait(50*time.Millisecond))
	must(l.c.t, err)
	l.c.t.Cleanup(conn.Close)
	l.natsConns = append(l.natsConns, conn)
	js, err := jetstream.New(conn)
	must(l.c.t, err)
	return js
}

func (l *load) startNATS() {
	t := l.c.t
	_, err := l.connectNATS("admin").CreateStream(t.Context(), jetstream.StreamConfig{Name: "orders", Subjects: []string{"orders.>"}, Replicas: 3})
	must(t, err)
	js := l.connectNATS("anna")
	consumer, err := js.CreateConsumer(t.Context(), "orders", jetstream.ConsumerConfig{Durable: "workers", AckWait: 2 * attemptTimeout})
	must(t, err)
	send := func(ctx context.Context, value string) error {
		ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
		defer cancel()
		_, err := js.Publish(ctx, "orders.new", []byte(value), jetstream.WithMsgID(value))
		return err
	}
	receive := func(ctx context.Context, f *flow) {
		ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
		defer cancel()
		batch, err := consumer.Fetch(100, jetstream.FetchContext(ctx))
		if err != nil {
			time.Sleep(sendPause)
			return
		}
		for m := range batch.Messages() {
			f.received(m.Data())
			m.Ack()
		}
	}
	l.flows = append(l.flows, startFlow(t, "NATS", "orders", send, receive))
}

// await fails if the clients do not go on. It sets no limit for single records.
func (l *load) await(step string) {
	l.c.t.Helper()
	for _, f := range l.flows {
		f.await(l.c.t, step)
	}
}

// check fails if the clients do not go on, or have waited too long since the last check.
func (l *load) check(step string) {
	l.c.t.Helper()
	for _, f := range l.flows {
		if slowest := f.await(l.c.t, step); !f.isUntimed {
			long.Within(l.c.t, step+": the wait of a "+f.name+" client", slowest, waitMax)
		}
	}
}

// finish stops the producers, and checks that the topics have each acknowledged record once.
func (l *load) finish() {
	t := l.c.t
	t.Helper()
	for _, f := range l.flows {
		f.stopProducing()
		var acknowledged int
		f.update(func() { acknowledged = f.acknowledged })
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		reader := l.c.client("anna", kgo.ConsumeTopics(f.topic))
		stored := map[int]bool{}
		for len(stored) < acknowledged && ctx.Err() == nil {
			reader.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
				n, _ := strconv.Atoi(string(r.Value))
				if stored[n] {
					t.Errorf("%s record %d is stored twice", f.name, n)
				}
				if n < acknowledged {
					stored[n] = true
				}
			})
		}
		cancel()
		if len(stored) < acknowledged {
			t.Errorf("%d of %d acknowledged %s records are stored", len(stored), acknowledged, f.name)
		}
	}
	for _, check := range l.lastChecks {
		check()
	}
	l.c.checkLogs()
}
