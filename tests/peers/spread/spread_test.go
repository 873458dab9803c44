//go:build integration

package spread

import (
	"slices"
	"testing"
)

func TestSpread(t *testing.T) {
	for want, values := range map[string][]float64{
		"2.00 (0.13 to 30.0)":            {30, 0.126, 2},
		"250 (100 to 1,230)":             {100, 1234, 300, 200},
		"405,000 (240,000 to 1,000,000)": {404_900, 240_100, 999_900},
		"10.0":                           {9.999},
	} {
		if got := Of(values).String(); got != want {
			t.Errorf("%v: %s, want %s", values, got, want)
		}
	}
}

func TestRatiosAreThoseOfEachRound(t *testing.T) {
	if got := Ratios([]float64{1, 6, 5, 7}, []float64{2, 3, 0}); !slices.Equal(got, []float64{0.5, 2}) {
		t.Errorf("the ratios are %v, want 0.5 and 2", got)
	}
}
