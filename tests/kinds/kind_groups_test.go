//go:build integration

package kinds

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// groupReader consumes its topic in a group of the same name, and commits after each poll.
// Partition 0 gets only the first record, so no later commit can hide the loss of its offset. The
// group is not deleted with the topic, whose offsets must go by themselves.
type groupReader struct {
	*writer
	options []kgo.Opt
	// leave ends the consumer. It is nil if none runs.
	leave func()

	mu sync.Mutex
	// repeated has the IDs that were delivered again after their commit.
	delivered, repeated []int
}

func newGroupReader(s *site, name string, protocol ...kgo.Opt) workload {
	return &groupReader{writer: newWriter(s, name, 2), options: append(protocol, kgo.ConsumerGroup(name),
		kgo.ConsumeTopics(name), kgo.Balancers(kgo.StickyBalancer()), kgo.DisableAutoCommit(),
		kgo.BlockRebalanceOnPoll(), kgo.SessionTimeout(10*time.Second), kgo.MetadataMaxAge(3*time.Second),
		kgo.FetchMaxWait(time.Second))}
}

func (g *groupReader) start(context.Context) error {
	if err := g.connect(g.options...); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { g.consume(ctx, g.producer) })
	g.leave = func() {
		cancel()
		running.Wait()
	}
	return nil
}

func (g *groupReader) stop() {
	if g.leave != nil {
		g.leave()
		g.leave = nil
	}
	g.writer.stop()
}

func (g *groupReader) consume(ctx context.Context, client *kgo.Client) {
	for ctx.Err() == nil {
		records := client.PollFetches(ctx).Records()
		ids := idsOf(records)
		g.mu.Lock()
		g.delivered = append(g.delivered, ids...)
		for _, id := range ids {
			if g.ledger.isFinished(id) {
				g.repeated = append(g.repeated, id)
			}
		}
		g.mu.Unlock()
		if began := time.Now(); len(records) > 0 && client.CommitRecords(ctx, records...) == nil {
			for _, id := range ids {
				g.ledger.finish(id, began)
			}
		}
		client.AllowRebalance()
	}
}

func (g *groupReader) step(ctx context.Context) error {
	return g.write(ctx, &kgo.Record{Partition: g.lastPartition(ctx) * int32(min(len(g.written), 1))})
}

func (g *groupReader) check(ctx context.Context) error {
	finished := map[int32]int64{}
	owed := g.ledger.owed()
	for _, id := range owed {
		if r := g.written[id]; g.ledger.isFinished(id) || id == owed[len(owed)-1] {
			finished[r.Partition] = r.Offset + 1
		}
	}
	committed, err := kadm.NewClient(g.site.admin).FetchOffsets(ctx, g.topic)
	if err := cmp.Or(err, committed.Error()); err != nil {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := listError("delivered again after their commit", g.repeated); err != nil {
		return final{err}
	}
	for p, want := range finished {
		if got := committed[g.topic][p].At; got < want {
			return fmt.Errorf("the group has offset %d in partition %d, want %d", got, p, want)
		}
	}
	return g.ledger.atLeastOnce(g.delivered)
}

func (g *groupReader) plantLoss(ctx context.Context) error {
	return poll(ctx, *patience, func(ctx context.Context) error {
		_, err := kadm.NewClient(g.site.admin).DeleteGroup(ctx, g.topic)
		return err
	})
}
