package delivery

import "github.com/troupe-broker/troupe/actors/message"

// Describe reports the state, without the age. end is the offset up to which the group may read.
func (q *Queue) Describe(m *message.DescribeShare, end int64) *message.ShareDescribed {
	n := &q.pages.sizes
	d := &message.ShareDescribed{Start: q.Start(), LeaderEpoch: q.leaderEpoch, Lag: n[open] - n[dead] + max(end-q.frontier, 0),
		Delayed: n[delayed], Blocked: n[blocked], InFlight: int64(q.locks.len()), DeadPending: n[dead], Totals: q.totals, OldestMillis: -1}
	d.Inspected = m.Inspect
	d.Ready = d.Lag - d.Delayed - d.Blocked - d.InFlight
	d.Indexing = q.Unindexed() < end && q.settings.Index.ReadsRecords()
	d.IndexFull = q.Unindexed() < end && q.IndexFull()
	most := min(int(m.MaxRecords), message.DescribeShareRecordsMax)
	for offset := max(m.From, 0); len(d.Records) < most; offset++ {
		offset = q.nextInState(m.State, offset)
		if offset < 0 || offset >= max(end, q.frontier) {
			break
		}
		d.Records = append(d.Records, q.describeRecord(offset))
	}
	return d
}

// stateSets has the set of each state that has one.
var stateSets = map[message.DeliveryState]set{message.RecordDelayed: delayed, message.RecordBlocked: blocked, message.RecordDead: dead}

// nextInState returns the first unfinished offset in a state from an offset on; -1 if there is
// none. The result may be beyond the log.
func (q *Queue) nextInState(state message.DeliveryState, from int64) int64 {
	if which, has := stateSets[state]; has {
		if s, found := q.pages.next(which, from); found {
			return s.offset()
		}
		return -1
	}
	switch state {
	case message.RecordInFlight:
		return q.locks.next(from)
	case message.RecordReady:
		if s, found := q.pages.next(ready, from); found {
			return s.offset()
		}
		from = max(from, q.indexed)
	}
	for s, found := q.pages.next(open, from); found; s, found = q.pages.next(open, s.offset()+1) {
		if state != message.RecordReady || !s.in(dead) && q.locks.of(s.offset()) == nil {
			return s.offset()
		}
	}
	return max(from, q.frontier)
}

func (q *Queue) describeRecord(offset int64) message.QueuedRecord {
	r := message.QueuedRecord{Offset: offset, State: message.RecordReady, Priority: DefaultPriority}
	s := q.pages.at(offset)
	if !s.in(open) {
		return r
	}
	r.Deliveries = s.deliveries()
	r.Priority = int8(s.priority())
	switch one := q.locks.of(offset); {
	case one != nil:
		r.State = message.RecordInFlight
		r.Deliveries++
		r.UntilMillis = one.until
		r.Member = one.session.Member
	case s.in(delayed):
		r.State = message.RecordDelayed
		r.UntilMillis = min(s.due.get(s.i), farthest)
	case s.in(blocked):
		r.State = message.RecordBlocked
	case s.in(dead):
		r.State = message.RecordDead
	}
	return r
}

// Oldest returns the first offset below end that is ready or in flight; -1 if there is none.
func (q *Queue) Oldest(end int64) int64 {
	offset := q.nextInState(message.RecordReady, 0)
	if locked := q.locks.next(0); locked >= 0 {
		offset = min(offset, locked)
	}
	if offset >= end {
		return -1
	}
	return offset
}

// Locked is the number of records in flight.
func (q *Queue) Locked() int { return q.locks.len() }
