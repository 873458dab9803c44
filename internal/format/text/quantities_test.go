package text

import "testing"

func TestQuantities(t *testing.T) {
	for typed, want := range map[string]int64{"1 GiB": 1 << 30, "500MB": 5e8, "0.5kib": 512, "1G": -1} {
		if got, ok := ParseBytes(typed); ok != (want >= 0) || ok && got != want {
			t.Errorf("%q has %d bytes (%v), want %d", typed, got, ok, want)
		}
	}
}
