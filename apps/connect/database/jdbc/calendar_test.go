package jdbc

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestCalendar(t *testing.T) {
	for _, c := range []struct {
		zone, wall, instant string
		isSkipped           bool
	}{
		{"utc", "2024-01-01 00:00:00", "2024-01-01 00:00:00", false},
		{"GMT+8", "2024-01-01 08:00:00", "2024-01-01 00:00:00", false},
		{"-03:30", "2024-01-01 00:00:00", "2024-01-01 03:30:00", false},
		{"Europe/Berlin", "2024-10-27 01:30:00", "2024-10-26 23:30:00", false},
		{"Europe/Berlin", "2024-10-27 02:30:00", "2024-10-27 01:30:00", false},
		{"America/New_York", "2024-11-03 01:30:00", "2024-11-03 06:30:00", false},
		{"America/New_York", "2024-03-10 02:30:00", "2024-03-10 07:30:00", true},
		{"", "0001-01-01 00:00:00", "0000-12-30 00:00:00", false},
		{"", "1582-10-04 00:00:00", "1582-10-14 00:00:00", false},
	} {
		config, _ := connect.NewConfig([]connect.Setting{{Name: "*"}}, map[string]string{"db.timezone": c.zone, "date.calendar.system": "LEGACY"})
		calendar, err := NewCalendar(config)
		wall, _ := time.Parse(time.DateTime, c.wall)
		instant := calendar.Instant(wall)
		if err != nil || instant.Format(time.DateTime) != c.instant || calendar.Wall(instant).Equal(wall) == c.isSkipped {
			t.Errorf("%+v: got %v and back %v, %v", c, instant, calendar.Wall(instant), err)
		}
	}
}
