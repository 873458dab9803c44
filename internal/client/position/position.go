// Package position parses the positions and times that people type, for all commands and the
// console. It takes the spellings of Kafka's tools, kcat and rpk too.
package position

import (
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/format/when"
)

// TimeForms completes "write ..." in the error for a time.
const TimeForms = "a time like 2026-11-20T12:00:00Z or @1795176000000, or how long ago, like 1h30m"

// Parse parses a position: a name of the start or the end, an offset, -N before the end, or a time.
// A plain number is an offset; see [Reconsider].
func Parse(typed string, zone *time.Location, now time.Time) (offsets.Spec, bool) {
	switch strings.ToLower(typed) {
	case "start", "earliest", "beginning", "oldest":
		return offsets.Spec{Kind: offsets.AtStart}, true
	case "end", "latest", "newest":
		return offsets.Spec{Kind: offsets.AtEnd}, true
	}
	if n, err := strconv.ParseInt(typed, 10, 64); err == nil && n < 0 {
		return offsets.Spec{Kind: offsets.BeforeEnd, N: -n}, -n > 0
	} else if err == nil {
		return offsets.Spec{Kind: offsets.AtOffset, N: n}, true
	}
	at, ok := ParseTime(typed, zone, now)
	return offsets.Spec{Kind: offsets.AtTime, N: at.UnixMilli()}, ok
}

// Reconsider returns an offset as a Unix time if it can only be one: it is a likely time, and far
// beyond the highest end offset of the partitions. Otherwise it returns the position unchanged.
func Reconsider(p offsets.Spec, highestEnd int64) offsets.Spec {
	if millis, ok := unixMillis(p.N); ok && p.Kind == offsets.AtOffset && p.N/2 > highestEnd {
		return offsets.Spec{Kind: offsets.AtTime, N: millis}
	}
	return p
}

// unixMillis converts seconds, milliseconds, microseconds or nanoseconds since 1970. The size of a
// number shows its unit for the years from 2011, when Kafka appeared, to 2286.
func unixMillis(n int64) (int64, bool) {
	const firstSecond, lastSecond = 1_300_000_000, 9_999_999_999
	for perSecond := int64(1); perSecond <= 1e9; perSecond *= 1000 {
		if seconds := n / perSecond; seconds >= firstSecond && seconds <= lastSecond {
			return seconds*1000 + n%perSecond*1000/perSecond, true
		}
	}
	return 0, false
}

// ParseTime parses a date with or without a time of day, a Unix time, or how long before now it
// was. zone is for a text that names none. A time before 1970 becomes the start of that year, since
// brokers take negative timestamps for other questions.
func ParseTime(typed string, zone *time.Location, now time.Time) (time.Time, bool) {
	// rpk marks a time with @, and kcat with s@ or e@.
	if mark, rest, found := strings.Cut(typed, "@"); found && (mark == "" || mark == "s" || mark == "e") {
		typed = rest
	}
	millis, ok := parseMillis(strings.TrimSpace(typed), zone, now)
	return time.UnixMilli(max(millis, 0)).In(zone), ok
}

func parseMillis(typed string, zone *time.Location, now time.Time) (int64, bool) {
	if n, err := strconv.ParseInt(typed, 10, 64); err == nil {
		millis, ok := unixMillis(n)
		return millis, ok || n == 0
	}
	if ago, ok := parseAge(typed); ok {
		return now.UnixMilli() - ago, true
	}
	plain := strings.NewReplacer(" UTC+", "+", " UTC-", "-", " UTC", "Z", " +", "+", " -", "-", "T", " ").Replace(strings.ToUpper(typed))
	for _, layout := range []string{time.DateTime, "2006-01-02 15:04", time.DateOnly} {
		for _, offset := range []string{"", "Z07:00", "Z0700", "Z07"} {
			if at, err := time.ParseInLocation(layout+offset, plain, zone); err == nil {
				return at.UnixMilli(), true
			}
		}
	}
	return 0, false
}

// parseAge returns the milliseconds of "1h30m", "2 days ago", "-1h", or ISO 8601's "P1DT12H".
func parseAge(typed string) (int64, bool) {
	if strings.EqualFold(typed, "now") {
		return 0, true
	}
	if strings.Contains(typed, ":") { // 10:30:00 looks like a time of day
		return 0, false
	}
	// A position also accepts loose periods, such as P1W and P12H.
	if period, isISO := strings.CutPrefix(typed, "P"); isISO {
		days, clock, _ := strings.Cut(period, "T")
		typed = days + strings.ToLower(clock) // M before T is a month, which is refused
	}
	if d, err := when.ParseDuration(typed); err == nil {
		return d.Abs().Milliseconds(), true
	}
	return when.ParseMillis(strings.TrimPrefix(strings.TrimSuffix(typed, "ago"), "-"))
}
