package when

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

const eight = 1_800_000_000_000 // 2027-01-15T08:00:00Z

var times = []struct {
	millis  int64
	reading Reading
	texts   []string
}{
	{eight, Exact, []string{
		"1800000000", "1800000000000", "1800000000000000", "1800000000000000000", "1800000000.0", "1.8E12", "1.8e+09",
		"1800000000.000000000", "2027-01-15 08:00:00+00:00", "2027-01-15T08:00:00.000Z", "2027-01-15T08:00Z",
		"2027-01-15T13:30+05:30", "2027-01-15T04:30:00-0330", "2027-01-15T09:00+01:00[Europe/Paris]",
		"2027-01-15T08:00Z[UTC]", "Fri Jan 15 2027 09:00:00 GMT+0100 (Mitteleuropäische Normalzeit)",
		"Fri, 15 Jan 2027 08:00:00 GMT", "Fri Jan 15 08:00:00 UTC 2027", "Fri Jan 15 00:00:00 PST 2027",
		"Fri Jan 15 10:00:00 GMT+02:00 2027", "2027-01-15 16:00:00 +0800 CST m=+300.000012",
		"2027-01-15 13:45:00 +0545 +0545", `"2027-01-15T08:00:00.000+00:00"`, `"\"1800000000000\""`,
	}},
	{eight + 1, Exact, []string{"1800000000.0000002", "1800000000000000001", "2027-01-15 08:00:00.000001+00:00"}},
	{0, Exact, []string{"0", "-5"}},
	{eight, Ambiguous, []string{
		"2027-01-14 20:00:00", "2027-01-14T20:00", "2027-01-14 20:00:00.0", "Thu Jan 14 20:00:00 2027",
		"Thu Jan 14 20:00:00 CST 2027", "Thu Jan 14 20:00:00 IST 2027", "2027-01-14T20:00[Asia/Tokyo]",
	}},
	{eight + 4*3_600_000, Ambiguous, []string{"2027-01-15", "Fri Jan 15 2027"}},
	{0, Unreadable, []string{
		"", "tomorrow", "None", "NaN", "Infinity", "Invalid Date", "60000", "20270115", "1e99", "0x6b49d200", "PT5M",
		"1/15/2027, 8:00:00 AM", "2027-01-15 08:00 PM", "2027-02-30T08:00Z", "[2027,1,15,8,0]",
	}},
}

var durations = map[int64][]string{
	300_000: {"300000", "0300000", "300000.0", "3e5", "3.0E5", "299999.000000001", `"PT5M"`, "PT6M-60S", "0:05:00",
		"0 days 00:05:00", "5m0s", "300.000000000"},
	90_000_001:    {"1 day, 1:00:00.000001", "PT25H0.0001S", "P1DT1H0.001S", "25h0m0.000000001s"},
	489_000:       {"0:08:09"},
	-5000:         {"-5000", "-1 day, 23:59:55", "PT-5S", "-PT5S", "-5s"},
	math.MaxInt64: {"99999999999999999999", "1e+21", "PT2562047788015215H"},
}

func TestTimes(t *testing.T) {
	for _, c := range times {
		for _, text := range c.texts {
			if millis, reading := Time(text); millis != c.millis || reading != c.reading {
				t.Errorf("%q is %d with reading %d, want %d with %d", text, millis, reading, c.millis, c.reading)
			}
		}
	}
}

func TestDurations(t *testing.T) {
	for want, texts := range durations {
		for _, text := range texts {
			if got, ok := Duration(text); got != want || !ok {
				t.Errorf("%q is %d, %t, want %d", text, got, ok, want)
			}
		}
	}
	for _, text := range []string{"", "P", "PT", "P1M", "5:00", "nan", "inf", "1,000", "1/2", "1e999999999",
		"\x00\x00\x00\x09", strings.Repeat("0", BytesMax+1)} {
		if got, ok := Duration(text); ok {
			t.Errorf("%q is read as %d", text, got)
		}
	}
}

func TestPrintedTimesAreNeverEarly(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		at := time.Unix(1e9+r.Int64N(3e9), r.Int64N(1e9)).In(time.FixedZone("CST", 900*(r.IntN(105)-48)))
		for _, text := range []string{at.String(), at.Format(time.RFC3339Nano), fmt.Sprint(at.UnixNano()),
			fmt.Sprintf("%d.%09d", at.Unix(), at.Nanosecond()), at.Format("Mon Jan 02 2006 15:04:05.999999999 GMT-0700")} {
			millis, reading := Time(text)
			if late := time.UnixMilli(millis).Sub(at); reading != Exact || late < 0 || late >= time.Millisecond {
				t.Fatalf("%q is %v late with reading %d", text, late, reading)
			}
		}
		for _, layout := range []string{time.DateTime, time.ANSIC, time.UnixDate, time.RFC1123} {
			if millis, reading := Time(at.Format(layout)); reading != Ambiguous || millis < at.Unix()*1000 {
				t.Fatalf("%q is %d with reading %d", at.Format(layout), millis, reading)
			}
		}
	}
}

func FuzzTexts(f *testing.F) {
	r := rand.New(rand.NewPCG(3, 4))
	texts := append([]string{}, durations[300_000]...)
	for _, c := range times {
		texts = append(texts, c.texts...)
	}
	for range 1000 {
		a, b := texts[r.IntN(len(texts))], texts[r.IntN(len(texts))]
		f.Add(a[:r.IntN(len(a)+1)] + b[r.IntN(len(b)+1):])
	}
	f.Fuzz(func(t *testing.T, text string) {
		if millis, _ := Duration(text); millis < 0 && !strings.Contains(text, "-") {
			t.Errorf("the duration %q has wrapped around", text)
		}
		millis, reading := Time(text)
		if quoted, again := Time(`"` + text + `"`); len(text)+2 <= BytesMax && (quoted != millis || again != reading) {
			t.Errorf("quotes change %q from %d to %d", text, millis, quoted)
		}
	})
}
