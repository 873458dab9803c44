package partition

import (
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/partition/removal"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/log"
)

// localLog is the log of this replica as the parts of the actor see it.
type localLog struct {
	*log.Log
	open       bool // the log may be used
	carried    *carried
	queues     *queueGate
	leadership *message.Leadership
	shared     int64 // the records below it are the same in all replicas
	stable     int64 // a pass may compact what is below it: removable, stable and synced here
}

func (p *Partition) localLog() localLog {
	l := localLog{Log: p.log, open: p.phase == open, carried: p.carried, leadership: p.replica.Leadership(), shared: p.replica.SharedEnd()}
	l.queues = &p.queues
	if l.open {
		l.stable = min(p.removal().RemovableEnd(), p.replica.SyncedEnd())
		if p.viewPublished {
			l.stable = min(l.stable, p.published.LastStableOffset)
		}
	}
	return l
}

// removal returns the state that decides what may be removed. A closed log counts as empty.
func (p *Partition) removal() removal.State {
	r := &p.replica
	s := removal.State{Leadership: r.Leadership(), Leads: r.Leads(), LogSetAside: p.carried.logSetAside,
		Compared: r.SharedEnd() >= 0 || r.InSync(), HighWatermark: r.HighWatermark(), Committed: p.carried.committed}
	if l := p.log; l != nil {
		cut, _ := p.readableEnds()
		s.HighWatermark = min(s.HighWatermark, cut)
		s.Start = l.Start()
		s.End = l.End()
		s.LastEpoch = l.LastEpoch()
		s.Compacted = l.Compacted()
		s.CompactedThrough = l.CompactedThrough()
	}
	return s
}

// nodeImage returns the metadata that this node has; nil before the first.
func nodeImage(c stage.Context) *image.Image {
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	return img
}
