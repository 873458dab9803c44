package groups

import (
	"testing"
	"time"
)

func TestTimesAsPeopleTypeThem(t *testing.T) {
	now := time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)
	for _, c := range []struct{ typed, zone, want string }{
		{"2026-11-20 14:30", "", "2026-11-20 14:30:00"},
		{"2026-11-20 14:30:05.250", "+02:00", "2026-11-20 12:30:05"},
		{"2026-11-20", "utc-05", "2026-11-20 05:00:00"},
		{"2026-11-20T14:30:00Z", "+02:00", "2026-11-20 14:30:00"},
		{"2026-11-20 14:30 UTC", "+02:00", "2026-11-20 14:30:00"},
		{"2026-11-20 14:30:00 +0100", "", "2026-11-20 13:30:00"},
		{"1d 2h ago", "+02:00", "2026-11-19 10:00:00"},
		{"1969-12-31 23:59:59.999", "", "1970-01-01 00:00:00"},
		{"1795176000000", "+02:00", "2026-11-20 12:00:00"},
		{"20.11.2026", "", ""},
		{"1h", "Local", ""},
		{"1h", "Nowhere/Else", ""},
	} {
		at, err := parseTime(c.typed, c.zone, now)
		if (err != nil) != (c.want == "") || err == nil && at.UTC().Format(time.DateTime) != c.want {
			t.Errorf("%q in %q is %v (%v), want %q", c.typed, c.zone, at.UTC(), err, c.want)
		}
	}
}
