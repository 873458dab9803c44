package share

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

const (
	// saveDelay is how long changes stay unsaved while nobody waits for them.
	saveDelay = 50 * time.Millisecond
	// saveBytesTarget is the size from which on one request takes no further entry.
	saveBytesTarget = 128 << 10
)

// store keeps the state of the partition's groups at its coordinator. Saves go in rounds, one at a
// time, and each has all changes since the one before.
type store struct {
	*partition
	// instance distinguishes the tickets of this instance from those of an earlier one.
	instance uint64
	// entries are those that were loaded so far, and complete is set after the last.
	entries  []message.StateEntry
	complete bool
	// loaded: the groups were made from the entries.
	loaded bool
	// fenced: the coordinator knows a later leader.
	fenced bool

	// begun and saved count rounds. One is under way while they differ.
	begun, saved uint64
	// unsaved is the rest of that round.
	unsaved []message.StateEntry
	// before and after are deletions that the next round has around the changes of the groups.
	before, after []message.StateEntry
	waiters       []saveWaiter
	// asking: a request to the coordinator has no answer yet.
	asking bool
	// due is the earliest time of the next request: the end of a pause, or of saveDelay.
	due time.Time
}

// saveWaiter is a request that is answered after a round, or work that continues then.
type saveWaiter struct {
	round uint64
	from  stage.Caller
	then  func(c stage.Context)
}

// ticket names the round that will have all changes so far.
func (s *store) ticket() message.ShareTicket {
	return message.ShareTicket{Instance: s.instance, Round: s.begun + 1}
}

// answerWhenSaved answers a request once the round of a ticket is committed.
func (s *store) answerWhenSaved(c stage.Context, from stage.Caller, t message.ShareTicket) {
	switch {
	case t.Instance != s.instance:
		c.Answer(from, notLeader)
	case t.Round <= s.saved:
		c.Answer(from, done)
	default:
		s.waiters = append(s.waiters, saveWaiter{round: t.Round, from: from})
	}
}

// whenSaved calls then once all changes so far are committed.
func (s *store) whenSaved(then func(c stage.Context)) {
	s.waiters = append(s.waiters, saveWaiter{round: s.begun + 1, then: then})
}

// saveNow has the next round begin without saveDelay, also without changes.
func (s *store) saveNow() { s.whenSaved(func(stage.Context) {}) }

func (s *store) refuseWaiting(c stage.Context) {
	for _, w := range s.waiters {
		c.Answer(w.from, notLeader)
	}
	s.waiters = nil
}

func (s *store) isIdle() bool { return !s.loaded || s.begun == s.saved && s.due.IsZero() }

// exists reports whether any group of the cluster has ever had state.
func (s *store) exists() bool { return s.image.Topic(message.ShareStateTopic) != nil }

// create has the topic for the state created, unless that was asked for a moment ago.
func (s *store) create(c stage.Context) {
	if !s.exists() && !c.Now().Before(s.due) {
		s.due = c.Now().Add(retryDelay)
		c.Send(message.ControllerAt(c.Self().Node), &message.CreateTopics{Topics: []message.NewTopic{s.image.NewShareStateTopic(s.layers)}})
	}
}

// advance sends the next request to the coordinator, if one is needed and possible.
func (s *store) advance(c stage.Context, groups []*group) {
	if s.asking || s.fenced || !s.exists() || s.complete && !s.loaded {
		return
	}
	if s.loaded && s.begun == s.saved && !s.beginRound(c, groups) || c.Now().Before(s.due) {
		return
	}
	at, ok := s.coordinator(message.ShareStateTopic, s.id.String())
	if !ok {
		s.due = c.Now().Add(retryDelay)
		return
	}
	s.due = time.Time{}
	s.asking = true
	if s.loaded {
		s.save(c, at)
	} else {
		s.load(c, at)
	}
}

// beginRound collects the changes, if somebody waits for them or they have waited for saveDelay.
func (s *store) beginRound(c stage.Context, groups []*group) bool {
	if len(s.waiters) == 0 {
		switch {
		case len(s.before)+len(s.after) == 0 && !slices.ContainsFunc(groups, (*group).isDirty):
			s.due = time.Time{}
			return false
		case s.due.IsZero():
			s.due = c.Now().Add(saveDelay)
		}
		if c.Now().Before(s.due) {
			return false
		}
	}
	s.unsaved = s.before
	for _, g := range groups {
		if g.state != nil {
			s.unsaved = g.state.Changes(s.unsaved)
		}
	}
	s.unsaved = append(s.unsaved, s.after...)
	s.before = nil
	s.after = nil
	s.due = time.Time{}
	s.begun++
	return true
}

func (s *store) load(c stage.Context, at message.Address) {
	ask := &message.LoadStreamState{Partition: s.id, LeaderEpoch: s.leaderEpoch}
	if len(s.entries) > 0 {
		ask.After = s.entries[len(s.entries)-1].Name
	}
	s.ask(c, at, ask, askTimeout, func(c stage.Context, answer any) {
		m, ok := answer.(*message.StreamStateLoaded)
		if !ok {
			m = &message.StreamStateLoaded{Code: message.CoordinatorNotAvailable}
		}
		if s.succeeded(c, m.Code) {
			s.entries = append(s.entries, m.Entries...)
			s.complete = !m.More
		}
	})
}

func (s *store) save(c stage.Context, at message.Address) {
	n := 0
	for bytes := 0; n < len(s.unsaved) && bytes < saveBytesTarget; n++ {
		bytes += len(s.unsaved[n].Name) + len(s.unsaved[n].Value)
	}
	ask := &message.SaveStreamState{Partition: s.id, LeaderEpoch: s.leaderEpoch, Entries: s.unsaved[:n:n]}
	s.ask(c, at, ask, askTimeout, func(c stage.Context, answer any) {
		m, ok := answer.(*message.StreamStateSaved)
		if !ok {
			m = &message.StreamStateSaved{Code: message.CoordinatorNotAvailable}
		}
		if !s.succeeded(c, m.Code) {
			return
		}
		s.unsaved = s.unsaved[n:]
		if len(s.unsaved) == 0 {
			s.endRound(c)
		}
	})
}

// succeeded ends a request. After a failure the same request is sent again.
func (s *store) succeeded(c stage.Context, code message.Code) bool {
	s.asking = false
	s.fenced = code == message.FencedLeaderEpoch
	if code != message.OK {
		s.due = c.Now().Add(retryDelay)
	}
	return code == message.OK
}

func (s *store) endRound(c stage.Context) {
	s.saved = s.begun
	s.unsaved = nil
	waiters := s.waiters
	s.waiters = nil
	for _, w := range waiters {
		switch {
		case w.round > s.saved:
			s.waiters = append(s.waiters, w)
		case w.then != nil:
			w.then(c)
		default:
			c.Answer(w.from, done)
		}
	}
}
