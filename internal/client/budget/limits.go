package budget

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/format/when"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// Limit is one kind of limit.
type Limit struct {
	// Name is the flag, and the key in files.
	Name string
	// Meaning completes "the".
	Meaning string

	setting string
	// parse reads a value with a unit. Format tries the units in their order, the largest first.
	parse func(typed string) (int64, bool)
	units []unit
}

type unit struct {
	name   string
	factor int64
}

// unlimited is how people write protocol.NoRetentionLimit.
const unlimited = "unlimited"

// The limits.
var (
	Partitions = Limit{"partitions", "number of partitions that the topics may have together",
		protocol.BudgetPartitions, wholeNumber, nil}
	Retention = Limit{"retention", "longest retention of a topic, such as 30d, or " + unlimited,
		protocol.BudgetRetention, when.ParseMillis,
		[]unit{{"d", 86_400_000}, {"h", 3_600_000}, {"m", 60_000}, {"s", 1000}, {"ms", 1}}}
	Bytes = Limit{"bytes", "size that the topics may have together, without replicas, such as 500GiB",
		protocol.BudgetBytes, size,
		[]unit{{"TiB", 1 << 40}, {"TB", 1e12}, {"GiB", 1 << 30}, {"GB", 1e9}, {"MiB", 1 << 20}, {"MB", 1e6},
			{"KiB", 1 << 10}}}

	Limits = []Limit{Partitions, Retention, Bytes}
)

func wholeNumber(typed string) (int64, bool) {
	n, err := strconv.ParseInt(typed, 10, 64)
	return n, err == nil
}

func size(typed string) (int64, bool) {
	if n, isBare := wholeNumber(typed); isBare {
		return n, true
	}
	return text.ParseBytes(typed)
}

// In returns the limit's field of a budget.
func (l Limit) In(b *protocol.Budget) *int64 { return b.Limit(l.setting) }

// Parse reads a value. A retention needs a unit.
func (l Limit) Parse(typed string) (int64, error) {
	typed = strings.TrimSpace(typed)
	if l.setting == protocol.BudgetRetention && typed == unlimited {
		return protocol.NoRetentionLimit, nil
	}
	if n, ok := l.parse(typed); ok && n > 0 {
		return n, nil
	}
	return 0, fmt.Errorf("%.40q is no limit for %s: write the %s", typed, l.Name, l.Meaning)
}

// Format returns the text that Parse reads as the same value; empty for 0.
func (l Limit) Format(value int64) string {
	switch value {
	case 0:
		return ""
	case protocol.NoRetentionLimit:
		return unlimited
	}
	for _, u := range l.units {
		if value%u.factor == 0 {
			return strconv.FormatInt(value/u.factor, 10) + u.name
		}
	}
	return strconv.FormatInt(value, 10)
}

// nearlyFull is the share of a limit from which it is reported. The alert has the same.
const nearlyFull = 0.8

// IsNear reports whether a use is close to a limit, or beyond it.
func IsNear(used, limit int64) bool { return limit > 0 && float64(used) >= nearlyFull*float64(limit) }

// HasRoom is the state of a budget that needs no attention.
const HasRoom = "ok"

// State returns a budget's state in a few words.
func State(b protocol.BudgetUse) string {
	switch {
	case b.IsFull:
		return "full"
	case IsNear(b.UsedBytes, b.Bytes):
		return "nearly full"
	case b.Partitions > 0 && b.UsedPartitions >= b.Partitions:
		return "no partitions left"
	}
	return HasRoom
}
