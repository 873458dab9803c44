//go:build unix

package sdk_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
)

// BenchmarkOverhead compares the CPU time of this package with that of franz-go alone, for records
// of 1 KiB. Each client runs in a process of its own, as in a program that uses it: in one process,
// the garbage collector would charge one client for the memory of the other. They take turns.
//
//	go test ./sdk -run '^$' -bench Overhead -benchtime 10x
func BenchmarkOverhead(b *testing.B) {
	cpuOfProcess(b, "Fill") // the records to consume
	for _, name := range []string{"Consume", "ProduceBatch", "Produce", "ProduceAsync", "ProduceAsync unread"} {
		b.Run(name, func(b *testing.B) {
			took := map[string][]time.Duration{}
			order := []string{name, name + bareLoad}
			for b.Loop() {
				for _, load := range order {
					took[load] = append(took[load], cpuOfProcess(b, load))
				}
				slices.Reverse(order)
			}
			b.ReportMetric(median(took[name]).Seconds()/median(took[name+bareLoad]).Seconds(), "x-franz-go")
		})
	}
}

func median(all []time.Duration) time.Duration {
	slices.Sort(all)
	return all[len(all)/2]
}

// BenchmarkTransact compares the records per second of Group.Transact with those of franz-go's
// GroupTransactSession. The handler copies each record.
func BenchmarkTransact(b *testing.B) {
	cpuOfProcess(b, "Fill")
	took := map[string][]time.Duration{}
	order := []string{"Transact", "Transact" + bareLoad}
	for b.Loop() {
		for _, load := range order {
			began := time.Now()
			took["CPU"+load] = append(took["CPU"+load], cpuOfProcess(b, load))
			took[load] = append(took[load], time.Since(began))
		}
		slices.Reverse(order)
	}
	b.ReportMetric(median(took["Transact"+bareLoad]).Seconds()/median(took["Transact"]).Seconds(), "x-throughput")
	b.ReportMetric(median(took["CPUTransact"]).Seconds()/median(took["CPUTransact"+bareLoad]).Seconds(), "x-CPU")
}

// bareLoad is the end of the names of loads that use franz-go alone.
const bareLoad = " bare"

// loadVariable names the load that a process of the benchmark runs instead of the tests.
const loadVariable = "SDK_BENCHMARK_LOAD"

func init() {
	name := os.Getenv(loadVariable)
	if name == "" {
		return
	}
	if err := runLoad(name); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// cpuOfProcess runs a load in a process and returns the CPU time that it took there.
func cpuOfProcess(b *testing.B, name string) time.Duration {
	b.Helper()
	process := exec.Command(os.Args[0])
	process.Env = append(os.Environ(), loadVariable+"="+name)
	process.Stderr = os.Stderr
	out, err := process.Output()
	if err != nil {
		b.Fatalf("%s: %v", name, err)
	}
	took, err := time.ParseDuration(strings.TrimSpace(string(out)))
	if err != nil {
		b.Fatal(err)
	}
	return took
}

// measuredRuns is how often a process runs its load after a first time that warms it up.
const measuredRuns = 3

// runLoad runs a load and prints the CPU time of the measured runs.
func runLoad(name string) error {
	l := &load{name: "read", count: 200_000, random: make([]byte, 1<<20)}
	_, _ = rand.Read(l.random)
	var err error
	l.bare, err = kgo.NewClient(kgo.SeedBrokers(os.Getenv("TROUPE_BOOTSTRAP")), kgo.AllowAutoTopicCreation())
	if err != nil {
		return err
	}
	defer l.bare.Close()
	l.client, err = sdk.Connect(ctx, "")
	if err != nil {
		return err
	}
	defer l.client.Close()
	if strings.HasPrefix(name, "Produce") {
		l.name = rand.Text()
		defer kadm.NewClient(l.bare).DeleteTopics(ctx, l.name)
	} else if strings.HasPrefix(name, "Consume") {
		// Everything that Fill has written, so that joining the group costs little.
		l.count *= 1 + measuredRuns
	}
	l.topic = sdk.NewTopic(l.client, l.name, sdk.Bytes())
	run := map[string]func() error{
		"Fill":                           l.produceBatch,
		"Consume":                        l.consume,
		"Consume" + bareLoad:             l.consumeBare,
		"Transact":                       l.transact,
		"Transact" + bareLoad:            l.transactBare,
		"ProduceBatch":                   l.produceBatch,
		"ProduceBatch" + bareLoad:        l.produceBatchBare,
		"Produce":                        l.produce,
		"Produce" + bareLoad:             l.produceBare,
		"ProduceAsync":                   l.produceAsync,
		"ProduceAsync" + bareLoad:        l.produceAsyncBare,
		"ProduceAsync unread":            l.produceUnread,
		"ProduceAsync unread" + bareLoad: l.produceUnreadBare,
	}[name]
	if err := run(); err != nil {
		return err
	}
	before := cpuTime()
	for range measuredRuns {
		if err := run(); err != nil {
			return err
		}
	}
	fmt.Println(cpuTime() - before)
	return nil
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// load is the work that both clients do.
type load struct {
	client *sdk.Client
	topic  *sdk.Topic[[]byte]
	bare   *kgo.Client
	name   string // of the topic
	count  int
	random []byte
}

// value returns the value of the i-th record. Compression does not make it smaller.
func (l *load) value(i int) []byte {
	from := i * 1009 % (len(l.random) - 1024)
	return l.random[from : from+1024]
}

func (l *load) produceAsync() error {
	futures := make([]*sdk.Future, 10_000)
	for i := range l.count + len(futures) {
		future := &futures[i%len(futures)]
		if *future != nil {
			if err := (*future).Wait(); err != nil {
				return err
			}
		}
		if i < l.count {
			*future = l.topic.ProduceAsync(ctx, strconv.Itoa(i), l.value(i))
		}
	}
	return nil
}

// produceAsyncBare gives each record a result to wait for, as produceAsync does.
func (l *load) produceAsyncBare() error {
	results := make([]chan error, 10_000)
	for i := range l.count + len(results) {
		result := &results[i%len(results)]
		if *result != nil {
			if err := <-*result; err != nil {
				return err
			}
		}
		if i < l.count {
			done := make(chan error, 1)
			*result = done
			l.bare.Produce(ctx, l.record(i), func(_ *kgo.Record, err error) { done <- err })
		}
	}
	return nil
}

// produceUnread looks at no result before the end.
func (l *load) produceUnread() error {
	for i := range l.count {
		l.topic.ProduceAsync(ctx, strconv.Itoa(i), l.value(i))
	}
	return l.client.Kafka().Flush(ctx)
}

func (l *load) produceUnreadBare() error {
	for i := range l.count {
		l.bare.Produce(ctx, l.record(i), func(*kgo.Record, error) {})
	}
	return l.bare.Flush(ctx)
}

// record returns the i-th record for franz-go.
func (l *load) record(i int) *kgo.Record {
	return &kgo.Record{Topic: l.name, Key: []byte(strconv.Itoa(i)), Value: l.value(i)}
}

func (l *load) produce() error {
	return l.parallel(func(i int) error { return l.topic.Produce(ctx, strconv.Itoa(i), l.value(i)) })
}

func (l *load) produceBare() error {
	return l.parallel(func(i int) error { return l.bare.ProduceSync(ctx, l.record(i)).FirstErr() })
}

// parallel writes each record in one of 256 goroutines.
func (l *load) parallel(produce func(i int) error) error {
	var all sync.WaitGroup
	errs := make([]error, 256)
	for g := range errs {
		all.Go(func() {
			for i := g; i < l.count && errs[g] == nil; i += len(errs) {
				errs[g] = produce(i)
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

func (l *load) produceBatch() error {
	for range l.count / 1000 {
		records := make([]sdk.Record[[]byte], 1000)
		for i := range records {
			records[i] = sdk.Record[[]byte]{Key: strconv.Itoa(i), Value: l.value(i)}
		}
		if err := l.topic.ProduceBatch(ctx, records); err != nil {
			return err
		}
	}
	return nil
}

func (l *load) produceBatchBare() error {
	for range l.count / 1000 {
		records := make([]*kgo.Record, 1000)
		for i := range records {
			records[i] = l.record(i)
		}
		if err := l.bare.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}

func (l *load) consume() error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var read atomic.Int64
	return l.topic.Group(rand.Text()).Consume(ctx, func(context.Context, sdk.Record[[]byte]) error {
		if read.Add(1) == int64(l.count) {
			stop()
		}
		return nil
	})
}

// consumeBare makes strings of the keys, as consume does and most programs need.
func (l *load) consumeBare() error {
	client, err := kgo.NewClient(kgo.SeedBrokers(os.Getenv("TROUPE_BOOTSTRAP")), kgo.ConsumerGroup(rand.Text()), kgo.ConsumeTopics(l.name))
	if err != nil {
		return err
	}
	defer client.Close()
	read := 0
	var key string
	for read < l.count {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		fetches.EachRecord(func(r *kgo.Record) {
			key = string(r.Key)
			read++
		})
	}
	runtime.KeepAlive(&key)
	return nil
}

func (l *load) transact() error {
	copies := sdk.NewTopic(l.client, rand.Text(), sdk.Bytes())
	defer kadm.NewClient(l.bare).DeleteTopics(ctx, copies.Name())
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var read atomic.Int64
	return l.topic.Group(rand.Text()).Transact(ctx, func(tx context.Context, r sdk.Record[[]byte]) error {
		if read.Add(1) == int64(l.count) {
			stop()
		}
		return copies.Produce(tx, r.Key, r.Value)
	})
}

// transactBare has a transaction for each poll.
func (l *load) transactBare() error {
	copies := rand.Text()
	defer kadm.NewClient(l.bare).DeleteTopics(ctx, copies)
	session, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(os.Getenv("TROUPE_BOOTSTRAP")), kgo.ConsumerGroup(rand.Text()),
		kgo.ConsumeTopics(l.name), kgo.TransactionalID(rand.Text()), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.AllowAutoTopicCreation(), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		return err
	}
	defer session.Close()
	for read := 0; read < l.count; {
		fetches := session.PollFetches(ctx)
		if err := errors.Join(fetches.Err(), session.Begin()); err != nil {
			return err
		}
		written := kgo.AbortingFirstErrPromise(session.Client())
		fetches.EachRecord(func(r *kgo.Record) {
			session.Produce(ctx, &kgo.Record{Topic: copies, Key: r.Key, Value: r.Value}, written.Promise())
		})
		if err := session.Client().Flush(ctx); err != nil {
			return err
		}
		if committed, err := session.End(ctx, written.Err() == nil); !committed {
			return fmt.Errorf("a transaction was not committed: %w", errors.Join(err, written.Err()))
		}
		read += fetches.NumRecords()
	}
	return nil
}
