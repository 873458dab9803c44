// Package content decides which records of a log a stream still has. Limits, roll-ups, the age of
// messages and explicit deletes remove some of them. It also remembers message ids, by which
// duplicates are recognised.
//
// All replicas apply the same records in the same order. Only the leader applies limits, because
// their effect depends on deletions, which are not in the log.
package content

import (
	"container/heap"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/persistence/index"
	"github.com/troupe-broker/troupe/persistence/record"
)

// Content is what a stream has.
type Content struct {
	*index.Index
	Config server.StreamConfig
	// leading is set by Lead.
	leading bool

	// ids are the message ids of the duplicate window, and idOrder the same from the oldest on.
	ids     map[string]uint64
	idOrder []messageID
	// LastID is the message id of the last message; empty if it had none.
	LastID string
	// lastIDTime is the time of the last message that had one, in milliseconds.
	lastIDTime int64

	expiring expiryHeap
	// markers are the messages that report that a subject's last message is gone. They are not
	// followed by another when they expire.
	markers map[uint64]bool
	// schedules are by the subject of the message that has the schedule. purged are those that the
	// record before has ended.
	schedules map[string]schedule
	purged    []uint64
	// Copied has the last sequence that was copied from each source, and CopiedFrom which of the
	// streams with the source's name had it; empty: that is not known.
	Copied     map[string]uint64
	CopiedFrom map[string]string
}

type messageID struct {
	id       string
	sequence uint64
	time     int64
}

// Record is a record of the log as a message.
type Record struct {
	Sequence uint64
	Subject  string
	Size     int
	Time     int64 // milliseconds
	Headers  []record.Header
	// Unwanted is set if the message is about to be removed. It then needs no room.
	Unwanted bool
}

// New returns an empty content. first is the lowest sequence that may follow.
func New(c server.StreamConfig, first uint64, files index.Files) *Content {
	files.History = historyOf(&c)
	return &Content{Index: index.New(first, files), Config: c, ids: map[string]uint64{}, markers: map[uint64]bool{}, schedules: map[string]schedule{}, Copied: map[string]uint64{}, CopiedFrom: map[string]string{}}
}

// Apply adds a record, and removes what it replaces or what exceeds the limits.
func (c *Content) Apply(r *Record) (added index.Message, removed []index.Message) {
	c.LastID = ""
	rollup := ""
	note := index.Note{}
	if len(r.Headers) > 0 {
		c.Remember(r)
		rollup, _ = Get(r.Headers, server.JSMsgRollup)
		if text, ok := Get(r.Headers, server.JSMessageTTL); ok && c.Config.AllowMsgTTL {
			if ttl, _ := ParseTTL(text); ttl > 0 {
				note.Expires = r.Time + ttl.Milliseconds()
			}
		}
		note.Marker = isMarker(r.Headers)
		if text, ok := Get(r.Headers, server.JSStreamSource); ok {
			c.rememberCopy(text)
		}
		if c.Config.AllowMsgSchedules {
			c.applySchedule(r)
		}
	}
	switch rollup {
	case server.JSMsgRollupAll:
		removed = c.RemoveMatching(nil, 0, 0)
	case server.JSMsgRollupSubject:
		removed = c.RemoveMatching([]string{r.Subject}, 0, 0)
	}
	added = c.Index.Add(r.Sequence, r.Subject, r.Size, r.Time, note)
	c.addNote(r.Sequence, note)
	for _, sequence := range c.purged {
		removed = c.removeOne(removed, sequence)
	}
	c.purged = nil
	removed = c.limitSubject(removed, added.Subject)
	if r.Unwanted {
		return added, removed
	}
	return added, c.limitTotals(removed)
}

func (c *Content) addNote(sequence uint64, n index.Note) {
	if n.Marker {
		c.markers[sequence] = true
	}
	if n.Expires > 0 {
		heap.Push(&c.expiring, expiry{n.Expires, sequence})
	}
}

// rememberCopy reads the header of a message that was copied from another stream: the stream, the
// sequence, the filter, the destination, the subject, and perhaps an id of the stream.
func (c *Content) rememberCopy(header string) {
	f := strings.Split(header, " ")
	if len(f) < 4 {
		return
	}
	if sequence, err := strconv.ParseUint(f[1], 10, 64); err == nil {
		source := f[0] + " " + f[2] + " " + f[3]
		c.Copied[source] = sequence
		c.CopiedFrom[source] = strings.Join(f[min(5, len(f)):], " ")
	}
}

func isMarker(headers []record.Header) bool {
	for _, h := range headers {
		if name := string(h.Key); name == server.JSMarkerReason || name == "KV-Operation" {
			return true
		}
	}
	return false
}

// Remember adds a record's message id, if it has one, to the duplicate window.
func (c *Content) Remember(r *Record) {
	id, ok := Get(r.Headers, server.JSMsgId)
	c.LastID = id
	if ok && c.Config.Duplicates > 0 {
		c.lastIDTime = r.Time
		c.ids[id] = r.Sequence
		c.idOrder = append(c.idOrder, messageID{id, r.Sequence, r.Time})
	}
}

// ForgetIDs forgets the message ids from before the duplicate window.
func (c *Content) ForgetIDs(now time.Time) {
	oldest := now.Add(-c.Config.Duplicates).UnixMilli()
	for len(c.idOrder) > 0 && c.idOrder[0].time < oldest {
		if first := c.idOrder[0]; c.ids[first.id] == first.sequence {
			delete(c.ids, first.id)
		}
		c.idOrder = c.idOrder[1:]
	}
}

// FirstID returns the sequence of the first message with an id in the duplicate window, or the next
// sequence.
func (c *Content) FirstID(now time.Time) uint64 {
	c.ForgetIDs(now)
	if len(c.idOrder) == 0 {
		return c.NextSequence()
	}
	return c.idOrder[0].sequence
}

// Duplicate returns the sequence of the message with this id, if the duplicate window has one.
func (c *Content) Duplicate(id string, now time.Time) (sequence uint64, ok bool) {
	c.ForgetIDs(now)
	sequence, ok = c.ids[id]
	return sequence, ok
}

func (c *Content) removeOne(removed []index.Message, sequence uint64) []index.Message {
	if m, ok := c.Remove(sequence); ok {
		delete(c.markers, sequence)
		removed = append(removed, m)
	}
	return removed
}

// RemoveMatching removes the messages whose subject matches one of the filters: those below the
// sequence before, or all with 0, but not the last keep of each filter's messages.
func (c *Content) RemoveMatching(filters []string, before, keep uint64) (removed []index.Message) {
	if len(filters) == 0 && before == 0 && keep == 0 {
		clear(c.markers)
		return c.RemoveAll()
	}
	left := uint64(0)
	if keep > 0 {
		left = c.Count(0, filters)
	}
	for at := uint64(0); ; {
		m, ok := c.Next(at, filters)
		if !ok || before > 0 && m.Sequence >= before || keep > 0 && left <= keep {
			return removed
		}
		removed = c.removeOne(removed, m.Sequence)
		at = m.Sequence + 1
		left--
	}
}

// Expired removes messages that are older than MaxAge or their own time to live. last has the
// subjects that lost their last message.
func (c *Content) Expired(now time.Time) (removed []index.Message, last []string) {
	remove := func(m index.Message) {
		c.Remove(m.Sequence)
		removed = append(removed, m)
		if c.Subject(m.Subject).Count == 0 && !c.markers[m.Sequence] {
			last = append(last, m.Subject)
		}
		delete(c.markers, m.Sequence)
	}
	for len(c.expiring) > 0 && c.expiring[0].at <= now.UnixMilli() {
		if m, ok := c.Get(heap.Pop(&c.expiring).(expiry).sequence); ok {
			remove(m)
		}
	}
	for c.Config.MaxAge > 0 {
		m, ok := c.Next(0, nil)
		if !ok || m.Time > now.Add(-c.Config.MaxAge).UnixMilli() {
			break
		}
		remove(m)
	}
	return removed, last
}

// Due is when Expired has something to do next; zero: never.
func (c *Content) Due() (due time.Time) {
	if len(c.expiring) > 0 {
		due = time.UnixMilli(c.expiring[0].at)
	}
	for _, s := range c.schedules {
		if due.IsZero() || s.due.Before(due) {
			due = s.due
		}
	}
	if m, ok := c.Next(0, nil); ok && c.Config.MaxAge > 0 {
		if at := time.UnixMilli(m.Time).Add(c.Config.MaxAge + time.Millisecond); due.IsZero() || at.Before(due) {
			due = at
		}
	}
	return due
}

// ParseTTL reads the time to live of a message: a number of seconds or a duration. 0 is none, and
// so is never.
func ParseTTL(text string) (time.Duration, bool) {
	if text == "" || text == "never" {
		return 0, true
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		seconds, wrong := strconv.ParseInt(text, 10, 64)
		d = time.Duration(seconds) * time.Second
		err = wrong
	}
	return d, err == nil && d >= time.Second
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
