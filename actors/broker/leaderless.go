package broker

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// reportUnelectable logs the partitions of this node that wait for an operator: each replica that
// was certain to have all acknowledged records has lost its data directory.
func (b *Broker) reportUnelectable(c stage.Context) {
	count, first := 0, ""
	for t := range b.image.Topics() {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if p.Leader != message.NoNode || len(p.ISR)+len(p.ELR) > 0 || !p.IsReplica(c.Self().Node) {
				continue
			}
			if count == 0 {
				first = fmt.Sprintf("%s/%d", t.Name, i)
			}
			count++
		}
	}
	if count > b.unelectable {
		c.Log().Error("partitions have no leader: their last in-sync replica has lost its data directory or is an older copy; "+
			"'troupe partition elect --unclean --all' continues with the other replicas, which may lack records", "partitions", count, "first", first)
	}
	b.unelectable = count
}
