package kafka

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// gapConfirmTimeout is how long the quorum may take to confirm a leader that has found a gap.
const gapConfirmTimeout = 2 * time.Second

// hasDoubtfulGap reports whether a batch was found out of order in a log that may be outdated.
func (p *produce) hasDoubtfulGap(part *producedPartition) bool {
	if part.result.Code != message.OutOfOrderSequenceNumber {
		return false
	}
	_, at := p.r.Image.Partition(part.id)
	return at != nil && len(at.Replicas) > 1
}

// confirmGaps concludes the request when each gap is certain, or is answered as a change of leader.
//
// A leader that was cut off a moment ago still has its lease, and lacks the batches that its
// successor has acknowledged. A producer that returns to it would be refused for good. So a gap
// stands only if the quorum confirms that this node has led all the time since the request arrived.
func (p *produce) confirmGaps(c stage.Context) {
	controller := message.ControllerAt(p.r.Node())
	p.r.Ask(c, controller, &message.ReadBarrier{}, gapConfirmTimeout, func(c stage.Context, answer any) {
		_, isCurrent := answer.(*message.ReadBarrierReached)
		latest := p.r.conn.latestImage(c, p.r.Image)
		for i := range p.partitions {
			part := &p.partitions[i]
			_, was := p.r.Image.Partition(part.id)
			_, now := latest.Partition(part.id)
			if p.hasDoubtfulGap(part) && (!isCurrent || now == nil || now.LeaderEpoch != was.LeaderEpoch) {
				part.result.Code = message.NotLeaderOrFollower
				part.result.Message = ""
				part.result.Leader = message.NoNode
			}
		}
		p.conclude(c)
	})
}
