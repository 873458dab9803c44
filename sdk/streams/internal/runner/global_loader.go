package runner

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
)

// globalLoader copies all partitions of a topic into the store of a global table. It has its own
// feed, because a task can read the same topic.
type globalLoader struct {
	*global
	db         state.DB
	store      *state.Committed
	partitions []*globalPartition
}

// globalPartition is the progress in one partition.
type globalPartition struct {
	number       int32
	subscription link.Subscription
	cursor
	// target is the high watermark when the loading began.
	target int64
	// answered is true once a delivery has shown that at is still in the log.
	answered bool
}

// follow loads and publishes the table, and then keeps it up to date. It always returns an error.
func (l *globalLoader) follow(ctx context.Context) error {
	s := l.session
	if err := l.claim(); err != nil {
		return err
	}
	const share, fetchMin = 12, 32 << 10 // as for a task
	feed, err := s.client.NewFeed(l.topic, int32(min(max(s.config.FetchBytes/share/int(l.topic.Partitions), fetchMin), 1<<30)))
	if err != nil {
		return fatal(err)
	}
	defer feed.Close()
	if err := l.subscribe(ctx, feed); err != nil {
		return err
	}
	var reports limiter
	reports.allow() // a short wait needs no line
	for lacking, known := l.lacking(); lacking > 0 || !known; lacking, known = l.lacking() {
		l.pending.set(fmt.Errorf("%d offsets of %s are not loaded yet", lacking, l.topic.Name))
		if reports.allow() {
			s.log(kgo.LogLevelInfo, "a global table is being loaded", "store", l.name, "offsets left", lacking)
		}
		if err := l.step(ctx); err != nil {
			return err
		}
	}
	l.publish(l.store, nil)
	for {
		if err := l.step(ctx); err != nil {
			return err
		}
	}
}

// claim marks an empty store as the topic's. The mark is the checkpoint of the first partition,
// which every topic has.
func (l *globalLoader) claim() error {
	first, err := l.store.Checkpoint(0)
	switch {
	case err != nil:
		return err
	case first == state.Checkpoint{}:
		return l.store.Apply(nil, 0, state.Checkpoint{Topic: l.topic.ID, At: time.Now().UnixMilli()})
	case first.Topic != l.topic.ID:
		return staleRows("its topic is another one now")
	}
	outdated := false
	if err := state.Catch(func() { outdated = l.table.HasOtherKeys(l.store) }); err != nil || !outdated {
		return err
	}
	return staleRows("its keys have another codec now")
}

// subscribe begins to read each partition at its checkpoint.
func (l *globalLoader) subscribe(ctx context.Context, feed link.Feed) error {
	for number := range l.topic.Partitions {
		p := &globalPartition{number: number}
		at, err := l.store.Checkpoint(number)
		if err != nil {
			return err
		}
		err = l.session.persist(ctx, "the end of a global table", func() (err error) {
			p.target, err = l.session.client.End(ctx, l.topic.Name, number)
			return err
		})
		if err != nil {
			return err
		}
		p.subscription = feed.Subscribe(number, p.resume(l.session.client, l.topic, at), func() { delay.Wake(l.woken) })
		p.outlivesRecords = true
		p.subscription.SetRecoveryEpoch(p.recoveryEpoch())
		l.partitions = append(l.partitions, p)
	}
	return nil
}

// lacking returns how many offsets are left up to the targets. known is false before the first
// deliveries.
func (l *globalLoader) lacking() (offsets int64, known bool) {
	known = true
	for _, p := range l.partitions {
		offsets += max(p.target-p.at.Offset, 0)
		known = known && p.answered
	}
	return offsets, known
}

// step applies a delivery of each partition, or waits for one.
func (l *globalLoader) step(ctx context.Context) error {
	idle := true
	for _, p := range l.partitions {
		if d := p.subscription.Take(); d != nil {
			idle = false
			if err := l.apply(ctx, p, d); err != nil {
				return err
			}
		}
	}
	if idle {
		select {
		case <-l.woken:
		case <-ctx.Done():
		}
	}
	if err := l.db.Err(); err != nil {
		return state.Failure{Err: err}
	}
	return cmp.Or(l.damage.get(), ctx.Err())
}

func (l *globalLoader) apply(ctx context.Context, p *globalPartition, d *link.Delivery) error {
	moved, err := p.pass(ctx, d)
	if err != nil {
		return err
	}
	p.answered = !p.unverified
	if !moved {
		return nil
	}
	isLossy := slices.Contains(l.session.plan.LossyCodecs, l.name)
	for {
		writes, err := l.table.GlobalWrites(ctx, l.store, d.Records, isLossy)
		pause := fault.VerdictOf(err).Pause
		switch {
		case err == nil:
			return l.store.Apply(writes, p.number, p.at)
		case pause == 0 || !delay.For(ctx, pause):
			return err
		case l.warnings.allow():
			l.session.warn("a global table waits for its schema registry", "store", l.name, "err", err)
		}
	}
}
