package partition

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// serveRefill reads batches for another replica's refill. To compaction that is a copy like a new
// follower's, for which it keeps the tombstones that are still ahead.
func (f *freshCopies) serveRefill(c stage.Context, l localLog, from stage.Caller, m *message.RefillFetch) {
	answer := &message.RefillFetched{Code: l.repairCode(&m.RepairFetch), IsCompacted: l.Compacted()}
	if answer.Code == message.OK {
		progress := &message.ReplicaFetch{LogStart: m.LogStart, LogEnd: m.From}
		answer.MissesTombstones = !f.admit(from.Address.Node, progress, l.Log, m.Next, c.Now())
	}
	if answer.Code != message.OK || answer.MissesTombstones {
		c.Answer(from, answer)
		return
	}
	l.readForRepair(c, logview.Bounds{}, &m.RepairFetch, repairRead{from: from, refill: answer})
}

// damagedFollowers are the followers that have asked for a repair lately. They get no readers.
type damagedFollowers struct {
	// now have asked since the last forgetDamagedFollowers, and before in the period before it.
	now, before logview.NodeMask
}

// forgetDamagedFollowers is the partition's message to itself while it knows any.
type forgetDamagedFollowers struct{}

// damagedFollowerPeriod is far above checkDamageInterval, at which such a follower asks again.
const damagedFollowerPeriod = 2 * time.Second

func (d *damagedFollowers) mask() logview.NodeMask { return d.now | d.before }

func (d *damagedFollowers) note(c stage.Context, node message.NodeID) {
	if d.mask() == 0 {
		c.After(damagedFollowerPeriod, &forgetDamagedFollowers{})
	}
	d.now = d.now.With(node)
}

func (d *damagedFollowers) forget(c stage.Context) {
	*d = damagedFollowers{before: d.now}
	if d.before != 0 {
		c.After(damagedFollowerPeriod, &forgetDamagedFollowers{})
	}
}
