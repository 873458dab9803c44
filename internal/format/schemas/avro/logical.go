package avro

import (
	"math"
	"time"
)

type logicalKind uint8

const (
	logicalNone logicalKind = iota
	logicalDecimal
	logicalBigDecimal
	logicalUUID
	logicalDuration
	logicalDate
	logicalTime
	logicalTimestamp
	logicalLocalTimestamp
)

// logical is a logical type, which gives a meaning to the values of a plain one.
type logical struct {
	kind logicalKind
	name string
	// unit is what a date, time or timestamp counts.
	unit             time.Duration
	precision, scale int
}

const (
	day = 24 * time.Hour
	// The sizes of a fixed with these logical types.
	uuidBytes     = 16
	durationBytes = 12
)

var temporalTypes = [...]struct {
	logical
	plain kind
}{
	{logical{kind: logicalDate, name: "date", unit: day}, kindInt},
	{logical{kind: logicalTime, name: "time-millis", unit: time.Millisecond}, kindInt},
	{logical{kind: logicalTime, name: "time-micros", unit: time.Microsecond}, kindLong},
	{logical{kind: logicalTimestamp, name: "timestamp-millis", unit: time.Millisecond}, kindLong},
	{logical{kind: logicalTimestamp, name: "timestamp-micros", unit: time.Microsecond}, kindLong},
	{logical{kind: logicalTimestamp, name: "timestamp-nanos", unit: time.Nanosecond}, kindLong},
	{logical{kind: logicalLocalTimestamp, name: "local-timestamp-millis", unit: time.Millisecond}, kindLong},
	{logical{kind: logicalLocalTimestamp, name: "local-timestamp-micros", unit: time.Microsecond}, kindLong},
	{logical{kind: logicalLocalTimestamp, name: "local-timestamp-nanos", unit: time.Nanosecond}, kindLong},
}

func (l logical) isTemporal() bool { return l.unit != 0 }

func (l logical) isDecimal() bool { return l.kind == logicalDecimal || l.kind == logicalBigDecimal }

// parseLogical returns the logical type of a node. The specification ignores one that is unknown or
// invalid.
func parseLogical(n *node, v *value) logical {
	name := v.optionalText("logicalType")
	switch {
	case name == nil:
		return logical{}
	case *name == "decimal" && (n.kind == kindBytes || n.kind == kindFixed):
		return parseDecimalType(n, v)
	case *name == "big-decimal" && n.kind == kindBytes:
		return logical{kind: logicalBigDecimal, name: *name}
	case *name == "uuid" && (n.kind == kindString || n.size == uuidBytes):
		return logical{kind: logicalUUID, name: *name}
	case *name == "duration" && n.size == durationBytes:
		return logical{kind: logicalDuration, name: *name}
	}
	for _, t := range temporalTypes {
		if t.name == *name && t.plain == n.kind {
			return t.logical
		}
	}
	return logical{}
}

func parseDecimalType(n *node, v *value) logical {
	precision, valid := v.member("precision").integer(32)
	scale, hasScale := v.member("scale").integer(32)
	if !valid || precision <= 0 || !hasScale && v.member("scale") != nil || scale < 0 || scale > precision ||
		n.kind == kindFixed && float64(precision) > math.Log10(2)*(8*float64(n.size)-1) {
		return logical{}
	}
	return logical{kind: logicalDecimal, name: "decimal", precision: int(precision), scale: int(scale)}
}
