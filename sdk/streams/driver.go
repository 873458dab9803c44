package streams

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// TB is what a Driver needs of a testing.TB.
type TB interface {
	Helper()
	Fatal(args ...any)
}

// Driver runs a topology in a test, without a broker or a clock. Each topic has one partition. A
// record is processed to its end before Write returns, also through internal topics. The
// application is called "test". An error that would end an App, or make it wait, ends the test.
type Driver struct {
	tb     TB
	plan   *graph.Plan
	config Config
	env    *task.Env
	now    time.Time
	totals task.Totals

	stores map[string]*state.Committed
	tasks  []*drivenTask
	// queue has the records that are not processed yet.
	queue []*kgo.Record
	// unread has the records that were written to each topic since its last Read.
	unread map[string][]*kgo.Record
	ends   map[string]int64
}

// drivenTask is the task of a part.
type drivenTask struct {
	*task.Task
	part *graph.Part
	// lastInput is the wall clock at the last record, and inputTime the stream time after it.
	lastInput time.Time
	inputTime int64
}

// NewDriver returns a driver with empty stores. Of the settings it uses IdleTimeout, Ordered,
// Retries, DeadLetters and LateRecords. Its wall clock begins with the year 2000.
func NewDriver(tb TB, t *Topology, config Config) *Driver {
	tb.Helper()
	d := &Driver{tb: tb, now: time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC), stores: map[string]*state.Committed{},
		unread: map[string][]*kgo.Record{}, ends: map[string]int64{}}
	var err error
	d.plan, err = t.graph.PlanOrdered("test", config.Ordered)
	d.check(err)
	d.config, err = config.complete(d.plan)
	d.check(err)
	const recordBytesMax = 999_500 // as with the defaults of a client
	d.env = &task.Env{App: d.plan.App, Context: context.Background(), DeadLetters: d.config.DeadLetters, LateRecords: d.config.LateRecords,
		RecordBytesMax: recordBytesMax, Now: d.Now, Global: func(name string) state.Getter { return d.stores[name] },
		OnLetter: func(*kgo.Record, error) {}}
	db, err := state.NewMemory().Open(d.plan.App)
	d.check(err)
	for _, s := range slices.Concat(d.plan.Stores, d.plan.Globals) {
		d.stores[s.Name], err = state.Open(db, s.Name)
		d.check(err)
	}
	for _, part := range d.plan.Parts {
		d.tasks = append(d.tasks, &drivenTask{Task: d.newTask(part, state.NoTime), part: part, inputTime: state.NoTime})
	}
	d.check(d.settle())
	return d
}

func (d *Driver) check(err error) {
	d.tb.Helper()
	if err != nil {
		d.tb.Fatal(err)
	}
}

func (d *Driver) newTask(part *graph.Part, streamTime int64) *task.Task {
	var stores []*state.Committed
	for _, s := range part.Stores {
		stores = append(stores, d.stores[s.Name])
	}
	return stampRepartitions(task.New(task.ID{Part: part.Name}, d.env, stores, part.Sources(), streamTime), part)
}

// Now returns the driver's wall clock.
func (d *Driver) Now() time.Time { return d.now }

// Advance moves the wall clock. Timers run at their times, and with an IdleTimeout windows close.
func (d *Driver) Advance(by time.Duration) {
	d.tb.Helper()
	for end := d.now.Add(by); d.now.Before(end); {
		next := end
		for _, t := range d.tasks {
			if wall := t.NextDue(); wall < next.UnixMilli() {
				next = time.UnixMilli(max(wall, d.now.UnixMilli()+1)).UTC()
			}
		}
		d.now = next
		d.check(d.settle())
	}
}

// Restart builds all tasks again from their stores, as after a crash.
func (d *Driver) Restart() {
	d.tb.Helper()
	for _, t := range d.tasks {
		paces := t.Paces()
		t.Task = d.newTask(t.part, t.Time())
		for input, pace := range paces {
			t.SetPace(input, pace)
		}
	}
	d.check(d.settle())
}

// write adds a record to a topic.
func (d *Driver) write(r *kgo.Record) {
	r.Offset = d.ends[r.Topic]
	d.ends[r.Topic]++
	d.queue = append(d.queue, r)
}

// reads reports whether the topology reads a topic.
func (d *Driver) reads(topic string) bool {
	return slices.ContainsFunc(d.plan.Nodes, func(n *graph.Node) bool { return n.Source != nil && n.Topic.Name == topic }) ||
		slices.ContainsFunc(d.plan.Globals, func(s *graph.Store) bool { return s.Topic == topic })
}

// settle processes records, and what they make due, until nothing is left.
func (d *Driver) settle() error {
	for {
		worked := false
		for _, t := range d.tasks {
			ran, err := d.runDue(t)
			if err != nil {
				return err
			}
			worked = worked || ran
		}
		if len(d.queue) == 0 && !worked && !slices.ContainsFunc(d.tasks, d.passTime) {
			return nil
		}
		if len(d.queue) > 0 && !worked {
			if err := d.process(d.takeNext()); err != nil {
				return err
			}
		}
	}
}

func (d *Driver) passTime(t *drivenTask) bool {
	idle := d.now.Sub(t.lastInput)
	return d.config.IdleTimeout > 0 && t.inputTime != state.NoTime && idle >= d.config.IdleTimeout && t.Idle(t.inputTime+idle.Milliseconds())
}

func (d *Driver) runDue(t *drivenTask) (worked bool, err error) {
	err = d.step(t, func(last bool) (bool, error) {
		ran, err := t.RunDue(d.now.UnixMilli(), last)
		worked = worked || ran
		return ran, err
	})
	return worked, err
}

func (d *Driver) process(r *kgo.Record) error {
	for _, s := range d.plan.Globals {
		if s.Topic != r.Topic {
			continue
		}
		isLossy := slices.Contains(d.plan.LossyCodecs, s.Name)
		writes, err := s.GlobalWrites(context.Background(), d.stores[s.Name], []*kgo.Record{r}, isLossy)
		if err == nil {
			err = d.stores[s.Name].Apply(writes, 0, state.Checkpoint{})
		}
		if err != nil {
			return err
		}
	}
	for _, t := range d.tasks {
		i := slices.IndexFunc(t.part.Inputs, func(in *graph.Input) bool { return in.Topic == r.Topic })
		if i < 0 {
			continue
		}
		for due := t.Announce(i, r); due; {
			var err error
			due, err = d.runDue(t)
			if err != nil {
				return err
			}
		}
		err := d.step(t, func(last bool) (bool, error) { return false, t.Process(i, r, last) })
		t.lastInput = d.now
		t.inputTime = t.Time()
		return err
	}
	return nil
}

// step runs steps and commits them. try reports whether any has succeeded.
func (d *Driver) step(t *drivenTask, try func(last bool) (bool, error)) error {
	if err := d.retry(try); err != nil {
		return err
	}
	if err := d.retry(t.Flush); err != nil {
		return err
	}
	return d.commit(t)
}

// retry repeats a step by the rules for errors. Pauses take no time.
func (d *Driver) retry(try func(last bool) (bool, error)) error {
	const attemptsMax = 1000
	for failures, attempts := 0, 1; ; attempts++ {
		succeeded, err := try(d.config.Retries > 0 && failures >= d.config.Retries)
		verdict := fault.VerdictOf(err)
		if err == nil || verdict.Stop || link.PostponedOf(err) != nil {
			return err
		}
		if succeeded {
			failures, attempts = 0, 1
		}
		if attempts == attemptsMax {
			return fmt.Errorf("a step has failed %d times: %w", attempts, err)
		}
		if verdict.Pause == 0 {
			failures++
		}
	}
}

func (d *Driver) commit(t *drivenTask) error {
	if !t.Changed() {
		return nil
	}
	sealed := t.Seal()
	for i, writes := range sealed.Writes {
		if err := d.stores[t.part.Stores[i].Name].Apply(writes, 0, state.Checkpoint{}); err != nil {
			return err
		}
	}
	t.Release()
	d.totals.Add(sealed.Counts)
	for _, r := range sealed.Outputs {
		d.write(r)
		if slices.Contains(d.plan.Outputs, r.Topic) || r.Topic == d.config.DeadLetters || r.Topic == d.config.LateRecords {
			d.unread[r.Topic] = append(d.unread[r.Topic], r)
		}
	}
	return nil
}
