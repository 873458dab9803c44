//go:build integration

package main

import (
	"cmp"
	"time"

	"github.com/troupe-broker/troupe/sdk/streams"
)

// query is a topology that Nexmark.java has too. Coalesce stands for Java's record cache, where
// keys repeat.
type query struct {
	name, what string
	inputs     []string
	// table is true if the final results are the last record of each key, and not all records.
	table bool
	build func(t *streams.Topology, output string)
}

var queries = []query{
	{"q1", "each bid with its price in another currency", []string{bidsTopic}, false, convertPrices},
	{"q2", "the prices of some auctions", []string{bidsTopic}, false, selectAuctions},
	{"q3", "auctions with sellers in three states: a foreign-key join", []string{personsTopic, auctionsTopic}, true, localItems},
	{"q5", "the auction with the most bids in each hopping window", []string{bidsTopic}, true, hotItems},
	{"q7", "the highest bid of each tumbling window", []string{bidsTopic}, true, highestBids},
	{"q8", "auctions of new persons: a join of two streams", []string{personsTopic, sellersTopic}, false, newSellers},
	{"q11", "the number of bids in each session of a bidder", []string{biddersTopic}, false, visits},
	{"q18", "the last bid of each bidder in each auction, after a repartition", []string{bidsTopic}, true, lastBids},
	{largeRow, "last bids of 1 KiB, with ten times as much state as memory", []string{largeTopic}, true, lastLargeBids},
}

const (
	window = 10 * time.Second
	hop    = 2 * time.Second
	grace  = time.Second
)

func bids(t *streams.Topology) streams.Stream[int64, bid] {
	return streams.From(t, bidsTopic, numberCodec, bidCodec)
}

func priceOf[K any](_ K, b bid) int64 { return b.Price }

func sellerOf(_ int64, p person) offer { return offer{Name: p.Name, City: p.City, State: p.State} }

// higher, later and hotter break ties, so that no result depends on the order of partitions.
func higher(a, b bid) bid {
	if cmp.Or(b.Price-a.Price, b.Time-a.Time, b.Auction-a.Auction, b.Bidder-a.Bidder) > 0 {
		return b
	}
	return a
}

func later(a, b bid) bid {
	if b.Time >= a.Time {
		return b
	}
	return a
}

// hotter compares two auctions with their counts.
func hotter(a, b pair) pair {
	if b.Second > a.Second || b.Second == a.Second && b.First < a.First {
		return b
	}
	return a
}

func convertPrices(t *streams.Topology, output string) {
	streams.MapValues(bids(t), func(_ int64, b bid) bid {
		b.Price = b.Price * 908 / 1000
		return b
	}, bidCodec).To(output)
}

func selectAuctions(t *streams.Topology, output string) {
	chosen := bids(t).Filter(func(_ int64, b bid) bool { return b.Auction%123 == 0 })
	streams.MapValues(chosen, priceOf, numberCodec).To(output)
}

func localItems(t *streams.Topology, output string) {
	local := streams.From(t, personsTopic, numberCodec, personCodec).
		Filter(func(_ int64, p person) bool { return p.State == "OR" || p.State == "ID" || p.State == "CA" })
	sellers := streams.MapValues(local, sellerOf, offerCodec).Table("sellers")
	chosen := streams.From(t, auctionsTopic, numberCodec, auctionCodec).Filter(func(_ int64, a auction) bool { return a.Category == 10 })
	auctions := streams.MapValues(chosen, func(_ int64, a auction) pair { return pair{a.ID, a.Seller} }, pairCodec).Table("auctions")
	streams.JoinForeignKey(auctions, sellers, "offers", func(_ int64, a pair) (int64, bool) { return a.Second, true },
		func(_ int64, a pair, seller offer) offer {
			seller.Auction = a.First
			return seller
		}, offerCodec).Stream().To(output)
}

func hotItems(t *streams.Topology, output string) {
	counts := streams.Count(streams.Hopping(streams.GroupByKey(bids(t)), window, hop, grace, streams.OnClose()), "counts")
	byWindow := streams.Map(counts.Stream(), func(w streams.Windowed[int64], count int64) (int64, pair) {
		return w.Start.UnixMilli(), pair{w.Key, count}
	}, numberCodec, pairCodec).Repartition("by-window")
	streams.Reduce(streams.GroupByKey(byWindow), "hottest", hotter).Coalesce().Stream().To(output)
}

func highestBids(t *streams.Topology, output string) {
	ofAuctions := streams.Reduce(streams.Tumbling(streams.GroupByKey(bids(t)), window, grace, streams.OnClose()), "of-auctions", higher)
	byWindow := streams.GroupBy(ofAuctions.Stream(), "by-window", func(w streams.Windowed[int64], _ bid) int64 {
		return w.Start.UnixMilli()
	}, numberCodec)
	streams.Reduce(byWindow, "highest", higher).Coalesce().Stream().To(output)
}

func newSellers(t *streams.Topology, output string) {
	sellers := streams.MapValues(streams.From(t, personsTopic, numberCodec, personCodec), sellerOf, offerCodec)
	auctions := streams.MapValues(streams.From(t, sellersTopic, numberCodec, auctionCodec), func(_ int64, a auction) int64 {
		return a.ID
	}, numberCodec)
	streams.JoinStreams(sellers, auctions, "offers", streams.JoinWindow{Before: window, After: window, Grace: grace},
		func(_ int64, seller offer, auction int64) offer {
			seller.Auction = auction
			return seller
		}, offerCodec).To(output)
}

func visits(t *streams.Topology, output string) {
	byBidder := streams.GroupByKey(streams.From(t, biddersTopic, numberCodec, bidCodec))
	counts := streams.Count(streams.Sessions(byBidder, window, grace, streams.OnClose()), "counts")
	streams.Map(counts.Stream(), func(w streams.Windowed[int64], count int64) (int64, visit) {
		return w.Key, visit{w.Start.UnixMilli(), w.End.UnixMilli(), count}
	}, numberCodec, visitCodec).To(output)
}

func lastBids(t *streams.Topology, output string) {
	byBoth := streams.GroupBy(bids(t), "by-both", func(_ int64, b bid) pair { return pair{b.Bidder, b.Auction} }, pairCodec)
	streams.Reduce(byBoth, "last", later).Coalesce().Stream().To(output)
}

func lastLargeBids(t *streams.Topology, output string) {
	last := streams.Reduce(streams.GroupByKey(streams.From(t, largeTopic, pairCodec, bidCodec)), "last", later)
	streams.MapValues(last.Stream(), priceOf, numberCodec).To(output)
}
