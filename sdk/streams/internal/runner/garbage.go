package runner

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
)

// garbageInterval is the time between two deletions of records.
const garbageInterval = 30 * time.Second

// garbage deletes records of internal topics that no task needs any more: those of repartition
// topics below the committed offsets, and those of changelogs that have expired.
type garbage struct {
	session *session

	mu    sync.Mutex
	below kadm.Offsets
}

// add notes that the records below an offset are garbage. Any goroutine can call it.
func (g *garbage) add(topic string, partition int32, offset int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.below.Add(kadm.Offset{Topic: topic, Partition: partition, At: offset, LeaderEpoch: -1})
}

// run deletes the garbage from time to time, until ctx ends.
func (g *garbage) run(ctx context.Context) {
	for delay.For(ctx, garbageInterval) {
		g.mu.Lock()
		below := g.below
		g.below = nil
		g.mu.Unlock()
		if len(below) > 0 && !g.delete(ctx, below) {
			below.Each(func(o kadm.Offset) { g.add(o.Topic, o.Partition, o.At) })
		}
	}
}

func (g *garbage) delete(ctx context.Context, below kadm.Offsets) (done bool) {
	ctx, cancel := context.WithTimeout(ctx, checkInterval)
	defer cancel()
	// A request has only the topic's name, and the offsets of an earlier topic must not count.
	if same, _ := g.session.topicsAreUnchanged(ctx, g.session.layout); !same {
		return false
	}
	deleted, err := kadm.NewClient(g.session.client.Kafka()).DeleteRecords(ctx, below)
	if err == nil {
		err = deleted.Error()
	}
	if isFatal(err) && ctx.Err() == nil {
		g.session.warn("internal topics keep growing, because their old records cannot be deleted", "err", err)
	}
	return err == nil
}

// expiries finds the expired start of a changelog. Each entry is an end that the changelog had,
// with the store's Top at that time.
type expiries []expiry

type expiry struct{ top, end int64 }

// add takes a commit, and returns the offset below which all records have expired, or 0. The record
// with the floor is above that offset.
func (e *expiries) add(clock state.Clock, end int64) (below int64) {
	for len(*e) > 0 && (*e)[0].top < clock.Floor {
		below = (*e)[0].end
		*e = (*e)[1:]
	}
	const entriesMax = 1024
	switch n := len(*e); {
	case clock.Top < clock.Floor: // the record with the floor would be garbage too
	case n == entriesMax || n > 0 && (*e)[n-1].top == clock.Top:
		(*e)[n-1] = expiry{clock.Top, end}
	default:
		*e = append(*e, expiry{clock.Top, end})
	}
	return below
}
