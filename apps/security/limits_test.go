package security

import "testing"

func TestLimitsAreReadAndShownExactly(t *testing.T) {
	bytes, cpu := Limits[0], Limits[2]
	for typed, want := range map[string]float64{"1000": 1000, "10MiB": 10 << 20, " 1.5 MB/s": 1.5e6, "2g": 2 << 30, "64kb": 64000,
		"1234567": 1234567, "1,5M": 0, "10Mb": 0, "0": 0, "-1": 0, "NaN": 0, "1e3": 0, "50%": 0, "99999999999T": 0, "": 0} {
		got, err := bytes.Parse(typed)
		if got != want || (err == nil) != (want > 0) {
			t.Errorf("%q is %v (%v), want %v", typed, got, err, want)
		}
		if again, _ := bytes.Parse(bytes.Format(got)); again != got {
			t.Errorf("%v is shown as %s", got, bytes.Format(got))
		}
	}
	if got, err := cpu.Parse("12.5 %"); err != nil || cpu.Format(got) != "12.5%" {
		t.Errorf("12.5 %% is %v (%v)", got, err)
	}
}
