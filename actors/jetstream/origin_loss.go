package jetstream

import (
	"fmt"
	"slices"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// originLoss is what an upstream knows of its origin's unclean elections. After one, the origin
// gives the sequences of lost messages to new ones. So the position is compared with the end of
// what was kept before the next read.
type originLoss struct {
	// compared is the leader epoch of the last election that the position takes into account.
	compared int32
	// diverged is set if a mirror has messages that its origin has lost.
	diverged *server.ApiError
}

const electionSuffix = "\nelection"

// electionKey is where sourcePositions has the election that a stored position takes into account.
func (u *upstream) electionKey() string { return sourceKey(u.identity, u.origin) + electionSuffix }

// askForLoss asks where the origin's log went back to, and reports whether that was necessary.
func (s *Stream) askForLoss(c stage.Context, u *upstream, t *image.Topic, partition int32) bool {
	p := t.Partition(partition)
	first := slices.IndexFunc(p.Unclean, func(e message.UncleanElection) bool { return e.LeaderEpoch > u.loss.compared })
	if first < 0 {
		return false
	}
	ask := &message.FindEpochStart{Epoch: p.Unclean[first].LeaderEpoch, LeaderEpoch: p.LeaderEpoch}
	s.ask(c, message.PartitionAt(p.Leader, t.PartitionID(partition)), ask, func(c stage.Context, answer any) {
		if m, ok := answer.(*message.EpochStartFound); ok && m.Code == message.OK && slices.Contains(s.upstreams, u) {
			u.loss.compared = p.Unclean.Last().LeaderEpoch
			s.moveBack(c, u, uint64(m.Offset))
		}
		c.After(upstreamPause, &readUpstream{u})
	})
	return true
}

// moveBack continues an upstream after the last sequence that its origin has kept. If copies are
// beyond that, the election is not stored, so that the next leader compares again: a source stores
// it with its next position, and a mirror never.
func (s *Stream) moveBack(c stage.Context, u *upstream, kept uint64) {
	next, copied := max(kept+1, u.config.OptStartSeq), s.sources.last(u)
	if u.mirror {
		copied = s.content.NextSequence() - 1
	}
	where := []any{"stream", s.name, "origin", u.config.Name, "first", next, "last", copied}
	switch {
	case copied >= next && u.mirror:
		c.Log().Error("stream: mirror differs from its origin, which has lost messages: save them, and create the mirror again", where...)
		u.loss.diverged = server.NewJSStreamGeneralError(
			fmt.Errorf("the origin has lost its messages from sequence %d on, and the mirror lacks those that replace them", next))
		next = copied + 1
	case copied >= next:
		c.Log().Warn("stream: source moved back: its origin has lost messages", where...)
	case u.loss.diverged == nil:
		s.sources[u.electionKey()] = uint64(u.loss.compared)
		s.saveSoon(c, sourcesValue)
	}
	u.next = min(s.place(u), next)
}
