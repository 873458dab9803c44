package groups

import (
	"cmp"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/client/position"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// typedPosition returns the position that the form asks for, and the words for it.
func typedPosition(r *web.Request) (to admin.Position, words string, err error) {
	choice := r.Value("to")
	if (choice == "time" || choice == "offset" || choice == "shift") && r.Typed(choice) == "" {
		return to, "", web.Invalid("The %s is missing.", choice)
	}
	switch choice {
	case "start":
		return admin.AtStart(), "the oldest records", nil
	case "end":
		return admin.AtEnd(), "the end", nil
	case "offset":
		n, err := r.Number("offset", 0, 0, math.MaxInt64)
		return admin.AtOffset(n), "offset " + text.Count(n), err
	case "shift":
		n, err := r.Number("shift", 0, math.MinInt64/2, math.MaxInt64/2)
		if n < 0 {
			return admin.ShiftBy(n), text.Plural(-n, "record") + " earlier", err
		}
		return admin.ShiftBy(n), text.Plural(n, "record") + " later", err
	case "time":
		at, err := parseTime(r.Typed("time"), r.Typed("zone"), time.Now())
		return admin.AtTime(at), at.Format("2006-01-02 15:04:05.999 UTC-07:00"), err
	}
	return to, "", web.Invalid("Choose where the group continues.")
}

// checkTypedOffset refuses a Unix time in the field for an offset, which would skip all records.
func checkTypedOffset(r *web.Request, resets []admin.Reset) error {
	n, _ := r.Number("offset", 0, 0, math.MaxInt64) // it is checked if it counts
	var highest int64
	for _, reset := range resets {
		highest = max(highest, reset.To)
	}
	if typed := (offsets.Spec{Kind: offsets.AtOffset, N: n}); r.Value("to") == "offset" && position.Reconsider(typed, highest) != typed {
		return web.Invalid("%d is far beyond the end, offset %s. If it is a Unix time, choose to continue at a time.", n, text.Count(highest))
	}
	return nil
}

// parseZone parses a name such as Europe/Paris, or an offset such as +02:00. Empty is UTC.
func parseZone(typed string) (*time.Location, error) {
	offset := cmp.Or(strings.TrimPrefix(strings.ToUpper(typed), "UTC"), "Z")
	for _, layout := range []string{"Z07:00", "Z0700", "Z07"} {
		if at, err := time.Parse(layout, offset); err == nil {
			_, seconds := at.Zone()
			return time.FixedZone("", seconds), nil
		}
	}
	if zone, err := time.LoadLocation(typed); err == nil && zone != time.Local {
		return zone, nil
	}
	return nil, web.Invalid("The time zone %q is not known here: write UTC, or an offset such as +02:00.", text.Clip(typed, 40))
}

// parseTime parses a time, or how long before now it was. A zone in the time itself counts first.
func parseTime(typed, zoneName string, now time.Time) (time.Time, error) {
	zone, err := parseZone(zoneName)
	if err != nil {
		return now, err
	}
	if at, ok := position.ParseTime(typed, zone, now); ok {
		return at, nil
	}
	return now, web.Invalid("%q is not a valid time: enter one like 2026-11-20 14:30, or how long ago, like 2h.", text.Clip(typed, 40))
}

// parsePartitions parses numbers and ranges, such as "0, 3-5". It returns none for an empty text.
func parsePartitions(typed string, t *admin.Topic) (partitions []int32, err error) {
	isChosen := make([]bool, len(t.Logs))
	for word := range strings.FieldsSeq(strings.NewReplacer(",", " ", "–", "-").Replace(text.Clip(typed, 10_000))) {
		from, to, isRange := strings.Cut(word, "-")
		if !isRange {
			to = from
		}
		first, firstErr := strconv.Atoi(from)
		last, lastErr := strconv.Atoi(to)
		if firstErr != nil || lastErr != nil || first > last || last >= len(t.Logs) {
			return nil, web.Invalid("%s has no partition %q: it has 0 to %d.", t.Name, text.Clip(word, 40), len(t.Logs)-1)
		}
		for p := first; p <= last; p++ {
			if !isChosen[p] {
				isChosen[p] = true
				partitions = append(partitions, int32(p))
			}
		}
	}
	return partitions, nil
}
