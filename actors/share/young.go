package share

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/share/delivery"
	"github.com/troupe-broker/troupe/actors/stage"
)

// A group has the records of a partition that is younger than its subscription, also before its
// first fetch there. Only its coordinator knows that age.
//
//	DescribeShare ─▶ LookUpShareTopics ─▶ group coordinator ─▶ state at the log's start

// lookup is the last request for the partition's age. A deletion of the group's state drops it, so
// that an earlier answer cannot bring the state back.
type lookup struct {
	sentAt time.Time
	// answered and failed are both false while the request is under way.
	answered, failed bool
	isYoung          bool
}

// findStart gives a group without state one, if the partition is young. It reports whether that is
// settled by what the coordinator has known since a time. Until then it is called in each turn.
func (s *Share) findStart(c stage.Context, name string, since time.Time) (settled bool) {
	if s.store.exists() && !s.store.loaded {
		return false
	}
	if g := s.findGroup(name); g != nil && g.state != nil {
		return true
	}
	if s.image.Topic(message.OffsetsTopic) == nil {
		return true
	}
	g, refused := s.useGroup(name)
	if refused != nil {
		return true
	}
	g.usedAt = c.Now()
	switch l := g.registration.lookup; {
	case l != nil && !l.answered && !l.failed:
	case l == nil || l.failed || l.sentAt.Before(since):
		g.lookUp(c, &s.partition)
	case !l.isYoung:
		return true
	case s.store.loaded && s.view != nil:
		g.registration.lookup = nil
		g.setState(delivery.New(name, s.random.Uint64(), s.leaderEpoch, s.view.Bounds().Start()))
		return true
	default:
		s.store.create(c)
	}
	return false
}

func (g *group) lookUp(c stage.Context, p *partition) {
	r := &g.registration
	if c.Now().Before(r.retryAt) {
		return
	}
	at, ok := p.coordinator(message.OffsetsTopic, g.name)
	if !ok {
		r.retryAt = c.Now().Add(retryDelay)
		return
	}
	l := &lookup{sentAt: c.Now()}
	r.lookup = l
	ask := &message.LookUpShareTopics{Group: g.name, Partition: p.id}
	p.ask(c, at, ask, askTimeout, func(c stage.Context, answer any) {
		if m, ok := answer.(*message.ShareTopicsLookedUp); ok {
			l.answered = true
			l.isYoung = m.IsYoung
			return
		}
		l.failed = true
		r.retryAt = c.Now().Add(retryDelay)
	})
}

// forgetLookup is called when a group's state is reset or deleted, also if it has none.
func (s *Share) forgetLookup(name string) {
	if g := s.findGroup(name); g != nil {
		g.registration.lookup = nil
	}
}
