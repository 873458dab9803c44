package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
)

const (
	// caughtUpLag is how many records of its changelogs a standby may lack to take a task over.
	caughtUpLag = 10_000
	// shortLimit is how long a changelog can end before its committed end. A new leader's high
	// watermark does so for a moment.
	shortLimit = 30 * time.Second
)

// replica copies a changelog's partition into a store.
type replica struct {
	session   *session
	store     *state.Committed
	topic     link.Topic
	partition int32
	wake      func()

	subscription link.Subscription
	cursor
	// from is the offset at which reading began.
	from int64
	// caughtUp is true once the store has had all that the broker could deliver.
	caughtUp bool
	// end is the last known high watermark, or -1.
	end    int64
	writes []state.Write
}

// open begins to read at the store's checkpoint. It clears a store that is from another topic.
func (r *replica) open() error {
	r.end = -1
	r.caughtUp = false
	at, err := r.store.Checkpoint(r.partition)
	if err != nil {
		return err
	}
	if at.Topic != r.topic.ID && at.Offset > 0 {
		return r.startOver("its changelog is another topic now")
	}
	r.from = at.Offset
	r.subscription, err = r.session.subscribe(r.topic.Name, r.partition, r.resume(r.session.client, r.topic, at), r.wake)
	if err == nil {
		r.subscription.SetRecoveryEpoch(r.recoveryEpoch())
	}
	return err
}

func (r *replica) close() {
	if r.subscription != nil {
		r.subscription.Close()
	}
}

func (r *replica) startOver(reason string) error {
	r.session.warn("a store is restored from the start", "store", r.store.Name, "partition", r.partition, "reason", reason)
	r.close()
	if err := r.store.Clear(); err != nil {
		return err
	}
	return r.open()
}

// step applies the next delivery, if there is one.
func (r *replica) step(ctx context.Context) (worked bool, err error) {
	d := r.subscription.Take()
	if d == nil {
		return false, nil
	}
	moved, err := r.pass(ctx, d)
	if reason, stale := errors.AsType[staleRows](err); stale {
		return true, r.startOver(string(reason))
	}
	if err != nil {
		return false, err
	}
	r.end = d.HighWatermark
	r.caughtUp = r.caughtUp || d.CaughtUp && !r.unverified
	if !moved {
		return true, nil
	}
	return true, r.apply(d.Records)
}

func (r *replica) apply(records []*kgo.Record) error {
	for _, record := range records {
		r.writes = append(r.writes, state.Write{Key: record.Key, Value: record.Value})
	}
	err := r.store.Apply(r.writes, r.partition, r.at)
	clear(r.writes)
	r.writes = r.writes[:0]
	if _, ofStore := err.(state.Failure); err != nil && !ofStore {
		return fatal(fmt.Errorf("%w: if another program has written %s, give the store or the application another name", err, r.topic.Name))
	}
	return err
}

// replicas are those of a task's stores.
type replicas []*replica

func (w *worker) openReplicas() (all replicas, err error) {
	s := w.session
	for i, store := range w.part.Stores {
		r := &replica{session: s, store: w.stores[i], topic: s.layout.topics[store.Changelog(s.plan.App)], partition: w.id.Partition, wake: w.wake}
		all = append(all, r)
		if err := r.open(); err != nil {
			return all, err
		}
	}
	return all, nil
}

func (all replicas) close() {
	for _, r := range all {
		r.close()
	}
}

// step applies a delivery of each changelog, or waits for one.
func (all replicas) step(ctx context.Context, woken <-chan struct{}) error {
	idle := true
	for _, r := range all {
		worked, err := r.step(ctx)
		if err != nil {
			return err
		}
		idle = idle && !worked
	}
	if idle {
		select {
		case <-woken:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// lag returns how many offsets the stores lack. known is false before the first responses.
func (all replicas) lag() (lag int64, known bool) {
	for _, r := range all {
		if r.end < 0 {
			return 0, false
		}
		lag += max(r.end-r.at.Offset, 0)
	}
	return lag, true
}

// follow keeps a standby's stores up to date. A warm-up asks for its task when it has caught up.
func (w *worker) follow(ctx context.Context, warmup bool) error {
	all, err := w.openReplicas()
	defer all.close()
	var asked limiter
	for err == nil {
		err = cmp.Or(all.step(ctx, w.woken), w.dbFailure())
		w.progress.setReplicas(all)
		lag, known := all.lag()
		if !known {
			continue
		}
		w.caughtUp.Store(lag <= caughtUpLag)
		if warmup && lag <= caughtUpLag && asked.allow() {
			w.session.group.rebalance()
		}
	}
	return err
}

// restore gives the stores all that was committed with the bookmark, and returns the ends of their
// changelogs. It also reads on to the last stable offset, since a store can have been written with
// other inputs under another topology.
func (w *worker) restore(ctx context.Context, mark bookmark) ([]changelogWrite, error) {
	targets, err := w.restoreTargets(ctx, mark)
	if err != nil {
		return nil, err
	}
	all, err := w.openReplicas()
	defer all.close()
	ends := make([]changelogWrite, len(all))
	for i, r := range all {
		for complete := time.Now(); err == nil && (!r.caughtUp || r.at.Offset < targets[i]); {
			err = all.step(ctx, w.woken)
			w.progress.setReplicas(all)
			if r.end < 0 || r.end >= targets[i] {
				complete = time.Now()
			} else if time.Since(complete) > shortLimit {
				err = w.stateLost(r.topic, fmt.Sprintf("ends at the offset %d instead of %d", r.end, targets[i]))
			}
		}
	}
	if err != nil {
		return nil, err
	}
	for i, r := range all {
		if !r.caughtUp || r.at.Offset < targets[i] { // it has started over meanwhile
			return nil, fmt.Errorf("the store %s is not complete", r.store.Name)
		}
		ends[i] = changelogWrite{topic: r.topic, end: r.at.Offset, recoveryEpoch: r.at.RecoveryEpoch,
			cluster: r.at.Cluster}
	}
	w.caughtUp.Store(true)
	return ends, nil
}

// restoreTargets returns the offset that each store must reach. Without a bookmark it is the high
// watermark, since an open transaction can hold the last stable offset back.
func (w *worker) restoreTargets(ctx context.Context, mark bookmark) (targets []int64, err error) {
	s := w.session
	for _, store := range w.part.Stores {
		topic := s.layout.topics[store.Changelog(s.plan.App)]
		target, lost := mark.end(topic)
		if lost {
			return nil, w.stateLost(topic, "was deleted")
		}
		if target < 0 {
			target, err = s.client.End(ctx, topic.Name, w.id.Partition)
		}
		if err != nil {
			return nil, err
		}
		targets = append(targets, target)
	}
	return targets, nil
}

func (w *worker) stateLost(changelog link.Topic, how string) error {
	app := w.session.plan.App
	seek := "troupe group seek " + app // offsets of other programs have no bookmark
	for _, in := range w.part.Inputs {
		seek += " " + in.Topic + "=+0"
	}
	return fatal(fmt.Errorf("state is lost: %s/%d %s. Stop all copies. Then run 'troupe streams reset %s' to compute all again, "+
		"or '%s' to go on without it", changelog.Name, w.id.Partition, how, app, seek))
}
