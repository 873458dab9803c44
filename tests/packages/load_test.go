//go:build integration

package packages

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/wait"
)

const loadPartitions = 12

// load writes a record to each partition of the topic orders in every round, with acks=all.
type load struct {
	t       *testing.T
	options []kgo.Opt
	client  *kgo.Client
	stop    func()
	rounds  atomic.Int64
	// slowest is the longest round since the last call of progress.
	slowest atomic.Int64
}

func startLoad(k *kubelet, seed string, options ...kgo.Opt) *load {
	l := &load{t: k.t, options: append([]kgo.Opt{kgo.SeedBrokers(seed), kgo.Dialer(k.dial), kgo.MetadataMinAge(200 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 200 * time.Millisecond })}, options...)}
	l.client = l.newClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	wait.NoError(l.t, patience, func() error { return l.client.Ping(k.ctx) })
	_, err := kadm.NewClient(l.client).CreateTopic(k.ctx, loadPartitions, -1, nil, "orders")
	must(l.t, err)
	ctx, cancel := context.WithCancel(k.ctx)
	var writer sync.WaitGroup
	l.stop = func() {
		cancel()
		l.client.Close()
		writer.Wait()
	}
	l.t.Cleanup(l.stop)
	writer.Go(func() { l.write(ctx) })
	l.progress("install")
	return l
}

func (l *load) newClient(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(append([]kgo.Opt{}, l.options...), options...)...)
	must(l.t, err)
	return client
}

func (l *load) write(ctx context.Context) {
	for delay.For(ctx, 100*time.Millisecond) {
		var records []*kgo.Record
		for p := range int32(loadPartitions) {
			records = append(records, &kgo.Record{Topic: "orders", Partition: p, Value: fmt.Append(nil, "record ", l.rounds.Load())})
		}
		began := time.Now()
		if err := l.client.ProduceSync(ctx, records...).FirstErr(); err != nil {
			if ctx.Err() == nil {
				l.t.Errorf("a write has failed: %v", err)
			}
			return
		}
		l.slowest.Store(max(l.slowest.Load(), int64(time.Since(began))))
		l.rounds.Add(1)
	}
}

// progress waits until every partition has taken more writes.
func (l *load) progress(after string) {
	l.t.Helper()
	want := l.rounds.Load() + 10
	wait.NoError(l.t, patience, func() error {
		if l.rounds.Load() < want {
			return fmt.Errorf("writes have stopped: %s", after)
		}
		return nil
	})
	l.t.Logf("%s: %d records acknowledged, slowest write %v", after, want*loadPartitions, time.Duration(l.slowest.Swap(0)).Round(time.Millisecond))
}

// verify ends the load. Each acknowledged record must be there once, in order.
func (l *load) verify() {
	l.stop()
	client := l.newClient(kgo.ConsumeTopics("orders"))
	defer client.Close()
	ctx, cancel := context.WithTimeout(l.t.Context(), 3*time.Minute)
	defer cancel()
	var next [loadPartitions]int64
	for complete := 0; complete < loadPartitions; {
		for r := range client.PollFetches(ctx).RecordsAll() {
			if want := fmt.Sprint("record ", next[r.Partition]); string(r.Value) != want {
				l.t.Fatalf("partition %d has %q, want %q", r.Partition, r.Value, want)
			}
			next[r.Partition]++
			if next[r.Partition] == l.rounds.Load() {
				complete++
			}
		}
		if ctx.Err() != nil {
			l.t.Fatalf("read %v of %d records in each partition", next, l.rounds.Load())
		}
	}
}

// awaitNodes waits until the cluster has this many nodes, which all have replicas, and each
// partition has three in sync.
func (l *load) awaitNodes(count int) (state *admin.Cluster) {
	l.t.Helper()
	wait.NoError(l.t, patience, func() (err error) {
		client := l.newClient()
		defer client.Close()
		state, err = admin.NewClient(client).DescribeCluster(l.t.Context())
		if err != nil {
			return err
		}
		for _, n := range state.Nodes {
			if len(state.Nodes) != count || n.State != admin.Alive || n.Replicas == 0 || n.Cordoned {
				return fmt.Errorf("want %d nodes in use: %+v", count, state.Nodes)
			}
		}
		for _, p := range state.Partitions {
			if p.Topic == "orders" && (len(p.ISR) != 3 || len(p.Replicas) != 3) {
				return fmt.Errorf("want three replicas in sync: %+v", p)
			}
		}
		return nil
	})
	return state
}
