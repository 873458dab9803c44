package jetstream

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/copying"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// askForLoss asks where the origin's log went back to, and reports whether that was necessary.
func (s *Stream) askForLoss(c stage.Context, u *upstream, t *image.Topic, partition int32) bool {
	p := t.Partition(partition)
	epoch, found := u.cursor.Uncompared(p.Unclean)
	if !found {
		return false
	}
	ask := &message.FindEpochStart{Epoch: epoch, LeaderEpoch: p.LeaderEpoch}
	s.ask(c, message.PartitionAt(p.Leader, t.PartitionID(partition)), ask, func(c stage.Context, answer any) {
		if m, ok := answer.(*message.EpochStartFound); ok && m.Code == message.OK && slices.Contains(s.upstreams, u) {
			s.applyLoss(c, u, u.cursor.MoveBack(s.sources, p.Unclean.Last().LeaderEpoch, uint64(m.Offset), s.content.NextSequence()))
		}
		c.After(upstreamPause, &readUpstream{u})
	})
	return true
}

// applyLoss logs copies of messages that their origin has lost, or stores that there are none.
func (s *Stream) applyLoss(c stage.Context, u *upstream, loss copying.Loss) {
	where := []any{"stream", s.name, "origin", u.config.Name, "first", loss.First, "last", loss.Last}
	switch {
	case loss.Any() && u.mirror:
		c.Log().Error("stream: mirror differs from its origin, which has lost messages: save them, and create the mirror again", where...)
	case loss.Any():
		c.Log().Warn("stream: source moved back: its origin has lost messages", where...)
	case loss.Save:
		s.saveSoon(c, sourcesValue)
	}
}
