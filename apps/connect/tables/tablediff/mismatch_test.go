package tablediff

import (
	"testing"
	"time"
)

func TestVerdicts(t *testing.T) {
	for name, c := range map[string]struct {
		valuesAt func(second uint64) (inSource, inTarget uint64)
		want     verdict
	}{
		"late":             {func(s uint64) (_, _ uint64) { return 1, s / 10 }, agreed},
		"too late":         {func(s uint64) (_, _ uint64) { return 1, s / 11 }, different},
		"hot":              {func(s uint64) (_, _ uint64) { return 2*s + 9, 2 * s }, changing},
		"hot in batches":   {func(s uint64) (_, _ uint64) { return 2*s + 9, s / 9 * 18 }, changing},
		"hot and frozen":   {func(s uint64) (_, _ uint64) { return s + 9, 0 }, different},
		"frozen later":     {func(s uint64) (_, _ uint64) { return s + 9, min(s, 2) }, different},
		"wrongly followed": {func(s uint64) (_, _ uint64) { return min(s, 1), 5 + min(s, 1) }, different},
		"another writer":   {func(s uint64) (_, _ uint64) { return 0, s + 1 }, different},
	} {
		var d mismatch
		d.hashes[source], d.hashes[target] = c.valuesAt(0)
		got := undecided
		for second := uint64(1); got == undecided && second < 100; second++ {
			a, b := c.valuesAt(second)
			at := time.Duration(second) * time.Second
			d = readMismatch(d.appendTo(nil))
			got = d.judge([2]uint64{a, b}, reading{at, at}, 10*time.Second)
		}
		if got != c.want {
			t.Errorf("%s: verdict %d, want %d", name, got, c.want)
		}
	}
}
