// Package record reads, checks and builds Kafka's record batch v2. Its bytes are the same on the
// wire, in memory and on disk, and a batch is read and changed in place.
//
//	 0  8 base offset (set by the broker)      27  8 base timestamp
//	 8  4 length of the rest                   35  8 max timestamp
//	12  4 leader epoch (set by the broker)     43  8 producer id (-1: none)
//	16  1 magic = 2                            51  2 producer epoch
//	17  4 CRC-32C of everything from 21 on     53  4 base sequence
//	21  2 attributes                           57  4 record count
//	23  4 last offset delta                    61  . records, compressed as one block
//
// The attributes are: bits 0-2 codec, 3 log append time, 4 transactional, 5 control, 6 delete
// horizon in base timestamp.
//
// The package refuses message formats 0 and 1, and decompresses only on request.
package record

import (
	"encoding/binary"
	"hash/crc32"
)

// HeaderSize is the size of a batch's header in bytes.
const HeaderSize = 61

// Castagnoli is the CRC-32C table. Hardware computes the checksum where it can.
var Castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Batch is one whole record batch. Its methods need at least HeaderSize bytes.
type Batch []byte

// BaseOffset is the offset of the first record.
func (b Batch) BaseOffset() int64 { return int64(binary.BigEndian.Uint64(b)) }

// Size is the batch's size in bytes according to its header, with the header.
func (b Batch) Size() int { return int(int32(binary.BigEndian.Uint32(b[8:]))) + 12 }

// LeaderEpoch is the epoch of the leader that has appended the batch.
func (b Batch) LeaderEpoch() int32 { return int32(binary.BigEndian.Uint32(b[12:])) }

// Magic is the version of the format.
func (b Batch) Magic() int8 { return int8(b[16]) }

// CRC is the checksum in the header.
func (b Batch) CRC() uint32 { return binary.BigEndian.Uint32(b[17:]) }

// Attributes are codec and flags.
func (b Batch) Attributes() Attributes { return Attributes(binary.BigEndian.Uint16(b[21:])) }

// LastOffsetDelta is the last record's offset minus the base offset.
func (b Batch) LastOffsetDelta() int32 { return int32(binary.BigEndian.Uint32(b[23:])) }

// LastOffset is the offset of the last record.
func (b Batch) LastOffset() int64 { return b.BaseOffset() + int64(b.LastOffsetDelta()) }

// NextOffset is the offset after the last record.
func (b Batch) NextOffset() int64 { return b.LastOffset() + 1 }

// BaseTimestamp is the timestamp to which the records' deltas are added, in milliseconds.
func (b Batch) BaseTimestamp() int64 { return int64(binary.BigEndian.Uint64(b[27:])) }

// MaxTimestamp is the largest timestamp in the batch, in milliseconds.
func (b Batch) MaxTimestamp() int64 { return int64(binary.BigEndian.Uint64(b[35:])) }

// ProducerID is -1 for a producer that is not idempotent.
func (b Batch) ProducerID() int64 { return int64(binary.BigEndian.Uint64(b[43:])) }

// ProducerEpoch fences producers with the same id.
func (b Batch) ProducerEpoch() int16 { return int16(binary.BigEndian.Uint16(b[51:])) }

// BaseSequence is the first record's sequence number, -1 without an idempotent producer.
func (b Batch) BaseSequence() int32 { return int32(binary.BigEndian.Uint32(b[53:])) }

// Count is the number of records.
func (b Batch) Count() int32 { return int32(binary.BigEndian.Uint32(b[57:])) }

// Records are the bytes after the header, still compressed.
func (b Batch) Records() []byte { return b[HeaderSize:] }

// SetBaseOffset sets the base offset, which the checksum does not cover.
func (b Batch) SetBaseOffset(offset int64) { binary.BigEndian.PutUint64(b, uint64(offset)) }

// SetLeaderEpoch sets the leader epoch, which the checksum does not cover.
func (b Batch) SetLeaderEpoch(epoch int32) { binary.BigEndian.PutUint32(b[12:], uint32(epoch)) }

// SetLogAppendTime sets the broker's timestamp for all records, and updates the checksum.
func (b Batch) SetLogAppendTime(millis int64) {
	binary.BigEndian.PutUint16(b[21:], uint16(b.Attributes()|LogAppendTime))
	binary.BigEndian.PutUint64(b[35:], uint64(millis))
	b.UpdateChecksum()
}

// SetMaxTimestamp sets the largest timestamp. It updates the checksum if the timestamp has changed.
func (b Batch) SetMaxTimestamp(millis int64) {
	if b.MaxTimestamp() != millis {
		binary.BigEndian.PutUint64(b[35:], uint64(millis))
		b.UpdateChecksum()
	}
}

// SetProducer sets the producer's id and epoch and the first sequence, and updates the checksum.
func (b Batch) SetProducer(id int64, epoch int16, sequence int32) {
	binary.BigEndian.PutUint64(b[43:], uint64(id))
	binary.BigEndian.PutUint16(b[51:], uint16(epoch))
	binary.BigEndian.PutUint32(b[53:], uint32(sequence))
	b.UpdateChecksum()
}

// MayBeBrokers reports whether the batch has the form in which a broker writes the messages of a
// stream: not compressed, and with neither a producer nor an epoch.
func (b Batch) MayBeBrokers() bool {
	return b.ProducerID() < 0 && b.ProducerEpoch() < 0 && b.Attributes().Codec() == None
}

// MarkAsClients makes sure that MayBeBrokers is false. Without a producer the epoch has no meaning,
// and some clients send 0 themselves.
func (b Batch) MarkAsClients() {
	if b.ProducerID() < 0 && b.ProducerEpoch() < 0 {
		binary.BigEndian.PutUint16(b[51:], 0)
		b.UpdateChecksum()
	}
}

// UpdateChecksum computes and sets the checksum.
func (b Batch) UpdateChecksum() { binary.BigEndian.PutUint32(b[17:], b.Checksum()) }

// Checksum computes the batch's CRC-32C.
func (b Batch) Checksum() uint32 { return crc32.Checksum(b[21:], Castagnoli) }

// Attributes are a batch's codec and flags.
type Attributes uint16

// Flags.
const (
	LogAppendTime Attributes = 1 << 3
	Transactional Attributes = 1 << 4
	Control       Attributes = 1 << 5
	DeleteHorizon Attributes = 1 << 6
)

// Codec is how the records are compressed.
func (a Attributes) Codec() Codec { return Codec(a & 7) }

// Has reports whether the flag is set.
func (a Attributes) Has(flag Attributes) bool { return a&flag != 0 }

// Codec is a compression codec.
type Codec uint8

// The codecs of the protocol.
const (
	None Codec = iota
	Gzip
	Snappy
	Lz4
	Zstd
)
