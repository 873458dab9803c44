//go:build integration

package faults

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
)

// The numbers of a drive's producers.
const (
	franz      = 0
	librdkafka = 1
)

// pace is the time between two records of a producer to a partition.
const pace = 10 * time.Millisecond

// drive is the load during one fault. Idempotent producers of unmodified clients write to a topic
// at a steady pace, and a consumer reads it.
type drive struct {
	*ledger
	t          *testing.T
	cluster    *broker.Cluster
	topic      string
	partitions int32
	producers  int

	// ending are functions that stop a producer and wait until all its records are answered.
	ending  []func()
	reading sync.WaitGroup
	reader  *kgo.Client
	// consumed are the records that the consumer got.
	consumed map[position]id
}

// position is the position of a record in a topic.
type position struct {
	partition int32
	offset    int64
}

// startDrive starts the load and waits until every stream has had an acknowledgement.
func startDrive(t *testing.T, c *broker.Cluster, topic string, partitions int32) *drive {
	t.Helper()
	d := &drive{ledger: newLedger(), t: t, cluster: c, topic: topic, partitions: partitions, consumed: map[position]id{}}
	d.consume()
	d.produceFranz()
	if python := pythonWithLibrdkafka(); python != "" {
		d.produceLibrdkafka(python)
	}
	d.await("the load begins", time.Time{})
	return d
}

// await waits until every stream has had an acknowledgement after the given time.
func (d *drive) await(when string, after time.Time) {
	d.t.Helper()
	want := d.producers * int(d.partitions)
	for end := time.Now().Add(30 * time.Second); d.ackedSince(after) < want; time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			d.t.Fatalf("%s: for 30 s only %d of %d streams were acknowledged: %s", when, d.ackedSince(after), want, d.progress())
		}
	}
}

func (d *drive) produceFranz() {
	d.producers++
	client := d.cluster.NewClient(d.t, kgo.DefaultProduceTopic(d.topic), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MaxBufferedRecords(100_000), kgo.ProducerLinger(time.Millisecond), kgo.RecordRetries(1<<30))
	ctx, stop := context.WithCancel(context.Background())
	d.t.Cleanup(stop)
	var producing sync.WaitGroup
	producing.Go(func() {
		tick := time.NewTicker(pace)
		defer tick.Stop()
		for number := uint64(0); ctx.Err() == nil; number++ {
			for partition := range uint32(d.partitions) {
				i := id{stream{franz, partition}, number}
				client.Produce(context.Background(), &kgo.Record{Partition: int32(partition), Value: i.value()}, func(r *kgo.Record, err error) {
					d.answered(i, r.Offset, err)
				})
			}
			<-tick.C
		}
	})
	d.ending = append(d.ending, func() {
		stop()
		producing.Wait()
		flushing, done := context.WithTimeout(context.Background(), time.Minute)
		defer done()
		if err := client.Flush(flushing); err != nil {
			d.t.Errorf("franz-go: not all sent records are acknowledged: %v", err)
		}
		client.Close()
	})
}

// pythonWithLibrdkafka returns the path of a Python that has confluent-kafka, or "" if there is
// none. It tries TROUPE_PYTHON, those that the client suites and .ci/run install, and the one on
// the path.
var pythonWithLibrdkafka = sync.OnceValue(func() string {
	candidates := []string{os.Getenv("TROUPE_PYTHON")}
	if cache, err := os.UserCacheDir(); err == nil {
		installed, _ := filepath.Glob(filepath.Join(cache, "troupe-suites", "confluent-kafka-*", "venv", "bin", "python"))
		candidates = append(candidates, installed...)
	}
	for _, python := range append(candidates, "python3") {
		if python != "" && exec.Command(python, "-c", "import confluent_kafka").Run() == nil {
			return python
		}
	}
	return ""
})

func (d *drive) produceLibrdkafka(python string) {
	d.producers++
	c := exec.Command(python, "librdkafka.py", strings.Join(d.cluster.Addrs(), ","), d.topic, fmt.Sprint(d.partitions), fmt.Sprint(librdkafka), fmt.Sprint(pace.Milliseconds()))
	in, err := c.StdinPipe()
	if err != nil {
		d.t.Fatal(err)
	}
	out, err := c.StdoutPipe()
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		d.t.Fatal(err)
	}
	d.t.Cleanup(func() { c.Process.Kill() })
	end := make(chan error, 1)
	go func() { end <- errors.Join(d.readLibrdkafka(out), c.Wait()) }()
	d.ending = append(d.ending, func() {
		in.Close()
		select {
		case err := <-end:
			if err != nil {
				d.t.Errorf("librdkafka: %v", err)
			}
		case <-time.After(70 * time.Second):
			d.t.Error("librdkafka: the process does not end")
		}
	})
}

// readLibrdkafka reads the lines that librdkafka.py prints.
func (d *drive) readLibrdkafka(out io.Reader) error {
	for lines := bufio.NewScanner(out); lines.Scan(); {
		var i id
		var offset int64
		var left int
		line := lines.Text()
		i.producer = librdkafka
		if n, _ := fmt.Sscanf(line, "ack %d %d %d", &i.partition, &i.number, &offset); n == 3 {
			d.answered(i, offset, nil)
		} else if n, _ := fmt.Sscanf(line, "left %d", &left); n == 1 {
			if left > 0 {
				return fmt.Errorf("%d records were never answered", left)
			}
			return nil
		} else {
			d.answered(i, 0, errors.New(line))
		}
	}
	return errors.New("the process ended too early")
}

// consume reads the topic while it is written.
func (d *drive) consume() {
	d.reader = d.cluster.NewClient(d.t, broker.FromStart(d.topic, d.partitions))
	d.reading.Go(func() {
		for {
			fetches := d.reader.PollFetches(context.Background())
			if fetches.IsClientClosed() {
				return
			}
			fetches.EachRecord(func(r *kgo.Record) { d.consumed[position{r.Partition, r.Offset}] = idOf(r.Value) })
		}
	})
}

// stop ends the load and waits until every record that was sent is acknowledged.
func (d *drive) stop() {
	d.t.Helper()
	for _, end := range d.ending {
		end()
	}
	d.reader.Close()
	d.reading.Wait()
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.failed) > 0 {
		d.t.Errorf("%d records failed although their producers never give up; the first: %v", len(d.failed), d.failed[0])
	}
}

// verify reads the topic and compares it with the acknowledged records and with those that the
// consumer got during the fault.
func (d *drive) verify(t *testing.T) mismatches {
	t.Helper()
	records := d.cluster.ReadAll(t, d.topic, d.partitions)
	v := d.ledger.verify(records)
	there := map[position]id{}
	for _, r := range records {
		there[position{r.Partition, r.Offset}] = idOf(r.Value)
	}
	for at, i := range d.consumed {
		if there[at] != i {
			v.wrong++
			v.note("a consumer got record %+v at %+v, which now holds %+v", i, at, there[at])
		}
	}
	return v
}
