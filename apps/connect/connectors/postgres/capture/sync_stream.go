package capture

import (
	"context"
	"time"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// streamTurn sends the changes that arrive for a while. A busy stream gets more time than the work
// before it took, and an idle stream does not hold up a reading.
func (s *syncer) streamTurn(ctx context.Context, isReading bool, took time.Duration) error {
	patience := idleTick
	if isReading {
		patience = linger / 3
	}
	for end := time.Now().Add(max(2*took, idleTick/2)); ; {
		isBusy, err := s.receiveBatch(ctx, patience)
		hasNews := len(s.events.Records)+len(s.lookups) > 0 || s.sync.HasChanges() || s.flushed.isBehind(s.at)
		if err == nil && hasNews {
			err = s.sendBatch(ctx)
		}
		if err != nil || !isBusy || time.Now().After(end) {
			return err
		}
	}
}

// receiveBatch reports whether a message of pgoutput has arrived in time.
func (s *syncer) receiveBatch(ctx context.Context, patience time.Duration) (isBusy bool, err error) {
	if len(s.events.Records) == 0 {
		s.events.Bytes = 0
	}
	s.receiver.wait(patience)
	for m, err := range s.receiver.receive(ctx) {
		if err != nil || m == (timeout{}) {
			return isBusy, err
		}
		if m == (keepalive{}) {
			continue
		}
		if !isBusy {
			s.receiver.wait(linger)
		}
		isBusy = true
		if err := s.apply(ctx, m); err != nil || s.events.IsFull() {
			return true, err
		}
	}
	return isBusy, nil
}

// apply adds the events of a message.
func (s *syncer) apply(ctx context.Context, m message) error {
	switch m := m.(type) {
	case description:
		s.noteDescription(m)
	case *change:
		if !m.isDelivered {
			return s.applyChange(ctx, m)
		}
	}
	return nil
}

func (s *syncer) applyChange(ctx context.Context, c *change) error {
	t := &s.receiver.transaction
	if t.changes == 1 {
		s.at.Sync.Unseen = append(s.at.Sync.Unseen, t.id)
	}
	s.at.notePlace(t)
	if f := s.unverified(t, c); f != nil {
		if err := s.db.awaitVisible(ctx, t); err != nil {
			return err
		}
		if err := s.verify(ctx, f); err != nil {
			return err
		}
	}
	if rows := s.judgeChange(t, c); rows.table != nil {
		return s.addChange(ctx, rows, s.receiver.sourceAt(rows.table.table, c.lsn))
	}
	return nil
}

// addChange leaves out the old row of an update, which no target needs.
func (s *syncer) addChange(ctx context.Context, c rowChange, source *connect.Struct) (err error) {
	f, t := c.table, &c.table.table.Table
	isRemoved := c.before != nil && (c.after == nil || core.Differ(t.Key, c.before, c.after))
	if isRemoved {
		err = s.events.AddDelete(ctx, s.task, t, c.before, source)
		if f.facts.Key.IsDeferred { // another row may have taken the key already
			s.planLookup(f, c.before)
		}
	}
	switch {
	case c.after == nil:
	case c.needsLookup:
		s.planLookup(f, c.after)
	case c.before == nil || isRemoved:
		s.events.Add(t, "c", nil, c.after, source)
	default:
		s.events.Add(t, "u", nil, c.after, source)
	}
	return err
}
