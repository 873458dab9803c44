package jdbc

import (
	"strings"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Day is the length of a day in UTC.
const Day = 24 * time.Hour

// gregorianStart is 15 October 1582, in seconds since 1970.
const gregorianStart = -12219292800

// Calendar converts between instants and the wall-clock times that a database stores. A wall-clock
// time is held as a time.Time in UTC. The zero Calendar changes nothing.
type Calendar struct {
	// Zone is nil for UTC.
	Zone *time.Location
	// IsLegacy reads dates before October 1582 as Julian, as java.sql.Timestamp does.
	IsLegacy bool
}

// CalendarSetting returns the setting date.calendar.system.
func CalendarSetting() connect.Setting {
	return connect.Setting{Name: "date.calendar.system", Default: "PROLEPTIC_GREGORIAN", Choices: []string{"LEGACY", "PROLEPTIC_GREGORIAN"},
		Doc: "With LEGACY, dates before October 1582 are Julian, as in java.sql."}
}

// JulianLoss lacks its table and column. Java's classes have the legacy calendar, and most other
// programs do not, so only the user knows which the other end of a topic has.
var JulianLoss = connect.Loss{Cause: "a date before October 1582 moves by days unless both ends have one calendar",
	Remedy:  "set date.calendar.system=PROLEPTIC_GREGORIAN unless the other end is Java's JDBC connector",
	Consent: "date.calendar.system=LEGACY"}

// NewCalendar reads db.timezone and date.calendar.system.
func NewCalendar(c connect.Config) (Calendar, error) {
	calendar := Calendar{IsLegacy: c.Text("date.calendar.system") == "LEGACY"}
	name := strings.TrimSpace(c.Text("db.timezone"))
	offset := strings.TrimPrefix(strings.TrimPrefix(strings.TrimPrefix(strings.ToUpper(name), "ETC/UTC"), "UTC"), "GMT")
	if offset == "" || offset == "Z" {
		return calendar, nil
	}
	if len(offset) == len("+8") {
		offset = offset[:1] + "0" + offset[1:]
	}
	for _, layout := range []string{"-07", "-0700", "-07:00"} {
		if t, err := time.ParseInLocation(layout, offset, time.UTC); err == nil {
			calendar.Zone = t.Location()
			return calendar, nil
		}
	}
	zone, err := time.LoadLocation(name)
	if err != nil || zone == time.Local {
		return calendar, connect.Invalid("db.timezone", "unknown time zone %.60q: use a name such as Europe/Berlin, or an offset such as +02:00", name)
	}
	calendar.Zone = zone
	return calendar, nil
}

// IsJulian reports whether the calendar reads a wall-clock time as Julian.
func (c Calendar) IsJulian(wall time.Time) bool { return c.IsLegacy && wall.Unix() < gregorianStart }

// InUTC returns the calendar without its time zone.
func (c Calendar) InUTC() Calendar { return Calendar{IsLegacy: c.IsLegacy} }

// Instant returns the instant of a wall-clock time. As in Java, an hour that occurs twice means its
// second occurrence, and a skipped hour has the offset from before the change.
func (c Calendar) Instant(wall time.Time) time.Time {
	if c.IsJulian(wall) {
		wall = wall.AddDate(0, 0, julianLag(wall))
	}
	if c.Zone == nil {
		return wall
	}
	if later := c.offset(wall.Add(Day)); c.offset(wall.Add(-later)) == later {
		return wall.Add(-later)
	}
	return wall.Add(-c.offset(wall.Add(-Day)))
}

// Wall returns the wall-clock time of an instant.
func (c Calendar) Wall(instant time.Time) time.Time {
	wall := instant.UTC().Add(c.offset(instant))
	if c.IsJulian(wall) {
		return wall.AddDate(0, 0, -julianLag(wall.AddDate(0, 0, -julianLag(wall))))
	}
	return wall
}

func (c Calendar) offset(instant time.Time) time.Duration {
	if c.Zone == nil {
		return 0
	}
	_, seconds := instant.In(c.Zone).Zone()
	return time.Duration(seconds) * time.Second
}

// julianLag returns by how many days a Julian date comes after the same Gregorian date.
func julianLag(date time.Time) int {
	year := date.Year() + 4800 // positive for all dates of a database, so that divisions round down
	if date.Month() < time.March {
		year--
	}
	return year/100 - year/400 - 38
}

// SinceMidnight returns the time of day in UTC.
func SinceMidnight(t time.Time) time.Duration { return t.Sub(t.Truncate(Day)) }
