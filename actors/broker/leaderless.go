package broker

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// reportLeaderless logs the partitions of this node that cannot have a leader, although it runs.
func (b *Broker) reportLeaderless(c stage.Context) {
	var lost, waiting int
	var firstLost, firstWaiting string
	for t := range b.image.Topics() {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if p.Leader != message.NoNode || !p.IsReplica(c.Self().Node) {
				continue
			}
			switch eligible := slices.Concat(p.ISR, p.ELR); {
			case slices.Contains(eligible, c.Self().Node):
			case len(eligible) == 0:
				lost++
				firstLost = cmp.Or(firstLost, fmt.Sprintf("%s/%d", t.Name, i))
			default:
				waiting++
				firstWaiting = cmp.Or(firstWaiting, fmt.Sprintf("%s/%d, for %s", t.Name, i, image.NodeNames(eligible)))
			}
		}
	}
	const remedy = "'troupe partition elect --unclean --all' continues with the other replicas, which may lack records"
	switch {
	case lost+waiting <= b.leaderless:
	case lost > 0:
		c.Log().Error("partitions have no leader: their last in-sync replica has lost its data directory or its log, or is an older copy; "+remedy,
			"partitions", lost, "first", firstLost)
	default:
		c.Log().Warn("partitions have no leader until an in-sync replica returns; if none does, "+remedy, "partitions", waiting, "first", firstWaiting)
	}
	b.leaderless = lost + waiting
}
