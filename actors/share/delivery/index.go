package delivery

// Entry describes the records from First up to Next, which are alike.
type Entry struct {
	First, Next int64
	Marks
}

// Scanned is what a part of the log has for a group. Offsets below Next without an entry have no
// record to deliver.
type Scanned struct {
	// Entries ascend.
	Entries []Entry
	Next    int64
}

// keyBytes is about the memory of an element of lastOfKey.
const keyBytes = 36

// Unindexed returns the first unfinished offset that has to be read from the log.
func (q *Queue) Unindexed() int64 {
	if q.indexed < q.frontier {
		s, found := q.pages.next(open, q.indexed)
		q.indexed = q.frontier
		if found {
			q.indexed = s.offset()
		}
	}
	return q.indexed
}

// IndexFull reports whether the index has reached its memory. It is never full without a record
// whose end would free some.
func (q *Queue) IndexFull() bool {
	n := &q.pages.sizes
	return q.IndexBytes() >= q.indexBytesMax() && n[ready]+n[delayed]+n[blocked] > 0
}

// IndexBytes returns about how much memory the index takes.
func (q *Queue) IndexBytes() int64 { return q.pages.bytes + keyBytes*int64(len(q.lastOfKey)) }

// SetAllowance notes how much of the node's memory the index may take.
func (q *Queue) SetAllowance(bytes int64) { q.allowance = bytes }

func (q *Queue) indexBytesMax() int64 {
	if q.settings.IndexFollowsLimit && q.allowance > 0 {
		return min(q.settings.IndexBytesMax, q.allowance)
	}
	return q.settings.IndexBytesMax
}

// WantsRecords reports whether more of the log should be indexed. An addition needs the whole
// backlog. Without one, twice as many records as can be locked are enough.
func (q *Queue) WantsRecords() bool {
	isWanted := q.settings.Index.ReadsRecords() || q.indexed < q.wantedBelow
	return !q.IndexFull() && (isWanted || q.pages.sizes[ready] < 2*int64(q.settings.LocksMax))
}

// Index adds a part of the log that begins no later than at Unindexed, and was scanned with the
// present settings.
func (q *Queue) Index(now int64, part Scanned) {
	for i := range part.Entries {
		e := &part.Entries[i]
		q.finishMissing(q.indexed, e.First)
		for offset := max(e.First, q.indexed); offset < e.Next; offset++ {
			q.indexRecord(now, offset, &e.Marks)
		}
		q.indexed = max(q.indexed, e.Next)
	}
	q.finishMissing(q.indexed, part.Next)
	q.indexed = max(q.indexed, part.Next)
	if q.indexed > q.frontier {
		q.frontier = q.indexed
		q.headerDirty = true
	}
	q.placeUnblocked(now)
}

// finishMissing finishes the open offsets of a range in which the log has nothing to deliver.
// Locked and dead records end in their own ways.
func (q *Queue) finishMissing(first, next int64) {
	for first < min(next, q.frontier) {
		s, found := q.pages.next(open, first)
		if !found || s.offset() >= next {
			return
		}
		if !s.in(dead) && q.locks.of(s.offset()) == nil {
			q.finish(s)
		}
		first = s.offset() + 1
	}
}

func (q *Queue) indexRecord(now, offset int64, m *Marks) {
	s, locked := slot{}, false
	if offset >= q.frontier {
		s = q.pages.extend(offset)
		q.totals.Malformed += int64(m.Malformed)
	} else {
		s = q.pages.at(offset)
		if !s.in(open) || s.in(dead) {
			return
		}
		locked = q.locks.of(offset) != nil
	}
	if m.Fault != 0 && !locked && q.isUnschedulable(now, s, m) {
		q.kill(s, m.Fault)
		return
	}
	s.priorities.put(s.i, m.Priority-DefaultPriority)
	s.expiry.put(s.i, m.Expiry)
	if s.failures.get(s.i) == 0 && m.Due > now { // after a failure, due is the end of the backoff
		s.due.put(s.i, m.Due)
	}
	waits := q.queueBehindKey(s, m.Key, locked)
	q.pages.count(s.page)
	switch {
	case waits:
		q.pages.add(s, blocked)
	case !locked:
		q.place(now, s)
	}
}

// isUnschedulable reports whether a record dies of the fault of its time. It waits instead if the
// group names no dead-letter topic, or has taken its delay under an earlier maximum.
func (q *Queue) isUnschedulable(now int64, s slot, m *Marks) bool {
	if m.Due <= now || s.failures.get(s.i) > 0 || !q.settings.NamesLetterTopic() {
		return false
	}
	return m.Fault == UnreadableTime || s.offset() >= q.frontier
}

// queueBehindKey makes a record the last of its key, and reports whether it has to wait for
// another. A locked record that would have to was delivered before the order was switched on, and
// stays outside of it.
func (q *Queue) queueBehindKey(s slot, key int64, locked bool) (waits bool) {
	if key == 0 {
		return false
	}
	last, waits := q.lastOfKey[key]
	if waits && locked {
		return false
	}
	if waits {
		before := q.pages.at(last)
		before.successors.put(before.i, s.offset())
		q.pages.count(before.page)
	}
	if q.lastOfKey == nil {
		q.lastOfKey = map[int64]int64{}
	}
	q.lastOfKey[key] = s.offset()
	s.keys.put(s.i, key)
	return waits
}

// dropIndex forgets all that was read from the log. Locks and backoffs stay.
func (q *Queue) dropIndex() {
	for _, p := range q.pages.list {
		due := p.due
		p.due = numberColumn{}
		for i := p.sets[open].next(0); i < pageSize; i = p.sets[open].next(i + 1) {
			q.withdraw(slot{p, i})
			if p.failures.get(i) > 0 {
				p.due.put(i, due.get(i))
			}
		}
		q.dropColumns(p)
	}
	q.lastOfKey = nil
	q.indexed = q.Start()
}

// dropColumns frees the columns that only come from the log. No record of the page may be waiting.
func (q *Queue) dropColumns(p *page) {
	p.priorities = byteColumn{}
	p.expiry = numberColumn{}
	p.keys = numberColumn{}
	p.successors = numberColumn{}
	q.pages.count(p)
}
