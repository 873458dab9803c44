package usage

import (
	"math"
	"strconv"
	"testing"
	"time"
)

var throttleStart = time.Unix(1_700_000_000, 0)

func totalsOf(table *Table[Delays]) map[string]time.Duration {
	totals := map[string]time.Duration{}
	for name, e := range table.All() {
		totals[name] = e.Counts.Total()
	}
	return totals
}

func TestOverlappingDelaysCountOnceAndTopicsShareThem(t *testing.T) {
	l := &NewTraffic(10).Throttles
	throttle := Throttle{Principal: "User:ann", ClientID: "c", Quota: Quota{Setting: "producer_byte_rate", User: "ann"},
		Delay: 6 * time.Second, Topics: map[string]int64{"a": 300, "b": 100}}
	for _, after := range []time.Duration{0, 0, 2 * time.Second} {
		l.Add(throttle, throttleStart.Add(after))
	}
	for name, total := range totalsOf(l.Quotas) {
		setting, user, client := ThrottleLabels(name)
		if total != 8*time.Second || setting != "producer_byte_rate" || user != "ann" || client != "" {
			t.Errorf("%q has %v", name, total)
		}
	}
	if got := totalsOf(l.Topics); got["a"] != 6*time.Second || got["b"] != 2*time.Second {
		t.Errorf("the topics have %v", got)
	}
	l.ForgetBefore(throttleStart.Add(time.Minute))
	if got := totalsOf(l.Quotas); len(got) > 0 {
		t.Errorf("idle quotas are kept: %v", got)
	}
}

func TestAShareFollowsTheLastMinutes(t *testing.T) {
	l, now := &NewTraffic(10).Throttles, throttleStart
	for _, c := range []struct {
		seconds int
		delay   time.Duration
		want    float64
	}{{1, 100 * time.Millisecond, 0.01}, {3600, 100 * time.Millisecond, 0.1}, {400, time.Second, 1}, {40, 0, 0}} {
		for range c.seconds {
			if c.delay > 0 {
				l.Add(Throttle{Delay: c.delay}, now)
			}
			now = now.Add(time.Second)
		}
		if got := l.Since(throttleStart)[0].Share(now); math.Abs(got-c.want) > 0.03 {
			t.Errorf("%+v: the share is %.3f", c, got)
		}
	}
}

func TestAFloodOfClientIDsIsBoundedAndHidesNoUser(t *testing.T) {
	const flood = 5000
	l := &NewTraffic(10).Throttles
	for i := range flood {
		name := "\xff" + strconv.Itoa(i)
		l.Add(Throttle{Principal: "User:flood", ClientID: name, Quota: Quota{Setting: "s", ClientID: "*"},
			Delay: time.Second, Topics: map[string]int64{name: 1}}, throttleStart)
	}
	l.Add(Throttle{Principal: "User:ann", Quota: Quota{Setting: "s", User: "ann"}, Delay: time.Minute}, throttleStart)
	byUser := map[string]time.Duration{}
	for name, total := range totalsOf(l.Quotas) {
		_, user, _ := ThrottleLabels(name)
		byUser[user] += total
	}
	if byUser["flood"] != flood*time.Second || byUser["ann"] != time.Minute {
		t.Errorf("the users have %v", byUser)
	}
	listed := l.Since(throttleStart)
	if len(l.Quotas.All()) > 10 || len(l.Topics.All()) > 11 || len(listed) != throttledMax || listed[0].User != "ann" {
		t.Errorf("%d quotas, %d topics and %d clients", len(l.Quotas.All()), len(l.Topics.All()), len(listed))
	}
}
