//go:build integration

package warm

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// costs returns a sample of one unit for each CPU time, of which the compilers take a share.
func costs(compiling float64, cpu ...float64) (samples []Sample) {
	for _, seconds := range cpu {
		samples = append(samples, Sample{Work: 1, CPU: seconds, Compiling: compiling * seconds})
	}
	return samples
}

func TestHasLevelledOff(t *testing.T) {
	for name, c := range map[string]struct {
		samples []Sample
		want    bool
	}{
		"too few samples":               {costs(0, 3, 3, 3), false},
		"a constant cost":               {costs(0.01, 3, 3, 3, 3), true},
		"a falling cost":                {costs(0.01, 9, 7, 6, 5), false},
		"level after a fall":            {costs(0.01, 9, 7, 5, 5, 5, 4.9), true},
		"noise":                         {costs(0.01, 3.4, 2.7, 3.3, 2.8), true},
		"one slow sample during a fall": {costs(0.01, 9, 7, 5, 7), false},
		"a plateau with busy compilers": {costs(0.3, 6, 6, 6, 6), false},
		"more work in the same time":    {[]Sample{{1, 5, 0}, {1, 5, 0}, {2, 5, 0}, {2, 5, 0}}, false},
		"no work gets done":             {[]Sample{{1, 5, 0}, {1, 5, 0}, {0, 5, 0}, {0, 5, 0}}, false},
	} {
		if got := HasLevelledOff(c.samples); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestUpEndsWhenLevelOrAtTheLimit(t *testing.T) {
	for limit, want := range map[time.Duration]string{time.Hour: "levelled off after 60 s", 25 * time.Second: "NOT levelled off"} {
		synctest.Test(t, func(t *testing.T) {
			left := costs(0, 9, 7, 5, 5, 5, 5, 5)
			r, err := Up(limit, func() (Sample, error) {
				time.Sleep(10 * time.Second)
				next := left[0]
				left = left[1:]
				return next, nil
			})
			if err != nil || !strings.Contains(r.String(), want) || r.Seconds > limit.Seconds()+10 {
				t.Errorf("with a limit of %v: %v, %v; want %q", limit, r, err, want)
			}
		})
	}
}

func TestUpEndsAtAnError(t *testing.T) {
	if _, err := Up(time.Hour, func() (Sample, error) { return Sample{}, os.ErrClosed }); !errors.Is(err, os.ErrClosed) {
		t.Errorf("the error is %v, want that of the work", err)
	}
}

func TestReadStat(t *testing.T) {
	path := filepath.Join(t.TempDir(), "stat")
	if err := os.WriteFile(path, []byte("71 (C2 CompilerThre) S 1 70 70 0 -1 4194368 5 0 0 0 150 50 0 0 20 0 9\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if name, seconds := readStat(path); name != "C2 CompilerThre" || seconds != 2 {
		t.Errorf("%q has taken %v s, want C2 CompilerThre and 2", name, seconds)
	}
}

func TestThreadsThatEndDoNotLowerTheGrowth(t *testing.T) {
	if got := growth(map[string]float64{"ended": 9, "stays": 1}, map[string]float64{"stays": 3, "new": 1}); got != 3 {
		t.Errorf("the growth is %v, want 3", got)
	}
}
