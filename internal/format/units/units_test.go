package units

import (
	"cmp"
	"testing"
)

func TestConvert(t *testing.T) {
	for _, c := range [][3]string{
		{"retention.ms", "7d", "604800000"},
		{"retention.ms", " 7 days ", "604800000"},
		{"log.retention.hours", "7d", "168"},
		{"offsets.retention.minutes", "2h", "120"},
		{"quota.window.size.seconds", "1m", "60"},
		{"retention.bytes", "10GiB", "10737418240"},
		{"balance.max.bytes.per.second", "50 MB", "50000000"},
		{"leader.replication.throttled.rate", "1KiB", "1024"},
		{"retention.ms", "0s", "0"},
		// These stay as they are.
		{"retention.ms", "0.5ms"},
		{"retention.bytes", "0.5B"},
		{"retention.ms", "-1"},
		{"retention.ms", "-1d"},
		{"retention.ms", "6M"},
		{"retention.ms", "1GiB"},
		{"log.retention.hours", "168"},
		{"log.retention.hours", "90m"},
		{"retention.bytes", "7d"},
		{"retention.bytes", "99999999TiB"},
		{"group.max.size", "1KB"},
		{"cluster.secret", "7d"},
	} {
		if got, want := Convert(c[0], c[1]), cmp.Or(c[2], c[1]); got != want {
			t.Errorf("%s=%s becomes %q, want %q", c[0], c[1], got, want)
		}
	}
}
