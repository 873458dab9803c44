package capture

import (
	"cmp"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// A bad row has a value that cannot be decoded, or a record that cannot be written. It ends its
// table's generation, and the other tables go on.
//
// The task finds a bad record only after it was numbered, and leaves it out. No sink applies a
// record after that gap. So a crash before the table has stopped loses nothing: the sink asks for a
// new generation.

// The pause before a held table is read again doubles between these.
const holdMin, holdMax = 2 * time.Second, 5 * time.Minute

// restMax bounds the longer pause after a long reading, so that a repaired table returns soon.
const restMax = time.Hour

// hold shows a table as stopped from a failed reading until a whole reading is committed.
// Without it, the status would look healthy during each further attempt.
type hold struct {
	cause   string
	pause   time.Duration
	retryAt time.Time
}

// outcome is what has become of the records of a generation.
type outcome struct {
	topic      string
	generation int64
	// fault describes a bad row. It is empty if the whole reading is committed.
	fault string
	// isChange is set if the bad row is from the stream. The table may no longer have it.
	isChange bool
	// isBlock is set if the topic takes no block, so no row is to blame.
	isBlock bool
}

func badRow(r *connect.Record, generation int64, reason error) outcome {
	row := "a row"
	if r.Key.Value != nil && r.Value.Value != nil {
		row = tablesync.DescribeRow(r)
	}
	c, isBlock := cdc.Parse(r), tablesync.IsBlock(r)
	if isBlock {
		row = "a block of rows"
	}
	return outcome{topic: r.Topic, generation: generation, isChange: c.IsEvent && c.Op != cdc.Read, isBlock: isBlock,
		fault: fmt.Sprintf("%s cannot be synced: %s", row, text.Clip(reason.Error(), 400))}
}

// dropUndecodable takes an event before it is added, and reports whether it is of a synced table.
// That table then takes no events, so this event is dropped too.
func (s *Sync) dropUndecodable(r *connect.Record, reason error) bool {
	t := s.tables[r.Topic]
	if t != nil {
		s.applyOutcome(badRow(r, t.Generation, reason))
	}
	return t != nil
}

// watchBatch has the task report the outcomes of a batch.
func (s *Sync) watchBatch(batch *connect.Batch) {
	q := &s.requests
	batch.Omit = func(r *connect.Record, reason error) bool {
		at, _, err := tablesync.ReadMarks(r)
		if err == nil {
			q.addOutcome(badRow(r, at.Generation, reason))
		}
		return err == nil
	}
	for t := range q.holds {
		if t.Phase != tablestatus.Following {
			continue
		}
		done, passed := batch.Done, outcome{topic: t.topic, generation: t.Generation}
		batch.Done = func(skipped int, err error) {
			if err == nil {
				q.addOutcome(passed)
			}
			done(skipped, err)
		}
	}
}

func (q *requests) addOutcome(o outcome) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	q.outcomes = append(q.outcomes, o)
}

func (s *Sync) applyOutcome(o outcome) {
	switch t := s.tables[o.topic]; {
	case !t.TakesEvents() || t.Generation != o.generation:
	case o.fault == "":
		delete(s.requests.holds, t)
		s.changed[t] = true
	case o.isChange:
		s.Outdate(t, o.fault)
	case o.isBlock:
		s.holdTable(t, o.fault+", or set "+tablesync.FormatSetting+"="+tablesync.Events, true)
	default:
		s.holdTable(t, o.fault+"; change or delete that row, or exclude the table: it is tried again by itself, "+
			"and at once after troupe table reread", true)
	}
}

// Hold stops a table whose rows the server has failed to send. It is read again after a pause, and
// shows as stopped until a whole reading is committed.
func (s *Sync) Hold(t *SyncedTable, cause string) {
	s.holdTable(t, cause, t.Phase == tablestatus.Reading)
}

// holdTable stops a table for nine times as long as its failed reading took, up to restMax.
func (s *Sync) holdTable(t *SyncedTable, cause string, hasRead bool) {
	now := time.Now()
	h := cmp.Or(s.holdOf(t), &hold{})
	h.cause = cause
	h.pause = min(max(2*h.pause, holdMin), holdMax)
	h.retryAt = now.Add(h.pause)
	if hasRead {
		t.pace.endedAt = now // it also spaces the attempts that a source begins earlier
		took := now.Sub(cmp.Or(t.pace.beganAt, now))
		h.retryAt = now.Add(max(h.pause, min(9*took, restMax)))
	}
	if s.requests.holds == nil {
		s.requests.holds = map[*SyncedTable]*hold{}
	}
	s.requests.holds[t] = h
	s.Stop(t, cause)
}

// holdOf returns nil for a table without a hold. A hold ends when the source drops its table, or
// stops it for a cause of its own, such as a mask in doubt. No retry may undo that.
func (s *Sync) holdOf(t *SyncedTable) *hold {
	h := s.requests.holds[t]
	if h != nil && (t.Phase == tablestatus.Dropped || (t.Phase == tablestatus.Stopped && t.Cause != h.cause)) {
		delete(s.requests.holds, t)
		return nil
	}
	return h
}

// IsHeld reports whether a failed reading has stopped a table. [Sync.AnswerRequests] outdates it
// after a pause. A source can do so earlier, as after a migration.
func (s *Sync) IsHeld(t *SyncedTable) bool {
	return t.Phase == tablestatus.Stopped && s.holdOf(t) != nil
}

func (s *Sync) retryHeld() {
	for t, h := range s.requests.holds {
		if s.IsHeld(t) && !time.Now().Before(h.retryAt) {
			s.Outdate(t, h.cause)
		}
	}
}
