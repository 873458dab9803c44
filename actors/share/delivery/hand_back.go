package delivery

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
)

// HandBack delivers the records of a member's earlier sessions to it again. Java's client and
// librdkafka discard acknowledgements once they know of a new leader or a lost session, so only
// this member can tell which of the records are done.
func (q *Queue) HandBack(now int64, m *message.AcquireRecords, response Response) (ranges []message.AcquiredRange) {
	if !q.MayHandBack(m) {
		return nil
	}
	q.Advance(now)
	var one *lease
	offsets := q.forgottenBy(now, m.Session.Member)
	if len(offsets) > 0 { // a response has one priority
		priority := q.pages.at(offsets[0]).priority()
		offsets = slices.DeleteFunc(offsets, func(offset int64) bool {
			return q.pages.at(offset).priority() != priority
		})
	}
	for _, offset := range offsets[:min(len(offsets), m.MaxRecords)] {
		if from, _, ok := response.Cover(offset, offset+1); !ok || from > offset {
			break
		}
		s := q.pages.at(offset)
		q.suspect(now, s, stopSuspicion)
		if one == nil {
			one = q.beginLease(now, m.Session)
		}
		ranges = q.lockRun(one, s, offset+1, ranges)
	}
	return ranges
}

// MayHandBack reports whether HandBack can have records for a fetch.
func (q *Queue) MayHandBack(m *message.AcquireRecords) bool {
	return q.locks.hasDetached && m.Serial && q.settings.IsQueue()
}

// forgottenBy returns the ascending offsets that a member has from earlier sessions. It leaves out
// those that would not be ready, or be suspects, once their delivery ends.
func (q *Queue) forgottenBy(now int64, member string) (offsets []int64) {
	for one := range q.locks.leasesOf(member) {
		if !one.detached || one.dropped || one.renewed || one.phase == inquired {
			continue
		}
		for offset := range q.locks.offsetsOf(one) {
			s := q.pages.at(offset)
			expiry := s.expiry.get(s.i)
			expired := expiry != 0 && expiry <= now
			if offset < q.indexed && !expired && s.due.get(s.i) <= now &&
				s.suspicion.get(s.i)+stopSuspicion < isolationSuspicion {
				offsets = append(offsets, offset)
			}
		}
	}
	slices.Sort(offsets)
	return offsets
}
