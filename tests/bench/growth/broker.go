package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"
)

const topic = "growth"

// bench runs one broker at a time.
type bench struct {
	binary, folder string
	sets           settings

	broker            *exec.Cmd
	kafka, http, nats string
}

var ready = regexp.MustCompile(`^ready kafka=(\S+) http=(\S+)(?: nats=(\S+))?`)

// start starts the broker and returns when it is ready. It uses the data of the previous broker, if
// there was one.
func (b *bench) start(sets ...string) error {
	args := []string{"server", "--data", filepath.Join(b.folder, "data"), "--listeners", "PLAINTEXT://127.0.0.1:0", "--http", "127.0.0.1:0", "--set", "http.profile=true"}
	for _, s := range append(sets, b.sets...) {
		args = append(args, "--set", s)
	}
	b.broker = exec.Command(b.binary, args...)
	out, err := b.broker.StdoutPipe()
	if err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(b.folder, "log"))
	if err != nil {
		return err
	}
	defer log.Close()
	b.broker.Stderr = log
	if err := b.broker.Start(); err != nil {
		b.broker = nil
		return err
	}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if m := ready.FindStringSubmatch(lines.Text()); m != nil {
			b.kafka = m[1]
			b.http = m[2]
			b.nats = m[3]
			go io.Copy(io.Discard, out)
			return nil
		}
	}
	text, _ := os.ReadFile(log.Name())
	return fmt.Errorf("the broker did not start: %s", text)
}

// signal ends the broker. It returns how long that took and the CPU time that the broker used
// meanwhile, in seconds.
func (b *bench) signal(s syscall.Signal) (took, cpu float64, err error) {
	before, began := b.cpu(), time.Now()
	if err := b.broker.Process.Signal(s); err != nil {
		return 0, 0, err
	}
	err = b.broker.Wait()
	used := b.broker.ProcessState
	b.broker = nil
	if exit := (*exec.ExitError)(nil); s == syscall.SIGKILL && errors.As(err, &exit) {
		err = nil
	}
	return time.Since(began).Seconds(), (used.UserTime() + used.SystemTime()).Seconds() - before, err
}

// end kills the broker, if it runs, and deletes its data.
func (b *bench) end() error {
	if b.broker != nil {
		if _, _, err := b.signal(syscall.SIGKILL); err != nil {
			return err
		}
	}
	return os.RemoveAll(filepath.Join(b.folder, "data"))
}

// cpu returns the CPU time that the broker has used since its start, in seconds.
func (b *bench) cpu() float64 {
	var used unix.Timespec
	clock := int32(^b.broker.Process.Pid<<3 | 2) // as clock_getcpuclockid makes it on Linux
	if err := unix.ClockGettime(clock, &used); err != nil {
		return 0
	}
	return time.Duration(used.Nano()).Seconds()
}

// awaitIdle waits until the broker has used almost no CPU for a second.
func (b *bench) awaitIdle() {
	for quiet := 0; quiet < 4; quiet++ {
		before := b.cpu()
		time.Sleep(250 * time.Millisecond)
		if b.cpu()-before > 0.02 {
			quiet = -1
		}
	}
}

// get returns a page of the broker's HTTP port.
func (b *bench) get(path string) ([]byte, error) {
	answer, err := http.Get("http://" + b.http + path)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	return io.ReadAll(answer.Body)
}

// heap returns the size of the broker's live heap after a garbage collection, in MiB.
func (b *bench) heap() (float64, error) {
	if _, err := b.get("/debug/pprof/heap?gc=1"); err != nil {
		return 0, err
	}
	page, err := b.get("/metrics")
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(page)) {
		if value, ok := strings.CutPrefix(line, "go_memstats_heap_alloc_bytes "); ok {
			bytes, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
			return bytes / (1 << 20), err
		}
	}
	return 0, errors.New("/metrics has no go_memstats_heap_alloc_bytes")
}

func (b *bench) client(more ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(b.kafka), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableClientMetrics()}, more...)...)
}

// filled starts a broker and writes a record to each of its partitions.
func (b *bench) filled(partitions int, sets ...string) error {
	if err := b.start(sets...); err != nil {
		return err
	}
	return b.fill(partitions)
}

// maxPerRequest is the largest number of partitions that one request may create.
const maxPerRequest = 10_000

func create(ctx context.Context, admin *kadm.Client, partitions int) error {
	if _, err := admin.CreateTopic(ctx, int32(min(partitions, maxPerRequest)), 1, nil, topic); err != nil {
		return err
	}
	for n := 2 * maxPerRequest; n-maxPerRequest < partitions; n += maxPerRequest {
		grown, err := admin.UpdatePartitions(ctx, min(n, partitions), topic)
		err = errors.Join(err, grown.Error())
		if err != nil {
			return err
		}
	}
	return nil
}

// fill creates the topic and writes one record to each of its partitions.
func (b *bench) fill(partitions int) error {
	client, err := b.client(kgo.ProducerLinger(50*time.Millisecond), kgo.MaxBufferedRecords(partitions+1))
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	if err := create(ctx, kadm.NewClient(client), partitions); err != nil {
		return err
	}
	records := make([]*kgo.Record, partitions)
	for i := range records {
		records[i] = &kgo.Record{Topic: topic, Partition: int32(i), Value: []byte("one")}
	}
	return client.ProduceSync(ctx, records...).FirstErr()
}
