package budget

import (
	"testing"

	"pgregory.net/rapid"
)

func TestLimitsAreReadAsTheyAreWritten(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := rapid.SampledFrom(Limits).Draw(t, "limit")
		value := rapid.Int64Range(1, 1<<20).Draw(t, "count")
		if len(l.units) > 0 {
			value *= rapid.SampledFrom(l.units).Draw(t, "unit").factor
		}
		if again, err := l.Parse(l.Format(value)); again != value {
			t.Errorf("%d is written as %s, and read as %d: %v", value, l.Format(value), again, err)
		}
	})
}

func TestOnlyPositiveLimitsAreRead(t *testing.T) {
	for _, c := range []struct {
		Limit
		typed string
		want  int64
	}{
		{Retention, "30d", 30 * 86_400_000}, {Retention, "unlimited", -1}, {Retention, "30", 0}, {Retention, "-1", 0},
		{Bytes, "1.5 GiB", 3 << 29}, {Bytes, "2MB", 2e6}, {Bytes, "7", 7}, {Bytes, "0", 0}, {Bytes, "unlimited", 0},
		{Partitions, "12", 12}, {Partitions, "-1", 0}, {Partitions, "1.5", 0}, {Partitions, "", 0},
	} {
		if got, err := c.Parse(c.typed); got != c.want || (err == nil) != (c.want != 0) {
			t.Errorf("%s %q: %d, %v; want %d", c.Name, c.typed, got, err, c.want)
		}
	}
}
