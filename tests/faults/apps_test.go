//go:build integration

package faults

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

const (
	// appPartitions gives each of three nodes a partition to lead.
	appPartitions = 3
	// appPace is the time between two records of a producer to a partition.
	appPace = 100 * time.Millisecond
	// java is the number of the Java producer, after franz and librdkafka.
	java = 2
)

// app is the producer and the consumer of one client library, with default timeouts and retries.
type app struct {
	name          string
	writes, reads timeline
	// flush ends the producer and waits until its records are answered.
	flush func()
	// checkRead returns an error while the consumer lacks one of the topic's records.
	checkRead func(records []*kgo.Record) error
}

// apps are clients of several libraries, side by side. The Kafka clients share one topic, so a
// consumer has new records as soon as any producer gets through.
type apps struct {
	*ledger
	t     *testing.T
	site  *site
	topic string
	all   []*app
	// streams is nil for Kafka.
	streams *natsApp
}

// startApps starts the clients, and waits until all are served. Java and librdkafka run only at
// length.
func startApps(t *testing.T, s *site, topic string, settings ...string) *apps {
	createTopic(t, s.Cluster, topic, appPartitions, settings...)
	a := &apps{ledger: newLedger(), t: t, site: s, topic: topic}
	if isAtLength() {
		a.startJava("Java", java)
		a.startLibrdkafka("librdkafka", librdkafka)
	}
	a.startFranz()
	if !s.isKafka {
		a.streams = startNATSApp(t, s, a.add("nats.go", len(s.Nodes)*len(s.Nodes)))
	}
	a.awaitServed("before the fault", time.Now())
	return a
}

func (a *apps) add(name string, lanes int) *app {
	c := &app{name: name}
	c.writes.lanes = make([][]event, lanes)
	c.reads.lanes = make([][]event, lanes)
	a.all = append(a.all, c)
	return c
}

// addKafkaApp returns a new app, and the function that notes a record that its consumer got.
func (a *apps) addKafkaApp(name string) (c *app, received func(position)) {
	c = a.add(name, appPartitions)
	var seen sync.Map
	c.checkRead = func(records []*kgo.Record) error {
		for _, r := range records {
			if _, ok := seen.Load(position{r.Partition, r.Offset}); !ok {
				return fmt.Errorf("offset %d of partition %d has not arrived", r.Offset, r.Partition)
			}
		}
		return nil
	}
	return c, func(at position) {
		if _, again := seen.LoadOrStore(at, true); !again {
			c.reads.add(int(at.partition), 0)
		}
	}
}

// repeat calls do at a steady pace, until stop is called or the test ends.
func repeat(t *testing.T, pace time.Duration, do func(number uint64)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		tick := time.Tick(pace)
		for number := uint64(0); ctx.Err() == nil; number++ {
			do(number)
			select {
			case <-tick:
			case <-ctx.Done():
			}
		}
	})
	t.Cleanup(running.Wait)
	return func() {
		cancel()
		running.Wait()
	}
}

// defaultClient returns a client with franz-go's default timeouts. It ends with the test.
func defaultClient(t *testing.T, c *broker.Cluster, opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(c.Addrs()...), kgo.WithContext(t.Context()))...)
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

func (a *apps) startFranz() {
	c, received := a.addKafkaApp("franz-go")
	consumer := defaultClient(a.t, a.site.Cluster, kgo.ConsumerGroup(a.topic+"-franz"), kgo.ConsumeTopics(a.topic))
	go func() {
		for ctx := a.t.Context(); ctx.Err() == nil; {
			consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { received(position{r.Partition, r.Offset}) })
		}
	}()
	producer := defaultClient(a.t, a.site.Cluster, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	stop := repeat(a.t, appPace, func(number uint64) {
		for p := range appPartitions {
			i, sent := id{stream{franz, uint32(p)}, number}, time.Now()
			record := &kgo.Record{Topic: a.topic, Partition: int32(p), Value: i.value()}
			producer.Produce(a.t.Context(), record, func(r *kgo.Record, err error) {
				a.answered(i, r.Offset, err)
				if err == nil {
					c.writes.add(p, time.Since(sent))
				}
			})
		}
	})
	c.flush = func() {
		stop()
		ctx, done := context.WithTimeout(a.t.Context(), time.Minute)
		defer done()
		must(a.t, producer.Flush(ctx))
	}
}

func (a *apps) startJava(name string, producer uint32, settings ...string) {
	classpath, err := os.ReadFile(filepath.Join(broker.KafkaTools(a.t), "..", "classpath"))
	must(a.t, err)
	jars := regexp.MustCompile(`[^:]*/(kafka-clients|slf4j-api|snappy-java)-[\d.]*jar`).FindAll(classpath, -1)
	a.startProcess(name, producer, settings, "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
		"-cp", string(bytes.Join(jars, []byte(":"))), "App.java")
	// On a busy machine the JVM takes minutes to start, and longer beside the other clients.
	wait.For(a.t, 5*time.Minute, "the start of Java", func() error { return a.checkServed(time.Time{}) })
}

func (a *apps) startLibrdkafka(name string, producer uint32, settings ...string) {
	python := pythonWithLibrdkafka()
	broker.Need(a.t, python == "", "install confluent-kafka, and name its Python in TROUPE_PYTHON")
	a.startProcess(name, producer, settings, python, "app.py")
}

// startProcess runs App.java or app.py. The latter describes their arguments and output.
func (a *apps) startProcess(name string, producer uint32, settings []string, program string, args ...string) {
	c, received := a.addKafkaApp(name)
	command := exec.CommandContext(a.t.Context(), program, append(args, strings.Join(a.site.Addrs(), ","), a.topic,
		fmt.Sprint(appPartitions), fmt.Sprint(producer), fmt.Sprint(appPace.Milliseconds()))...)
	command.Args = append(command.Args, settings...)
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var log bytes.Buffer
	command.Stderr = &log
	in, err := command.StdinPipe()
	must(a.t, err)
	out, err := command.StdoutPipe()
	must(a.t, err)
	must(a.t, command.Start())
	a.t.Cleanup(func() {
		command.Wait()
		if a.t.Failed() {
			a.t.Logf("the log of %s:\n%s", name, log.Bytes()[max(0, log.Len()-2000):])
		}
	})
	var flushed atomic.Bool
	go func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			var kind string
			var at position
			var number uint64
			var took time.Duration
			fmt.Sscan(lines.Text(), &kind, &at.partition, &at.offset, &number, &took)
			switch kind {
			case "ack":
				a.answered(id{stream{producer, uint32(at.partition)}, number}, at.offset, nil)
				c.writes.add(int(at.partition), took)
			case "got":
				received(at)
			case "flushed":
				flushed.Store(true)
			default:
				a.answered(id{}, 0, fmt.Errorf("%s: %s", name, lines.Text()))
			}
		}
	}()
	c.flush = func() {
		in.Close()
		wait.Until(a.t, time.Minute, "the last records of "+name, flushed.Load)
	}
}

// checkServed returns an error unless every client has written and read everywhere since a time.
func (a *apps) checkServed(since time.Time) (err error) {
	for _, c := range a.all {
		if writes, reads := c.writes.idleLanes(since), c.reads.idleLanes(since); len(writes)+len(reads) > 0 {
			err = errors.Join(err, fmt.Errorf("%s lacks writes in the lanes %v and reads in %v", c.name, writes, reads))
		}
	}
	return err
}

func (a *apps) awaitServed(when string, since time.Time) {
	a.t.Helper()
	wait.For(a.t, 2*time.Minute, when, func() error { return a.checkServed(since) })
}

// finish ends the producers. It checks that each acknowledged record is stored once and has reached
// the consumers, and puts the counts into the row.
func (a *apps) finish(r *lastingRow) {
	for _, c := range a.all {
		c.flush()
	}
	count := func(l *ledger, records []*kgo.Record) {
		v := l.verify(records)
		r.Acked += l.count()
		r.Lost += v.lost
		r.Doubled += v.doubled
		if v != (mismatches{}) {
			a.t.Errorf("%d lost, %d duplicated, %d wrong: %s", v.lost, v.doubled, v.wrong, v.first)
		}
	}
	records := a.site.ReadAll(a.t, a.topic, appPartitions)
	count(a.ledger, records)
	if a.streams != nil {
		count(a.streams.ledger, a.streams.readAll())
	}
	for _, c := range a.all {
		if err := wait.Poll(90*time.Second, func() error { return c.checkRead(records) }); err != nil {
			a.t.Errorf("the consumer of %s: %v", c.name, err)
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.failed) > 0 {
		a.t.Errorf("%d errors have reached the applications; the first: %v", len(a.failed), a.failed[0])
	}
}
