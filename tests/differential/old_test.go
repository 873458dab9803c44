//go:build integration

package differential

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"slices"

	"github.com/pierrec/lz4/v4"
)

// oldKind is one way to write a message set of format 0 or 1, for Produce 0 to 2.
type oldKind struct {
	name  string
	inner func(r *rand.Rand, set []byte) []byte // changes the messages before they are compressed
	outer func(r *rand.Rand, set []byte) []byte // changes the finished set
	codes []int16
}

// oldKinds are the message sets that an old client may send. The usual one is there twice, so that
// it is sent more often.
var oldKinds = []oldKind{
	{name: "usual"},
	{name: "usual"},
	{name: "offsets of a log", inner: func(r *rand.Rand, set []byte) []byte {
		for at, n := 0, r.Uint64()>>20; at < len(set); n++ {
			binary.BigEndian.PutUint64(set[at:], n)
			at += 12 + int(binary.BigEndian.Uint32(set[at+8:]))
		}
		return set
	}},

	{name: "nothing", codes: []int16{invalidRecord, ok}, outer: func(*rand.Rand, []byte) []byte { return []byte{} }},
	{name: "a flipped bit", codes: []int16{corruptMessage}, outer: func(r *rand.Rand, set []byte) []byte {
		set[16+r.IntN(int(binary.BigEndian.Uint32(set[8:]))-4)] ^= 1 << r.IntN(8)
		return set
	}},
	// Kafka drops the incomplete message and acknowledges the others, so the client loses a
	// message. Troupe refuses the set.
	{name: "half a message at the end", codes: []int16{corruptMessage, ok}, outer: func(_ *rand.Rand, set []byte) []byte { return append(set, set[:20]...) }},
	{name: "a changed message, compressed or not", codes: []int16{corruptMessage}, inner: func(r *rand.Rand, set []byte) []byte {
		set[12] ^= 1 << r.IntN(8)
		return set
	}},
	{name: "random letters as compressed data", codes: []int16{corruptMessage, unknownServerError}, outer: func(r *rand.Rand, _ []byte) []byte {
		return message(0, 1+int8(r.IntN(3)), 0, 0, nil, printable(r, 50))
	}},
	{name: "zstd", codes: []int16{invalidRecord}, outer: func(r *rand.Rand, set []byte) []byte {
		return message(1, 4, 0, now, nil, compress(r, 4, set))
	}},
	{name: "compressed twice", codes: []int16{invalidRecord}, outer: func(r *rand.Rand, set []byte) []byte {
		return message(1, 1, 0, now, nil, compress(r, 1, message(1, 1, 0, now, nil, compress(r, 1, set))))
	}},
}

// set encodes records as a message set. kept are the records as the broker must store them.
func (k *oldKind) set(r *rand.Rand, format, codec int8, records []stored) (set []byte, kept []stored) {
	kept = slices.Clone(records)
	newest := int64(-1)
	for i := range kept {
		s := &kept[i]
		s.headers = nil
		if format == 0 {
			s.time = -1
		}
		newest = max(newest, s.time)
		set = append(set, message(format, 0, int64(i), s.time, s.key, s.value)...)
	}
	if k.inner != nil {
		set = k.inner(r, set)
	}
	if codec != 0 {
		value := compress(r, codec, set)
		if codec == 3 && format == 0 {
			value = oldLz4(set)
		}
		set = message(format, codec, int64(len(kept)-1), newest, nil, value)
	}
	if k.outer != nil {
		set = k.outer(r, set)
	}
	return set, kept
}

// oldLz4 returns an LZ4 frame as clients before Kafka 0.10 write it. They include the magic number
// in the checksum of the frame's header (KAFKA-3160).
func oldLz4(plain []byte) []byte {
	var out bytes.Buffer
	z := lz4.NewWriter(&out)
	check(z.Apply(lz4.BlockSizeOption(lz4.Block64Kb), lz4.ChecksumOption(false)))
	must(z.Write(plain))
	check(z.Close())
	frame := out.Bytes()
	frame[6] = 0x1a // checksum of 04 22 4d 18 60 40
	return frame
}
