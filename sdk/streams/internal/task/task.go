// Package task runs the operators of one part of a topology for one partition. It has no input or
// output: it is given records and the time, and returns what a transaction must write.
//
// A task works in steps: one record, or one entry of an agenda. A step that fails leaves no trace
// in stores and outputs.
package task

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.opentelemetry.io/otel/trace"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/tracing"
	"github.com/troupe-broker/troupe/sdk/streams/internal/placement"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
)

// ID names a task.
type ID struct {
	Part      string
	Partition int32
}

// String returns the name of the task, which is also that of its database.
func (id ID) String() string { return fmt.Sprintf("%s-%d", id.Part, id.Partition) }

// Source begins the operators for the records of a topic.
type Source struct {
	// Build returns the function for a task's records. It is called once for each task.
	Build func(*Task) func(*kgo.Record)
	// Time returns the event time of a record with a value. It is nil if that is its timestamp.
	Time func(*Task, *kgo.Record) int64
}

// Env is what the tasks of one copy of an application share.
type Env struct {
	App     string
	Context context.Context
	// DeadLetters is the topic for records that fail, and LateRecords the topic for late ones.
	DeadLetters, LateRecords string
	// RecordBytesMax limits outputs and rows.
	RecordBytesMax int
	// Limits returns what a topic is known to refuse. It can be nil.
	Limits func(topic string) Limits
	// Ahead is how far an event time can be ahead of the wall clock. 0 is no limit.
	Ahead time.Duration
	// Now returns the wall clock.
	Now func() time.Time
	// Global returns the store of a global table.
	Global func(name string) state.Getter
	// Watches has those of the steps that need all records of a key in one task.
	Watches map[any]*placement.Watch
	// Tracer is nil while tracing is off.
	Tracer *tracing.Tracer
	// OnLetter is called with the reason of each dead letter.
	OnLetter func(r *kgo.Record, reason error)
	// OnDisorder is called for each record whose results depend on when it is read. It can be nil.
	OnDisorder func(reason Disorder, name string)
}

// Counts are what has happened to records.
type Counts struct {
	Processed, Late, Dropped, Undecodable, DeadLetters int64
}

// Totals are the counts of committed transactions.
type Totals struct {
	Processed, Late, Dropped, Undecodable, DeadLetters atomic.Int64
}

// Add adds the counts of a transaction.
func (t *Totals) Add(c Counts) {
	t.Processed.Add(c.Processed)
	t.Late.Add(c.Late)
	t.Dropped.Add(c.Dropped)
	t.Undecodable.Add(c.Undecodable)
	t.DeadLetters.Add(c.DeadLetters)
}

// Task is the running state of a part for one partition. One goroutine uses it.
type Task struct {
	ID  ID
	Env *Env
	// Headers are those of the step's outputs. They are the input record's, unless an operator has
	// replaced them.
	Headers []kgo.RecordHeader
	// Untimed is set when TimeOf has met a codec that asks to wait. The order of the next records is
	// unknown then, and the caller must ask for their times again.
	Untimed error
	// Chained is true if a stream application is known to write one of the user's topics among the
	// inputs.
	Chained bool

	txn     *state.Txn
	stores  map[string]*state.Store
	inputs  []input
	shared  map[any]any
	held    buffers
	outlets []*Outlet
	duties
	horizon

	// time is the stream time: the largest event time so far.
	time int64
	// record is the input of the step. It is nil for an entry of an agenda.
	record *kgo.Record
	// cause is the turn of the last record or entry of an agenda of event time.
	cause int64
	// input is the place of the record's topic in inputs.
	input int
	// result stands for record while Guard or Try runs.
	result result
	// late is true if the record or the result is counted as late.
	late bool
	// lastAttempt makes every ordinary error final.
	lastAttempt bool
	// lastReason is that of the last dead letter.
	lastReason error
	pending
}

// input has the operators for one topic. Several sources can read it.
type input struct {
	handlers []func(*kgo.Record)
	time     func(*Task, *kgo.Record) int64
	pace     Pace
	// check is that of topic, as stamps have it.
	topic string
	check uint16
}

// New returns a task with these stores and sources, of which each input has a list.
func New(id ID, env *Env, stores []*state.Committed, sources [][]Source, streamTime int64) *Task {
	t := &Task{ID: id, Env: env, txn: state.NewTxn(env.RecordBytesMax), stores: map[string]*state.Store{}, shared: map[any]any{},
		time: streamTime, cause: state.NoTime, horizon: horizon{announced: state.NoTime}}
	for _, c := range stores {
		t.stores[c.Name] = t.txn.Add(c)
	}
	for _, list := range sources {
		in := input{time: list[0].Time, pace: Pace{Time: state.NoTime}}
		for _, source := range list {
			in.handlers = append(in.handlers, source.Build(t))
		}
		t.inputs = append(t.inputs, in)
	}
	return t
}

// Store returns one of the task's stores.
func (t *Task) Store(name string) *state.Store { return t.stores[name] }

// Shared returns the value that build has returned for a key in this task. It builds operators that
// have several inputs only once.
func Shared[T any](t *Task, key any, build func() T) T {
	if value, ok := t.shared[key]; ok {
		return value.(T)
	}
	value := build()
	t.shared[key] = value
	return value
}

// Time returns the stream time, at first state.NoTime.
func (t *Task) Time() int64 { return t.time }

// AdvanceTime raises the stream time.
func (t *Task) AdvanceTime(to int64) { t.time = max(t.time, to) }

// Record returns the input of the step, or nil.
func (t *Task) Record() *kgo.Record { return t.record }

// Context returns the context of the step, with the trace in its headers.
func (t *Task) Context() context.Context { return tracing.Extract(t.Env.Context, t.Headers) }

// TimeOf returns the event time of a record of an input. It is state.NoTime if the record will
// fail.
func (t *Task) TimeOf(input int, r *kgo.Record) (at int64) {
	extract := t.inputs[input].time
	if extract == nil {
		return r.Timestamp.UnixMilli()
	}
	if r.Value == nil {
		return t.tombstoneTime(input, r)
	}
	defer func() {
		cause := recover()
		if cause != nil {
			at = state.NoTime
		}
		if f, ok := cause.(failure); ok && fault.VerdictOf(f.err).Pause > 0 {
			t.Untimed = f.err
		}
	}()
	return extract(t, r)
}

// Process handles a record of an input. If it fails for good, it goes to the dead letters. After an
// error nothing has changed, and the record must be given again. With lastAttempt, an ordinary
// error counts as final.
func (t *Task) Process(input int, r *kgo.Record, lastAttempt bool) error {
	stamped := r.Headers
	t.cause = state.NoTime
	if len(stamped) > 0 {
		if !t.HasOwnTimes(input) {
			_, t.cause = t.StampOf(input, r)
		}
		r.Headers = withoutStamp(stamped)
	}
	t.record = r
	t.input = input
	t.Headers = r.Headers
	var span trace.Span
	if t.Env.Tracer != nil {
		span = t.beginSpan(r)
	}
	t.lastAttempt = lastAttempt
	letters, outputs := t.counts.DeadLetters, len(t.outputs)
	err := t.try(func() {
		for _, handle := range t.inputs[input].handlers {
			handle(r)
		}
	})
	if span != nil {
		tracing.End(err, span)
	}
	t.record = nil
	t.Headers = nil
	if err != nil && !t.giveUp(r, err) {
		r.Headers = stamped
		return fmt.Errorf("offset %d of %s/%d with key %.100q: %w", r.Offset, r.Topic, r.Partition, r.Key, err)
	}
	t.counts.Processed++
	t.noteRecord(input, letters, outputs)
	t.announced = state.NoTime
	t.keep()
	return nil
}

// beginSpan returns the span of a record, or nil. It becomes the parent of the step's outputs.
func (t *Task) beginSpan(r *kgo.Record) trace.Span {
	span := t.Env.Tracer.Process(r)
	if span != nil {
		t.Headers = tracing.WithParent(r.Headers, span)
	}
	return span
}
