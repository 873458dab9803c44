package world

import (
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/node"
	"github.com/troupe-broker/troupe/persistence/logview"
)

const measureStep = 200 * time.Millisecond

// measureBudgets stands for a real node's history, which runs by the wall clock. It reports the
// open logs that the node leads, until the incarnation ends.
func (n *Node) measureBudgets(s *stage.Simulated) {
	if n.Stage != s {
		return
	}
	n.world.After(measureStep, func() { n.measureBudgets(s) })
	img, _ := s.Published(message.BrokerAt(n.ID)).(*image.Image)
	if img == nil || n.paused {
		return
	}
	led := map[message.PartitionID]int64{}
	for t := range img.Topics() {
		for i, p := range t.Partitions {
			id := t.PartitionID(int32(i))
			if view, isOpen := s.Published(message.PartitionAt(n.ID, id)).(logview.View); isOpen && p.Leader == n.ID {
				led[id] = logview.StoredBytes(view)
			}
		}
	}
	node.ReportBudgetSizes(s, img, led)
}
