package polling

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// A row of an open transaction can have a lower timestamp or counter than a committed row. So a
// poll first sets a mark, and reads up to it after the transactions that were open then have ended.

const (
	// waitDetail is the status detail for a mark that is older than waitReported.
	waitDetail   = "open transaction"
	waitReported = time.Second
	waitLogged   = time.Minute
)

// mark is the place up to which a poll reads.
type mark struct {
	// now is the database's time, and counter the highest of the rows if no timestamp orders them.
	now     time.Time
	counter int64
	// at is the worker's time after both were read.
	at       time.Time
	isLogged bool
}

// setMark leaves the stream without one if its counter shows that no row is new.
func (s *source) setMark(st *stream) error {
	now, err := s.db.Begin(s.ctx)
	if err != nil {
		return err
	}
	if err := s.updateLayout(st); err != nil {
		return err
	}
	if s.options.startsNow && st.offset.Millis == nil { // a restart must not choose a later time
		st.offset = st.layout.startAt(now)
		st.isStored = false
	}
	if err := s.checkNulls(st); err != nil {
		return err
	}
	m, hasRows := mark{now: now}, true
	if !s.options.usesTime {
		m.counter, hasRows, err = s.findHighest(st)
		if err != nil {
			return err
		}
	}
	if hasRows {
		m.at = time.Now()
		st.mark = &m
	}
	return s.db.End(s.ctx)
}

// findHighest returns the counter of the last row that may be unsent.
func (s *source) findHighest(st *stream) (counter int64, isFound bool, err error) {
	l := st.layout
	last := Selection{From: st.Relation, Order: Order{Counter: l.order.Counter}, IsDescending: true, Limit: 1,
		Above: l.positionOf(st.offset, s.options.initial).terms()}
	if st.offset.Tie != nil {
		last.AtLeast, last.Above = last.Above, nil
	}
	rows := s.db.Select(s.ctx, last)
	for row, err := rows.Next(); err != io.EOF; row, err = rows.Next() {
		if err != nil {
			return 0, false, err
		}
		p, err := l.position(s.db, row)
		if err != nil {
			return 0, false, err
		}
		counter, isFound = p.counter, true
	}
	return counter, isFound, nil
}

// checkNulls looks for rows that no poll finds. They stay visible, so it need not look each time.
func (s *source) checkNulls(st *stream) error {
	column := st.layout.nullableTerm(st.Relation)
	if column == "" || time.Now().Before(st.nullsDue) {
		return nil
	}
	st.nullsDue = time.Now().Add(s.options.listInterval)
	order := Order{Times: st.layout.order.Times}
	if !s.options.usesTime {
		order.Counter = column
	}
	rows := s.db.Select(s.ctx, Selection{From: st.Relation, Order: order, IsNull: true, Limit: 1})
	hasNull := false
	for _, err := rows.Next(); err != io.EOF; _, err = rows.Next() {
		if err != nil {
			return err
		}
		hasNull = true
	}
	if !hasNull {
		return nil
	}
	return s.options.losses.Check(connect.Loss{Table: s.options.lossName(st.Relation), Column: column,
		Cause: "it is NULL in some rows, which no poll finds", Remedy: "fill it in, or leave them out in a query"})
}

// settle returns the part of a stream's mark that can be read now, or nil. It sets the next attempt
// if the mark has to wait.
func (s *source) settle(st *stream) (*mark, error) {
	o, m := s.options, st.mark
	// Streams that have to wait anyway share a listing.
	isDue := (o.margin() == 0 && s.horizon.open == nil) || time.Since(s.listedAt) >= startMargin
	if s.horizon.at.Before(m.at) && isDue && time.Since(m.at) >= o.margin() {
		if err := s.listTransactions(st); err != nil {
			return nil, err
		}
	}
	waited := time.Since(m.at)
	if !s.horizon.at.Before(m.at) {
		st.mark = nil
		st.pause = max(o.interval-waited, 0)
		s.reportWait("")
		return m, nil
	}
	st.pause = max(min(waited/2, o.interval), startMargin)
	if waited >= waitReported && s.horizon.holder != "" {
		s.reportWait(s.horizon.holder)
		if waited >= waitLogged && !m.isLogged {
			m.isLogged = true
			s.task.Log.Warn("polling waits for an open transaction", "topic", st.topic, "session", s.horizon.holder)
		}
	}
	if !o.usesTime || s.horizon.at.IsZero() || waited < waitReported || !s.horizon.at.After(st.readBefore) {
		return nil, nil
	}
	// The rows from before the oldest transaction need not wait for it.
	st.pause = max(o.interval, startMargin)
	return &mark{now: m.now.Add(s.horizon.at.Sub(m.at)), at: s.horizon.at}, nil
}

func (s *source) listTransactions(st *stream) error {
	o := s.options
	s.listedAt = time.Now()
	open, isHidden, err := o.findOpen(s.ctx, s.db, st.Relation)
	switch {
	case err != nil:
		return err
	case !isHidden:
		s.horizon.advance(s.listedAt, o.margin(), open)
	case o.usesTime: // the bound has the delay
		s.horizon = horizon{at: s.listedAt}
	default:
		s.horizon = horizon{at: s.listedAt.Add(-o.delay)}
	}
	return nil
}

// findOpen returns the transactions that a poll waits for. If they are hidden, it fails unless the
// user has chosen a delay. A transaction that has not written yet has no counter, but it can have a
// timestamp, which a delay is meant to cover.
func (o *options) findOpen(ctx context.Context, db Database, r Relation) (_ []Transaction, isHidden bool, _ error) {
	open, err := db.Transactions(ctx, o.usesTime && o.delay <= 0)
	hidden, isHidden := errors.AsType[*HiddenError](err)
	switch {
	case !isHidden:
		return open, false, err
	case o.delay != 0:
		return nil, true, nil
	}
	return nil, true, blame(delaySetting, o.losses.Check(connect.Loss{Table: o.lossName(r),
		Cause:   "the rows of a slow transaction would be missed, since " + hidden.Cause,
		Remedy:  hidden.Remedy + ", or set " + delaySetting + " above the longest transaction",
		Consent: delaySetting + "=0"}))
}

// blame turns the error of a loss, unless it is nil, into the refusal of a setting.
func blame(setting string, err error) error {
	if err == nil {
		return nil
	}
	return connect.Invalid(setting, "%v", err)
}

func (s *source) reportWait(session string) {
	if session == s.awaited {
		return
	}
	s.awaited = session
	if session != "" {
		session = fmt.Sprintf("new rows are read once %s has committed or rolled back", session)
	}
	s.task.Report(waitDetail, session)
}

// boundOf returns a mark as the upper bound of a selection. isAhead is unset if the bound is not
// beyond the sent rows, as after a restart beside an old transaction.
func (s *source) boundOf(l *layout, m *mark, sent position) (below []any, isAhead bool, err error) {
	switch {
	case m == nil:
		return nil, true, nil
	case s.options.usesTime:
		bound, err := s.settledBound(l, m.now)
		return []any{bound}, !sent.hasTime || bound.After(sent.time), err
	case m.counter == math.MaxInt64:
		return nil, true, nil
	}
	return []any{m.counter + 1}, true, nil
}
