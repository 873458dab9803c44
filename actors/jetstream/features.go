package jetstream

import (
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// exported returns a message as another stream or a backup gets it.
func (r *Record) exported(d *config.Definition, partition int32) *Record {
	out := *r
	out.Headers = content.Exported(r.Headers, d.FeaturesAt(partition, uint64(r.Offset)+1), r.fromKafka)
	return &out
}

// errNoLeader is the temporary failure of a partition that is starting or changing its leader.
var errNoLeader = errors.New("its leader did not answer")

// findLogEnds appends the log ends of the topic's further partitions to ends, and calls then.
func (s *Stream) findLogEnds(c stage.Context, ends []uint64, then func(c stage.Context, ends []uint64, problem error)) {
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	view, _ := c.Published(message.PartitionAt(c.Self().Node, s.id)).(logview.View)
	if img == nil || view == nil || img.TopicByID(s.id.Topic) == nil {
		then(c, nil, errors.New("the stream is stopping"))
		return
	}
	t, next := img.TopicByID(s.id.Topic), int32(len(ends))
	if int(next) == len(t.Partitions) {
		then(c, ends, nil)
		return
	}
	if next == s.id.Index {
		s.findLogEnds(c, append(ends, uint64(view.Bounds().LogEnd)), then)
		return
	}
	if p := img.Require(message.Level3, "Changing what headers do in a topic with several partitions"); p.Code != message.OK {
		then(c, nil, errors.New(p.Message))
		return
	}
	p := t.Partition(next)
	if p.Leader == message.NoNode {
		then(c, nil, fmt.Errorf("partition %d: %w", next, errNoLeader))
		return
	}
	// The next leader epoch would start at the log end.
	ask := &message.FindEpochStart{Epoch: p.LeaderEpoch + 1, LeaderEpoch: p.LeaderEpoch}
	s.ask(c, message.PartitionAt(p.Leader, t.PartitionID(next)), ask, func(c stage.Context, answer any) {
		if m, ok := answer.(*message.EpochStartFound); ok && m.Code == message.OK {
			s.findLogEnds(c, append(ends, uint64(m.Offset)), then)
			return
		}
		then(c, nil, fmt.Errorf("partition %d: %w", next, errNoLeader))
	})
}
