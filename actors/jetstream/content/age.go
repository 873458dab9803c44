package content

import (
	"container/heap"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/persistence/index"
	"github.com/troupe-broker/troupe/persistence/record"
)

// ages is what is known about the end of messages besides their time. It may have messages that are
// removed.
type ages struct {
	expiring expiryHeap
	// lasting are the messages that never expire, in order, from the sequence aging on. All messages
	// before that are such.
	lasting []uint64
	aging   uint64
	// markers are the messages that report that a subject's last message is gone. They are not
	// followed by another when they expire.
	markers map[uint64]bool
	// kept is how many notes sweepNotes has left.
	kept int
}

// Never is the time to live of a message that even MaxAge does not remove.
const Never time.Duration = -1

// ParseTTL reads the time to live of a message: a number of seconds, a duration, or never. Empty
// text is none, and the result 0.
func ParseTTL(text string) (time.Duration, bool) {
	if text == "" {
		return 0, true
	}
	if strings.EqualFold(text, "never") {
		return Never, true
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		seconds, wrong := strconv.ParseUint(text, 10, 63)
		d = time.Duration(min(seconds, math.MaxInt64/uint64(time.Second))) * time.Second
		err = wrong
	}
	if err != nil || d < time.Second {
		return 0, false
	}
	return d, true
}

// noteOf returns what the index keeps about a record's headers. A message lives at least as long as
// a marker: while its subject has one, it would get no other.
func (c *Content) noteOf(r *Record, allowsTTL bool) index.Note {
	note := index.Note{Marker: isMarker(r.Headers)}
	switch ttl, _ := ParseTTL(Value(r.Headers, server.JSMessageTTL)); {
	case ttl == Never && (allowsTTL || !r.FromKafka): // a copy keeps it in any stream
		note.Expires = -1
	case ttl <= 0, !allowsTTL:
	case c.Config.MaxMsgsPer == 1:
		note.Expires = r.Time + ttl.Milliseconds()
	default:
		note.Expires = r.Time + max(ttl, c.Config.SubjectDeleteMarkerTTL).Milliseconds()
	}
	return note
}

func isMarker(headers []record.Header) bool {
	return Value(headers, server.JSMarkerReason) != "" || Value(headers, server.KVOperation) == string(server.KVOperationValuePurge)
}

func (a *ages) addNote(sequence uint64, n index.Note) {
	if n.Marker {
		a.markers[sequence] = true
	}
	switch {
	case n.Expires > 0:
		heap.Push(&a.expiring, expiry{n.Expires, sequence})
	case n.Expires < 0:
		a.lasting = append(a.lasting, sequence)
	}
}

// sweptNotesMin is the least number of notes that sweepNotes looks at.
const sweptNotesMin = 1024

// sweepNotes forgets the notes and schedules of removed messages, each time their number has
// doubled.
func (c *Content) sweepNotes() {
	if c.countNotes() < max(2*c.kept, sweptNotesMin) {
		return
	}
	c.expiring = slices.DeleteFunc(c.expiring, func(e expiry) bool { return !c.Has(e.sequence) })
	heap.Init(&c.expiring)
	c.lasting = slices.DeleteFunc(c.lasting, func(sequence uint64) bool { return !c.Has(sequence) })
	maps.DeleteFunc(c.markers, func(sequence uint64, _ bool) bool { return !c.Has(sequence) })
	for name, s := range c.schedules.bySubject {
		if !c.Has(s.sequence) {
			c.schedules.remove(name)
		}
	}
	c.kept = c.countNotes()
}

func (c *Content) countNotes() int {
	return len(c.expiring) + len(c.lasting) + len(c.markers) + len(c.schedules.bySubject)
}

// oldest returns the first message that MaxAge applies to.
func (c *Content) oldest() (index.Message, bool) {
	for c.Config.MaxAge > 0 {
		m, ok := c.Next(c.aging, nil)
		i, lasts := slices.BinarySearch(c.lasting, m.Sequence)
		if !ok || !lasts {
			return m, ok
		}
		c.lasting = c.lasting[i+1:]
		c.aging = m.Sequence + 1
	}
	return index.Message{}, false
}

// ExpiredMax is the most messages that one call of Expired removes.
const ExpiredMax = 4096

// Expired removes messages that are older than MaxAge or their own time to live. last has the
// subjects that lost their last message. MaxAge removes nothing before pauseEnd.
func (c *Content) Expired(now, pauseEnd time.Time) (removed []index.Message, last []string) {
	remove := func(m index.Message) {
		c.Remove(m.Sequence)
		removed = append(removed, m)
		if c.Subject(m.Subject).Count == 0 && !c.markers[m.Sequence] {
			last = append(last, m.Subject)
		}
	}
	for len(removed) < ExpiredMax && len(c.expiring) > 0 && c.expiring[0].at <= now.UnixMilli() {
		if m, ok := c.Get(heap.Pop(&c.expiring).(expiry).sequence); ok {
			remove(m)
		}
	}
	if now.Before(pauseEnd) {
		return removed, last
	}
	oldest := now.Add(-c.Config.MaxAge).UnixMilli()
	for m, ok := c.oldest(); ok && m.Time <= oldest && len(removed) < ExpiredMax; m, ok = c.oldest() {
		remove(m)
	}
	return removed, last
}

// Due is when Expired or DueSchedules has something to do next; zero: never.
func (c *Content) Due(pauseEnd time.Time) (due time.Time) {
	earliest := func(t time.Time) {
		if due.IsZero() || t.Before(due) {
			due = t
		}
	}
	if len(c.expiring) > 0 {
		earliest(time.UnixMilli(c.expiring[0].at))
	}
	if s, ok := c.schedules.byDue.Min(); ok {
		earliest(s.due)
	}
	if m, ok := c.oldest(); ok {
		end := time.UnixMilli(m.Time).Add(c.Config.MaxAge + time.Millisecond)
		if end.Before(pauseEnd) {
			end = pauseEnd
		}
		earliest(end)
	}
	return due
}

// expiry is a message with a time to live.
type expiry struct {
	at       int64 // milliseconds
	sequence uint64
}

// expiryHeap has the message that expires first at its front.
type expiryHeap []expiry

func (h expiryHeap) Len() int           { return len(h) }
func (h expiryHeap) Less(i, j int) bool { return h[i].at < h[j].at }
func (h expiryHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *expiryHeap) Push(x any)        { *h = append(*h, x.(expiry)) }

// Pop implements heap.Interface.
func (h *expiryHeap) Pop() any {
	old := *h
	last := old[len(old)-1]
	*h = old[:len(old)-1]
	return last
}
