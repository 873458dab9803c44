package delivery

import "github.com/troupe-broker/troupe/actors/message"

// suspectsCompared is among how many suspects the next one is chosen.
const suspectsCompared = 1024

// Suspects returns how many records wait to be delivered alone, and whether it is the turn of one.
// repeated is set if that one has been excused even when it was alone.
func (q *Queue) Suspects() (n int, due, repeated bool) {
	s, due := q.nextSuspect()
	return int(q.pages.suspects), due, due && s.suspicion.get(s.i) >= isolationSuspicion+crashSuspicion
}

// nextSuspect returns the most urgent suspect, unless another ready record is more urgent. Among
// equals it has the fewest deliveries, so that a poison record does not hold up its neighbours.
func (q *Queue) nextSuspect() (best slot, found bool) {
	left := min(q.pages.suspects, suspectsCompared)
	if left == 0 || q.settings.Paused || q.locks.len() >= q.settings.LocksMax {
		return best, false
	}
	for _, p := range q.pages.list {
		for i := 0; p.suspects > 0 && i < pageSize; i = p.sets[ready].next(i + 1) {
			if s := (slot{p, i}); s.in(ready) && s.isSuspect() {
				left--
				if best.page == nil || s.precedes(best) {
					best = s
				}
			}
		}
		if left <= 0 {
			break
		}
	}
	return best, best.priority() >= q.pages.topPriority()
}

func (s slot) precedes(other slot) bool {
	if s.priority() != other.priority() {
		return s.priority() > other.priority()
	}
	return s.deliveries() < other.deliveries()
}

// AcquireSuspect locks the next suspect for a session. isolated is set if all nodes have confirmed
// that its member has no other record, and gets none.
func (q *Queue) AcquireSuspect(now int64, to message.ShareSession, isolated bool, r Response) []message.AcquiredRange {
	q.Advance(now)
	s, found := q.nextSuspect()
	if !found {
		return nil
	}
	from, _, ok := r.Cover(s.offset(), s.offset()+1)
	if !ok {
		return nil
	}
	if from > s.offset() {
		q.dropMissing(now, s.offset(), s.offset()+1)
		q.placeUnblocked(now)
		return nil
	}
	one := q.beginLease(now, to)
	one.isolated = isolated
	return q.lockRun(one, s, s.offset()+1, nil)
}

// EndIsolation notes that a member with a suspect may have other records by now.
func (q *Queue) EndIsolation(member string) {
	for one := range q.locks.leasesOf(member) {
		one.isolated = false
	}
}
