//go:build integration

package main

import (
	"math"
	"math/rand/v2"
	"strconv"
)

// The proportions are those of Nexmark's usual generator. Each round of 50 events has a person, 3
// auctions and 46 bids.
const (
	auctionsPerRound = 3
	bidsPerRound     = 46
	// roundMillis makes 10,000 events a second of event time.
	roundMillis = 5
	// firstTime is the start of 2025, in milliseconds.
	firstTime = 1_735_689_600_000
	firstID   = 1000

	openAuctions  = 100
	activePersons = 1000
	// hotSpan is the number of auctions or persons of which one is hot.
	hotSpan = 100
	// idLead is how far an event can refer to persons and auctions that are still to come.
	idLead = 10
)

type person struct {
	ID, Time                        int64
	Name, Email, City, State, Extra string
}

type auction struct {
	ID, Seller, Category, Reserve, Time int64
	Item, Extra                         string
}

type bid struct {
	Auction, Bidder, Price, Time int64
	Extra                        string
}

// generator makes events, which depend only on the seed and on their numbers. Persons have about
// 200 bytes, auctions 500 and bids 100.
type generator struct {
	seed   uint64
	source rand.PCG
	random *rand.Rand
	// letters is the text that all fillers are cut from.
	letters string
}

func newGenerator(seed uint64) *generator {
	g := &generator{seed: seed}
	g.random = rand.New(&g.source)
	g.source.Seed(seed, 0)
	letters := make([]byte, 4<<20)
	for i := range letters {
		letters[i] = 'a' + byte(g.random.IntN(26))
	}
	g.letters = string(letters)
	return g
}

// begin seeds the n-th event of a kind.
func (g *generator) begin(kind byte, n int64) {
	g.source.Seed(g.seed<<8|uint64(kind), uint64(scatter(n)))
}

// scatter maps different numbers to different ones that have no order.
func scatter(n int64) int64 { return int64(uint64(n) * 0x9e3779b97f4a7c15) }

// text returns about size letters.
func (g *generator) text(size int) string {
	size += g.random.IntN(size/5*2+1) - size/5
	return g.letters[g.random.IntN(len(g.letters)-size):][:size]
}

func (g *generator) price() int64 { return int64(100 * math.Pow(10, 6*g.random.Float64())) }

// recent returns the ID of one of the last count persons or auctions. All but one in hotRatio are
// the hot one.
func (g *generator) recent(last, count, hotRatio int64) int64 {
	if g.random.Int64N(hotRatio) > 0 {
		return firstID + last/hotSpan*hotSpan
	}
	first := max(last-count, 0)
	return firstID + first + g.random.Int64N(last-first+1+idLead)
}

var (
	cities = []string{"Phoenix", "Los Angeles", "San Francisco", "Boise", "Portland", "Bend", "Redmond", "Seattle", "Kent", "Cheyenne"}
	states = []string{"AZ", "CA", "ID", "OR", "WA", "WY"}
)

func (g *generator) person(n int64) person {
	g.begin('p', n)
	return person{ID: firstID + n, Time: firstTime + n*roundMillis, Name: g.text(12), Email: strconv.FormatInt(n, 36) + "@example.com",
		City: cities[g.random.IntN(len(cities))], State: states[g.random.IntN(len(states))], Extra: g.text(135)}
}

func (g *generator) auction(n int64) auction {
	g.begin('a', n)
	round := n / auctionsPerRound
	return auction{ID: firstID + n, Seller: g.recent(round, activePersons, 4), Category: 10 + g.random.Int64N(5), Reserve: g.price(),
		Time: firstTime + round*roundMillis, Item: g.text(20), Extra: g.text(435)}
}

func (g *generator) bid(n int64) bid {
	g.begin('b', n)
	round := n / bidsPerRound
	return bid{Auction: g.recent((round+1)*auctionsPerRound-1, openAuctions, 2), Bidder: g.recent(round, activePersons, 4),
		Price: g.price(), Time: firstTime + n*roundMillis/bidsPerRound, Extra: g.text(66)}
}

// largeRowBytes is the average size of a row of the large state, with its key.
const largeRowBytes = 1024

// largeBid returns the n-th bid for the large state. Four in five add a row, and the fifth replaces
// any earlier one.
func (g *generator) largeBid(n int64) bid {
	g.begin('l', n)
	row := n - n/5
	if n%5 == 4 {
		row = g.random.Int64N(row)
	}
	return g.rowBid(row, firstTime+1+n/10)
}

// rowBid returns a bid for a row of the large state.
func (g *generator) rowBid(row, at int64) bid {
	return bid{Auction: row, Bidder: scatter(row), Price: g.price(), Time: at, Extra: g.text(largeRowBytes - 50)}
}
