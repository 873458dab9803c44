package delivery

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
)

// storesLease reports whether a lease outlives its leader. Kafka's clients expect to lose their
// locks then, so in a group that is no queue only those of long jobs do.
func (q *Queue) storesLease(one *lease) bool {
	return one.renewed || q.settings.IsQueue()
}

// lockChanges appends the values of the members whose locks have changed.
func (q *Queue) lockChanges(entries []message.StateEntry) []message.StateEntry {
	l := &q.locks
	for _, member := range l.changed {
		var value []byte
		for one := range l.leasesOf(member) {
			if q.storesLease(one) {
				value = l.appendLease(value, one)
			}
		}
		switch {
		case len(value) > 0:
			l.noteStored(member)
			value = slices.Concat(appendNumbers(nil, int64(len(member))), []byte(member), value)
			entries = append(entries, message.StateEntry{Name: q.locksName(member), Value: string(value)})
		case l.stored[member]:
			delete(l.stored, member)
			entries = append(entries, message.StateEntry{Name: q.locksName(member), Deleted: true})
		}
	}
	l.changed = l.changed[:0]
	l.saves++
	return entries
}

func (q *Queue) locksName(member string) string {
	hash := sha256.Sum256([]byte(member))
	return q.pageName(locksFrom + int64(binary.BigEndian.Uint64(hash[:])%(moreTotalsAt-locksFrom)))
}

func (l *locks) noteStored(member string) {
	if l.stored == nil {
		l.stored = map[string]bool{}
	}
	l.stored[member] = true
}

func (l *locks) appendLease(b []byte, one *lease) []byte {
	renewed := int64(0)
	if one.renewed {
		renewed = 1
	}
	b = appendNumbers(b, one.began, renewed)
	var first, length int64
	for offset := range l.offsetsOf(one) {
		if length > 0 && offset != first+length {
			b = appendNumbers(b, length, first)
			length = 0
		}
		first = offset - length
		length++
	}
	return appendNumbers(b, length, first, 0, 0)
}

// decodeLocks restores a member's leases. The first Advance gives them their time.
func (q *Queue) decodeLocks(b []byte) error {
	var size int64
	b, err := cutNumbers(b, &size)
	if err != nil || size < 0 || size > int64(len(b)) {
		return errStored
	}
	member := string(b[:size])
	b = b[size:]
	q.locks.noteStored(member)
	for len(b) > 0 {
		one := q.locks.begin(message.ShareSession{Group: q.group, Member: member}, 1)
		one.phase = restored
		one.blameless = true
		q.locks.detach(one)
		q.locks.noteChange(one)
		var renewed, first int64
		b, err = cutNumbers(b, &one.began, &renewed)
		one.renewed = renewed != 0
		for length := int64(-1); err == nil && length != 0; {
			b, err = cutNumbers(b, &length, &first)
			if err != nil || first < 0 || length < 0 {
				return errStored
			}
			q.restoreLocks(one, first, later(first, length))
		}
	}
	return err
}

func (q *Queue) restoreLocks(one *lease, first, next int64) {
	for s, found := q.pages.next(open, first); found && s.offset() < next; s, found = q.pages.next(open, s.offset()+1) {
		if !s.in(dead) && q.locks.of(s.offset()) == nil {
			q.locks.lock(s.offset(), one)
		}
	}
}

func (q *Queue) lockDeletions(entries []message.StateEntry) []message.StateEntry {
	for _, member := range slices.Sorted(maps.Keys(q.locks.stored)) {
		entries = append(entries, message.StateEntry{Name: q.locksName(member), Deleted: true})
	}
	return entries
}
