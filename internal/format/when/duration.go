package when

import (
	"errors"
	"math/big"
	"strings"
	"time"
)

// Duration reads a duration in a record's header. A bare number is milliseconds. The result may be
// negative.
func Duration(text string) (millis int64, ok bool) { return headerMillis(text, nanos) }

// PrintedDuration is Duration for only the forms that Java (PT5M), Python (0:05:00) and Go (5m0s)
// print. Release 0.5.0 reads headers this way.
func PrintedDuration(text string) (millis int64, ok bool) { return headerMillis(text, fixedNanos) }

func headerMillis(text string, parse func(string) *big.Rat) (millis int64, ok bool) {
	text = unquote(text)
	// Jackson writes a Duration as seconds with nine decimals. No float is printed with such zeros.
	if _, decimals, _ := strings.Cut(text, "."); len(decimals) == 9 && strings.HasSuffix(decimals, "0") {
		if n, ok := Number(text + "e3"); ok {
			return n, true
		}
	}
	if n, ok := Number(text); ok {
		return n, true
	}
	if d, err := time.ParseDuration(text); err == nil { // Go drops fractions of a nanosecond
		return rounded(big.NewRat(int64(d), int64(time.Millisecond))), true
	}
	if n := parse(text); n != nil {
		return rounded(n.Quo(n, big.NewRat(int64(time.Millisecond), 1))), true
	}
	return 0, false
}

// ParseMillis reads the duration of a setting, and rounds it down. It refuses bare numbers, and
// negative durations, since -1 often means "no limit".
func ParseMillis(typed string) (millis int64, ok bool) {
	if n := nanos(typed); n != nil && n.Sign() >= 0 {
		return truncated(n.Quo(n, big.NewRat(int64(time.Millisecond), 1)))
	}
	return 0, false
}

// ParseDuration extends time.ParseDuration to the whole grammar. The only bare number is 0.
func ParseDuration(typed string) (time.Duration, error) {
	if d, err := time.ParseDuration(typed); err == nil {
		return d, nil
	}
	n := nanos(typed)
	if n == nil {
		return 0, errors.New("write a duration with a unit, such as 30s, 1h30m, 7d or PT5M")
	}
	d, fits := truncated(n)
	if !fits {
		return 0, errors.New("the duration is longer than 292 years")
	}
	return time.Duration(d), nil
}

func truncated(n *big.Rat) (whole int64, fits bool) {
	quotient := new(big.Int).Quo(n.Num(), n.Denom())
	return quotient.Int64(), quotient.IsInt64()
}
