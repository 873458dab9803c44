//go:build integration

package main

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams"
)

const (
	testEvents = 3000
	// stretch slows time down, so that few events fill several windows.
	stretch = 120
)

func stretched(at int64) int64 { return firstTime + (at-firstTime)*stretch }

// TestQueries compares the final results of each query with a direct computation.
func TestQueries(t *testing.T) {
	g := newGenerator(1)
	for _, q := range queries {
		t.Run(q.name, func(t *testing.T) {
			topology := streams.NewTopology()
			q.build(topology, "output")
			d := streams.NewDriver(t, topology, streams.Config{})
			var records []*kgo.Record
			for _, topic := range q.inputs {
				records = slices.AppendSeq(records, g.records(topic, testEvents))
			}
			slices.SortStableFunc(records, func(a, b *kgo.Record) int { return a.Timestamp.Compare(b.Timestamp) })
			for _, r := range records {
				streams.TopicOf(d, r.Topic, sdk.Bytes(), sdk.Bytes()).WriteAt(r.Key, r.Value, time.UnixMilli(stretched(r.Timestamp.UnixMilli())))
			}
			got := newResults(q.table)
			for _, r := range streams.TopicOf(d, "output", sdk.Bytes(), sdk.Bytes()).Read() {
				got.add(r.Key, r.Value)
			}
			want := newResults(false)
			expected[q.name](g, want)
			if got.digest() != want.digest() || want.digest().Count == 0 {
				t.Errorf("the results are %+v, want %+v", got.digest(), want.digest())
			}
		})
	}
}

func first[T any](count int64, event func(int64) T) (all []T) {
	for n := range count {
		all = append(all, event(n))
	}
	return all
}

// closedWindows returns the bids of each closed window by its start.
func closedWindows(g *generator, advance time.Duration) map[int64][]bid {
	all, windows := first(testEvents, g.bid), map[int64][]bid{}
	now, step := stretched(all[len(all)-1].Time), advance.Milliseconds()
	for _, b := range all {
		at := stretched(b.Time)
		for start := at / step * step; start+window.Milliseconds() > at; start -= step {
			if start+(window+grace).Milliseconds() <= now {
				windows[start] = append(windows[start], b)
			}
		}
	}
	return windows
}

// eachOffer calls do for each auction that has a seller.
func eachOffer(g *generator, do func(a auction, p person, value []byte)) {
	for _, a := range first(testEvents/4*3, g.auction) {
		if a.Seller < firstID+testEvents/4 {
			p := g.person(a.Seller - firstID)
			do(a, p, encoded(offerCodec, offer{a.ID, p.Name, p.City, p.State}))
		}
	}
}

func lastOfEach(all []bid) map[pair]bid {
	last := map[pair]bid{}
	for _, b := range all {
		last[pair{b.Bidder, b.Auction}] = b
	}
	return last
}

func number(n int64) []byte { return encoded(numberCodec, n) }

var expected = map[string]func(*generator, *results){
	"q1": func(g *generator, r *results) {
		for _, b := range first(testEvents, g.bid) {
			b.Price = b.Price * 908 / 1000
			r.add(number(b.Auction), encoded(bidCodec, b))
		}
	},
	"q2": func(g *generator, r *results) {
		for _, b := range first(testEvents, g.bid) {
			if b.Auction%123 == 0 {
				r.add(number(b.Auction), number(b.Price))
			}
		}
	},
	"q3": func(g *generator, r *results) {
		eachOffer(g, func(a auction, p person, value []byte) {
			if a.Category == 10 && slices.Contains([]string{"OR", "ID", "CA"}, p.State) {
				r.add(number(a.ID), value)
			}
		})
	},
	"q5": func(g *generator, r *results) {
		for start, all := range closedWindows(g, hop) {
			counts, hottest := map[int64]int64{}, pair{}
			for _, b := range all {
				counts[b.Auction]++
				hottest = hotter(hottest, pair{b.Auction, counts[b.Auction]})
			}
			r.add(number(start), encoded(pairCodec, hottest))
		}
	},
	"q7": func(g *generator, r *results) {
		for start, all := range closedWindows(g, window) {
			r.add(number(start), encoded(bidCodec, slices.MaxFunc(all, func(a, b bid) int { return int(a.Price - b.Price) })))
		}
	},
	"q8": func(g *generator, r *results) {
		eachOffer(g, func(a auction, p person, value []byte) {
			if max(a.Time-p.Time, p.Time-a.Time)*stretch <= window.Milliseconds() {
				r.add(number(p.ID), value)
			}
		})
	},
	"q11": func(g *generator, r *results) {
		sessions, now := map[int64][]visit{}, int64(0)
		for _, b := range first(testEvents, g.bid) {
			now = stretched(b.Time)
			own := sessions[b.Bidder]
			if len(own) == 0 || now-own[len(own)-1].End > window.Milliseconds() {
				own = append(own, visit{Start: now})
			}
			own[len(own)-1].End = now
			own[len(own)-1].Bids++
			sessions[b.Bidder] = own
		}
		for bidder, own := range sessions {
			for _, v := range own {
				if v.End+(window+grace).Milliseconds() <= now {
					r.add(number(bidder), encoded(visitCodec, v))
				}
			}
		}
	},
	"q18": func(g *generator, r *results) {
		for key, b := range lastOfEach(first(testEvents, g.bid)) {
			r.add(encoded(pairCodec, key), encoded(bidCodec, b))
		}
	},
	largeRow: func(g *generator, r *results) {
		for key, b := range lastOfEach(first(testEvents, g.largeBid)) {
			r.add(encoded(pairCodec, key), number(b.Price))
		}
	},
}
