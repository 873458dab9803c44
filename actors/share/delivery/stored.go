package delivery

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
)

// The state of a partition is a list of named values. Numbers in names have eight bytes,
// big-endian. Those in values are unsigned varints.
//
//	"h" group               format, generation, leader epoch, frontier, the six totals
//	"p" generation first    128 bytes with a bit for each open offset, little-endian, and then
//	                        runs of dead or failed records: index, length, failures, reason, and
//	                        the end of the backoff
//
// A crash may leave any prefix of a save. Each is valid, because a save has pages first, then
// headers, and then the deletions of pages without a header. A page counts only below the frontier
// of its header. stored_additions.go has the other values.

const (
	storedFormat  = 1
	headerPrefix  = "h"
	pagePrefix    = "p"
	pageNameBytes = len(pagePrefix) + 16
	bitmapBytes   = pageSize / 8
	// failuresMax is above every delivery limit, and leaves room in a byte.
	failuresMax = 200
)

var errStored = errors.New("the value is malformed")

func (q *Queue) pageName(first int64) string {
	name := binary.BigEndian.AppendUint64(append(make([]byte, 0, pageNameBytes), pagePrefix...), q.generation)
	return string(binary.BigEndian.AppendUint64(name, uint64(first)))
}

// generationOf returns the generation in a page's name. isPage is false for any other name.
func generationOf(name string) (generation uint64, isPage bool) {
	if len(name) != pageNameBytes || !strings.HasPrefix(name, pagePrefix) {
		return 0, false
	}
	return binary.BigEndian.Uint64([]byte(name[len(pagePrefix):])), true
}

// totalFields lists the totals of the header in their stored order.
func totalFields(t *message.ShareTotals) []*int64 {
	return []*int64{&t.Rejected, &t.Exhausted, &t.Expired, &t.Deleted, &t.DeletedMillis, &t.Malformed}
}

// Dirty reports whether the state has changed since the last Changes.
func (q *Queue) Dirty() bool {
	return q.headerDirty || len(q.pages.dirty) > 0 || len(q.locks.changed) > 0
}

// Changes appends what has to be stored, and counts it as stored.
func (q *Queue) Changes(entries []message.StateEntry) []message.StateEntry {
	if !q.Dirty() {
		return entries
	}
	emptied := false
	for _, p := range q.pages.dirty {
		entries = q.newErrors(entries, p)
		switch {
		case p.sizes[open] > 0:
			value := string(p.encode())
			entries = append(entries, message.StateEntry{Name: q.pageName(p.first), Value: value})
			q.pages.count(p)
		case p.stored:
			entries = append(entries, message.StateEntry{Name: q.pageName(p.first), Deleted: true})
		}
		entries = q.dropErrors(entries, p)
		p.dirty = false
		p.stored = p.sizes[open] > 0
		emptied = emptied || !p.stored
	}
	q.pages.dirty = nil
	if emptied {
		q.pages.dropEmpty()
	}
	q.headerDirty = false
	entries = q.moreTotalsChange(q.lockChanges(entries))
	return append(entries, message.StateEntry{Name: headerPrefix + q.group, Value: q.encodeHeader()})
}

func (q *Queue) encodeHeader() string {
	t := q.totals
	t.Rejected += t.Cancelled
	t.Expired += t.Unschedulable + t.Evicted
	b := appendNumbers(make([]byte, 0, 64), storedFormat, int64(q.generation), int64(q.leaderEpoch), q.frontier)
	for _, n := range totalFields(&t) {
		b = appendNumbers(b, *n)
	}
	return string(b)
}

// HeaderDeletion returns the entry that deletes a group's state. Its pages are garbage after it.
func HeaderDeletion(group string) message.StateEntry {
	return message.StateEntry{Name: headerPrefix + group, Deleted: true}
}

// PageDeletions returns the entries that delete all stored values but the header. They must
// follow the header that replaces this state, or its deletion.
func (q *Queue) PageDeletions() (entries []message.StateEntry) {
	for _, p := range q.pages.list {
		if p.stored {
			entries = append(entries, message.StateEntry{Name: q.pageName(p.first), Deleted: true})
		}
		entries = q.errorDeletions(entries, p)
	}
	if q.storedTotals != (moreTotals{}) {
		entries = append(entries, message.StateEntry{Name: q.pageName(moreTotalsAt), Deleted: true})
	}
	return q.lockDeletions(entries)
}

// CompareNames orders the values of a save: pages first, and then headers.
func CompareNames(a, b string) int {
	return cmp.Or(strings.Compare(b[:min(len(b), 1)], a[:min(len(a), 1)]), strings.Compare(a, b))
}

// Owners returns the group of each stored value that has one, by the value's name.
func Owners(stored map[string][]byte) map[string]string {
	owners, byGeneration := map[string]string{}, map[uint64]string{}
	for name, value := range stored {
		if group, isHeader := strings.CutPrefix(name, headerPrefix); isHeader {
			owners[name] = group
			if q := new(Queue); q.decodeHeader(value) == nil {
				byGeneration[q.generation] = group
			}
		}
	}
	for name := range stored {
		if generation, isPage := generationOf(name); isPage {
			if group, exists := byGeneration[generation]; exists {
				owners[name] = group
			}
		}
	}
	return owners
}

func appendNumbers(b []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

// cutNumbers reads numbers from the front of b, and returns the rest.
func cutNumbers(b []byte, numbers ...*int64) ([]byte, error) {
	for _, n := range numbers {
		v, size := binary.Uvarint(b)
		if size <= 0 {
			return nil, errStored
		}
		*n = int64(v)
		b = b[size:]
	}
	return b, nil
}

// history is what a page stores of a record that was delivered or is dead.
type history struct{ failures, reason, due, excused, suspicion int64 }

func (s slot) history() (h history) {
	if !s.in(open) {
		return h
	}
	h.failures = int64(s.failures.get(s.i))
	h.excused = int64(s.excused.get(s.i))
	h.suspicion = int64(s.suspicion.get(s.i))
	if s.in(dead) {
		h.reason = int64(s.reasons.get(s.i))
	} else if h.failures > 0 {
		h.due = s.due.get(s.i)
	}
	return h
}

func (h history) isValid() bool {
	return uint64(h.failures) <= failuresMax && uint64(h.reason) <= uint64(len(reasonTexts)) &&
		uint64(h.excused) <= math.MaxUint8 && uint64(h.suspicion) <= suspicionMax
}

func (p *page) encode() []byte {
	b := make([]byte, 0, bitmapBytes)
	for _, word := range p.sets[open] {
		b = binary.LittleEndian.AppendUint64(b, word)
	}
	if p.failures.bytes() == 0 && p.excused.bytes() == 0 && p.sizes[dead] == 0 {
		return b
	}
	for i := p.sets[open].next(0); i < pageSize; {
		h, next := slot{p, i}.history(), i+1
		if h != (history{}) {
			for next < pageSize && (slot{p, next}).history() == h {
				next++
			}
			b = h.appendRun(b, i, next-i)
		}
		i = p.sets[open].next(next)
	}
	return b
}

// Restore returns the states of a partition, ordered by group, and the entries that delete garbage.
// stored are all values in the order of their names.
func Restore(stored []message.StateEntry) (queues []*Queue, garbage []message.StateEntry, err error) {
	byGeneration := map[uint64]*Queue{}
	for _, e := range stored {
		group, isHeader := strings.CutPrefix(e.Name, headerPrefix)
		switch generation, isPage := generationOf(e.Name); {
		case isHeader:
			q := &Queue{group: group}
			err = q.decodeHeader([]byte(e.Value))
			queues = append(queues, q)
			byGeneration[q.generation] = q
		case !isPage:
			err = errors.New("the name is unknown")
		default:
			used := false
			if q := byGeneration[generation]; q != nil {
				used, err = q.decodeValue(e)
			}
			if !used {
				garbage = append(garbage, message.StateEntry{Name: e.Name, Deleted: true})
			}
		}
		if err != nil {
			return nil, nil, fmt.Errorf("entry %q: %w", e.Name, err)
		}
	}
	for _, q := range queues {
		q.indexed = q.Start()
	}
	return queues, garbage, nil
}

func (q *Queue) decodeHeader(b []byte) error {
	var format, generation, epoch int64
	rest, err := cutNumbers(b, &format, &generation, &epoch, &q.frontier)
	if err == nil {
		rest, err = cutNumbers(rest, totalFields(&q.totals)...)
	}
	q.oldGapsEnd = -1
	if format > storedFormat {
		return fmt.Errorf("its format %d is that of a later release", format)
	}
	if err != nil || len(rest) > 0 || q.frontier < 0 {
		return errStored
	}
	q.generation = uint64(generation)
	q.leaderEpoch = int32(epoch)
	return nil
}

// decodePage adds the page that follows all others.
func (q *Queue) decodePage(first int64, b []byte) error {
	if len(b) < bitmapBytes || first < 0 || first%pageSize != 0 {
		return errStored
	}
	p := &page{first: first, stored: true}
	q.pages.list = append(q.pages.list, p)
	for i := range int(min(q.frontier-first, pageSize)) {
		if b[i/8]&(1<<(i%8)) != 0 {
			q.pages.add(slot{p, i}, open)
		}
	}
	for rest := b[bitmapBytes:]; len(rest) > 0; {
		var at, length int64
		var h history
		var err error
		rest, err = h.cutRun(rest, &at, &length)
		if err != nil || at < 0 || length < 0 || length > pageSize-at || !h.isValid() {
			return errStored
		}
		for i := range int(length) {
			q.restoreHistory(slot{p, int(at) + i}, h)
		}
	}
	q.pages.count(p)
	if p.sizes[open] == 0 || q.frontier-first < pageSize { // it may have bits above the frontier
		q.pages.markDirty(p)
	}
	return nil
}

func (q *Queue) restoreHistory(s slot, h history) {
	if !s.in(open) || s.in(dead) {
		return
	}
	s.failures.put(s.i, uint8(h.failures))
	s.excused.put(s.i, uint8(h.excused))
	s.suspicion.put(s.i, uint8(h.suspicion))
	s.due.put(s.i, h.due)
	if h.reason != 0 {
		s.reasons.put(s.i, uint8(h.reason))
		q.pages.add(s, dead)
	}
}

// LeaderEpoch is that of the last leader that has used the state.
func (q *Queue) LeaderEpoch() int32 { return q.leaderEpoch }

// Generation is the number in the names of the state's pages.
func (q *Queue) Generation() uint64 { return q.generation }

// Frontier is the offset from which on the state knows nothing of the log.
func (q *Queue) Frontier() int64 { return q.frontier }

// Lead notes the leader epoch in which a restored state is used.
func (q *Queue) Lead(epoch int32) {
	q.headerDirty = q.headerDirty || epoch != q.leaderEpoch
	q.leaderEpoch = epoch
}

// Truncated returns a restored state without what it knows of the offsets from end on, where the
// log has other records by now. The result has another generation, and replaces this state.
//
// It has no locks.
func (q *Queue) Truncated(generation uint64, end int64) *Queue {
	kept := New(q.group, generation, q.leaderEpoch, end)
	kept.totals = q.totals
	for s, found := q.pages.next(open, 0); found && s.offset() < end; s, found = q.pages.next(open, s.offset()+1) {
		kept.restoreHistory(kept.pages.extend(s.offset()), s.history())
		if text := s.lastError(); text != "" {
			kept.pages.setError(kept.pages.at(s.offset()), text).dirty = true
		}
	}
	kept.indexed = kept.Start()
	return kept
}
