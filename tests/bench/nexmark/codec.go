//go:build integration

package main

import (
	"encoding/binary"
	"io"

	"github.com/troupe-broker/troupe/sdk"
)

// Both sides use one format. A number has 8 bytes, big-endian. A text is its length in 2 bytes and
// its UTF-8.

// pack encodes numbers, followed by texts.
func pack(numbers []int64, texts ...string) ([]byte, error) {
	size := 8 * len(numbers)
	for _, t := range texts {
		size += 2 + len(t)
	}
	b := make([]byte, 0, size)
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint64(b, uint64(n))
	}
	for _, t := range texts {
		b = append(binary.BigEndian.AppendUint16(b, uint16(len(t))), t...)
	}
	return b, nil
}

// fields decodes the result of pack.
type fields struct {
	rest []byte
	err  error
}

func (f *fields) number() int64 {
	if len(f.rest) < 8 {
		f.err = io.ErrUnexpectedEOF
		return 0
	}
	n := binary.BigEndian.Uint64(f.rest)
	f.rest = f.rest[8:]
	return int64(n)
}

func (f *fields) text() string {
	if len(f.rest) < 2 || len(f.rest)-2 < int(binary.BigEndian.Uint16(f.rest)) {
		f.err = io.ErrUnexpectedEOF
		return ""
	}
	t := string(f.rest[2:][:binary.BigEndian.Uint16(f.rest)])
	f.rest = f.rest[2+len(t):]
	return t
}

// pair is a key or a result with two numbers.
type pair struct{ First, Second int64 }

// offer is the result of the joins: an auction with its seller.
type offer struct {
	Auction           int64
	Name, City, State string
}

// visit is a bidder's session.
type visit struct{ Start, End, Bids int64 }

var numberCodec = sdk.Codec[int64]{
	Encode: func(n int64) ([]byte, error) { return pack([]int64{n}) },
	Decode: func(b []byte) (int64, error) {
		f := fields{rest: b}
		n := f.number()
		return n, f.err
	},
}

var pairCodec = sdk.Codec[pair]{
	Encode: func(p pair) ([]byte, error) { return pack([]int64{p.First, p.Second}) },
	Decode: func(b []byte) (pair, error) {
		f := fields{rest: b}
		p := pair{f.number(), f.number()}
		return p, f.err
	},
}

var personCodec = sdk.Codec[person]{
	Encode: func(p person) ([]byte, error) {
		return pack([]int64{p.ID, p.Time}, p.Name, p.Email, p.City, p.State, p.Extra)
	},
	Decode: func(b []byte) (person, error) {
		f := fields{rest: b}
		p := person{f.number(), f.number(), f.text(), f.text(), f.text(), f.text(), f.text()}
		return p, f.err
	},
}

var auctionCodec = sdk.Codec[auction]{
	Encode: func(a auction) ([]byte, error) {
		return pack([]int64{a.ID, a.Seller, a.Category, a.Reserve, a.Time}, a.Item, a.Extra)
	},
	Decode: func(b []byte) (auction, error) {
		f := fields{rest: b}
		a := auction{f.number(), f.number(), f.number(), f.number(), f.number(), f.text(), f.text()}
		return a, f.err
	},
}

var bidCodec = sdk.Codec[bid]{
	Encode: func(b bid) ([]byte, error) { return pack([]int64{b.Auction, b.Bidder, b.Price, b.Time}, b.Extra) },
	Decode: func(encoded []byte) (bid, error) {
		f := fields{rest: encoded}
		b := bid{f.number(), f.number(), f.number(), f.number(), f.text()}
		return b, f.err
	},
}

var offerCodec = sdk.Codec[offer]{
	Encode: func(o offer) ([]byte, error) { return pack([]int64{o.Auction}, o.Name, o.City, o.State) },
	Decode: func(b []byte) (offer, error) {
		f := fields{rest: b}
		o := offer{f.number(), f.text(), f.text(), f.text()}
		return o, f.err
	},
}

var visitCodec = sdk.Codec[visit]{
	Encode: func(v visit) ([]byte, error) { return pack([]int64{v.Start, v.End, v.Bids}) },
	Decode: func(b []byte) (visit, error) {
		f := fields{rest: b}
		v := visit{f.number(), f.number(), f.number()}
		return v, f.err
	},
}
