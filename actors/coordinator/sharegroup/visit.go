package sharegroup

import (
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/coordinator/membership"
	"github.com/troupe-broker/troupe/actors/message"
)

// A partition's leader works for a group only after a request. Without members, records would
// neither expire nor get their dead letters, and retention might delete them first. So the
// coordinator of a group that names a dead-letter topic sends each leader a request at times. The
// leaders of young partitions get one at once, from any group, so that they begin its state.

// visitInterval is the time between two such requests.
const visitInterval = 10 * time.Second

// planVisit sets the time of the next visit, unless one is planned or the group has no state.
func (g *Group) planVisit(e membership.Env) {
	if g.visitAt.IsZero() && len(g.stateTopics) > 0 {
		g.visitAt = e.Now.Add(visitInterval)
	}
}

// earlyPauses follow the visits to young partitions, whose leaders may not know them yet.
var earlyPauses = []time.Duration{250 * time.Millisecond, time.Second, 3 * time.Second, visitInterval}

// planEarlyVisits begins those visits if the young partitions have changed.
func (g *Group) planEarlyVisits(e membership.Env) {
	var names []string
	for _, t := range g.stateTopics {
		if _, partitions := e.Topic(t.name); partitions > t.partitions {
			names = append(names, t.name)
		}
	}
	hash := membership.HashTopics(names, e.Topic)
	if len(names) > 0 && hash != g.youngHash {
		g.visitAt = e.Now
		g.earlyPauses = earlyPauses
	}
	g.youngHash = hash
}

func (g *Group) visitLeaders(e membership.Env) {
	g.visitAt = time.Time{}
	g.planVisit(e)
	settings := e.Image.Share(g.name, e.Layers)
	visitsAll := settings.NamesLetterTopic() || settings.HoldsRetention
	if len(g.earlyPauses) > 0 {
		g.visitAt = e.Now.Add(g.earlyPauses[0])
		g.earlyPauses = g.earlyPauses[1:]
	} else if !visitsAll {
		return
	}
	for _, one := range g.stateTopics {
		t := e.Image.TopicByID(one.id)
		for i := 0; t != nil && i < len(t.Partitions); i++ {
			if leader := t.Partitions[i].Leader; leader != message.NoNode && (visitsAll || i >= int(one.partitions)) {
				ask := &message.DescribeShare{Partition: t.PartitionID(int32(i)), Group: g.name}
				*e.Asks = append(*e.Asks, brain.Ask{To: message.SharesAt(leader), Message: ask, Timeout: visitInterval})
			}
		}
	}
}
