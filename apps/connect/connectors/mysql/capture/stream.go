package capture

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
)

const (
	// linger is the least time between batches that are not full.
	linger = 10 * time.Millisecond
	// idleTick is the longest wait for the log, and the time between offsets without records.
	idleTick = 250 * time.Millisecond
)

// transaction is the state of the group that is being applied.
type transaction struct {
	group *binlog.Group
	gtid  string
	// id is its name in transaction records.
	id string
	// event counts as [position.Event] does.
	event int64
	// rows counts the changes so far by table, also those that were written before a restart.
	rows map[string]int64
	// thread and query are nil, or fields of "source".
	thread, query any
	// isResumed is set if a part was written before a restart, and hasDDL once it has had some.
	isResumed, hasDDL bool
	// source has the field "source" as of sourceTime. It is empty before the first event.
	source     [sourceFields]any
	sourceTime time.Time
}

// undecodable is the error for a change that no retry can read. Its table can be zero.
type undecodable struct {
	table schema.Name
	cause error
}

func (u *undecodable) Error() string {
	const reset = "reset the offsets for a new snapshot"
	if u.table == (schema.Name{}) {
		return fmt.Sprintf("%v; %s, or set them past this transaction", u.cause, reset)
	}
	return fmt.Sprintf("a change of %s cannot be decoded: %v; leave the table out until the connector has passed "+
		"it, then add it again to have it read anew, or %s", u.table, u.cause, reset)
}

// follow streams until a snapshot is needed.
func (s *source) follow(ctx context.Context) error {
	for !s.at.needsSnapshot() {
		wait := idleTick
		if len(s.events.Records) > 0 || (len(s.at.Requests.Incremental) > 0 && !s.at.Requests.IsPaused) {
			wait = time.Millisecond
		}
		if err := s.step(ctx, wait); err != nil {
			return err
		}
		if err := s.snapshots.stepIncremental(ctx); err != nil {
			return err
		}
	}
	return nil
}

// catchUp streams the changes before a place.
func (s *source) catchUp(ctx context.Context, to binlog.Place) (err error) {
	for err == nil && s.at.Before(to) {
		err = s.step(ctx, idleTick)
	}
	return asStreamError(err)
}

// step applies the next group if one arrives in time, and ends the batch if that is due.
func (s *source) step(ctx context.Context, wait time.Duration) (err error) {
	if s.reader == nil {
		s.reader, err = s.log.Follow(s.feed.Life, s.at.Place, s.options.readerID)
		if err != nil {
			return err
		}
	}
	g, err := s.reader.Next(wait)
	switch {
	case errors.Is(err, io.EOF):
		return errors.New("the server has ended the binlog's stream")
	case err != nil:
		return fmt.Errorf("the binlog cannot be read after %v: %w", s.at.Place, err)
	case g != nil:
		if err := s.applyGroup(ctx, g); err != nil {
			return fmt.Errorf("in the transaction from %v to %d: %w", g.Start, g.End.Pos, err)
		}
	}
	age := time.Since(s.flushedAt)
	if age < linger && !s.events.IsFull() {
		return nil
	}
	s.events.AddHeartbeat()
	if g == nil && wait == idleTick {
		s.status.reportLag(0)
	}
	if len(s.events.Records) == 0 && (age < idleTick || s.at.Place == s.flushed) {
		return nil
	}
	s.status.reportLag(time.Since(time.Unix(s.at.Seconds, 0)))
	return s.flush(ctx)
}

// applyGroup adds the events of a group, and moves the position past it.
func (s *source) applyGroup(ctx context.Context, g *binlog.Group) error {
	at := &s.at
	if at.Overlap.File != "" && !g.Start.Before(at.Overlap) {
		at.Overlap = binlog.Place{}
	}
	if at.Overlap.File == "" || !s.gtids.Has(g.GTID) {
		if err := s.applyChanges(ctx, g); err != nil {
			return err
		}
		if err := s.gtids.Add(g); err != nil {
			return err
		}
	}
	if g.IsAnonymous { // the GTIDs no longer describe the place
		at.GTIDs = ""
	} else if at.GTIDs == "" && g.GTID != (binlog.GTID{}) {
		at.GTIDs = s.gtids.String()
	}
	at.File = g.End.File
	at.Pos = g.End.Pos
	at.Mark = g.Mark
	at.ServerID = int64(g.ServerID)
	at.Seconds = g.Time.Unix()
	at.Partial = nil
	at.Events = nil
	at.Event = 0
	at.Row = 0
	return nil
}

func (s *source) applyChanges(ctx context.Context, g *binlog.Group) error {
	changes, err := s.prepared.changesOf(ctx, s.log, g)
	if changes == nil || err != nil {
		return err
	}
	x := &s.transaction
	clear(x.rows)
	*x = transaction{group: g, gtid: g.GTID.String(), rows: x.rows, isResumed: s.at.Partial != nil || s.at.Event > 0}
	x.id = x.gtid
	if s.at.Partial != nil && s.at.Partial.GTID != x.gtid {
		return gap("this server has other transactions before the rest of " + s.at.Partial.GTID)
	}
	const mappedMax = 4096
	if len(s.mapped) > mappedMax {
		clear(s.mapped)
	}
	err = s.log.Visit(ctx, changes, func(e *binlog.Event, isUndone bool) error {
		return s.applyEvent(ctx, e, isUndone)
	})
	if _, is := errors.AsType[*undecodable](err); is {
		return cmp.Or(s.commitBeforeFailure(ctx), err)
	}
	if err == nil && s.boundaries != nil && len(s.at.Events) > 0 {
		s.events.Records = append(s.events.Records, s.boundaries.Record(x.id, g.Time.UnixMilli(), s.at.Events))
	}
	return err
}

// commitBeforeFailure delivers the changes before one that cannot be decoded.
func (s *source) commitBeforeFailure(ctx context.Context) error {
	if x := &s.transaction; (len(x.rows) > 0 || x.hasDDL) && x.event > s.at.Event {
		s.notePartial(0)
	}
	committed, done := context.WithCancel(ctx)
	defer done()
	err := s.feed.Send(ctx, s.events, s.offsets(), done)
	if err == nil {
		<-committed.Done()
	}
	return err
}

// notePartial moves the position into the transaction, after some rows of the current event.
func (s *source) notePartial(row int64) {
	x := &s.transaction
	rows := maps.Clone(x.rows)
	if s.at.Partial != nil {
		for table, written := range s.at.Partial.Rows {
			rows[table] = max(rows[table], written)
		}
	}
	s.at.Partial = &partial{x.gtid, rows}
	s.at.Mark = x.group.Mark
	s.at.Event = x.event
	s.at.Row = row
}

func (s *source) applyEvent(ctx context.Context, e *binlog.Event, isUndone bool) (err error) {
	x := &s.transaction
	switch kind := e.Kind(); kind {
	case binlog.Statement:
		err = s.applyStatement(ctx, e)
	case binlog.RowsQuery:
		if s.options.includesQuery {
			x.query = strings.ToValidUTF8(string(e.RowsQuery()), "\uFFFD")
		} else if s.log.IsMariaDB {
			return nil // Debezium does not ask for it, so it does not count
		}
	case binlog.TableMap:
		err = s.mapTable(e)
	case binlog.Insert, binlog.Update, binlog.Delete, binlog.PartialUpdate:
		if !isUndone && s.options.capturesOrigin(x.gtid) {
			err = s.applyRows(ctx, e, kind)
		}
	case binlog.Incident:
		err = gap("the server reports an incident, so it could not log some changes")
	case binlog.Unknown:
		err = &undecodable{cause: fmt.Errorf("the binlog has an event of the unknown type %d", e.EventType)}
	}
	if err != nil && s.tracker != nil {
		err = s.tracker.contain(err)
	}
	if err == nil {
		x.event++
	}
	return err
}
