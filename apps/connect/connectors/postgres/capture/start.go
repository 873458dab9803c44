package capture

import (
	"cmp"
	"context"
	"errors"
	"time"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
)

// launch spawns the goroutines. It waits only briefly for a new slot, which waits for open
// transactions: the task should run, and show why it has no records.
func (s *source) launch(begin func() (*snapshot, error)) {
	const slotWait = 2 * time.Second
	begun := make(chan struct{})
	s.feed.Spawn(func() error {
		first, err := begin()
		close(begun)
		if err != nil {
			return err
		}
		s.feed.Spawn(func() error { return s.watch(s.feed.Life) })
		return s.run(s.feed.Life, first)
	})
	select {
	case <-begun:
	case <-time.After(slotWait):
	}
}

// prepare checks that the stream continues the offsets, and makes what is missing. The publication
// comes before the slot, because pgoutput looks it up as it was at each change. begin returns the
// snapshot of a new slot, or nil.
func (s *source) prepare(ctx context.Context) (begin func() (*snapshot, error), err error) {
	state, err := s.resume(ctx)
	if err != nil {
		return nil, err
	}
	l, err := s.publish(ctx)
	if err != nil {
		return nil, err
	}
	s.tables.share(l)
	s.tables.compareSettings()
	isNew := s.at.LSN == 0
	s.sender.confirmed.Store(uint64(s.at.LSN))
	s.tables.rereadsAll = !isNew && !s.at.IsSnapshot && s.options.Text("snapshot.mode") == "always"
	if s.tables.rereadsAll {
		s.task.Report("read again", "snapshot.mode is always; "+keylessRepeat)
	}
	if isNew || s.at.Tables == nil {
		s.tables.firstTables = l.captured
	}
	countsAsRead := !isNew && s.at.Tables == nil
	for _, t := range l.captured {
		if countsAsRead || (isNew && !s.options.isSnapshotted(t)) {
			s.tables.setRead(t.OID, t.membership)
		}
	}
	s.tables.usePublication(l)
	s.at.Database = s.db.identity
	s.at.Slot = s.options.slot
	if isNew {
		s.at.IsSnapshot = s.options.ReadsRows()
		s.at.LSN = state.confirmed
	}
	if state.exists && len(s.task.Offsets) == 0 {
		s.keepWaitingChanges(l)
	} else if !isNew {
		s.inheritSnapshots(l)
	}
	s.tables.reportIncremental("")
	return func() (first *snapshot, err error) {
		if !state.exists || s.tables.publication.isMissing {
			first, err = s.beginSnapshot(s.feed.Life, l, state.exists, 0)
		}
		if first != nil {
			s.at.LSN = first.lsn
		}
		return first, err
	}, nil
}

// publish brings the publication, its trigger and the replica identities up to date, unless tables
// would lose changes. A first start that is refused creates nothing.
func (s *source) publish(ctx context.Context) (l *listing, err error) {
	p, r := s.tables.publication, s.tables.recall()
	if err := s.db.setIdentities(ctx, p, r); err != nil {
		return nil, err
	}
	if p.isMissing {
		_, losses, err := s.db.findFirstLosses(ctx, p, r)
		if err := cmp.Or(err, s.options.checkLosses(losses)); err != nil {
			return nil, err
		}
	}
	if s.options.needsTrigger(p) {
		s.keeper.triggerObstacle, err = s.db.installTrigger(ctx, s.options.keepingTriggerSQL(p))
	}
	if err == nil {
		err = s.db.createPublication(ctx, p)
	}
	if err == nil {
		l, err = s.db.list(ctx, p, &s.keeper, r)
	}
	if err != nil {
		return nil, err
	}
	return l, s.options.checkLosses(s.options.findLosses(l, p))
}

// resume finds the publication and the slot. It forgets the position if snapshot.mode=when_needed
// must begin again.
func (s *source) resume(ctx context.Context) (state slot, err error) {
	if err := s.db.endEarlierSessions(ctx); err != nil {
		return state, err
	}
	s.tables.publication, err = s.db.findPublication(ctx)
	if err != nil {
		return state, err
	}
	state, err = s.db.readSlot(ctx)
	if err == nil {
		err = errors.Join(s.db.checkOwner(state, s.tables.publication), s.db.checkFailover(state))
	}
	if err != nil {
		return state, err
	}
	s.catchUpWithSlot(state)
	if gap := s.db.gap(s.at, state, s.tables.publication); gap != "" && s.at.LSN != 0 {
		if s.options.Text("snapshot.mode") != "when_needed" {
			return state, gapError(s.options.connector, gap)
		}
		s.task.Log.Warn("all tables are read again, and deletes since the offset are missing", "cause", gap, "outcome", keylessRepeat)
		s.task.Report("read again", gap+"; "+keylessRepeat)
		if s.at.Database != s.db.identity {
			s.at.Layouts = nil // its tables have other OIDs
			s.at.Excluded = nil
		}
		*s.at = position{Notes: core.Notes{Stale: s.at.Stale, Missed: s.at.Missed}, Excluded: s.at.Excluded,
			Layouts: s.at.Layouts}
		s.tables.noteStale("all tables", "read again after a gap")
		clear(s.tables.read)
	}
	if state.isLost {
		return slot{}, s.db.dropSlot(ctx)
	}
	return state, nil
}

// usePublication fits the position to the publication, which can be another than before.
func (s *tableState) usePublication(l *listing) {
	if s.at.Newest == 0 || !s.streamsNewTables() {
		s.noteNewest(l.newest())
	}
	if _, isKnown := s.at.Published.Revisions[s.publication.name]; !isKnown {
		s.at.Published = l.published
		s.at.History = history{} // another publication sends other transactions
	}
	if s.at.HasAllInserts != s.publication.hasAllInserts {
		s.at.HasAllInserts = s.publication.hasAllInserts
		s.at.History = history{}
	}
}
