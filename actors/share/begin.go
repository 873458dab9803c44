package share

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/share/delivery"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// A group's state in a partition comes from the store, or begins with its first fetch:
//
//	AcquireRecords ─▶ RegisterShareTopic ─▶ group coordinator ─▶ share.auto.offset.reset ─▶ state

// restore makes the groups from the stored state, once that is loaded and the log is open.
func (s *Share) restore(c stage.Context) {
	if s.store.loaded || !s.store.complete || s.view == nil || s.loadProblem != "" {
		return
	}
	states, garbage, err := delivery.Restore(s.store.entries)
	s.store.entries = nil
	if err != nil {
		s.loadProblem = "The stored state of the partition's share groups cannot be read: " + err.Error()
		c.Log().Error("share groups: the stored state cannot be read", "topic", s.topicName(), "partition", s.id.Index, "err", err)
		return
	}
	s.store.loaded = true
	s.store.before = garbage
	for _, state := range states {
		s.groupNamed(state.Group()).setState(s.compareWithLog(c, state))
	}
}

// compareWithLog drops what a state knows of offsets that have other records by now.
func (s *Share) compareWithLog(c stage.Context, state *delivery.Queue) *delivery.Queue {
	b := s.view.Bounds()
	// The state knows no record of a later leader epoch than its own. Such records may have replaced
	// those that a loss of power has taken under durability=replicated, which records no election.
	_, end := s.view.EpochEnd(state.LeaderEpoch())
	end = max(end, b.LogStart)
	if _, p := s.image.Partition(s.id); p.Unclean.Last().LeaderEpoch > state.LeaderEpoch() {
		end = min(end, p.Unclean.Kept(state.LeaderEpoch(), s.view, b.Start()))
	}
	if state.Frontier() > end {
		c.Log().Warn("share group moved back: the log has lost records in an unclean election or a recovery", "group", state.Group(),
			"topic", s.topicName(), "partition", s.id.Index, "from", state.Frontier(), "to", end)
		s.store.after = append(s.store.after, state.PageDeletions()...)
		state = state.Truncated(s.random.Uint64(), end)
	}
	state.Lead(s.leaderEpoch)
	return state
}

// registration is the state of the report to a group's coordinator that the group uses the topic.
// Every instance reports it again, because a restore brings the state without its group.
type registration struct {
	asking, done bool
	// added: the partition is younger than the group's subscription, so all its records are new.
	added bool
	// refusal is the coordinator's last one, and retryAt the earliest time of the next request.
	refusal message.Problem
	retryAt time.Time
	// lookup is nil unless the coordinator was asked without a fetch.
	lookup *lookup
}

// refusedPause is how long a refusal of the group coordinator is repeated without asking again.
const refusedPause = time.Second

func (g *group) register(c stage.Context, p *partition) {
	r := &g.registration
	if !g.fetched || r.done || r.asking || c.Now().Before(r.retryAt) {
		return
	}
	at, ok := p.coordinator(message.OffsetsTopic, g.name)
	if !ok {
		r.retryAt = c.Now().Add(retryDelay)
		return
	}
	r.asking = true
	p.ask(c, at, &message.RegisterShareTopic{Group: g.name, Topic: p.id.Topic}, askTimeout, func(c stage.Context, answer any) {
		switch m, ok := answer.(*message.ShareTopicRegistered); {
		case !ok:
			*r = registration{retryAt: c.Now().Add(retryDelay)}
		case m.Code != message.OK:
			*r = registration{refusal: m.Problem, retryAt: c.Now().Add(refusedPause)}
			g.fetched = false
			g.firstEnd = -1
		default:
			*r = registration{done: true, added: p.id.Index >= m.Partitions}
		}
	})
}

// noteFirstEnd fixes the offset that "latest" stands for. A new group thus gets the records that
// are written while it is registered, and while the topic for its state is created.
func (g *group) noteFirstEnd(p *partition) {
	if g.state == nil && g.firstEnd < 0 && p.view != nil {
		g.firstEnd = p.view.Bounds().HighWatermark
	}
}

// isBeginning reports whether a member has fetched, and the group has no state yet.
func (g *group) isBeginning() bool { return g.fetched && g.state == nil }

// begin gives a registered group the state that share.auto.offset.reset asks for. A search by time
// ends later.
func (g *group) begin(c stage.Context, p *partition) {
	if !g.registration.done || g.seeking || c.Now().Before(g.retryAt) {
		return
	}
	start := func(c stage.Context, offset int64) {
		g.seeking = false
		if g.state == nil && offset >= 0 {
			g.setState(delivery.New(g.name, p.random.Uint64(), p.leaderEpoch, offset))
		} else if g.state == nil {
			g.retryAt = c.Now().Add(retryDelay)
		}
	}
	switch age := g.settings.StartAge; {
	case age == setting.StartEarliest || g.registration.added:
		start(c, p.view.Bounds().Start())
	case age == setting.StartLatest:
		g.noteFirstEnd(p)
		start(c, max(g.firstEnd, p.view.Bounds().Start()))
	default:
		g.seeking = true
		p.searchByTime(c, max(c.Now().UnixMilli()-age.Milliseconds(), 0), start)
	}
}

// searchByTime finds the first record with a timestamp from a time on, or else the high watermark.
// The offset is -1 after a failure.
func (p *partition) searchByTime(c stage.Context, millis int64, then func(c stage.Context, offset int64)) {
	view, b := p.view, p.view.Bounds()
	searchDisk := func(c stage.Context) {
		p.offload(c, func() any { return offsetForTime(view, millis) }, func(c stage.Context, offset any) { then(c, offset.(int64)) })
	}
	if b.Start() >= b.LogStart {
		searchDisk(c)
		return
	}
	ask := &message.SearchRemote{Partition: p.id, Tier: b.Tier, Millis: millis}
	p.ask(c, message.RemoteReaderAt(c.Self().Node), ask, remoteTimeout, func(c stage.Context, answer any) {
		switch m, ok := answer.(*message.RemoteFound); {
		case ok && m.Code == message.OK && m.Found:
			then(c, m.At.Offset)
		case ok && m.Code == message.OK && b.Tier.End >= b.LogStart:
			searchDisk(c)
		default: // the record may be in an object that this node does not know yet
			then(c, -1)
		}
	})
}

func offsetForTime(view logview.View, millis int64) int64 {
	end := view.Bounds().HighWatermark
	switch at, found, err := view.OffsetForTime(millis, end); {
	case err != nil:
		return -1
	case found:
		return at.Offset
	}
	return end
}
