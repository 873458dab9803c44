package when

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"testing"
	"time"
)

func TestAllReadersShareTheGrammar(t *testing.T) {
	for want, texts := range map[int64][]string{
		604_800_000: {"7d", "1w", "1 Week", "P7D", "168h", "7 days, 0:00:00"},
		5_400_000:   {" 1.5 Hours", "1h 30min", "1\u00a0h\t30m", "+90MIN", "PT1H30M", "pt90m", "1:30:00", "1.h.5h"},
		10_000:      {"010s", "10 sec", "10000MS", "10000000µs", "9s 1000000000 ns"},
		-1: {"", "-", "d", ".s", "1M", "6 M", "P1M", "PT", "1,5h", "1 month", "1e3s", "1.2.3s", "1h-5m", "-+1s",
			"1h30", "1 5m", "5:00"},
	} {
		for _, text := range texts {
			header, isHeader := Duration(text)
			setting, isSetting := ParseMillis(text)
			var flag time.Duration
			err := Flag(&flag, 0).Set(text)
			ok, differs := want >= 0, header != want || setting != want || flag.Milliseconds() != want
			if isHeader != ok || isSetting != ok || (err == nil) != ok || (ok && differs) {
				t.Errorf("%q is the header %d, the setting %d and the flag %v, want %d ms",
					text, header, setting, flag, want)
			}
		}
	}
}

func TestEachReaderKeepsItsRules(t *testing.T) {
	show := func(n any, ok bool) any {
		if !ok {
			return "refused"
		}
		return n
	}
	// The columns are Duration, PrintedDuration, ParseMillis and ParseDuration.
	for text, want := range map[string]string{
		"7":                     "[7 7 refused refused]",
		"0":                     "[0 0 refused 0s]",
		"1.5ms":                 "[2 2 1 1.5ms]",
		"-1ms":                  "[-1 -1 refused -1ms]",
		`"PT1S"`:                "[1000 1000 refused refused]",
		"1 s":                   "[1000 refused 1000 1s]",
		"-1d":                   "[-86400000 refused refused -24h0m0s]",
		"200000d":               "[17280000000000 refused 17280000000000 refused]",
		"99999999999999999999d": "[9223372036854775807 refused refused refused]",
	} {
		d, err := ParseDuration(text)
		got := []any{show(Duration(text)), show(PrintedDuration(text)), show(ParseMillis(text)), show(d, err == nil)}
		if fmt.Sprint(got) != want {
			t.Errorf("%s is %v, want %s", text, got, want)
		}
	}
}

// TestGrammarAgreesWithGo calls nanos itself, since ParseDuration asks Go first.
func TestGrammarAgreesWithGo(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	pick := func(texts ...string) string { return texts[r.IntN(len(texts))] }
	for range 5000 {
		d := time.Duration(r.Uint64()) >> r.IntN(64)
		if n := nanos(d.String()); n == nil || n.Cmp(big.NewRat(int64(d), 1)) != 0 {
			t.Fatalf("%v is %v ns", d, n)
		}
		text, parts := pick("", "", "+", "-"), 1+r.Int64N(4)
		for range parts {
			text += pick("", "0", fmt.Sprint(r.IntN(1e5))) + pick("", ".", fmt.Sprint(".", r.Int64()>>r.IntN(64))) +
				pick("ns", "us", "\u00b5s", "\u03bcs", "ms", "s", "m", "h")
		}
		want, err := time.ParseDuration(text)
		n := nanos(text)
		if (n == nil) != (err != nil) {
			t.Fatalf("%q is %v ns, and Go's error is %v", text, n, err)
		}
		// Go rounds each part to a nanosecond.
		if n != nil && (time.Duration(rounded(n))-want).Abs() > time.Duration(parts) {
			t.Fatalf("%q is %v ns, want %d", text, n, want)
		}
	}
}
