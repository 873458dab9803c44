package text

import "testing"

func TestQuantities(t *testing.T) {
	for typed, want := range map[string]int64{"7d": 604_800_000, " 1.5 Hours": 5_400_000, "1h 30min": 5_400_000, "010s": 10_000,
		"1M": -1, "6 M": -1, "1MIN": 60_000,
		"7": -1, "": -1, "d": -1, "-1d": -1, "1,5h": -1, "1 month": -1, "99999999999999999999d": -1} {
		if got, ok := ParseMillis(typed); ok != (want >= 0) || ok && got != want {
			t.Errorf("%q has %d ms (%v), want %d", typed, got, ok, want)
		}
	}
	for typed, want := range map[string]int64{"1 GiB": 1 << 30, "500MB": 5e8, "0.5kib": 512, "1G": -1} {
		if got, ok := ParseBytes(typed); ok != (want >= 0) || ok && got != want {
			t.Errorf("%q has %d bytes (%v), want %d", typed, got, ok, want)
		}
	}
}
