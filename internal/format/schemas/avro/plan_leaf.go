package avro

import (
	"cmp"
	"time"
)

// zonedTimestamp is Debezium's name for a string with a time in the form of RFC 3339.
const zonedTimestamp = "io.debezium.time.ZonedTimestamp"

// connectTimes has the logical types that Debezium and Kafka Connect give only in the property
// connect.name.
var connectTimes = map[string]string{
	"io.debezium.time.Date":                   "date",
	"io.debezium.time.Time":                   "time-millis",
	"io.debezium.time.MicroTime":              "time-micros",
	"io.debezium.time.Timestamp":              "timestamp-millis",
	"io.debezium.time.MicroTimestamp":         "timestamp-micros",
	"io.debezium.time.NanoTimestamp":          "timestamp-nanos",
	"org.apache.kafka.connect.data.Date":      "date",
	"org.apache.kafka.connect.data.Time":      "time-millis",
	"org.apache.kafka.connect.data.Timestamp": "timestamp-millis",
}

// meaning returns the logical type of a node, or else the one that its connect.name stands for.
func (n *node) meaning() logical {
	if n.logical.kind == logicalNone && len(n.properties) > 0 {
		for _, t := range temporalTypes {
			if t.plain == n.kind && t.name == connectTimes[n.property("connect.name")] {
				return t.logical
			}
		}
	}
	return n.logical
}

// isInstant reports whether a type is a date or a timestamp.
func (l logical) isInstant() bool { return l.isTemporal() && l.kind != logicalTime }

// isPacked reports whether bytes stand for a number or a duration.
func (l logical) isPacked() bool { return l.isDecimal() || l.kind == logicalDuration }

// planLeaf returns the action for a type that has no types within. Avro's rules would read
// microseconds as milliseconds, and a decimal with another scale. The target keeps the writer's
// type in such cases.
func (p *planner) planLeaf(w, r *node, holder Holder) *action {
	a := &action{op: opCopy, writer: w, target: p.targetLike(r)}
	was, now := w.meaning(), r.logical
	if holder.Duration && r.kind == kindLong && r.meaning().kind == logicalNone {
		now = logical{kind: logicalTime, name: "a duration", unit: time.Nanosecond}
	}
	asWritten := false
	switch {
	case now.isTemporal() && was.isTemporal():
		if now.isInstant() != was.isInstant() || holder.Raw && now != was {
			return otherMeaning(w, r)
		}
		asWritten = true
	case now.isTemporal() && w.kind == kindString:
		asWritten = true
	case r.logical.isTemporal() && p.Inferred && !holder.Raw:
		// A number is a time only if the user's schema has one.
		return otherMeaning(w, r)
	case now.isPacked() || was.isPacked():
		if now.kind != was.kind || holder.Raw && (now.scale != was.scale || r.kind == kindFixed && w.size != r.size) {
			return otherMeaning(w, r)
		}
		asWritten = true
	case r.isFloat() && w.kind != r.kind:
		a.op = opToFloat
		if p.Exact {
			a.reason = "use an exact type, or give the codec schema.AllowRounding"
		}
	case w.kind == kindString && r.kind == kindFixed, w.kind == kindFixed && r.kind == kindString:
		a.op = opToUUID
	case r.kind == kindFixed && w.size != r.size:
		return refusal(w, "was written with %d bytes, and the reader has %d: give it the writer's size", w.size, r.size)
	case w.kind == kindEnum, w.kind == kindFixed && r.kind == kindBytes, w.kind == kindLong && r.kind == kindInt:
		a.target = p.targetLike(w) // decoding refuses a long that does not fit
		a.target.logical = logical{}
	}
	if asWritten {
		a.target = p.targetLike(w)
		a.target.logical = was
	}
	return a
}

// otherMeaning refuses a value whose bytes Avro's rules would read as another one.
func otherMeaning(w, r *node) *action {
	show := func(n *node) string {
		if n.logical.kind == logicalDecimal {
			return describe(n)
		}
		return cmp.Or(n.meaning().name, n.kind.String())
	}
	return refusal(w, "was written as %s, and would have another meaning as %s: give it the writer's type, or a new name", show(w), show(r))
}
