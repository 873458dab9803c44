package backups

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
)

// leaseRenewal is a sixth of the time for which a leader keeps a hold.
const leaseRenewal = 5 * time.Second

// lease has the leaders keep the records of one cut until they are copied (message.HoldLog).
type lease struct {
	client *kgo.Client
	token  uint64

	mu sync.Mutex
	// needed are the partitions that are not copied yet, and copied those to be released.
	needed, copied leaders
}

// leaders has the leader of each of some partitions.
type leaders map[topicPartition]message.NodeID

type topicPartition struct {
	topic string
	index int32
}

func newLease(client *kgo.Client, m *cut.Metadata) *lease {
	l := &lease{client: client, token: rand.Uint64() | 1, needed: leaders{}, copied: leaders{}}
	for _, t := range m.Topics {
		for i, p := range t.Partitions {
			if cut.StageOf(t.Name) != 0 {
				l.needed[topicPartition{t.Name, int32(i)}] = p.Leader
			}
		}
	}
	return l
}

// begin comes before the cut.
func (l *lease) begin(ctx context.Context) error { return l.send(ctx, message.HoldBegin, l.needed) }

// finished notes that a partition's records are no longer needed.
func (l *lease) finished(s *source) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := topicPartition{s.topic.Name, s.id.Index}
	delete(l.needed, p)
	l.copied[p] = s.Leader
}

// keep renews the lease until the context ends. If that fails, the next fetch does.
func (l *lease) keep(ctx context.Context) {
	for delay.For(ctx, leaseRenewal) {
		l.mu.Lock()
		needed, copied := maps.Clone(l.needed), l.copied
		l.copied = leaders{}
		l.mu.Unlock()
		l.trySend(ctx, message.HoldRenew, needed)
		l.trySend(ctx, message.HoldRelease, copied)
	}
}

// release ends the lease, also after the context. If that fails, it runs out. l may be nil.
func (l *lease) release(ctx context.Context) {
	if l == nil {
		return
	}
	l.mu.Lock()
	all := maps.Clone(l.needed)
	maps.Copy(all, l.copied)
	l.mu.Unlock()
	l.trySend(context.WithoutCancel(ctx), message.HoldRelease, all)
}

func (l *lease) trySend(ctx context.Context, step message.HoldStep, to leaders) {
	ctx, cancel := context.WithTimeout(ctx, leaseRenewal)
	defer cancel()
	_ = l.send(ctx, step, to)
}

// send sends a step to all leaders at once.
func (l *lease) send(ctx context.Context, step message.HoldStep, to leaders) error {
	byNode := map[message.NodeID][]topicPartition{}
	for p, node := range to {
		byNode[node] = append(byNode[node], p)
	}
	var g errgroup.Group
	for node, all := range byNode {
		g.Go(func() error {
			for some := range slices.Chunk(all, cut.HoldPartitionsMax) {
				h := &cut.Hold{Token: l.token, Step: step, Partitions: map[string][]int32{}}
				for _, p := range some {
					h.Partitions[p.topic] = append(h.Partitions[p.topic], p.index)
				}
				if _, err := ask(ctx, l.client.Broker(int(node)), cut.Query{Hold: h}); err != nil && !errors.Is(err, kerr.InvalidRequest) {
					return err
				}
			}
			return nil
		})
	}
	return g.Wait()
}
