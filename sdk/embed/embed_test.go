package embed_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/goleak"

	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/long"
)

// bill is an application: it reads orders in the group billing and writes a bill for each one,
// until the context ends.
func bill(ctx context.Context, brokers []string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.DisableAutoCommit(), kgo.AllowAutoTopicCreation())
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		orders := client.PollFetches(ctx)
		if errors.Is(orders.Err0(), context.Canceled) {
			return nil
		}
		for _, order := range orders.Records() {
			bill := &kgo.Record{Topic: "bills", Key: order.Key, Value: append([]byte("bill for "), order.Value...)}
			if err := client.ProduceSync(ctx, bill).FirstErr(); err != nil {
				return err
			}
		}
		if err := client.CommitUncommittedOffsets(ctx); err != nil {
			return err
		}
	}
}

// runBilling runs the application until the test ends.
func runBilling(t *testing.T, broker *embed.Cluster) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- bill(ctx, broker.Addrs()) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil && !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	})
}

// TestStart tests an application with a broker: write its input, wait for it, read its output.
func TestStart(t *testing.T) {
	t.Parallel()
	broker := embed.Start(t)
	broker.Write("orders", kgo.StringRecord("a book"), kgo.StringRecord("a lamp"))

	runBilling(t, broker)

	broker.AwaitGroup("billing")
	bills := broker.ReadAll("bills")
	if got := embed.Values(bills); !slices.Equal(got, []string{"bill for a book", "bill for a lamp"}) {
		t.Errorf("the bills are %q", got)
	}
}

// TestNodes runs a cluster and kills the leader of a partition while a client writes.
func TestNodes(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t, embed.Nodes(3))
	cluster.CreateTopic("orders", 1)
	cluster.Write("orders", kgo.StringRecord("before"))

	killed := cluster.KillLeader("orders", 0)
	cluster.Write("orders", kgo.StringRecord("meanwhile"))
	if next := cluster.Leader("orders", 0); next == killed {
		t.Errorf("node %d still leads", killed)
	}
	cluster.Restart(killed)
	cluster.Write("orders", kgo.StringRecord("after"))

	if got := embed.Values(cluster.ReadAll("orders")); !slices.Equal(got, []string{"before", "meanwhile", "after"}) {
		t.Errorf("the topic has %q", got)
	}
}

// TestCutLink separates a leader from its followers: a write has to wait until one of them is back,
// or another node leads.
func TestCutLink(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t, embed.Nodes(3))
	cluster.CreateTopic("orders", 1)
	leader := cluster.Leader("orders", 0)
	for other := 1; other <= 3; other++ {
		if other != leader {
			cluster.CutLink(leader, other)
		}
	}
	cluster.Write("orders", kgo.StringRecord("while a node is alone"))
	if next := cluster.Leader("orders", 0); next == leader {
		t.Errorf("node %d still leads, although it is alone", leader)
	}
	for other := 1; other <= 3; other++ {
		if other != leader {
			cluster.RestoreLink(leader, other)
		}
	}
	cluster.Write("orders", kgo.StringRecord("after"))
	if got := cluster.ReadAll("orders"); len(got) != 2 {
		t.Errorf("the topic has %q", embed.Values(got))
	}
}

// TestFillDisk fills the disk. A producer has to wait until there is room again.
func TestFillDisk(t *testing.T) {
	t.Parallel()
	for _, where := range []struct {
		name string
		with []embed.Option
	}{{"in memory", nil}, {"on disk", []embed.Option{embed.OnDisk()}}} {
		t.Run(where.name, func(t *testing.T) {
			t.Parallel()
			broker := embed.Start(t, where.with...)
			broker.Write("orders", kgo.StringRecord("before"))
			broker.FillDisk(1)
			ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
			defer cancel()
			large := &kgo.Record{Topic: "orders", Value: make([]byte, 900<<10)}
			if err := broker.NewClient(kgo.ProducerBatchCompression(kgo.NoCompression())).ProduceSync(ctx, large).FirstErr(); err == nil {
				t.Error("a full disk takes records")
			}
			if got := embed.Values(broker.ReadAll("orders")); len(got) == 0 || got[0] != "before" {
				t.Errorf("on a full disk the topic has %d records", len(got))
			}
			broker.FreeDisk(1)
			broker.Write("orders", kgo.StringRecord("after"))
		})
	}
}

// TestOnDisk kills a broker whose data is on disk.
func TestOnDisk(t *testing.T) {
	t.Parallel()
	broker := embed.Start(t, embed.OnDisk(), embed.Set("num.partitions", "3"))
	for i := range 10 {
		broker.Write("orders", &kgo.Record{Key: fmt.Append(nil, i), Value: []byte("order")})
	}
	broker.Kill(1)
	broker.Restart(1)
	all := broker.ReadAll("orders")
	partitions := map[int32]bool{}
	for _, r := range all {
		partitions[r.Partition] = true
	}
	if len(all) != 10 || len(partitions) < 2 {
		t.Errorf("after kill -9 the topic has %d of 10 records, in %d partitions", len(all), len(partitions))
	}
}

// TestNewClient uses a transaction. Its records are there for others when it is committed.
func TestNewClient(t *testing.T) {
	t.Parallel()
	broker := embed.Start(t)
	client := broker.NewClient(kgo.TransactionalID("shop"), kgo.DefaultProduceTopic("orders"))
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		if err := client.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := client.ProduceSync(t.Context(), kgo.StringRecord(fmt.Sprint(end))).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if err := client.EndTransaction(t.Context(), end); err != nil {
			t.Fatal(err)
		}
	}
	if got := embed.Values(broker.ReadAll("orders")); !slices.Equal(got, []string{"true"}) {
		t.Errorf("the topic has %q, want only what was committed", got)
	}
	runBilling(t, broker) // it commits the offset after the last record, and a marker follows that
	broker.AwaitGroup("billing")
}

// TestCreateTopic creates a compacted topic.
func TestCreateTopic(t *testing.T) {
	t.Parallel()
	broker := embed.Start(t)
	broker.CreateTopic("customers", 2, "cleanup.policy=compact")
	if got := broker.ReadAll("customers"); len(got) != 0 {
		t.Errorf("a new topic has %q", embed.Values(got))
	}
}

// recorder is a test that records why it failed, and in which function.
type recorder struct {
	testing.TB
	cleanups []func()
	helpers  map[string]bool
	failure  string
	function string
}

func (r *recorder) Cleanup(f func()) { r.cleanups = append(r.cleanups, f) }
func (r *recorder) Failed() bool     { return false }
func (r *recorder) Helper()          { r.helpers[callers()[1]] = true }
func (r *recorder) Fatalf(format string, args ...any) {
	r.failure = fmt.Sprintf(format, args...)
	all := callers()[1:]
	r.function = all[slices.IndexFunc(all, func(name string) bool { return !r.helpers[name] })]
	runtime.Goexit()
}

// callers returns the names of the calling functions, the innermost first.
func callers() (names []string) {
	pcs := make([]uintptr, 50)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(2, pcs)])
	for {
		frame, more := frames.Next()
		names = append(names, frame.Function)
		if !more {
			return names
		}
	}
}

// run runs a test function and ends it as the package testing does.
func (r *recorder) run(test func(t testing.TB)) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		test(r)
	}()
	<-ended
	for _, f := range slices.Backward(r.cleanups) {
		f()
	}
}

// TestMisuse checks that mistakes end the test at their own line, with a sentence that names the
// remedy.
func TestMisuse(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		want string
		test func(t testing.TB)
	}{
		{"a network of 6 nodes: choose 1 to 5", func(t testing.TB) { embed.Start(t, embed.Nodes(6)) }},
		{"there is no setting num.partition: is num.partitions meant?", func(t testing.TB) { embed.Start(t, embed.Set("num.partition", "2")) }},
		{"there is no node 2: the cluster has the nodes 1 to 1", func(t testing.TB) { embed.Start(t).Kill(2) }},
		{"node 1 is running: kill it first", func(t testing.TB) { embed.Start(t).Restart(1) }},
		{"node 1 has no link to itself: name two nodes", func(t testing.TB) { embed.Start(t).CutLink(1, 1) }},
		{"read oders: after 2s: UNKNOWN_TOPIC_OR_PARTITION", func(t testing.TB) { embed.Start(t).ReadAll("oders") }},
		{`"compact" is no setting: write name=value`, func(t testing.TB) { embed.Start(t).CreateTopic("a", 1, "compact") }},
	} {
		r := &recorder{TB: t, helpers: map[string]bool{}}
		r.run(c.test)
		if !strings.Contains(r.failure, c.want) {
			t.Errorf("the test failed with %q, want %q", r.failure, c.want)
		}
		if !strings.Contains(r.function, "TestMisuse") {
			t.Errorf("%q is reported in %s, and not in the test", r.failure, r.function)
		}
	}
}

// TestNothingIsLeft starts many brokers, one after the other: 1,000 in the integration tier.
func TestNothingIsLeft(t *testing.T) {
	brokers := long.Rounds(t, 1000, 100)
	run := func() (first time.Duration) {
		t.Run("one", func(t *testing.T) {
			began := time.Now()
			broker := embed.Start(t)
			broker.Write("orders", kgo.StringRecord("first"))
			first = time.Since(began)
		})
		return first
	}
	run() // what Go's packages start once stays
	goroutines := goleak.IgnoreCurrent()
	descriptors := countDescriptors(t)
	heap := heapBytes()
	began := time.Now()
	var times []time.Duration
	for range brokers {
		times = append(times, run())
	}
	slices.Sort(times)
	t.Logf("%d brokers in %v; from Start to the first acknowledged record %v at the median, %v at most; %d KiB more in use",
		brokers, time.Since(began), times[brokers/2], times[brokers-1], (heapBytes()-heap)>>10)
	goleak.VerifyNone(t, goroutines)
	if growth := heapBytes() - heap; growth > heapGrowthMax {
		t.Errorf("%d KiB more memory are in use after %d brokers", growth>>10, brokers)
	}
	if now := countDescriptors(t); now > descriptors {
		t.Errorf("%d descriptors are open after %d brokers, and %d before", now, brokers, descriptors)
	}
}

// heapGrowthMax is how much more memory may be in use after many brokers. One has 4 MiB and more.
const heapGrowthMax = 2 << 20

// heapBytes returns the memory that is in use after a garbage collection.
func heapBytes() int64 {
	runtime.GC()
	runtime.GC() // pools keep their contents for one collection
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// countDescriptors returns the number of open file descriptors; 0 where the system does not list
// them.
func countDescriptors(t *testing.T) int {
	t.Helper()
	all, err := os.ReadDir("/proc/self/fd")
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	return len(all)
}
