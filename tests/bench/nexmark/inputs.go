//go:build integration

package main

import (
	"iter"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
)

// The topics of events. A window or a join on time reads a topic that has its key already. After a
// repartition, the speed of the tasks would decide which records are late, and the results of two
// runs would differ.
const (
	personsTopic  = "persons"
	auctionsTopic = "auctions"
	sellersTopic  = "auctions-by-seller"
	bidsTopic     = "bids"
	biddersTopic  = "bids-by-bidder"
	largeTopic    = "large-bids"
)

// records returns the records of a topic for a query that reads a number of events.
func (g *generator) records(topic string, events int64) iter.Seq[*kgo.Record] {
	switch topic {
	case personsTopic:
		events /= 1 + auctionsPerRound
	case auctionsTopic, sellersTopic:
		events -= events / (1 + auctionsPerRound)
	}
	return func(yield func(*kgo.Record) bool) {
		for n := range events {
			if !yield(g.record(topic, n)) {
				return
			}
		}
	}
}

func (g *generator) record(topic string, n int64) *kgo.Record {
	switch topic {
	case personsTopic:
		p := g.person(n)
		return newRecord(topic, encoded(numberCodec, p.ID), encoded(personCodec, p), p.Time)
	case auctionsTopic:
		a := g.auction(n)
		return newRecord(topic, encoded(numberCodec, a.ID), encoded(auctionCodec, a), a.Time)
	case sellersTopic:
		a := g.auction(n)
		return newRecord(topic, encoded(numberCodec, a.Seller), encoded(auctionCodec, a), a.Time)
	case bidsTopic:
		b := g.bid(n)
		return newRecord(topic, encoded(numberCodec, b.Auction), encoded(bidCodec, b), b.Time)
	case biddersTopic:
		b := g.bid(n)
		return newRecord(topic, encoded(numberCodec, b.Bidder), encoded(bidCodec, b), b.Time)
	}
	return largeRecord(g.largeBid(n))
}

func largeRecord(b bid) *kgo.Record {
	return newRecord(largeTopic, encoded(pairCodec, pair{b.Bidder, b.Auction}), encoded(bidCodec, b), b.Time)
}

func newRecord(topic string, key, value []byte, at int64) *kgo.Record {
	return &kgo.Record{Topic: topic, Key: key, Value: value, Timestamp: time.UnixMilli(at)}
}

// encoded is for the codecs of this command, whose Encode never fails.
func encoded[T any](codec sdk.Codec[T], value T) []byte {
	b, _ := codec.Encode(value)
	return b
}
