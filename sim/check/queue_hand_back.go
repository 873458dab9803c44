package check

import "slices"

// mayHandBack reports whether a fetch may get again what an earlier one has acquired: both are of
// one member of a queue, which has lost its session, its leader or an acknowledgement since.
func (g *ShareGroup) mayHandBack(earlier *ShareRequest, d *Delivery) bool {
	s := earlier.session
	if !g.IsQueue() || d.count < 2 || s.member != d.fetch.session.member || earlier.sent >= d.fetch.sent {
		return false
	}
	return s != d.fetch.session || !earlier.leaderships[d.Partition.Index].is(d.leadership()) ||
		slices.ContainsFunc(s.failedAcks, func(r *ShareRequest) bool { return r.sent >= earlier.sent })
}

// mayBeHandedBack reports whether a delivery may be of a job that its member still had.
func (g *ShareGroup) mayBeHandedBack(d *Delivery) bool {
	return slices.ContainsFunc(g.unseen, func(r *ShareRequest) bool { return g.mayHandBack(r, d) }) ||
		slices.ContainsFunc(g.fateOf(d.Job).deliveries, func(e *Delivery) bool { return g.mayHandBack(e.fetch, d) })
}
