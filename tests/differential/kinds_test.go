//go:build integration

package differential

import (
	"encoding/binary"
	"hash/crc32"
	"math/rand/v2"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Error codes of Kafka's protocol.
const (
	ok                 = 0
	corruptMessage     = 2
	invalidTimestamp   = 32
	unsupportedCodec   = 76
	invalidRecord      = 87
	unknownServerError = -1
)

// kind is one way to write a batch.
type kind struct {
	name string
	// spoil changes a usual batch before it is compressed and its checksum is computed. records are
	// the encoded records.
	spoil func(r *rand.Rand, b *kmsg.RecordBatch, records []byte) []byte
	// damage changes the encoded batch.
	damage func(r *rand.Rand, b []byte) []byte
	// codes are the acceptable error codes. Empty means only ok.
	codes []int16
}

// kinds are the batches that a client may send with Produce 3 and later.
var kinds = []kind{
	{name: "usual"},
	{name: "the largest timestamp is missing", spoil: header(func(b *kmsg.RecordBatch) { b.MaxTimestamp = -1 })},
	{name: "the largest timestamp is the first one", spoil: header(func(b *kmsg.RecordBatch) { b.MaxTimestamp = b.FirstTimestamp })},
	{name: "a leader epoch", damage: func(r *rand.Rand, b []byte) []byte {
		binary.BigEndian.PutUint32(b[12:], r.Uint32()>>1)
		return b
	}},
	// Kafka refuses a base offset in a compressed batch.
	{name: "a base offset", codes: []int16{ok, invalidRecord}, damage: func(r *rand.Rand, b []byte) []byte {
		binary.BigEndian.PutUint64(b, r.Uint64()>>1)
		return b
	}},

	{name: "a flipped bit", codes: []int16{corruptMessage}, damage: func(r *rand.Rand, b []byte) []byte {
		b[21+r.IntN(len(b)-21)] ^= 1 << r.IntN(8)
		return b
	}},
	{name: "cut short", codes: []int16{corruptMessage, invalidRecord}, damage: func(r *rand.Rand, b []byte) []byte { return b[:1+r.IntN(len(b)-1)] }},
	{name: "two batches", codes: []int16{invalidRecord}, damage: func(_ *rand.Rand, b []byte) []byte { return append(b, b...) }},
	{name: "nothing", codes: []int16{invalidRecord}, damage: func(*rand.Rand, []byte) []byte { return []byte{} }},
	{name: "a message of format 1", codes: []int16{invalidRecord}, damage: func(*rand.Rand, []byte) []byte {
		return message(1, 0, 0, now, []byte("k"), []byte("v"))
	}},
	{name: "a record too few", codes: []int16{invalidRecord}, spoil: header(func(b *kmsg.RecordBatch) {
		b.NumRecords++
		b.LastOffsetDelta++
	})},
	{name: "more records than are counted", codes: []int16{invalidRecord}, spoil: func(_ *rand.Rand, _ *kmsg.RecordBatch, records []byte) []byte {
		return append(records, records...)
	}},
	{name: "count and last offset differ", codes: []int16{invalidRecord}, spoil: header(func(b *kmsg.RecordBatch) { b.LastOffsetDelta += 3 })},
	{name: "no records", codes: []int16{invalidRecord}, spoil: func(_ *rand.Rand, b *kmsg.RecordBatch, _ []byte) []byte {
		b.NumRecords = 0
		b.LastOffsetDelta = -1
		return nil
	}},
	{name: "random bytes instead of records", codes: []int16{invalidRecord, unknownServerError}, spoil: func(r *rand.Rand, _ *kmsg.RecordBatch, records []byte) []byte {
		for i := range records {
			records[i] = byte(r.Uint32()) | 0x80 // no byte ends a varint
		}
		return records
	}},
	{name: "half of the records", codes: []int16{invalidRecord}, spoil: func(_ *rand.Rand, _ *kmsg.RecordBatch, records []byte) []byte {
		return records[:len(records)/2]
	}},
	{name: "a control batch", codes: []int16{invalidRecord}, spoil: header(func(b *kmsg.RecordBatch) { b.Attributes |= 1 << 5 })},
	{name: "log append time", codes: []int16{invalidTimestamp, ok}, spoil: header(func(b *kmsg.RecordBatch) { b.Attributes |= 1 << 3 })},
	{name: "a time in two hours", codes: []int16{invalidTimestamp}, spoil: header(func(b *kmsg.RecordBatch) {
		b.FirstTimestamp += 2 * 3600 * 1000
		b.MaxTimestamp += 2 * 3600 * 1000
	})},
	{name: "an unknown codec", codes: []int16{unsupportedCodec, unknownServerError}, spoil: header(func(b *kmsg.RecordBatch) { b.Attributes |= 7 })},
	{name: "another codec than announced", codes: []int16{invalidRecord, corruptMessage, unknownServerError}, damage: func(r *rand.Rand, b []byte) []byte {
		codec := b[22] & 7
		b[22] = b[22]&^7 | codec%4 + 1
		return seal(b)
	}},
}

// header returns a spoil function that changes only the batch's header.
func header(change func(b *kmsg.RecordBatch)) func(*rand.Rand, *kmsg.RecordBatch, []byte) []byte {
	return func(_ *rand.Rand, b *kmsg.RecordBatch, records []byte) []byte {
		change(b)
		return records
	}
}

// seal sets the checksum of a batch.
func seal(b []byte) []byte {
	binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}

// message encodes a message of format 0 or 1.
func message(format, attributes int8, offset, timestamp int64, key, value []byte) []byte {
	var b []byte
	if format == 0 {
		m := kmsg.MessageV0{Offset: offset, Attributes: attributes, Key: key, Value: value}
		b = m.AppendTo(nil)
	} else {
		m := kmsg.MessageV1{Offset: offset, Magic: 1, Attributes: attributes, Timestamp: timestamp, Key: key, Value: value}
		b = m.AppendTo(nil)
	}
	binary.BigEndian.PutUint32(b[8:], uint32(len(b)-12))
	binary.BigEndian.PutUint32(b[12:], crc32.ChecksumIEEE(b[16:]))
	return b
}
