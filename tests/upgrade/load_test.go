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
	// libraries are the clients of other languages.
	libraries []*library
	// lastChecks run after the producers have stopped.
	lastChecks []func()
}

// startLoad starts the clients of a secured cluster, which log in as a user with ACLs: a producer
// and a consumer group for each Kafka library, and a NATS publisher with a durable consumer. It
// also adds a queue and a mirror.
func startLoad(c *cluster) *load {
	c.succeeds(1, "topic create events --partitions 3")
	c.succeeds(1, "user add anna")
	c.succeeds(1, "acl allow anna all topic *")
	c.succeeds(1, "acl allow anna read group *")
	l := &load{c: c, libraries: startLibraries(c)}
	l.startKafka()
	l.startNATS()
	l.startQueue()
	l.startMirror()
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

func (c *cluster) connectNATS(user string) jetstream.JetStream {
	var addresses []string
	for _, b := range c.Nodes {
		addresses = append(addresses, b.NATS)
	}
	conn, err := nats.Connect(strings.Join(addresses, ","), nats.UserInfo(user, password), nats.MaxReconnects(-1),
		nats.ReconnectWait(50*time.Millisecond))
	must(c.t, err)
	c.t.Cleanup(conn.Close)
	js, err := jetstream.New(conn)
	must(c.t, err)
	return js
}

func (l *load) startNATS() {
	t := l.c.t
	_, err := l.c.connectNATS("admin").CreateStream(t.Context(),
		jetstream.StreamConfig{Name: "orders", Subjects: []string{"orders.>"}, Replicas: 3})
	must(t, err)
	js := l.c.connectNATS("anna")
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

// startQueue adds a share group that rests with a released and an accepted job. tests/kinds has a
// queue under load.
func (l *load) startQueue() {
	c := l.c
	c.succeeds(1, "topic create tasks --partitions 1")
	c.produce("tasks", "released", "accepted", "ready")
	c.succeeds(1, "config set group resting share.retry.backoff.ms=3600000")
	c.succeeds(1, "queue reset resting --topic tasks --to start")
	c.succeeds(1, "consume tasks --queue resting --count 1 --ack release")
	c.succeeds(1, "consume tasks --queue resting --count 1")
	l.lastChecks = append(l.lastChecks, func() {
		c.awaitOutput("queue peek resting", `tasks +0 +0 +delayed +\S+ +1 .*\ntasks +0 +2 +ready `)
	})
}

// startMirror adds a producer at a node of the last release, and a consumer of the cluster's copy.
// The copy is verified and promoted when the load finishes.
func (l *load) startMirror() {
	c, source := l.c, newCluster(l.c.t, false, lastRelease)
	source.succeeds(1, "topic create copied --partitions 3")
	c.succeeds(1, "mirror create east --from "+source.Node(1).Addr)
	c.awaitOutput("mirror status east", `copied +copying`)
	consumer := c.client("anna", kgo.ConsumeTopics("copied"), kgo.FetchMaxWait(500*time.Millisecond))
	f := startFlow(c.t, "mirror", "copied", source.sendTo("copied"), receiveFrom(consumer))
	f.isUntimed = true
	l.flows = append(l.flows, f)
	l.lastChecks = append(l.lastChecks, func() {
		c.awaitOutput("mirror verify east", " 0 not copied yet, 0 differences")
		c.succeeds(1, "mirror promote east --quiet-for 100ms --timeout 1m --yes")
		c.succeeds(1, "produce copied")
		source.checkLogs()
	})
}

// await fails if the clients do not go on. It sets no limit for single records.
func (l *load) await(step string) {
	l.c.t.Helper()
	for _, f := range l.flows {
		f.await(l.c.t, step)
	}
	l.awaitLibraries(step)
}

// check fails if the clients do not go on, or have waited too long since the last check.
func (l *load) check(step string) {
	l.c.t.Helper()
	for _, f := range l.flows {
		if slowest := f.await(l.c.t, step); !f.isUntimed {
			long.Within(l.c.t, step+": the wait of a "+f.name+" client", slowest, waitMax)
		}
	}
	l.awaitLibraries(step)
}

func (l *load) awaitLibraries(step string) {
	l.c.t.Helper()
	for _, lib := range l.libraries {
		lib.await(step)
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
	for _, lib := range l.libraries {
		lib.finish()
	}
	for _, check := range l.lastChecks {
		check()
	}
	l.c.checkLogs()
}
