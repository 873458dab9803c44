package binlog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/troupe-broker/troupe/internal/client/delay"
)

// Reader reads whole groups, since only a transaction's end shows which of its changes count.
type Reader struct {
	events *events
	group  Group
}

// Close ends the connection.
func (r *Reader) Close() { r.events.close() }

// Next returns the next group, which is valid until the next call. It returns nil if none begins
// within some time, and io.EOF when the server ends the stream.
func (r *Reader) Next(wait time.Duration) (*Group, error) {
	if hasData, err := r.events.await(wait); !hasData {
		return nil, err
	}
	g := &r.group
	for isFirst := true; isFirst || g.Outcome == open; isFirst = false {
		e, err := r.events.next()
		switch {
		case err != nil, e == nil && isFirst:
			return nil, err
		case e == nil:
			continue
		// A crash rolls an open group back.
		case isFirst, e.EventType == replication.FORMAT_DESCRIPTION_EVENT:
			*g = Group{Start: Place{File: r.events.at.File, Pos: e.Pos}, events: g.events[:0], bodies: g.bodies[:0]}
			err = g.noteFirst(e)
		default:
			err = g.noteNext(e)
		}
		if err != nil {
			return nil, err
		}
		g.hold(e)
	}
	g.End = r.events.at
	g.Mark = r.events.mark
	return g, nil
}

// Scan visits the groups from a place on, until the log ends or visit returns false. The log is
// known to reach until, which can be zero. KILL QUERY ends a stream in the same way as the log's
// end, so Scan continues a stream that has ended before that place.
func (s *Server) Scan(ctx context.Context, from, until Place, visit func(*Group) (bool, error)) error {
	const attempts = 10
	for attempt := range attempts {
		err := s.scanOnce(ctx, from, func(g *Group) (bool, error) {
			from = g.End
			return visit(g)
		})
		switch {
		case !errors.Is(err, io.EOF):
			return err
		case !from.Before(until):
			return nil
		}
		delay.For(ctx, time.Millisecond<<attempt) // MySQL shows a commit's place before it sends it
	}
	return ErrInterrupted
}

// scanOnce returns io.EOF if the server ends the stream.
func (s *Server) scanOnce(ctx context.Context, from Place, visit func(*Group) (bool, error)) error {
	r, err := s.Follow(ctx, from, 0)
	if err != nil {
		return err
	}
	defer r.Close()
	for wantsMore := true; wantsMore && err == nil; {
		var g *Group
		g, err = r.Next(s.SilenceMax)
		if g != nil {
			wantsMore, err = visit(g)
		}
	}
	return err
}

// MarkAt returns the mark of the event at a place.
func (s *Server) MarkAt(ctx context.Context, at Place) (mark Mark, err error) {
	const attempts = 3 // an early end can also come from KILL QUERY
	for range attempts {
		mark, err = s.readMark(ctx, at)
		if !errors.Is(err, io.EOF) {
			break
		}
	}
	if errors.Is(err, io.EOF) || errors.Is(err, errMalformed) || errors.Is(err, errChecksum) {
		return Mark{}, &Refusal{"no event begins at " + at.String()}
	}
	return mark, err
}

func (s *Server) readMark(ctx context.Context, at Place) (Mark, error) {
	events, err := s.openEvents(ctx, at, 0)
	if err != nil {
		return Mark{}, err
	}
	defer events.close()
	for {
		e, err := events.next()
		if e != nil || err != nil {
			return events.mark, err
		}
	}
}

// Visit passes a group's events to a function. isUndone marks those that a rollback has undone: the
// log keeps them if the transaction has also changed something that cannot be rolled back.
func (s *Server) Visit(ctx context.Context, g *Group, visit func(e *Event, isUndone bool) error) error {
	if g.isVoid {
		return nil
	}
	undone, err := s.findUndone(ctx, g)
	if err != nil {
		return err
	}
	return s.replay(ctx, g, func(index int, e *Event) error {
		if len(undone) > 0 && index > undone[0].last {
			undone = undone[1:]
		}
		return visit(e, g.Outcome == RolledBack || (len(undone) > 0 && index >= undone[0].first))
	})
}

// span is a range of a group's events.
type span struct{ first, last int }

// findUndone returns the events between savepoints and the rollbacks to them, in order.
func (s *Server) findUndone(ctx context.Context, g *Group) (undone []span, err error) {
	if g.savepoints == nil {
		return nil, nil
	}
	indexes := map[string]int{}
	err = s.replay(ctx, g, func(index int, e *Event) error {
		if e.Kind() != Statement {
			return nil
		}
		q, err := e.Statement()
		switch verb, name := Control(q.Query); {
		case verb == "SAVEPOINT " && g.savepoints[name]:
			indexes[name] = index
		case verb == "ROLLBACK TO ":
			first, isKnown := indexes[name]
			if !isKnown {
				return fmt.Errorf("the transaction rolls back to the savepoint %q, which the binlog lacks", name)
			}
			for len(undone) > 0 && undone[len(undone)-1].first >= first {
				undone = undone[:len(undone)-1]
			}
			undone = append(undone, span{first, index})
		}
		return err
	})
	return undone, err
}

// replay visits the events that a group holds, or reads them again.
func (s *Server) replay(ctx context.Context, g *Group, visit func(int, *Event) error) (err error) {
	if !g.isLarge {
		for i := 0; i < len(g.events) && err == nil; i++ {
			err = visit(i, &g.events[i])
		}
		return err
	}
	events, err := s.openEvents(ctx, g.Start, 0)
	if err != nil {
		return err
	}
	defer events.close()
	for index := 0; err == nil && events.isBefore(g.End); {
		var e *Event
		e, err = events.next()
		if err == nil && e != nil {
			err = visit(index, e)
			index++
		}
	}
	if errors.Is(err, io.EOF) || (err == nil && events.mark != g.Mark) {
		return errors.New("the binlog has changed while a transaction was read")
	}
	return err
}
