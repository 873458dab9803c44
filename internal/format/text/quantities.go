package text

import (
	"math/big"
	"slices"
	"strings"
	"time"
	"unicode"
)

// ParseMillis returns the milliseconds of a duration such as "7d", "1.5 hours" or "1h 30min". It
// refuses the unit "M", by which people mean months as well as minutes.
func ParseMillis(typed string) (millis int64, ok bool) {
	if slices.Contains(strings.FieldsFunc(typed, func(r rune) bool { return !unicode.IsLetter(r) }), "M") {
		return 0, false
	}
	return parseQuantity(typed, func(unit string) int64 {
		switch unit {
		case "ms":
			return 1
		case "s", "sec", "second", "seconds":
			return time.Second.Milliseconds()
		case "m", "min", "minute", "minutes":
			return time.Minute.Milliseconds()
		case "h", "hour", "hours":
			return time.Hour.Milliseconds()
		case "d", "day", "days":
			return 24 * time.Hour.Milliseconds()
		case "w", "week", "weeks":
			return 7 * 24 * time.Hour.Milliseconds()
		}
		return 0
	})
}

// ParseBytes returns the bytes of a size such as "1 GiB" or "500MB". A MB has 1,000,000.
func ParseBytes(typed string) (bytes int64, ok bool) {
	return parseQuantity(typed, func(unit string) int64 {
		return map[string]int64{"b": 1, "kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12, "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30,
			"tib": 1 << 40}[unit]
	})
}

// quantityMax is the length of the longest text that is taken for a quantity.
const quantityMax = 64

// parseQuantity sums up numbers with units. factorOf returns 0 for an unknown unit.
func parseQuantity(typed string, factorOf func(unit string) int64) (int64, bool) {
	rest, sum := strings.ToLower(strings.TrimSpace(typed)), new(big.Rat)
	if rest == "" || len(rest) > quantityMax {
		return 0, false
	}
	cutLeading := func(set string) string {
		after := strings.TrimLeft(rest, set)
		leading := rest[:len(rest)-len(after)]
		rest = strings.TrimSpace(after)
		return leading
	}
	for rest != "" {
		number, ok := new(big.Rat).SetString(cutLeading("0123456789."))
		factor := factorOf(cutLeading("abcdefghijklmnopqrstuvwxyz"))
		if !ok || factor == 0 {
			return 0, false
		}
		sum.Add(sum, number.Mul(number, big.NewRat(factor, 1)))
	}
	whole := new(big.Int).Quo(sum.Num(), sum.Denom())
	return whole.Int64(), whole.IsInt64()
}
