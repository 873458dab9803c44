package when

import (
	"math/big"
	"regexp"
	"strings"
	"time"
	"unicode"
)

const (
	day  = 24 * time.Hour
	week = 7 * day
)

var units = map[string]time.Duration{
	"ns": time.Nanosecond, "us": time.Microsecond, "\u00b5s": time.Microsecond, "\u03bcs": time.Microsecond,
	"ms": time.Millisecond, "s": time.Second, "sec": time.Second, "second": time.Second, "seconds": time.Second,
	"m": time.Minute, "min": time.Minute, "minute": time.Minute, "minutes": time.Minute,
	"h": time.Hour, "hour": time.Hour, "hours": time.Hour,
	"d": day, "day": day, "days": day, "w": week, "week": week, "weeks": week,
}

const isoAmount = `([+-]?\d+(?:\.\d+)?)`

// fixedForms are ISO 8601's and Python's. They match a sign, days, hours, minutes and seconds.
var fixedForms = [...]*regexp.Regexp{
	regexp.MustCompile(`(?i)^([+-]?)P(?:` + isoAmount + `D)?` +
		`(?:T(?:` + isoAmount + `H)?(?:` + isoAmount + `M)?(?:` + isoAmount + `S)?)?$`),
	regexp.MustCompile(`^()(?:(-?\d+) days?,? \+?)?(\d+):([0-5]\d):([0-5]\d(?:\.\d+)?)$`),
}

var fixedUnits = [...]time.Duration{day, time.Hour, time.Minute, time.Second}

// nanos is the grammar of durations: numbers with units (5m0s, 7d, 1 hour 30 min), ISO 8601 (PT5M)
// and Python's timedelta (0:05:00). It returns nil for other texts, also for a bare number.
func nanos(text string) *big.Rat {
	text = strings.TrimSpace(text)
	if len(text) > BytesMax {
		return nil
	}
	if n := fixedNanos(text); n != nil {
		return n
	}
	return unitNanos(text)
}

func fixedNanos(text string) *big.Rat {
	for _, form := range fixedForms {
		parts := form.FindStringSubmatch(text)
		if parts == nil || strings.Join(parts[2:], "") == "" {
			continue
		}
		sum := new(big.Rat)
		for i, part := range parts[2:] {
			if n := decimal(part); n != nil {
				sum.Add(sum, n.Mul(n, big.NewRat(int64(fixedUnits[i]), 1)))
			}
		}
		if parts[1] == "-" {
			sum.Neg(sum)
		}
		return sum
	}
	return nil
}

// unitNanos refuses the unit "M", by which people mean months as well as minutes.
func unitNanos(text string) *big.Rat {
	rest, isNegative := strings.CutPrefix(text, "-")
	if !isNegative {
		rest = strings.TrimPrefix(rest, "+")
	}
	if rest == "" {
		return nil
	}
	cutLeading := func(belongs func(rune) bool) string {
		after := strings.TrimLeftFunc(rest, belongs)
		leading := rest[:len(rest)-len(after)]
		rest = strings.TrimSpace(after)
		return leading
	}
	sum := new(big.Rat)
	for rest != "" {
		n := decimal(cutLeading(func(r rune) bool { return r == '.' || unicode.IsDigit(r) }))
		name := cutLeading(unicode.IsLetter)
		unit := units[strings.ToLower(name)]
		if n == nil || unit == 0 || name == "M" {
			return nil
		}
		sum.Add(sum, n.Mul(n, big.NewRat(int64(unit), 1)))
	}
	if isNegative {
		sum.Neg(sum)
	}
	return sum
}
