package journal

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/troupe-broker/troupe/persistence/ids"
	"github.com/troupe-broker/troupe/persistence/record"
)

const (
	// pageSize is the alignment of rounds. They are padded to whole pages, so that the system never
	// has to read a page before it writes it.
	pageSize   = 4096
	headerSize = 48
	roundSize  = 32
	entrySize  = 40
	version    = 1
)

var magic = [8]byte{'t', 'r', 'o', 'u', 'p', 'e', 'j', 'l'}

// Kind is what an entry records.
type Kind uint8

// The kinds of entries.
const (
	// Batch is the batch at Offset.
	Batch Kind = 1
	// Truncate is a truncation of the log to Offset. A log start above Offset falls to it.
	Truncate Kind = 2
	// MoveLogStart is a move of the log start to Offset.
	MoveLogStart Kind = 3
	// SyncMarker records that the log's own files are synced up to Offset. It voids the earlier
	// entries of its partition.
	SyncMarker Kind = 4
)

// Entry is one change of a partition's log.
type Entry struct {
	Kind        Kind
	Partition   ids.PartitionID
	LeaderEpoch int32
	Offset      int64
	// Batch is nil for all other kinds.
	Batch []byte
	// isPacked is set if Batch is compressed.
	isPacked bool
}

// packedFlag is the sixth byte of an entry whose batch is compressed.
const packedFlag = 1

// header is the header of a file.
type header struct {
	// number increases by one with every file that is started.
	number uint64
	// seed is random. Rounds of an earlier use of the same file have another one.
	seed uint64
	// firstRound is the sequence of the file's first round. Rounds of earlier files from this
	// sequence on are void.
	firstRound uint64
	// syncedBefore is the first round that may not have been synced when the file was started.
	// Rounds from there up to firstRound were only found after a crash.
	syncedBefore uint64
}

func (h header) encode() []byte {
	b := make([]byte, pageSize)
	copy(b, magic[:])
	binary.BigEndian.PutUint32(b[8:], version)
	binary.BigEndian.PutUint64(b[16:], h.number)
	binary.BigEndian.PutUint64(b[24:], h.seed)
	binary.BigEndian.PutUint64(b[32:], h.firstRound)
	binary.BigEndian.PutUint64(b[40:], h.syncedBefore)
	binary.BigEndian.PutUint32(b[12:], crc32.Checksum(b[:headerSize], record.Castagnoli))
	return b
}

func decodeHeader(b []byte) (h header, ok bool) {
	if len(b) < headerSize || [8]byte(b[:8]) != magic || binary.BigEndian.Uint32(b[8:]) != version {
		return h, false
	}
	var sum [headerSize]byte
	copy(sum[:], b)
	copy(sum[12:16], []byte{0, 0, 0, 0})
	if crc32.Checksum(sum[:], record.Castagnoli) != binary.BigEndian.Uint32(b[12:]) {
		return h, false
	}
	h.number = binary.BigEndian.Uint64(b[16:])
	h.seed = binary.BigEndian.Uint64(b[24:])
	h.firstRound = binary.BigEndian.Uint64(b[32:])
	h.syncedBefore = min(binary.BigEndian.Uint64(b[40:]), h.firstRound)
	return h, true
}

// round is the header of a round.
type round struct {
	seed     uint64
	sequence uint64
	// length is the size of the entries, count their number.
	length uint32
	count  uint32
	// previousCRC is the checksum of the round before it in the file; 0 for the first.
	previousCRC uint32
	// crc covers the fields above and the entries.
	crc uint32
}

func (r *round) encode(b []byte) {
	binary.BigEndian.PutUint64(b, r.seed)
	binary.BigEndian.PutUint64(b[8:], r.sequence)
	binary.BigEndian.PutUint32(b[16:], r.length)
	binary.BigEndian.PutUint32(b[20:], r.count)
	binary.BigEndian.PutUint32(b[24:], r.previousCRC)
}

func decodeRound(b []byte) round {
	return round{
		seed:        binary.BigEndian.Uint64(b),
		sequence:    binary.BigEndian.Uint64(b[8:]),
		length:      binary.BigEndian.Uint32(b[16:]),
		count:       binary.BigEndian.Uint32(b[20:]),
		previousCRC: binary.BigEndian.Uint32(b[24:]),
		crc:         binary.BigEndian.Uint32(b[28:]),
	}
}

// size returns the size of the round in the file.
func (r *round) size() int64 { return padToPage(roundSize + int64(r.length)) }

// setChecksum computes the checksum of the encoded header and the entries, and sets it in both
// headers.
func (r *round) setChecksum(head []byte, entries [][]byte) {
	r.crc = crc32.Update(0, record.Castagnoli, head[:roundSize-4])
	for _, piece := range entries {
		r.crc = crc32.Update(r.crc, record.Castagnoli, piece)
	}
	binary.BigEndian.PutUint32(head[roundSize-4:], r.crc)
}

// valid reports whether the checksum fits the encoded header and the entries.
func (r *round) valid(head, body []byte) bool {
	crc := crc32.Update(0, record.Castagnoli, head[:roundSize-4])
	return crc32.Update(crc, record.Castagnoli, body) == r.crc
}

func padToPage(n int64) int64 { return (n + pageSize - 1) / pageSize * pageSize }

// encode writes the entry's header. The batch follows it in the file.
func (e *Entry) encode(b []byte) {
	binary.BigEndian.PutUint32(b, uint32(len(e.Batch)))
	b[4], b[5], b[6], b[7] = byte(e.Kind), 0, 0, 0
	if e.isPacked {
		b[5] = packedFlag
	}
	binary.BigEndian.PutUint32(b[8:], uint32(e.LeaderEpoch))
	binary.BigEndian.PutUint32(b[12:], uint32(e.Partition.Index))
	copy(b[16:], e.Partition.Topic[:])
	binary.BigEndian.PutUint64(b[32:], uint64(e.Offset))
}

// decodeEntry reads the first entry of b. ok is false if b has no whole entry of a known kind.
func decodeEntry(b []byte) (e Entry, rest []byte, ok bool) {
	if len(b) < entrySize {
		return e, b, false
	}
	length := int64(binary.BigEndian.Uint32(b))
	e.Kind = Kind(b[4])
	e.isPacked = b[5] == packedFlag
	if e.Kind < Batch || e.Kind > SyncMarker || length > int64(len(b)-entrySize) || (e.Kind == Batch) == (length == 0) {
		return e, b, false
	}
	e.LeaderEpoch = int32(binary.BigEndian.Uint32(b[8:]))
	e.Partition = ids.PartitionID{Topic: ids.TopicID(b[16:32]), Index: int32(binary.BigEndian.Uint32(b[12:]))}
	e.Offset = int64(binary.BigEndian.Uint64(b[32:]))
	if length > 0 {
		e.Batch = b[entrySize : entrySize+length : entrySize+length]
	}
	return e, b[entrySize+length:], true
}
