package task

import (
	"errors"
	"fmt"
	"runtime/debug"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/deadletter"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
)

// failure is the panic with which Fail ends a step.
type failure struct{ err error }

// Fail ends the step with an error, which follows the SDK's rules. Operators call each other
// without results, so it panics.
func Fail(err error) { panic(failure{err}) }

// Panic is the error for a panic in a user's function.
type Panic struct {
	Cause any
	Stack string
}

// Error implements error.
func (p *Panic) Error() string { return fmt.Sprintf("panic: %v", p.Cause) }

// ErrorOf returns the error that a recovered panic stands for.
func ErrorOf(cause any) error {
	switch cause := cause.(type) {
	case failure:
		return cause.err
	case state.Failure:
		return cause
	case state.TooLarge:
		return sdk.Final(cause)
	}
	return sdk.Final(&Panic{cause, string(debug.Stack())})
}

// try calls do, and undoes all that it has done if it fails.
func (t *Task) try(do func()) (err error) {
	writes, held, time, late := t.txn.Savepoint(), len(t.held.undo), t.time, t.late
	outputs, bytes, counts := len(t.outputs), t.outputBytes, t.counts
	defer func() {
		cause := recover()
		if cause == nil {
			return
		}
		err = ErrorOf(cause)
		t.txn.RollBack(writes)
		t.held.rollBack(held)
		t.time = time
		t.late = late
		t.outputs = t.outputs[:outputs]
		t.outputBytes = bytes
		t.counts = counts
	}()
	do()
	return nil
}

// keep ends a step that has succeeded.
func (t *Task) keep() {
	t.txn.Keep()
	t.stampOutputs()
	clear(t.held.undo)
	t.held.undo = t.held.undo[:0]
	t.Headers = nil
	t.late = false
	t.changed = true
}

// giveUp writes the dead letter of a record, and returns true, if the error is final.
func (t *Task) giveUp(r *kgo.Record, reason error) bool {
	verdict := fault.VerdictOf(reason)
	_, ofStore := errors.AsType[state.Failure](reason)
	exhausted := t.lastAttempt && verdict == fault.Verdict{} && !ofStore
	if !verdict.Final && !exhausted || t.Env.Context.Err() != nil {
		return false
	}
	if errors.Is(reason, sdk.ErrUndecodable) {
		t.counts.Undecodable++
	}
	t.counts.DeadLetters++
	t.lastReason = reason
	t.addLetter(r, t.Env.DeadLetters, reason)
	t.Env.OnLetter(r, reason)
	return true
}

func (t *Task) addLetter(r *kgo.Record, topic string, reason error) {
	letter := deadletter.New(r, topic, t.Env.App, reason)
	deadletter.Fit(letter, r, t.Env.BytesMax(topic))
	letter.Timestamp = t.Env.Now()
	t.add(letter)
}

// Late counts the step's record or result as too late for a store, and writes it to the topic for
// those.
func (t *Task) Late(store string) {
	if t.late {
		return
	}
	t.late = true
	t.counts.Late++
	r := t.record
	if r == nil {
		r = t.recordOf(t.result)
	}
	t.addLetter(r, t.Env.LateRecords, fmt.Errorf("the record is too late for %s", store))
}

// Fits reports whether Emit takes a key and a value with this many bytes in the step.
func (t *Task) Fits(bytes int) bool {
	return bytes+SizeOf(&kgo.Record{Headers: t.Headers}) <= t.Env.RecordBytesMax
}

// Drop counts a record that an operator leaves out because it has no key or no value.
func (t *Task) Drop() { t.counts.Dropped++ }
