package delivery

import (
	"bytes"
	"hash/fnv"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/format/when"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/record"
)

const (
	// Priorities is the number of priorities. The highest is delivered first.
	Priorities = protocol.PriorityMax + 1
	// DefaultPriority is that of a record without one.
	DefaultPriority = protocol.DefaultPriority
)

// Marks are what the additions need to know of a record.
type Marks struct {
	// Due is when the record may be delivered, and Expiry when it no longer may; 0: always.
	Due, Expiry int64
	// Key is the hash of the key; 0 if the record has no order. Keys with the same hash share one.
	Key      int64
	Priority uint8
	// Malformed counts the headers that could not be read, and delays that the group ignores.
	Malformed uint8
	// Fault is UnreadableTime, DistantTime or 0. A record that does not die of it waits until Due.
	Fault Reason
}

// unmarked are the marks of a record to which no addition applies.
var unmarked = Marks{Priority: DefaultPriority}

// markHeaders has the last value of each header that an addition reads; nil if there is none.
type markHeaders struct{ priority, delay, deliverAt, ttl []byte }

func findHeaders(headers record.Headers) (found markHeaders) {
	for h := (record.Header{}); headers.Next(&h); {
		switch string(h.Key) {
		case protocol.PriorityHeader:
			found.priority = h.Value
		case protocol.DelayHeader:
			found.delay = nilIfEmpty(h.Value)
		case protocol.DeliverAtHeader:
			found.deliverAt = nilIfEmpty(h.Value)
		case protocol.TTLHeader:
			found.ttl = nilIfEmpty(h.Value)
		}
	}
	return found
}

// nilIfEmpty returns nil for a header that names no time, also in quotes.
func nilIfEmpty(value []byte) []byte {
	if len(bytes.Trim(value, "\"' \t\r\n")) == 0 {
		return nil
	}
	return value
}

// marksOf reads a record. Times count from its timestamp, or from now if it has none.
func marksOf(r *record.Record, rules *setting.ShareIndex, now int64) Marks {
	m, h, written := unmarked, findHeaders(r.Headers), r.Timestamp
	if written < 0 {
		written = now
	}
	if rules.Priority {
		m.readPriority(h.priority, rules)
	}
	switch {
	case h.delay == nil && h.deliverAt == nil:
	case rules.DelayMaxMillis > 0 || rules.UnlimitedDelays:
		m.readDue(&h, rules, written)
		if rules.ShortensDelays && rules.DelayMaxMillis > 0 && m.Fault == 0 {
			m.Due = min(m.Due, later(written, rules.DelayMaxMillis))
		}
		// Due is rounded up, and the others down.
		if most := rules.DelayMaxMillis; m.Fault == 0 && most > 0 && m.Due-1 > later(max(written, now), most) {
			m.Fault = DistantTime
		}
	case rules.ReadsRecords() && !rules.IgnoresBadDelays:
		m.Malformed++
	}
	if life := rules.TTLMillis; life > 0 {
		if n, ok := m.read(h.ttl, formatsOf(rules).ttl); ok {
			life = min(life, n)
		}
		from := written
		if rules.TTLFromDue {
			from = max(from, m.Due)
		}
		m.Expiry = max(later(from, life), 1)
	}
	if rules.KeyOrder && r.Key != nil {
		hash := fnv.New64a()
		hash.Write(r.Key)
		m.Key = int64(hash.Sum64() | 1<<63)
	}
	return m
}

func (m *Marks) readPriority(value []byte, rules *setting.ShareIndex) {
	n, ok := m.read(value, formatsOf(rules).number)
	switch nearest := min(max(n, 0), protocol.PriorityMax); {
	case !ok:
	case n != nearest && rules.IgnoresBadPriorities:
		m.Malformed++
	default:
		m.Priority = uint8(nearest)
	}
}

// farthest is the due time of a record whose own cannot be read: 9999-12-31, which every client can
// still print.
const farthest = 253_402_214_400_000

// readDue sets the later of the times of the two headers.
func (m *Marks) readDue(h *markHeaders, rules *setting.ShareIndex, written int64) {
	note := func(due int64, reading when.Reading) {
		if reading != when.Exact && rules.IgnoresBadDelays {
			m.Malformed++
			return
		}
		if reading == when.Unreadable {
			due = farthest
		}
		m.Due = max(m.Due, min(due, farthest))
		if reading != when.Exact {
			m.Malformed++
			m.Fault = UnreadableTime
		}
	}
	if h.delay != nil {
		if n, ok := formatsOf(rules).delay(headerText(h.delay)); ok {
			note(later(written, max(n, 0)), when.Exact)
		} else {
			note(0, when.Unreadable)
		}
	}
	if h.deliverAt != nil {
		note(formatsOf(rules).time(headerText(h.deliverAt)))
	}
}

// headerText copies no more of a value than shows that it is too long.
func headerText(value []byte) string { return string(value[:min(len(value), when.BytesMax+1)]) }

// read parses the value of a header. A malformed one is counted, and treated as absent.
func (m *Marks) read(value []byte, parse func(string) (int64, bool)) (n int64, ok bool) {
	if value == nil {
		return 0, false
	}
	n, ok = parse(headerText(value))
	if !ok {
		m.Malformed++
	}
	return n, ok
}
