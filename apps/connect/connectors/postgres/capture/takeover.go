package capture

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pglogrepl"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// lastEvent is the last one that Debezium has written. The rest of its transaction may be missing.
type lastEvent struct {
	XID uint32        `json:"xid"`
	LSN pglogrepl.LSN `json:"lsn"`
	// Count is the number of written changes with that LSN, which the rows of a COPY share.
	Count int64 `json:"count"`
}

// delivery is how much of a change is in the topics.
type delivery int

const (
	deliveredNone delivery = iota
	// deliveredFirst is for a change whose first record is there. All records of a change have the
	// same offset in Debezium, so a tombstone, or the create after a key change, may be missing.
	deliveredFirst
	deliveredAll
)

// pass takes the next change of the event's transaction.
func (e *lastEvent) pass(lsn pglogrepl.LSN) delivery {
	switch {
	case lsn < e.LSN:
		return deliveredAll
	case lsn > e.LSN || e.Count <= 0:
		return deliveredNone
	}
	e.Count--
	if e.Count == 0 {
		return deliveredFirst
	}
	return deliveredAll
}

func isDebeziumOffset(f connect.Fields) bool {
	return f["changes"] == nil && (f["lsn_proc"] != nil || f["ts_usec"] != nil || f["txId"] != nil || f["snapshot"] != nil)
}

// debeziumPosition converts Debezium's offset. Its lsn_commit is the end of the last complete
// transaction, and lsn_proc the place of the last event, which can be lower. A snapshot overwrites
// lsn and txId, so they count only outside of one, or before the first streamed event.
func debeziumPosition(f connect.Fields) position {
	event := pglogrepl.LSN(cmp.Or(f.Int("lsn_proc"), f.Int("lsn")))
	p := position{LSN: max(event, pglogrepl.LSN(f.Int("lsn_commit")))}
	kind := f.Text("messageType")
	if f["lsn_proc"] == nil || f.Int("lsn") != f.Int("lsn_proc") || kind == "BEGIN" || kind == "COMMIT" {
		return p
	}
	p.Inherited = lastEvent{XID: uint32(f.Int("txId")), LSN: event}
	if kind == "INSERT" || kind == "UPDATE" || kind == "DELETE" {
		p.Inherited.Count = max(f.Int("lsn_events_processed"), 1)
	}
	for _, name := range slices.Sorted(maps.Keys(f)) {
		if table, isCount := strings.CutPrefix(name, "transaction_data_collection_order_"); isCount {
			p.Events = append(p.Events, core.EventCount{Table: table, Events: f.Int(name)})
		}
	}
	return p
}

// catchUpWithSlot moves Debezium's position up to its slot, as Debezium would. Its driver confirms
// idle stretches of the log without an offset, which looks the same as a slot that was made again.
func (s *source) catchUpWithSlot(state slot) {
	if s.inherited != nil && s.options.behavior.followsSlot && state.confirmed > s.at.LSN {
		s.tables.warnStale("all tables",
			fmt.Sprintf("only if anything but Debezium has moved or recreated the slot: it was at %s, and the offset at %s",
				state.confirmed, s.at.LSN))
		s.at.LSN = state.confirmed
	}
}

// inheritSnapshots begins again the snapshots that Debezium has not finished.
func (s *source) inheritSnapshots(l *listing) {
	if core.UnfinishedSnapshot(s.inherited) == "initial" {
		s.streamBeforeSnapshot(l)
	}
	s.at.Requests.Inherit(s.inherited, l.named(), s.tables.rejectSignal)
}

// keepWaitingChanges delivers what waits in a slot that has no offset. If the slot is the
// connector's own, its offsets were reset or never stored, and the snapshot lacks only the deletes.
func (s *source) keepWaitingChanges(l *listing) {
	switch {
	case s.tables.publication.isMissing:
		s.tables.warnStale("all tables",
			"only if the slot had a reader before: its waiting changes cannot be read without their publication")
	case !s.options.ReadsRows(), s.tables.publication.isOurs &&
		s.options.Text("snapshot.mode") == "initial_only":
	case s.tables.publication.isOurs:
		s.at.OnlyDeletes = true
		for _, t := range l.captured {
			if t.hasKey() {
				s.tables.setRead(t.OID, t.membership)
			}
		}
	default:
		s.streamBeforeSnapshot(l)
	}
}

// streamBeforeSnapshot has all changes of the tables streamed although they are still to be read,
// since their topics may have rows from an earlier reader of the slot.
func (s *source) streamBeforeSnapshot(l *listing) {
	s.at.IsSnapshot = true
	s.tables.compareLayouts()
	s.at.Layouts = maps.Clone(s.at.Layouts)
	for oid, t := range l.captured {
		switch next := s.at.Layouts[oid]; {
		case !s.options.isSnapshotted(t):
		case t.hasKey():
			next.IsReading = true
			next.IsPartial = true
			s.at.Layouts[oid] = next
			s.tables.setRead(oid, t.membership)
		default:
			s.tables.forget(oid)
			s.tables.warnStale(t.String(),
				withRepeats("only if the slot had a reader before: a snapshot replaces its waiting changes", t))
		}
	}
}

// isReadNext reports whether the next snapshot reads a table although it counts as read.
func (s *tableState) isReadNext(oid uint32) bool {
	t := s.listing.Load().all[oid]
	return (s.rereadsAll || s.at.OnlyDeletes) && t != nil && s.options.isSnapshotted(t)
}
