// Package units converts values such as 7d and 10GiB to the numbers that brokers take. A setting's
// name decides its unit, so this also works for the settings of other brokers.
package units

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/format/when"
)

// unitMillis has the length of a unit of time, by the end of a setting's name.
var unitMillis = map[string]int64{".ms": 1, ".seconds": 1000, ".minutes": 60_000, ".hours": 3_600_000}

// sizeSuffixes end the names of settings in bytes. Other names with "size" count members or rows.
var sizeSuffixes = []string{
	".bytes", ".bytes.per.second", ".bytes.between.snapshots", ".throttled.rate", ".buffer.size", ".receive.size",
}

// Convert returns a duration or a size as a number in the unit of a setting. It leaves every other
// value for the broker to judge, also 90m for a setting in hours: rounding would shorten it.
func Convert(name, value string) string {
	var n int64
	var ok bool
	if unit := unitMillis[path.Ext(name)]; unit > 0 {
		millis, isDuration := when.ParseMillis(value)
		n = millis / unit
		ok = isDuration && millis%unit == 0
	} else if isSize(name) {
		n, ok = text.ParseBytes(value)
	}
	// Zero often has a meaning of its own.
	isRoundedToZero := n == 0 && strings.ContainsAny(value, "123456789")
	if !ok || isRoundedToZero {
		return value
	}
	return strconv.FormatInt(n, 10)
}

func isSize(name string) bool {
	return slices.ContainsFunc(sizeSuffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
}

// Hint explains how to write the duration or size that a broker has refused. It is empty for other
// messages. Brokers know no units, so their own message lacks this.
func Hint(refusal string) string {
	before, numberType, found := strings.Cut(refusal, ": Not a number of type ")
	name := before[strings.LastIndex(before, " ")+1:]
	limit := ""
	if strings.HasPrefix(numberType, "INT") {
		limit = " up to 2147483647"
	}
	switch {
	case found && unitMillis[path.Ext(name)] > 0:
		return fmt.Sprintf("%s takes whole %s%s, as a number or as in 12h or 7d. Write months and years in days.",
			name, path.Ext(name)[1:], limit)
	case found && isSize(name):
		return fmt.Sprintf("%s takes bytes%s, as a number or as in 500MB or 1GiB.", name, limit)
	}
	return ""
}
