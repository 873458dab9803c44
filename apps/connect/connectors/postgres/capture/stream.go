package capture

import (
	"context"
	"time"

	"github.com/jackc/pglogrepl"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// stream makes the events of a source without table.sync from the messages of one receiver.
type stream struct {
	options  *options
	task     *connect.SourceTask
	db       *database
	events   *core.Events
	at       *position
	tables   *tableState
	early    *comparison
	sender   *sender
	receiver *receiver
	// transaction is the receiver's.
	transaction *transaction

	relations map[uint32]*relation
	window    window
	// boundaries and messages are nil unless their settings are on.
	boundaries *core.Boundaries
	messages   *messageFormat
	flushed    lastBatch
}

func (s *source) newStream(until pglogrepl.LSN) *stream {
	r := newReceiver(s.sender, &s.feedback)
	r.until = until
	return &stream{options: s.options, task: s.task, db: s.db, events: s.events, at: s.at, tables: s.tables,
		early: s.early, sender: s.sender, receiver: r, transaction: &r.transaction,
		relations: map[uint32]*relation{}, boundaries: s.options.NewBoundaries(), messages: s.db.newMessageFormat()}
}

// catchUp streams the changes before a snapshot.
func (s *source) catchUp(ctx context.Context, n *snapshot) error {
	return s.newStream(n.lsn).run(ctx, func() bool { return false })
}

// follow streams until a snapshot is needed, and for some time at least.
func (s *source) follow(ctx context.Context, atLeast time.Duration) error {
	r, end, checked := s.newStream(0), time.Now().Add(atLeast), (*listing)(nil)
	return r.run(ctx, func() bool {
		latest := s.tables.listing.Load()
		if latest == checked && len(s.at.Requests.Blocking) == 0 || time.Now().Before(end) {
			return false
		}
		checked = latest
		return !s.tables.isCurrent(latest)
	})
}

// run streams up to the receiver's end, or until isOver, which it calls between transactions.
func (r *stream) run(ctx context.Context, isOver func() bool) error {
	if err := r.receiver.open(ctx, r.db, r.tables.publication, r.messages != nil); err != nil {
		return err
	}
	defer r.receiver.close()
	r.receiver.wait(linger)
	for m, err := range r.receiver.receive(ctx) {
		if err == nil {
			err = r.apply(ctx, m)
		}
		isBetween := !r.receiver.isInTransaction()
		if err == nil && isBetween {
			err = r.stepIncremental(ctx)
		}
		if err == nil && isBetween && r.at.Early != nil {
			err = r.early.stepEarly(ctx, r)
		}
		if err != nil {
			return r.receiver.explain(err)
		}
		if isBetween && isOver() {
			break
		}
	}
	return r.sender.flush(ctx)
}

// apply adds the events of a message, and ends a batch that is full or has lingered.
func (r *stream) apply(ctx context.Context, m message) (err error) {
	wasEmpty := len(r.events.Records) == 0
	switch m := m.(type) {
	case timeout:
		return r.tick(ctx)
	case keepalive:
		return nil
	case description:
		r.noteDescription(m.RelationMessage)
	case *change:
		err = r.applyChange(ctx, m)
	case *logicalMessage:
		err = r.applyMessage(ctx, m)
	case *commit:
		r.endTransaction(m)
	}
	switch {
	case err != nil:
	case len(r.events.Records) == 0:
		r.events.Bytes = 0
	case r.events.IsFull():
		return r.tick(ctx)
	case wasEmpty:
		r.receiver.wait(linger)
	}
	return err
}

// tick ends a batch, or stores a position that has moved without records.
func (r *stream) tick(ctx context.Context) (err error) {
	r.events.AddHeartbeat()
	if r.tables.remember() || len(r.events.Records) > 0 || r.flushed.isBehind(r.at) {
		r.flushed = lastBatch{r.at.LSN, time.Now()}
		err = r.sender.flush(ctx)
	}
	r.receiver.wait(idleTick)
	if err == nil {
		err = context.Cause(ctx)
	}
	return err
}
