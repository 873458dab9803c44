package runner

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// activeTask processes the inputs of a restored task until a transaction fails. It goes on while
// its last batch is being committed.
type activeTask struct {
	*worker
	tenure  int
	task    *task.Task
	inputs  []*input
	idle    idleness
	gates   *gates
	outlets outlets
	merger
	keepingUp keepingUp
	onCommit  func()

	// changelogs has the committed end of each store's changelog.
	changelogs []changelogWrite
	expiries   []expiries
	// sealed has the positions of the inputs at the last seal.
	sealed   map[string]int64
	upstream upstream
	// inFlight is the batch that the committer has. Its result arrives in outcome.
	inFlight *batch
	outcome  chan error
	// commitAt is when the next batch is due. It is zero if nothing has changed.
	commitAt time.Time

	// interrupted makes process return after the running step.
	interrupted atomic.Bool
	alarm       *time.Timer
	retries     retries
}

func (a *activeTask) interrupt() {
	a.interrupted.Store(true)
	a.wake()
}

func (a *activeTask) open(ctx context.Context, offsets map[string]int64, streamTime int64) error {
	s := a.session
	// A tenure begins with a commit, since the group or positionsPartition may lack the offsets.
	if a.committed.own {
		a.sealed = offsets
	}
	a.outcome = make(chan error, 1)
	a.expiries = make([]expiries, len(a.stores))
	a.alarm = time.AfterFunc(time.Hour, a.interrupt)
	a.task = task.New(a.id, s.env(ctx), a.stores, a.part.Sources(), streamTime)
	for _, store := range a.part.Stores {
		changelog := store.Changelog(s.plan.App)
		a.task.Store(store.Name).LimitRows(func() int { return a.task.Env.BytesMax(changelog) })
	}
	for i, in := range a.part.Inputs {
		if a.id.Partition >= s.layout.topics[in.Topic].Partitions {
			continue
		}
		a.restorePace(i)
		offset, committed := offsets[in.Topic]
		if !committed {
			offset = link.FromStart
		}
		subscription, err := s.subscribe(in.Topic, a.id.Partition, offset, a.wake)
		if err != nil {
			return err
		}
		a.inputs = append(a.inputs, &input{Input: in, index: i, subscription: subscription, next: offsets[in.Topic],
			resumed: a.committed.mark.waiting(s.layout.topics[in.Topic])})
	}
	a.openMerger()
	a.openOutlets()
	a.openGates()
	return nil
}

func (a *activeTask) close() {
	a.alarm.Stop()
	a.shelf.close()
	if a.sorting {
		a.session.sorting.Add(-1)
	}
	for _, in := range a.inputs {
		in.subscription.Close()
	}
}

// run returns when nothing of the task is in flight any more. If ctx ends or an operator stops the
// application, it commits what is processed.
func (a *activeTask) run(ctx context.Context) error {
	defer context.AfterFunc(ctx, a.interrupt)()
	var err error
	for err == nil && ctx.Err() == nil {
		err = a.turn(ctx)
	}
	if a.inFlight != nil {
		if failed := a.finishCommit(<-a.outcome); failed != nil {
			return errors.Join(err, failed)
		}
	}
	_, byOperator := errors.AsType[stopped](err)
	_, isGap := errors.AsType[repartitionGap](err)
	isOrderly := err == nil || byOperator
	needsCommit := isGap || (isOrderly && a.changed())
	if !needsCommit {
		return err
	}
	if _, failure := a.task.Flush(false); failure != nil {
		return err // the task's next owner repeats the batch
	}
	failed := a.commitNow()
	if isGap && failed == nil {
		return fatal(err)
	}
	return errors.Join(err, failed)
}

// turn attends to commits, and then processes records or waits.
func (a *activeTask) turn(ctx context.Context) error {
	a.interrupted.Store(false)
	if ctx.Err() != nil {
		return nil
	}
	select {
	case result := <-a.outcome:
		if err := a.finishCommit(result); err != nil {
			return err
		}
	default:
	}
	if err := a.dbFailure(); err != nil {
		return err
	}
	now, interval := time.Now(), a.session.config.CommitInterval
	// One half of the task's share is in flight while the other fills.
	room := max(a.session.committer.bufferBytes()/2/int(max(a.session.active.Load(), 1)), 1)
	if a.commitAt.IsZero() && a.changed() {
		a.commitAt = now.Truncate(interval).Add(interval) // all tasks choose the same time
	}
	if a.inFlight == nil && !a.commitAt.IsZero() && (!now.Before(a.commitAt) || a.task.Bytes() >= room) {
		flushed, err := a.flush(now)
		if err == nil && flushed {
			err = a.seal()
		}
		if err != nil {
			return err
		}
	}
	a.setAlarm(now)
	if a.task.Bytes() < room && !now.Before(a.retries.record.at) && !now.Before(a.retries.due.at) {
		if worked, err := a.process(now.UnixMilli(), room); worked || err != nil {
			return err
		}
	}
	if a.commitAt.IsZero() && a.changed() {
		return nil
	}
	a.setAlarm(now)
	<-a.woken
	return nil
}

// setAlarm has the task interrupted when it must commit, retry or run a timer.
func (a *activeTask) setAlarm(now time.Time) {
	const recheck = time.Second // the wall clock can be set
	at := now.Add(recheck)
	earlier := func(other time.Time) {
		if other.After(now) && other.Before(at) {
			at = other
		}
	}
	earlier(a.commitAt)
	earlier(a.retries.record.at)
	earlier(a.retries.due.at)
	earlier(a.retries.flush.at)
	if wall := a.task.NextDue(); wall < at.UnixMilli() {
		earlier(time.UnixMilli(max(wall, 0)))
	}
	a.alarm.Reset(time.Until(at))
}

// process runs steps until the task is interrupted, has filled its room or has nothing to do. After
// the first step of a batch it returns, so that the batch gets its time.
func (a *activeTask) process(wall int64, room int) (worked bool, err error) {
	for !a.interrupted.Load() && a.task.Bytes() < room && !(worked && a.commitAt.IsZero()) {
		due, err := a.task.RunDue(wall, a.isLast(&a.retries.due))
		if incurable := a.noteAttempt(&a.retries.due, due, err); err != nil {
			return true, incurable
		}
		if due || a.gates.admit() {
			worked = true
			continue
		}
		q, err := a.nextQueue()
		if a.task.Untimed != nil && err == nil {
			return true, a.awaitTimes()
		}
		if q == nil { // nextQueue can move a position
			return a.gates.admit() || a.keepUp() || a.passTime() || worked, err
		}
		a.idle = idleness{}
		in, r := q.input, q.runs[0].records[0]
		if a.task.Announce(in.index, r) {
			continue
		}
		if a.task.Untimed != nil {
			return true, a.awaitTimes()
		}
		a.gates.bypass(in.Repartition == nil || q.followed != nil)
		effects := a.task.Effects()
		err = a.task.Process(in.index, r, a.isLast(&a.retries.record))
		if incurable := a.noteAttempt(&a.retries.record, err == nil, err); err != nil {
			return true, incurable
		}
		if a.task.Effects() > effects {
			a.checkOrder(q, r)
		}
		q.pop()
		worked = true
	}
	return true, nil
}

// repartitionGap is the error for records of a repartition that are gone unprocessed. It ends the
// application only after a commit of the offset before them. That commit fails if another copy has
// taken the task, and deleted the records that it has processed.
type repartitionGap struct{ error }

// gapAt returns the repartitionGap for a delivery that jumps.
func (a *activeTask) gapAt(in *input, d *link.Delivery) error {
	app := a.session.plan.App
	return repartitionGap{fmt.Errorf("%s/%d: %v. Stop all copies. Then run 'troupe streams reset %s' to compute all again, "+
		"or 'troupe group seek %s %s:%d=%d' to go on with incomplete results",
		in.Topic, a.id.Partition, d.Jump, app, app, in.Topic, a.id.Partition, d.Next)}
}

// passTime lets event time follow the wall clock when the task has been idle for the timeout.
func (a *activeTask) passTime() (worked bool) {
	timeout := a.session.config.IdleTimeout
	if timeout <= 0 || a.task.Time() == state.NoTime {
		return false
	}
	a.idle.observe(a.inputs, a.task.Time())
	if a.idle.length < timeout || !a.task.CanIdle(a.idle.from+a.idle.length.Milliseconds()) {
		return false // without asking for a look
	}
	length, limit := a.gates.idle(a.idle)
	length = min(length, a.idle.length-a.idle.confirmed.Sub(a.completeBy(a.idle.confirmed)))
	return length >= timeout && a.task.Idle(min(a.idle.from+length.Milliseconds(), limit))
}

// stopped is the error with which an operator has ended the application.
type stopped struct{ error }

func (e stopped) Unwrap() error { return e.error }
