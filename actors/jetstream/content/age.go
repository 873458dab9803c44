package content

import (
	"math"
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
	expiring expiries
	// lasting are the messages that never expire. All messages before the sequence aging are such.
	lasting index.SequenceSet
	aging   uint64
	// markers are the messages that report that a subject's last message is gone. They are not
	// followed by another when they expire.
	markers index.SequenceSet
	// flagged is the number of sequences in lasting and markers.
	flagged int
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
		a.markers.Add(sequence)
		a.flagged++
	}
	switch {
	case n.Expires > 0:
		a.expiring.push(expiry{n.Expires, sequence})
	case n.Expires < 0:
		a.lasting.Add(sequence)
		a.flagged++
	}
}

// oldest returns the first message that MaxAge applies to.
func (c *Content) oldest() (index.Message, bool) {
	for c.Config.MaxAge > 0 {
		m, ok := c.Next(c.aging, nil)
		if !ok || !c.lasting.Has(m.Sequence) {
			return m, ok
		}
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
		if c.Subject(m.Subject).Count == 0 && !c.markers.Has(m.Sequence) {
			last = append(last, m.Subject)
		}
	}
	for len(removed) < ExpiredMax {
		e, ok := c.expiring.first()
		if !ok || e.at > now.UnixMilli() {
			break
		}
		c.expiring.dropFirst()
		if m, ok := c.Get(e.sequence); ok {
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
	if e, ok := c.expiring.first(); ok {
		earliest(time.UnixMilli(e.at))
	}
	if s, ok := c.schedules.byDue.Min(); ok {
		earliest(time.UnixMilli(max(s.due, c.schedules.pauseEnd)))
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
