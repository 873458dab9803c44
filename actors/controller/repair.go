package controller

import (
	"time"

	"github.com/troupe-broker/troupe/actors/controller/metadata"
	"github.com/troupe-broker/troupe/actors/stage"
)

const (
	// repairTicks is the time between two steps of the rack repair.
	repairTicks = uint64(time.Second / tickInterval)
	// repairLogSteps is the time between two lines of progress.
	repairLogSteps = 30
)

// rackRepair is the rack repair of one term as leader.
type rackRepair struct {
	state metadata.RepairRacks
	// busySteps counts the steps since the log has last reported an end.
	busySteps int
	// started counts the moves in those steps.
	started int
}

// repairRacks takes the next step of the rack repair, if it is due.
func (k *Controller) repairRacks(c stage.Context) {
	if !k.leading || k.sessions.ticks%repairTicks != 0 {
		return
	}
	k.machine.Now = c.Now()
	d, _ := k.machine.Decide(k.proposedImage, k.store.nextIndex(), &k.repair.state)
	k.repair.log(c, d.Reply.(*metadata.RepairProgress))
	if len(d.Records) > 0 {
		k.propose(c, d, request{})
	}
}

func (r *rackRepair) log(c stage.Context, p *metadata.RepairProgress) {
	r.started += p.Started
	if p.Cancelled > 0 {
		c.Log().Info("rack repair: moves cancelled, because their nodes, the racks or rack.repair.enable have changed", "moves", p.Cancelled)
	}
	switch {
	case p.Moving+p.Waiting > 0:
		if r.busySteps%repairLogSteps == 0 {
			c.Log().Info("rack repair: adding replicas, or spreading them over racks",
				"started", r.started, "moving", p.Moving, "waiting", p.Waiting)
		}
		r.busySteps++
	case r.busySteps > 0:
		c.Log().Info("rack repair: no moves left", "started", r.started)
		r.busySteps = 0
		r.started = 0
	}
}
