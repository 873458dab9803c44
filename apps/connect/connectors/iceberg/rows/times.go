package rows

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	debeziumTime = "io.debezium.time."
	microsPerDay = 86_400_000_000
	// Debezium writes these numbers for PostgreSQL's infinite timestamps, in any unit.
	infinity, negativeInfinity = 9223372036825200000, -9223372036832400000
	// An infinity becomes the last or first time of the years 1 to 9999, which all readers show.
	latestMicros, earliestMicros = 253402300799999999, -62135596800000000
)

var (
	errNoTime    = errors.New("it is neither a number nor a time of ISO 8601")
	errTimeOfDay = errors.New("it is no time of day")
	errUnit      = errors.New("the number does not look like milliseconds")
)

func logicalName(s *connect.Schema) string {
	if s == nil {
		return ""
	}
	return s.Name
}

func floorDivide(n, by int64) int64 {
	if n%by < 0 {
		return n/by - 1
	}
	return n / by
}

// numberMicros converts a number in the unit of its logical type. Without one, it counts usual
// microseconds.
func numberMicros(n int64, s *connect.Schema, usual int64) (int64, error) {
	switch name := logicalName(s); {
	case n >= infinity:
		return latestMicros, errInfinity
	case n <= negativeInfinity:
		return earliestMicros, errInfinity
	case strings.HasPrefix(name, debeziumTime+"Micro"):
		return n, nil
	case strings.HasPrefix(name, debeziumTime+"Nano"):
		if n%1000 != 0 {
			return floorDivide(n, 1000), errNanos
		}
		return n / 1000, nil
	case name == connect.DateName, name == debeziumTime+"Date":
		return dayMicros(n)
	case name == connect.TimestampName, name == debeziumTime+"Timestamp":
		usual = 1000
	}
	return multiply(n, usual)
}

// dayMicros knows the numbers that Debezium writes for infinite dates.
func dayMicros(days int64) (int64, error) {
	const overflowedInfinity = -2147472692
	switch days {
	case cdc.InfiniteDate, overflowedInfinity, math.MaxInt32:
		return latestMicros, errInfinity
	case cdc.NegativeInfiniteDate, math.MinInt32:
		return earliestMicros, errInfinity
	}
	return multiply(days, microsPerDay)
}

func multiply(n, by int64) (int64, error) {
	if n > math.MaxInt64/by || n < math.MinInt64/by {
		return 0, errRange
	}
	return n * by, nil
}

// toMicros returns microseconds since 1970. A text keeps its wall clock unless isInstant is set.
func toMicros(d connect.Data, usual int64, isInstant bool) (int64, error) {
	text, isText := d.Value.(string)
	if !isText {
		n, err := toLong(d)
		if err != nil {
			return 0, errNoTime
		}
		return numberMicros(n, d.Schema, usual)
	}
	switch spellInfinity(text, d.Schema) {
	case "infinity":
		return latestMicros, errInfinity
	case "-infinity":
		return earliestMicros, errInfinity
	}
	t, err := parseTime(text)
	if _, offset := t.Zone(); !isInstant && offset != 0 {
		return t.Add(time.Duration(offset) * time.Second).UnixMicro(), errZone
	}
	if t.Nanosecond()%1000 != 0 {
		err = errNanos
	}
	return t.UnixMicro(), err
}

// spellInfinity replaces Debezium's ISO texts for infinities, whose years no database has.
func spellInfinity(text string, s *connect.Schema) string {
	const yearMax = 5_874_897
	if text == "" || !strings.HasPrefix(logicalName(s), debeziumTime+"Iso") {
		return text
	}
	switch year, _ := strconv.Atoi(text[:1+strings.IndexByte(text[1:], '-')]); {
	case year > yearMax:
		return "infinity"
	case year < -yearMax:
		return "-infinity"
	}
	return text
}

// parseTime reads ISO 8601, also with a blank before the time. Without a zone it is UTC.
func parseTime(text string) (time.Time, error) {
	const cycle, yearMax = 400, 290_000 // the calendar repeats after a cycle of years
	shift := 0
	if end := strings.IndexByte(text[min(1, len(text)):], '-') + 1; end > 4 {
		year, err := strconv.Atoi(text[:end])
		if err != nil || year > yearMax || year < -yearMax {
			return time.Time{}, errNoTime
		}
		shift = year - (2000 + year%cycle)
		text = strconv.Itoa(year-shift) + text[end:]
	}
	text = strings.Replace(text, " ", "T", 1)
	for _, layout := range [...]string{time.RFC3339, "2006-01-02T15:04:05", time.DateOnly, "2006-01-02T15:04:05Z0700",
		"2006-01-02T15:04:05Z07", "2006-01-02T15:04Z07:00", "2006-01-02T15:04", "2006-01-02Z07:00"} {
		if t, err := time.ParseInLocation(layout, text, time.UTC); err == nil {
			return t.AddDate(shift, 0, 0), nil
		}
	}
	return time.Time{}, errNoTime
}

func toDate(d connect.Data) (int32, error) {
	micros, err := toMicros(d, microsPerDay, false)
	switch _, isLoss := err.(*loss); {
	case err == errInfinity, err != nil && !isLoss:
	case err == errNanos || micros%microsPerDay != 0:
		err = errClock
	default: // the offset of a midnight does not change its date
		err = nil
	}
	return int32(floorDivide(micros, microsPerDay)), err
}

func toTimeOfDay(d connect.Data) (int64, error) {
	if text, isText := d.Value.(string); isText {
		d.Value = "1970-01-01T" + text
	} else if _, isInteger := convert.Int64(d.Value); !isInteger {
		return 0, errTimeOfDay
	}
	micros, err := toMicros(d, 1000, false)
	if _, isLoss := err.(*loss); (err != nil && !isLoss) || micros < 0 || micros >= microsPerDay {
		return 0, errTimeOfDay
	}
	return micros, err
}

// toTimestamp takes a number without a unit for milliseconds, unless it looks like another unit.
func toTimestamp(d connect.Data, unit string, isInstant bool) (int64, error) {
	_, isText := d.Value.(string)
	if new(Rules).timeKind(d.Schema) != spec.Unknown || (isText && unit == "") {
		return toMicros(d, 1000, isInstant)
	}
	if unit != "" {
		switch micros, err := toUnscaled(d, unitDigits[unit]); {
		case micros == nil:
			return toMicros(d, 1000, isInstant)
		case !micros.IsInt64() || micros.Int64() > latestMicros+microsPerDay:
			return 0, errRange
		case err != nil:
			return micros.Int64(), errNanos
		default:
			return micros.Int64(), nil
		}
	}
	micros, err := toMicros(d, 1000, isInstant)
	switch {
	case micros > latestMicros+microsPerDay, err == errRange, err == errNoTime && numberText(d) != "":
		return 0, errUnit
	case looksLikeSeconds(micros / 1000):
		return micros, errSeconds
	}
	return micros, err
}

// looksLikeSeconds is true for the seconds of the years 1973 to 2286. As milliseconds they are in
// early 1970, where only the midnights of birthdays are likely.
func looksLikeSeconds(n int64) bool {
	const zoneStepMillis = 30 * 60 * 1000
	return n >= 1e8 && n < 1e10 && n%zoneStepMillis != 0
}

// ChooseTimes makes timestamps of the texts and numbers that a new table is partitioned by, as in
// day(ts).
func (r *Rules) ChooseTimes(fields []Field, partitioning string) error {
	terms := "," + strings.NewReplacer(" ", "", "s(", "(").Replace(partitioning)
	types, instant := Types{}, spec.Type{Kind: spec.TimestampTZ}
	for _, f := range fields {
		kind := r.outerType(f.Data).Kind
		_, isChosen := r.Types.find(f.Name)
		if isChosen || logicalName(f.Schema) != "" || (kind != spec.String && !isNumber(kind)) {
			continue
		}
		for _, unit := range []string{"year", "month", "day", "hour"} {
			if !strings.Contains(terms, ","+unit+"("+f.Name+")") {
				continue
			}
			if n, _ := convert.Int64(f.Value); (n >= 1e8 && n < 1e10) || n > latestMicros/1000 {
				return inField(f.Name, fmt.Errorf("%w: %s", errUnit, r.unitAdvice(f.Name, instant)))
			}
			types[strings.ToLower(f.Name)] = choice{Type: instant}
		}
	}
	maps.Copy(types, r.Types)
	r.Types = types
	return nil
}
