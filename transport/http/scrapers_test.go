package http

import (
	"math"
	"strconv"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message/usage"
)

func TestEachScraperGetsANewCounterAsZeroOnce(t *testing.T) {
	ledger := usage.NewTraffic(1)
	u := NewUsage(ledger, func() []TopicSize { return nil }, image.Empty().NameOf)
	expect := func(host string, want float64) {
		t.Helper()
		families, _ := u.GatherFor(Scraper{Host: host})
		var sum float64
		for _, f := range families {
			for _, m := range f.Metric {
				sum += m.GetCounter().GetValue()
			}
		}
		if sum != want {
			t.Errorf("%s gets a sum of %v, want %v", host, sum, want)
		}
	}
	expect("a", 0)
	expect("b", 0)
	ledger.Topics.Of("orders").Add(usage.In, 1000, 0)
	ledger.OfUser("User:ann").Add(usage.Out, 100, 0)
	ledger.Throttles.Add(usage.Throttle{Delay: time.Second, Topics: map[string]int64{"orders": 1}}, time.Now())
	expect("a", 0)
	expect("a", 1102)
	expect("new", 1102)
	ledger.OfUser("User:beyond-the-limit").Add(usage.In, 10, 0)
	expect("a", 1102)
	expect("a", 1112)
	expect("b", 0)
	expect("b", 1112)
}

func TestOnlyRecentScrapersGetZeros(t *testing.T) {
	began := time.Unix(1_700_000_000, 0)
	s := scrapers{began: began, last: map[Scraper]scrape{}}
	for i, c := range []struct {
		host  string
		after time.Duration
		want  int64
	}{
		{"a", time.Minute, 0}, // it has scraped the node before its restart
		{"a", 2 * time.Minute, 1},
		{"b", 3 * time.Minute, math.MaxInt64}, // it can be a with a new address
		{"a", time.Hour, math.MaxInt64},
	} {
		got := s.record(Scraper{Host: c.host, IsPrometheus: true}, scrape{began.Add(c.after), int64(i + 1)})
		if got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
	for i := range 2 * scrapersMax {
		s.record(Scraper{Agent: strconv.Itoa(i)}, scrape{at: began.Add(time.Hour)})
	}
	if len(s.last) != scrapersMax {
		t.Errorf("%d scrapers are kept", len(s.last))
	}
}
