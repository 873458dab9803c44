package share

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/share/delivery"
	"github.com/troupe-broker/troupe/actors/stage"
)

const (
	// groupsMax is the most share groups of one partition.
	groupsMax = 1000
	// acquirePatience is how long AcquireRecords waits for the state and the log. The connection then
	// goes on to its other partitions.
	acquirePatience = 20 * time.Millisecond
	// adminPatience is the same for DescribeShare, ResetShare and ChangeShare.
	adminPatience = 3 * time.Second
	// resumeInterval is how often the settings of a paused group are read while its members wait.
	resumeInterval = 200 * time.Millisecond
)

// heldRequest is a request that may have to wait for the state or the log.
type heldRequest struct {
	from    stage.Caller
	message any
	// deadline is when it is answered with whatever is known.
	deadline time.Time
	// limit is the offset up to which the group could read when the request was first tried; -1
	// before.
	limit int64
}

func (s *Share) handleRequest(c stage.Context, request any) {
	now := c.Now()
	hold := func(patience time.Duration) {
		s.held = append(s.held, heldRequest{from: c.Caller(), message: request, deadline: now.Add(patience), limit: -1})
	}
	switch m := request.(type) {
	case *message.AcquireRecords:
		hold(acquirePatience)
	case *message.DescribeShare, *message.ResetShare:
		hold(adminPatience)
	case *message.ChangeShare:
		// It goes first, so that no fetch takes the records that were indexed for it.
		r := heldRequest{from: c.Caller(), message: &queueChange{ChangeShare: *m}, deadline: now.Add(adminPatience)}
		s.held = slices.Insert(s.held, 0, r)
	case *message.AcknowledgeRecords, *message.RelayAcknowledgements:
		hold(acknowledgePatience)
	case *message.AwaitShareSaved:
		s.store.answerWhenSaved(c, c.Caller(), m.Ticket)
	case *message.WatchShare:
		s.watch(c, m.Session)
	case *message.UnwatchShare:
		if g := s.findGroup(m.Session.Group); g != nil {
			g.watchers.remove(c, m.Session)
		}
	case *message.ReturnRecords:
		if g := s.findGroup(m.Session.Group); g != nil && g.state != nil {
			g.state.Return(now.UnixMilli(), m)
		}
	case *message.EndShareSession:
		s.endSession(c, m)
	default:
		c.Unhandled()
	}
}

func (s *Share) findGroup(name string) *group {
	if i := slices.IndexFunc(s.groups, func(g *group) bool { return g.name == name }); i >= 0 {
		return s.groups[i]
	}
	return nil
}

// groupNamed returns a group, a new one without state if there is none.
func (s *Share) groupNamed(name string) *group {
	g := s.findGroup(name)
	if g == nil {
		g = &group{name: name, firstEnd: -1}
		g.configure(&s.partition)
		s.groups = append(s.groups, g)
	}
	return g
}

// useGroup is groupNamed for a request, which may exceed the limit of groups.
func (s *Share) useGroup(name string) (*group, *message.ShareResult) {
	if len(s.groups) >= groupsMax && s.findGroup(name) == nil {
		return nil, refusal(message.UnknownServerError, fmt.Sprintf("The partition has %d share groups, which is the limit.", groupsMax))
	}
	g := s.groupNamed(name)
	g.usedAt = s.lastRequest
	return g, nil
}

func (s *Share) acknowledge(now time.Time, m *message.AcknowledgeRecords) any {
	g := s.findGroup(m.Session.Group)
	if g == nil || g.state == nil {
		return refusal(message.InvalidRecordState, "The member has acquired no records from this leader.")
	}
	if p := g.state.Acknowledge(now.UnixMilli(), m); p.Code != message.OK {
		return &message.ShareResult{Problem: p}
	}
	return &message.RecordsAcknowledged{Ticket: s.store.ticket()}
}

func (s *Share) watch(c stage.Context, session message.ShareSession) {
	g, refused := s.useGroup(session.Group)
	if refused != nil {
		c.Answer(c.Caller(), refused)
		return
	}
	g.fetched = g.fetched || g.registration.refusal.Code == message.OK
	g.watchers.add(c, session)
}

// endSession also answers the session's held requests, which would lock records for nobody.
func (s *Share) endSession(c stage.Context, m *message.EndShareSession) {
	s.held = slices.DeleteFunc(s.held, func(r heldRequest) bool {
		acquire, is := r.message.(*message.AcquireRecords)
		if !is || acquire.Session != m.Session {
			return false
		}
		c.Answer(r.from, &message.RecordsAcquired{})
		return true
	})
	if g := s.findGroup(m.Session.Group); g != nil {
		g.watchers.remove(c, m.Session)
		g.trials.endSession(g, m)
		if g.state != nil {
			g.state.EndSession(c.Now().UnixMilli(), m)
		}
	}
}

// serveHeld serves the held requests that need not wait any longer.
func (s *Share) serveHeld(c stage.Context) {
	waiting := s.held[:0]
	for _, r := range s.held {
		if !s.serve(c, &r, !c.Now().Before(r.deadline)) {
			waiting = append(waiting, r)
		}
	}
	clear(s.held[len(waiting):])
	s.held = waiting
}

// serve reports whether a request has been answered, or will be by other means. An overdue one is.
func (s *Share) serve(c stage.Context, r *heldRequest, overdue bool) bool {
	if s.loadProblem != "" {
		c.Answer(r.from, refusal(message.UnknownServerError, s.loadProblem))
		return true
	}
	switch m := r.message.(type) {
	case *message.AcknowledgeRecords, *message.RelayAcknowledgements:
		return s.serveAcknowledgements(c, r, overdue)
	case *message.AcquireRecords:
		answer := s.acquire(c, r, m)
		if answer == nil && overdue {
			answer = &message.RecordsAcquired{}
		}
		if answer != nil {
			c.Answer(r.from, answer)
		}
		return answer != nil
	case *message.DescribeShare:
		if s.describe(c, r, m, overdue) {
			return true
		}
	case *queueChange:
		if s.change(c, r, m, overdue) {
			return true
		}
	case *message.ResetShare:
		if s.reset(c, r.from, m) {
			return true
		}
	}
	if overdue {
		c.Answer(r.from, refusal(message.CoordinatorLoadInProgress, "The state of the partition's share groups is being loaded."))
	}
	return overdue
}

// acquire returns the answer; nil if it is worth waiting for a better one.
func (s *Share) acquire(c stage.Context, r *heldRequest, m *message.AcquireRecords) any {
	g, refused := s.useGroup(m.Session.Group)
	if refused != nil {
		return refused
	}
	g.fetched = true
	g.watchers.endTurn(m.Session)
	if !s.store.loaded || s.view == nil {
		return nil
	}
	if p := g.registration.refusal; g.state == nil && p.Code != message.OK {
		return &message.ShareResult{Problem: p}
	}
	if g.state == nil {
		return nil
	}
	if g.settings.Paused {
		return &message.RecordsAcquired{}
	}
	if r.limit < 0 {
		r.limit = g.limit(&s.partition)
	}
	// An urgent record may be among those that are not indexed yet.
	if g.lacksIndexBelow(r.limit) && (g.settings.Index.Priority || !g.state.CanAcquire()) && g.problem.Code == message.OK {
		return nil
	}
	out := &response{reader: &s.reader, request: m, now: c.Now(), remote: -1}
	ranges, wait := g.trials.acquire(c, g, &s.partition, m, out)
	if out.err != nil {
		g.readSucceeded(c, &s.partition, s.reader.problemOf(c, out.err))
	}
	if out.remote >= 0 {
		g.download(c, &s.reader, out.remote)
	}
	switch {
	case len(ranges) > 0:
		return &message.RecordsAcquired{Ranges: ranges, Slices: out.slices, Ticket: s.store.ticket()}
	case g.problem.Message != "" && c.Now().Before(g.retryAt):
		return &message.ShareResult{Problem: g.problem}
	case out.remote >= 0:
		return nil
	}
	return &message.RecordsAcquired{Wait: wait}
}

// describe reports whether the request needs no further try.
func (s *Share) describe(c stage.Context, r *heldRequest, m *message.DescribeShare, overdue bool) bool {
	if s.store.exists() && (!s.store.loaded || s.view == nil) {
		return false
	}
	if !s.findStart(c, m.Group, r.deadline.Add(-adminPatience)) {
		return false
	}
	g := s.findGroup(m.Group)
	if g == nil || g.state == nil {
		c.Answer(r.from, &message.ShareDescribed{Start: -1, Lag: -1, LeaderEpoch: s.leaderEpoch, OldestMillis: -1})
		return true
	}
	g.usedAt = s.lastRequest
	if r.limit < 0 {
		r.limit = g.limit(&s.partition)
	}
	if g.lacksIndexBelow(r.limit) && g.problem.Code == message.OK && !overdue {
		return false
	}
	limit, from := g.limit(&s.partition), r.from
	d := g.state.Describe(m, limit)
	d.DeadLetterProblem = g.letters.problem
	d.HeldBytes = s.removals.heldBytes(g)
	offset, rules, now := g.state.Oldest(limit), g.settings.Index, c.Now().UnixMilli()
	if offset < 0 {
		c.Answer(from, d)
		return true
	}
	s.reader.read(c, span{offset: offset, limit: s.view.Bounds().HighWatermark, oneBatch: true},
		func(part delivery.Batches) any { return delivery.DueSince(part, offset, rules, now) },
		func(c stage.Context, millis any, p message.Problem) {
			if p.Code == message.OK && millis.(int64) >= 0 {
				d.OldestMillis = millis.(int64)
			}
			c.Answer(from, d)
		})
	return true
}

// reset reports whether the request needs no further try.
func (s *Share) reset(c stage.Context, from stage.Caller, m *message.ResetShare) bool {
	s.forgetLookup(m.Group)
	if m.Delete && !s.store.exists() {
		c.Answer(from, done)
		return true
	}
	s.store.create(c)
	if !s.store.loaded || s.view == nil {
		return false
	}
	g, refused := s.useGroup(m.Group)
	if refused != nil {
		c.Answer(from, refused)
		return true
	}
	if g.state != nil {
		s.store.after = append(s.store.after, g.state.PageDeletions()...)
	}
	if b := s.view.Bounds(); m.Delete {
		s.store.before = append(s.store.before, delivery.HeaderDeletion(g.name))
		g.setState(nil)
		g.fetched = false
		g.registration.done = false
	} else {
		g.setState(delivery.New(g.name, s.random.Uint64(), s.leaderEpoch, min(max(m.Offset, b.Start()), b.HighWatermark)))
	}
	s.store.answerWhenSaved(c, from, s.store.ticket())
	return true
}
