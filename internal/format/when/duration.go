package when

import (
	"math/big"
	"regexp"
	"strings"
	"time"
)

const isoAmount = `([+-]?\d+(?:\.\d+)?)`

// These forms match a sign, days, hours, minutes and seconds.
var durationForms = [...]*regexp.Regexp{
	regexp.MustCompile(`(?i)^([+-]?)P(?:` + isoAmount + `D)?` +
		`(?:T(?:` + isoAmount + `H)?(?:` + isoAmount + `M)?(?:` + isoAmount + `S)?)?$`),
	regexp.MustCompile(`^()(?:(-?\d+) days?,? \+?)?(\d+):([0-5]\d):([0-5]\d(?:\.\d+)?)$`),
}

var partMillis = [...]int64{86_400_000, 3_600_000, 60_000, 1000}

// Duration reads milliseconds, or a duration of Java (PT5M), Python (0:05:00) or Go (5m0s). The
// result may be negative.
func Duration(text string) (millis int64, ok bool) {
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
	if d, err := time.ParseDuration(text); err == nil {
		return rounded(big.NewRat(int64(d), int64(time.Millisecond))), true
	}
	for _, form := range durationForms {
		if parts := form.FindStringSubmatch(text); parts != nil {
			return sumOf(parts[1], parts[2:])
		}
	}
	return 0, false
}

func sumOf(sign string, parts []string) (millis int64, ok bool) {
	sum := new(big.Rat)
	for i, part := range parts {
		if n := decimal(part); n != nil {
			sum.Add(sum, n.Mul(n, big.NewRat(partMillis[i], 1)))
			ok = true
		}
	}
	if sign == "-" {
		sum.Neg(sum)
	}
	return rounded(sum), ok
}
