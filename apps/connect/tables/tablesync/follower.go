package tablesync

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// retryInterval is the time after which a refused table is opened, or a generation published.
	retryInterval = 3 * time.Second
	// idleInterval is the time after which an idle table's state is read again.
	idleInterval = 30 * time.Second
	// requestInterval is the time after which a request is repeated.
	requestInterval = time.Minute
)

// note is the State of a table's checkpoint.
type note struct {
	Name Name `json:"name,omitzero"`
	// Verified is the checksum of the latest stored record that the sink has read in this log.
	// Restored brokers give the same positions to other records.
	Verified uint32 `json:"linked,omitempty"`
	// Abandoned is the latest generation that cannot be continued, and Cause is the reason.
	Abandoned int64  `json:"void,omitempty"`
	Cause     string `json:"cause,omitempty"`
	// IsRefused is set if another reading would end the same way, so the sink asks for none.
	IsRefused bool `json:"refused,omitempty"`
	// Texts has the [Column.Form] of each column that has had a [Misfit].
	Texts map[string]string `json:"texts,omitempty"`
}

// The invariant of a follower is: the target has a prefix of one generation, and stores the
// position and the checksum of its last record in the same transaction as the rows. A record is
// applied only if it directly follows that position. The task's checkpoint only sets where reading
// begins.
//
// For example, the sink commits the rows up to 7.50 and crashes before its checkpoint, which is
// still at 7.40. It reads 7.41 to 7.49 again and skips them. At 7.50 the checksum matches, which
// shows that the log is still the same, and 7.51 is applied. If the brokers were restored
// meanwhile, another record can be at 7.50, or retention can have deleted 7.51. The follower then
// abandons generation 7 and asks the source for the next. Readers keep the old rows until that is
// complete.

// follower applies the records of one table. Its [standing] decides, and it does the work.
type follower struct {
	standing
	topic  string
	target Target
	task   *connect.SinkTask

	// table is nil while its name is unknown, or while refusal has the reason.
	table   Table
	refusal string
	// layout is nil before the first block.
	layout *Layout
	// obstacle keeps a complete generation from being published.
	obstacle string
	// requested is the Abandoned of the latest request.
	requested   int64
	requestedAt time.Time
	progress    progress
}

// abandon gives up the generations so far. The first cause stays.
func (f *follower) abandon(cause string, isRefused bool) {
	latest := max(f.state.Generation, f.seen.Generation, 1)
	if f.note.Abandoned >= latest {
		return
	}
	f.note.Abandoned = latest
	f.note.Cause = text.Clip(cause, 600)
	f.note.IsRefused = isRefused
	f.task.Log.Warn("a synced table has to be read again", "topic", f.topic, "cause", f.note.Cause)
}

func (f *follower) takeRecord(ctx context.Context, r *connect.Record) error {
	at, m, err := ReadMarks(r)
	if err != nil {
		if err != ErrUnmarked || cdc.Parse(r).IsEvent {
			f.abandon(err.Error(), false)
		}
		return nil
	}
	f.seen = at
	f.progress.observe(r, m)
	if m != nil && m.Name != f.note.Name {
		f.note.Name = m.Name
		if err := f.reopen(ctx); err != nil {
			return err
		}
	}
	if f.table == nil {
		return nil
	}
	switch f.decideRecord(at, countChanges(r), r.Checksum, m) {
	case verifyRecord:
		f.note.Verified = r.Checksum
	case abandonMissed:
		f.abandon(causeMissed, false)
	case abandonAhead:
		f.abandon(causeAhead, false)
	case beginCopy:
		return f.beginCopy(ctx, r, m)
	case applyRecord:
		return f.applyRecord(ctx, r, m)
	}
	return nil
}

const (
	causeMissed = "its copy was dropped, emptied or restored, or the topic has lost records"
	causeAhead  = "the target has records that the topic lacks"
)

// beginCopy begins a new copy with the topic's latest generation. Earlier ones can have values that
// have been masked or excluded since.
func (f *follower) beginCopy(ctx context.Context, r *connect.Record, m *Marker) error {
	headers, err := f.task.LastHeaders(ctx, r)
	if err != nil {
		return fmt.Errorf("reading the end of %s: %w", f.topic, err)
	}
	last, _, _ := ReadMarks(&connect.Record{Headers: headers}) // a bad record is reported in its turn
	if last.Generation <= f.seen.Generation {
		return f.applyRecord(ctx, r, m)
	}
	f.note.Abandoned = last.Generation - 1
	f.note.Cause = "the sink skips to the latest generation"
	f.note.IsRefused = false
	return nil
}

// applyRecord applies the record at the position seen.
func (f *follower) applyRecord(ctx context.Context, r *connect.Record, m *Marker) error {
	if m != nil && m.Kind == Begin && f.pendingFrom >= 0 { // the pending changes are obsolete
		if err := f.reopen(ctx); err != nil || f.table == nil {
			return err
		}
	}
	if m != nil && m.Kind == Reshape {
		if err := f.commit(ctx, true); err != nil {
			return err
		}
	}
	f.state.Position = f.seen
	f.state.Checksum = r.Checksum
	if m != nil && m.Kind != End {
		f.note.Verified = r.Checksum
		return f.applyShape(ctx, m)
	}
	if f.pendingFrom < 0 {
		f.pendingFrom = r.Offset
	}
	switch {
	case m != nil && f.state.Stage == Building:
		f.state.Stage = Complete
		return f.publish(ctx)
	case r.Value.Value == nil:
		return nil
	}
	if packed, isBlock := r.Value.Value.(Packed); isBlock {
		return f.applyBlock(ctx, r, packed)
	}
	return f.applyEvent(ctx, r)
}

func (f *follower) applyEvent(ctx context.Context, r *connect.Record) error {
	if err := f.table.Apply(ctx, r); err != nil {
		return fmt.Errorf("%s: %w", DescribeRow(r), err)
	}
	return nil
}

func (f *follower) applyBlock(ctx context.Context, r *connect.Record, packed Packed) error {
	if f.layout == nil || f.layout.Shape != f.state.Shape {
		f.layout = newLayout(f.note.Name.Product, f.state.Shape)
	}
	b, err := newBlock(f.layout, r, packed)
	if err != nil {
		return err
	}
	if table, takesBlocks := f.table.(BlockTable); takesBlocks {
		return table.ApplyBlock(ctx, b)
	}
	if b.HasTexts() {
		return ErrTexts
	}
	return b.Each(func(c *Change) error { return f.applyEvent(ctx, b.Event(c)) })
}

func (f *follower) applyShape(ctx context.Context, m *Marker) error {
	texts := map[string]string{}
	for i := range m.Shape.Columns {
		c := &m.Shape.Columns[i]
		c.AsText = f.note.Texts[c.Name] == c.Form()
		if m.Kind == Reshape {
			kept := f.state.Shape.Column(c.Name)
			c.AsText = kept != nil && kept.AsText
		}
		if c.AsText {
			texts[c.Name] = c.Form()
		}
	}
	f.note.Texts = texts
	f.state.Shape = m.Shape
	f.beginStep("")
	if m.Kind == Reshape {
		return f.table.Reshape(ctx, f.state)
	}
	f.state.Topic = f.topic
	f.state.Stage = Building
	f.state.ExpectedRows = m.Rows
	f.obstacle = ""
	return f.table.Begin(ctx, f.state)
}

func (f *follower) commit(ctx context.Context, isUrgent bool) error {
	if f.pendingFrom < 0 {
		return nil
	}
	f.beginStep("")
	isStored, err := f.table.Commit(ctx, f.state, isUrgent)
	if isStored && err == nil {
		f.pendingFrom = -1
		f.note.Verified = f.state.Checksum
	}
	return err
}

func (f *follower) publish(ctx context.Context) error {
	if err := f.commit(ctx, true); err != nil {
		return err
	}
	published := f.state
	published.Stage = Published
	began := time.Now()
	f.beginStep("publishing " + f.note.Name.String())
	err := f.table.Publish(ctx, published)
	f.beginStep("")
	if obstacle, isBlocked := errors.AsType[Obstacle](err); isBlocked {
		f.obstacle = string(obstacle)
		f.dueAt = time.Now().Add(retryInterval + 4*time.Since(began)) // other tables wait meanwhile
		return nil
	}
	if err == nil {
		f.state = published
		f.obstacle = ""
	}
	return err
}

func (f *follower) flush(ctx context.Context, isEnding bool) error {
	activity := flushFacts{isOpen: f.table != nil, hadChanges: f.pendingFrom >= 0, readAt: f.progress.readAt}
	if err := f.commit(ctx, isEnding); err != nil || isEnding {
		return err
	}
	switch f.decideFlush(activity, time.Now()) {
	case publishGeneration:
		return f.publish(ctx)
	case checkCopy:
		return f.checkCopy(ctx)
	}
	return nil
}

// checkCopy reads the stored state again, and gives up a copy that has lost records.
func (f *follower) checkCopy(ctx context.Context) error {
	before := f.state.Position
	if err := f.refresh(ctx); err != nil {
		return err
	}
	if f.table != nil && f.lacksRecords(before) {
		f.seen.Generation = max(f.seen.Generation, before.Generation)
		f.abandon(causeMissed, false)
	}
	return nil
}

// refresh opens a table again, unless the target shows that this would change nothing.
func (f *follower) refresh(ctx context.Context) error {
	watched, isWatched := f.table.(WatchedTable)
	if !isWatched || f.state.Stage == Complete {
		return f.reopen(ctx)
	}
	isUnchanged, err := watched.IsUnchanged(ctx)
	if err != nil {
		return err
	}
	if !isUnchanged {
		return f.reopen(ctx)
	}
	f.dueAt = nextIdleCheck(time.Now())
	return nil
}

// nextIdleCheck gives all unchanged tables the same time, so that one query checks them. Tables
// that must be opened again keep their own times, or they would hold up the sink all at once.
func nextIdleCheck(now time.Time) time.Time {
	return now.Add(now.Truncate(idleInterval).Add(idleInterval).Sub(now))
}

// contain returns nil after an error that concerns only this table.
func (f *follower) contain(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	misfit, isMisfit := errors.AsType[Misfit](err)
	_, isMismatch := errors.AsType[Mismatch](err)
	_, isRefusal := errors.AsType[Refusal](err)
	if !isMisfit && !isMismatch && !isRefusal {
		return fmt.Errorf("%s: %w", f.note.Name, err)
	}
	if isMisfit {
		isRefusal = !f.storeAsText(misfit.Column)
	}
	f.abandon(err.Error(), isRefusal)
	return f.reopen(ctx)
}

// storeAsText reports whether the next generation gives a column another type.
func (f *follower) storeAsText(name string) bool {
	c := f.state.Shape.Column(name)
	if c == nil || c.AsText {
		return false
	}
	if f.note.Texts == nil {
		f.note.Texts = map[string]string{}
	}
	f.note.Texts[name] = c.Form()
	return true
}

// reopen discards the pending changes, and reads the stored state.
func (f *follower) reopen(ctx context.Context) error {
	f.closeTable()
	f.pendingFrom = -1
	f.refusal = ""
	f.dueAt = time.Now().Add(retryInterval)
	if f.note.Name == (Name{}) {
		return nil
	}
	f.beginStep("")
	table, state, err := f.target.Open(ctx, f.note.Name)
	if err == nil && state.Topic != "" && state.Topic != f.topic {
		table.Close()
		err = Refuse("its copy belongs to the topic %s: leave one of them out, or drop the copy", state.Topic)
	}
	if _, isRefusal := errors.AsType[Refusal](err); isRefusal {
		f.refusal = err.Error()
		return nil
	}
	if err != nil {
		return fmt.Errorf("%s: %w", f.note.Name, err)
	}
	f.table = table
	f.state = state
	f.dueAt = time.Time{}
	if state.Stage != Complete || f.isAbandoned() {
		f.dueAt = time.Now().Add(idleInterval)
	}
	return nil
}

// beginStep shows the task that a call for many tables is making progress.
func (f *follower) beginStep(work string) {
	if f.task.BeginStep != nil {
		f.task.BeginStep(work)
	}
}

func (f *follower) closeTable() {
	if f.table != nil {
		f.table.Close()
		f.table = nil
	}
}

// nextRequest returns the request for a new generation, if one is due.
func (f *follower) nextRequest(now time.Time) (Request, bool) {
	isRecent := f.requested == f.note.Abandoned && now.Sub(f.requestedAt) < requestInterval
	if f.table == nil || !f.isAbandoned() || f.note.IsRefused || isRecent {
		return Request{}, false
	}
	f.requested = f.note.Abandoned
	f.requestedAt = now
	return Request{Topic: f.topic, After: f.note.Abandoned, Cause: f.note.Cause}, true
}
