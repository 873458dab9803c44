//go:build integration

package chaos

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

func resultsOf(lines string) results {
	r := results{}
	for line := range strings.FieldsSeq(lines) {
		r[line]++
	}
	return r
}

func TestCompare(t *testing.T) {
	for _, c := range []struct {
		want, got   string
		atLeastOnce bool
		summary     string
	}{
		{"1|a 2|b", "2|b 1|a", false, ""},
		{"1|a 2|b 10|c", "1|a 1|a 1|a", false, "LOST 2: 2|b, 10|c; DOUBLED 2: 1|a, 1|a"},
		{"1|a 2|b", "1|a 1|a 2|b", true, ""},
		{"x x", "x", true, "LOST 1: x"},
		{"a|9 b|9", "a|10 b|9", true, "CHANGED 1: a|10 instead of a|9"},
		{"100", "101", false, "CHANGED 1: 101 instead of 100"},
		{"a|1 a|2", "a|1 a|3", false, "LOST 1: a|2; UNEXPECTED 1: a|3"},
		{"a|1", "a|1 b|1", true, "UNEXPECTED 1: b|1"},
	} {
		summary := ""
		if d := compare(resultsOf(c.want), resultsOf(c.got), c.atLeastOnce); !d.isEmpty() {
			summary = strings.Join(newVerdict("", &d).summary(), "; ")
		}
		if summary != c.summary {
			t.Errorf("%q and %q: %q", c.want, c.got, summary)
		}
	}
}

// TestDifferenceRestoresTheResults applies the difference of random results to the expected ones.
func TestDifferenceRestoresTheResults(t *testing.T) {
	chance := rand.New(rand.NewPCG(1, 2))
	draw := func() results {
		r := results{}
		for range chance.IntN(8) {
			r[fmt.Sprint(chance.IntN(4), "|", chance.IntN(3))]++
		}
		return r
	}
	for range 5000 {
		want, got := draw(), draw()
		d := compare(want, got, false)
		for _, c := range d.changed {
			d.lost = append(d.lost, c.want)
			d.unexpected = append(d.unexpected, c.got)
		}
		for _, result := range slices.Concat(d.doubled, d.unexpected) {
			want[result]++
		}
		for _, result := range d.lost {
			want[result]--
			if want[result] == 0 {
				delete(want, result)
			}
		}
		if !reflect.DeepEqual(want, got) {
			t.Fatal(want, got, d)
		}
	}
}

func TestRunsWithoutFaultsMayRepeat(t *testing.T) {
	expected, d := agree(resultsOf("a a b"), resultsOf("a b b"), true)
	if !d.isEmpty() || !reflect.DeepEqual(expected, resultsOf("a b")) {
		t.Error(expected, d)
	}
	if _, d := agree(resultsOf("a b"), resultsOf("a"), true); d.isEmpty() {
		t.Error("a missing result is accepted")
	}
}

func TestParseFaults(t *testing.T) {
	for value, want := range map[string]string{
		"stop, pause":              "[stop pause]",
		"stop@a/1:2,b.c/0:9,pause": "[stop@a/1:2,b.c/0:9 pause]",
		"kill":                     `no fault "kill"`,
		"a/1:2":                    "no fault",
		"":                         "no fault",
		"stop,stop":                "twice",
		"stop@a:1":                 "TOPIC/PARTITION:OFFSET",
		"stop@a/1:-1":              "TOPIC/PARTITION:OFFSET",
	} {
		faults, err := parseFaults([]string{value})
		if got := fmt.Sprint(faults, err); !strings.Contains(got, want) {
			t.Errorf("%q: %s", value, got)
		}
	}
}

// TestTriggerRepeatsAShot checks that a printed record names the same commit of a timer, although
// that covers a few records more or less.
func TestTriggerRepeatsAShot(t *testing.T) {
	p := partition{"a", 1}
	chooser := newTrigger(fault{kind: killAfterCommit})
	if _, fires := chooser.fire([]extent{{p, 0, 140}}, 0.14); !fires {
		t.Fatal("the first commit is no trigger")
	}
	if _, fires := chooser.fire([]extent{{p, 140, 150}}, 0.15); fires {
		t.Error("the second shot is too early")
	}
	at, _ := chooser.fire([]extent{{p, 150, 290}}, 0.29)
	for _, shift := range []int64{-20, 0, 20} {
		repeater := newTrigger(fault{killAfterCommit, []position{at}})
		var fired []bool
		for _, e := range []extent{{p, 0, 150 + shift}, {partition{"a", 0}, 0, 999}, {p, 150 + shift, 290 + shift},
			{p, 290 + shift, 400}} {
			_, fires := repeater.fire([]extent{e}, 1)
			fired = append(fired, fires)
		}
		if !slices.Equal(fired, []bool{false, false, true, false}) {
			t.Errorf("shifted by %d, it fires at %v", shift, fired)
		}
	}
}

func TestEnding(t *testing.T) {
	// done is a service that has committed everything after five seconds.
	done := func(second int) sample {
		return sample{commits: int64(min(second, 5)), isCommitted: second >= 5, hasChanged: second == 5, achieved: 1}
	}
	for name, c := range map[string]struct {
		usual  pace
		change func(second int, s *sample)
		want   state
		at     int
	}{
		"expected results end soon": {change: func(_ int, s *sample) { s.isExpected = true }, want: finished, at: 6},
		"others wait":               {want: finished, at: 15},
		"none wait longer":          {change: func(_ int, s *sample) { s.isEmpty = true }, want: finished, at: 35},
		"a slow flush is awaited":   {usual: pace{flushGap: 20 * time.Second}, want: finished, at: 45},
		"a late flush is no loss": {want: finished, at: 14, change: func(second int, s *sample) {
			s.hasChanged = second == 13
			s.isExpected = second >= 13
		}},
		"a fault is awaited": {want: finished, at: 109, change: func(second int, s *sample) {
			s.isHeld = second < 100
		}},
		"a transaction is awaited": {want: finished, at: 89, change: func(second int, s *sample) {
			if second < 80 {
				s.transactionTimeout = time.Minute
			}
		}},
		"an instance that rejoins is awaited": {want: finished, at: 10, change: func(second int, s *sample) {
			s.isExpected = true
			s.isReady = second > 9
		}},
		"a slow restart is no loss": {want: finished, at: 40, change: func(second int, s *sample) {
			s.isReady = second > 30
		}},
		"a retry topic is no loss": {want: finished, at: 40, change: func(second int, s *sample) {
			s.hasBacklog = second <= 30
		}},
		"a lasting backlog ends": {want: finished, at: 65, change: func(_ int, s *sample) { s.hasBacklog = true }},
		"no progress is stuck":   {want: stuck, at: 65, change: func(_ int, s *sample) { s.isCommitted = false }},
		"a failed last commit is not stuck": {want: finished, at: 65, change: func(_ int, s *sample) {
			s.isCommitted = false
			s.isExpected = true
		}},
		"results are progress": {want: stuck, at: 160, change: func(second int, s *sample) {
			s.isCommitted = false
			s.achieved = min(second, 100)
		}},
		"endless results end": {want: restless, at: 605, change: func(second int, s *sample) {
			s.hasChanged = true
			s.achieved = second
		}},
	} {
		e := &ending{settle: 10 * time.Second, timeout: time.Minute, usual: c.usual}
		got, second := working, 0
		for got == working && second < 1000 {
			second++
			s := done(second)
			s.at = time.Duration(second) * time.Second
			s.hasResults = true
			s.isReady = true
			if c.change != nil {
				c.change(second, &s)
			}
			got = e.observe(s)
		}
		if got != c.want || second != c.at {
			t.Errorf("%s: state %d after %d seconds", name, got, second)
		}
	}
}
