package text

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// Integer is a type of whole numbers.
type Integer interface {
	~int | ~int16 | ~int32 | ~int64
}

// Count returns an exact number with separators: "1,234,567".
func Count[N Integer](n N) string {
	digits, negative := strings.CutPrefix(strconv.FormatInt(int64(n), 10), "-")
	for at := len(digits) - 3; at > 0; at -= 3 {
		digits = digits[:at] + "," + digits[at:]
	}
	if negative {
		return "-" + digits
	}
	return digits
}

// Join returns numbers in plain digits, with a separator between them.
func Join[N Integer](numbers []N, separator string) string {
	all := make([]string, len(numbers))
	for i, n := range numbers {
		all[i] = strconv.FormatInt(int64(n), 10)
	}
	return strings.Join(all, separator)
}

// Plural returns a number with a noun whose plural ends in s: "1 topic", "2 topics".
func Plural[N Integer](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return Count(n) + " " + noun + "s"
}

// Bytes returns a size with up to three digits: "1.5 GiB".
func Bytes[N Integer | float64](n N) string {
	size, units := float64(n), []string{"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"}
	for math.Abs(size) >= 999.5 && len(units) > 1 {
		size, units = size/1024, units[1:]
	}
	return Rounded(size) + " " + units[0]
}

// Rounded returns a number with one decimal if it is small, and else with none.
func Rounded(n float64) string {
	if math.Abs(n) >= 100 {
		return Count(int64(math.Round(n)))
	}
	return strings.TrimSuffix(strconv.FormatFloat(n, 'f', 1, 64), ".0")
}

// Duration returns a duration in its one or two largest units: "350 ms", "2 min 5 s", "3 d 4 h".
func Duration(d time.Duration) string {
	const day = 24 * time.Hour
	two := func(large time.Duration, largeName string, small time.Duration, smallName string) string {
		if d%large < small {
			return fmt.Sprintf("%d %s", d/large, largeName)
		}
		return fmt.Sprintf("%d %s %d %s", d/large, largeName, d%large/small, smallName)
	}
	switch {
	case d == 0:
		return "0 s"
	case d < 0:
		return "-" + Duration(-max(d, -math.MaxInt64))
	case d < time.Second:
		return Rounded(d.Seconds()*1000) + " ms"
	case d < time.Minute:
		return Rounded(d.Seconds()) + " s"
	case d < time.Hour:
		return two(time.Minute, "min", time.Second, "s")
	case d < day:
		return two(time.Hour, "h", time.Minute, "min")
	default:
		return two(day, "d", time.Hour, "h")
	}
}
