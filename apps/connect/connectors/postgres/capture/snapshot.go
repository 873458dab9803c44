package capture

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// errStale ends a snapshot in which a table cannot be read any more. A new one continues it.
var errStale = errors.New("a table has been altered since the snapshot began")

// snapshot is a transaction that sees just the commits before a place in the log.
type snapshot struct {
	*database
	lsn pglogrepl.LSN
	// listing is older than the snapshot, so all later changes of its tables are published.
	listing *listing
	// newest is the highest OID of a table that it sees.
	newest uint32
	// source has the values of the field "source".
	source [16]any
	core.Progress
}

// beginSnapshot creates the connector's slot, or a temporary one, for the snapshot that comes with
// it.
func (s *source) beginSnapshot(ctx context.Context, l *listing, isTemporary bool, patience time.Duration) (*snapshot, error) {
	s.task.Report("snapshot", "waits for open transactions to end")
	r, err := s.options.dialReplication(ctx, s.options.application())
	if err != nil {
		return nil, err
	}
	defer r.close()
	name := s.options.slot
	if isTemporary {
		name = fmt.Sprintf("%.40s_%.12s", s.options.slot, strings.ToLower(rand.Text()))
	}
	lsn, exported, err := r.createSlot(ctx, name, isTemporary, patience)
	if err != nil {
		return nil, err
	}
	d, err := s.options.connect(ctx, s.options.application())
	if err != nil {
		return nil, err
	}
	var next int64
	var newest uint32
	err = d.exec(ctx, "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION SNAPSHOT '"+strings.ReplaceAll(exported, "'", "")+
		"'; SAVEPOINT unlocked")
	if err == nil {
		err = d.scan(ctx, "SELECT txid_snapshot_xmax(txid_current_snapshot()), max(oid) FROM pg_class WHERE relkind IN ('r', 'p')", nil, &next, &newest)
	}
	if err != nil {
		d.close()
		return nil, err
	}
	n := &snapshot{database: d, lsn: lsn, listing: l, newest: newest}
	n.source = s.sender.sourceValues(s.options.server.Database.Text, time.Now().Truncate(time.Microsecond), next)
	n.source[core.SourceSequence] = fmt.Sprintf(`[null,"%d"]`, uint64(lsn))
	n.KeepsFirstMark = s.options.behavior.keepsFirstMark
	n.source[core.SourceSnapshot] = "true"
	n.source[sourceLSN] = int64(lsn)
	return n, nil
}

// readSnapshot brings the rows that have been read up to a snapshot, and then reads the others in
// it.
func (s *source) readSnapshot(ctx context.Context, n *snapshot) error {
	if s.at.LSN < n.lsn && (len(s.tables.read) > 0 || s.at.ReadUpTo != nil) {
		s.task.Report("snapshot", "waits for the changes before it")
		if err := s.catchUp(ctx, n); err != nil {
			return err
		}
	}
	if s.at.LSN < n.lsn { // no stream has seen the changes in between
		s.at.LSN = n.lsn
		s.at.History = history{}
	}
	s.tables.noteNewest(n.newest)
	unread := s.tables.unread(n.listing)
	if s.tables.failure != nil {
		return s.tables.failure
	}
	s.at.IsSnapshot = true
	for i, l := range unread {
		progress := fmt.Sprintf("%s, table %d of %d", text.Escape(l.String()), i+1, len(unread))
		if err := s.readTable(ctx, n, l, progress); err != nil {
			return fmt.Errorf("%s cannot be read: %w", l, withRemedy(err))
		}
		s.at.ReadUpTo = nil
		s.tables.setRead(l.OID, l.membership)
		s.tables.endReading(l.OID)
	}
	if err := s.readRequested(ctx, n); err != nil {
		return err
	}
	n.MarkLast("last")
	s.at.IsSnapshot = false
	s.at.IsFinal = s.options.Text("snapshot.mode") == "initial_only"
	s.task.Report("snapshot", "")
	return s.sender.flush(ctx)
}

// continues reports whether the topic of a table is complete although its membership has changed.
// A table that gains a key is read again, since its updates were not published before.
func continues(old membership, l *listed) bool {
	isMoved := (old < 0) != (l.membership < 0)
	return old == l.membership || old == 0 || l.membership == 0 || (isMoved && (l.membership < 0 || !l.hasKey()))
}

// isComplete reports whether all changes of a table have been published since it was read.
func (s *tableState) isComplete(oid uint32, old membership, l *listing) bool {
	t := l.captured[oid]
	return t != nil && continues(old, t) && (!s.isInterrupted(t, l) || s.options.readsOnce(t.String()))
}

// unread forgets the tables that are not captured or not complete any more, and returns those to
// read. One that has been read in part is the first.
func (s *tableState) unread(l *listing) (tables []*listed) {
	s.takeNames(l)
	maps.DeleteFunc(s.read, func(oid uint32, m membership) bool {
		hasJoined := l.captured[oid] == nil && s.compared.captured[oid] != nil // after the listing
		if hasJoined && (l.all[oid] == nil || s.options.readsOnce(l.all[oid].String())) {
			if l.all[oid] != nil {
				s.warnMissed(l.all[oid].String(), "any changes from while it was not captured")
			}
			return false
		}
		hasLeft := !s.isComplete(oid, m, l)
		if hasLeft {
			s.warnLeft(oid, m, l)
		} else {
			s.warnInsertsOnly(m, l.captured[oid])
		}
		return s.isReadNext(oid) || hasLeft
	})
	s.at.Tables = nil
	s.rereadsAll = false
	s.at.OnlyDeletes = false
	if b := s.at.ReadUpTo; b != nil && (b.IsUnusable || !s.isComplete(b.Table, b.Membership, l)) {
		s.warnLeft(b.Table, b.Membership, l)
		s.at.ReadUpTo = nil
	} else if b != nil {
		s.warnInsertsOnly(b.Membership, l.captured[b.Table])
	}
	s.at.Published = l.published
	s.restartAltered(l)
	for _, t := range s.options.snapshotOrder(l) {
		if _, isRead := s.read[t.OID]; isRead && !s.at.Layouts[t.OID].IsReading {
			s.setRead(t.OID, t.membership)
		} else if s.at.ReadUpTo != nil && s.at.ReadUpTo.Table == t.OID {
			tables = slices.Insert(tables, 0, t)
		} else {
			tables = append(tables, t)
		}
	}
	return tables
}

// snapshotOrder sorts the tables by name. Debezium first goes by their order in table.include.list.
func (o *options) snapshotOrder(l *listing) []*listed {
	tables, places := sorted(l.captured), map[*listed]int{}
	if !o.behavior.snapshotsInListOrder {
		return tables
	}
	for _, t := range tables {
		places[t] = o.Tables.Include.Place(t.String())
	}
	slices.SortStableFunc(tables, func(a, b *listed) int { return cmp.Compare(places[a], places[b]) })
	return tables
}
