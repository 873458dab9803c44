package world

import (
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/node"
	"github.com/troupe-broker/troupe/node/history"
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
	node.ReportBudgetSizes(s, img, history.LedSizes(img, n.ID, func(t *image.Topic, index int32) (int64, bool) {
		view, isOpen := s.Published(message.PartitionAt(n.ID, t.PartitionID(index))).(logview.View)
		if !isOpen {
			return 0, false
		}
		return logview.StoredBytes(view), true
	}))
}
