package datepattern

import (
	"strings"
	"testing"
	"time"
)

func TestTimesAreWritten(t *testing.T) {
	at := time.Date(2024, 12, 29, 15, 4, 5, 67_891_000, time.FixedZone("CET", 3600))
	for _, c := range []struct {
		parse         func(string) (*Pattern, error)
		pattern, want string
	}{
		{Parse, "yyyy-MM-dd'T'HH:mm:ss.SSSXXX", "2024-12-29T15:04:05.067+01:00"},
		{Parse, "EEE, d MMM yy h 'o''clock' a z Z", "Sun, 29 Dec 24 3 o'clock PM CET +0100"},
		{Parse, "YYYY-ww u D S SSSSSS ''ä", "2025-01 7 364 67 067891 'ä"},
		{ParseJoda, "'year'=YYYY/'month'=MMMM/xxxx-ww-e ZZ SS", "year=2024/month=December/2024-52-7 +01:00 06"},
	} {
		p, err := c.parse(c.pattern)
		if err != nil {
			t.Fatal(err)
		}
		if got := string(p.Append(nil, at)); got != c.want {
			t.Errorf("%s gives %s, want %s", c.pattern, got, c.want)
		}
	}
	for _, pattern := range []string{"yyyy-MM-ddTHH", "'year"} {
		if _, err := Parse(pattern); err == nil {
			t.Errorf("%s is accepted", pattern)
		}
	}
}

func TestTimesAreRead(t *testing.T) {
	for _, c := range [][3]string{
		{"yyyyMMddHHmmssSSS", "20240229150405067", "2024-02-29T15:04:05.067Z"},
		{"yyyy-MM-dd HH:mm:ss.SSSSSSX", "2024-02-29 15:04:05.123456+05:30", "2024-02-29T09:34:05.123456Z"},
		{"EEE, d MMM yy h:mm a z", "thu, 1 February 24 12:04 AM GMT", "2024-02-01T00:04:00Z"},
		{"yyyy-MM-dd", " 2024-2-9T10:00:00Z", "2024-02-09T00:00:00Z"},
		{"HH:mm:ss.S", "01:02:03.4", "1970-01-01T01:02:03.004Z"},
		{"yyyy-MM-dd", "2023-02-29", "no such day"},
		{"yyyy-MM-dd", "2023-13-01", `"MM" at byte 6`},
		{"yyyy-MM-dd", "", `"yyyy" at byte 1`},
		{"HH:mm", "10:00+02:00", "add XXX"},
		{"HH:mm", "03:30:00 PM", "text after"},
		{"HH:mm", "03:30 PST", "text after"},
		{"HH:mm", "03:30:01.5Z", "T03:30:00Z"},
		{"HH:mm a", "03:30 PM", "T15:30"},
		{"hh:mm", "12:30", "T12:30"},
		{"dd/MM/yyyy", "01/02/24", `"yyyy" at byte 7`},
		{"YYYY-MM-DD", "2024-12-30", "write dd"},
		{"yyyy-mm-dd", "2024-12-30", "write MM"},
		{"yyyy-MM-dd HH:MM", "2024-12-30 10:11", "write mm"},
		{"HH:mm:SS", "10:11:12", "write ss"},
	} {
		p, _ := Parse(c[0])
		at, err := p.Read(c[1], time.UTC)
		got := at.UTC().Format(time.RFC3339Nano)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c[2]) {
			t.Errorf("%q as %s gives %s, want %s", c[1], c[0], got, c[2])
		}
	}
}
