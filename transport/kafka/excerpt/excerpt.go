// Package excerpt makes a batch of only the records that a member of a share group has acquired.
// An excerpt looks like a compacted batch: it has the header of the original, with its offsets,
// timestamps and producer, and the records keep their bytes.
package excerpt

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"sort"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
)

const (
	// BatchBytesMin is the size of the smallest batch that is worth an excerpt.
	BatchBytesMin = 4 << 10
	// partBytesMax limits both the decompressed records and the entries of one Index.
	partBytesMax = 16 << 20
	// compressedBytesMin is the size from which the excerpt of a compressed batch is compressed.
	compressedBytesMin = 1 << 10
	// One read gets runs of records that are at most gapBytesMax apart, up to readBytesMax. Copying
	// such a gap costs less than another system call.
	gapBytesMax  = 4 << 10
	readBytesMax = 64 << 10
)

// ErrChanged is the error for a record whose bytes differ from those that were indexed.
var ErrChanged = errors.New("a record has changed since its batch was checked")

// Index finds the records of one batch. It does not change, so it is safe for concurrent use.
type Index struct {
	header  record.Batch
	entries []entry
	// plain has the decompressed records; nil if the batch is not compressed. Its records are then
	// read from the log again.
	plain []byte
}

// entry describes a record, which ends where the next one begins.
type entry struct {
	offsetDelta int32
	start       uint32
	checksum    uint32
}

const entryBytes = 12

// NewIndex indexes a batch that has passed record.Check, and keeps none of its memory. The result
// is nil if the records are too large or unreadable, or if their offsets do not ascend.
func NewIndex(b record.Batch) *Index {
	plain, err := b.DecompressRecords(nil, partBytesMax)
	if err != nil || b.Count() <= 0 || b.Count() > partBytesMax/entryBytes {
		return nil
	}
	x := &Index{header: bytes.Clone(b[:record.HeaderSize]), entries: make([]entry, 0, b.Count()+1)}
	var r record.Record
	reader, start, previous := record.NewReader(b, plain), 0, int32(-1)
	for reader.Next(&r) {
		if r.OffsetDelta <= previous {
			return nil
		}
		size, n := binary.Varint(plain[start:])
		end := start + n + int(size)
		x.entries = append(x.entries, entry{r.OffsetDelta, uint32(start), checksum(plain[start:end])})
		start = end
		previous = r.OffsetDelta
	}
	if reader.Err() != nil {
		return nil
	}
	x.entries = append(x.entries, entry{start: uint32(start)}) // the end of the last record
	if b.Attributes().Codec() != record.None {
		x.plain = bytes.Clone(plain) // without spare capacity
	}
	return x
}

func checksum(b []byte) uint32 { return crc32.Checksum(b, record.Castagnoli) }

// Bytes is the memory of the index, which may be nil.
func (x *Index) Bytes() int {
	if x == nil {
		return 0
	}
	return cap(x.plain) + entryBytes*cap(x.entries)
}

// Within returns those of some ascending ranges that have offsets from first up to next, and the
// number of these offsets.
func Within(ranges []message.AcquiredRange, first, next int64) (some []message.AcquiredRange, offsets int64) {
	some = ranges[sort.Search(len(ranges), func(i int) bool { return ranges[i].Last >= first }):]
	for i, r := range some {
		if r.First >= next {
			return some[:i], offsets
		}
		offsets += min(r.Last+1, next) - max(r.First, first)
	}
	return some, offsets
}

// Pool lends memory. Get returns an empty buffer with room for size bytes, and Put ignores nil.
type Pool struct {
	Get func(size int) []byte
	Put func([]byte)
}

// Cut returns a batch with the records of ascending ranges; nil if it would be empty, or no smaller
// than the original. That begins at a position in a file. The result may be put into the pool.
func (x *Index) Cut(pool Pool, file io.ReaderAt, position int64, ranges []message.AcquiredRange) (record.Batch, error) {
	runs, size, count := make([]run, 0, len(ranges)), record.HeaderSize, 0
	for _, r := range ranges {
		from, to := x.search(r.First), x.search(r.Last+1)
		if from < to {
			runs = append(runs, x.entries[from:to+1])
			size += int(x.entries[to].start - x.entries[from].start)
			count += to - from
		}
	}
	if count == 0 {
		return nil, nil
	}
	out := record.Batch(append(x.buffer(pool, size), x.header...))
	out, err := x.appendRuns(pool, out, file, position+record.HeaderSize, runs)
	if err != nil {
		return nil, err
	}
	out, err = seal(out, count)
	if err != nil || len(out) >= x.header.Size() {
		return nil, err
	}
	return out, nil
}

// buffer returns memory for an excerpt. The pool has no small buffers, and would not get back one
// that compression replaces.
func (x *Index) buffer(pool Pool, size int) []byte {
	if size < BatchBytesMin || x.plain != nil {
		return make([]byte, 0, size)
	}
	return pool.Get(size)
}

// search returns the number of records below an offset.
func (x *Index) search(offset int64) int {
	delta := offset - x.header.BaseOffset()
	return sort.Search(len(x.entries)-1, func(i int) bool { return int64(x.entries[i].offsetDelta) >= delta })
}

// run has the entries of records in a row, and the entry after them.
type run []entry

func (r run) start() int { return int(r[0].start) }
func (r run) end() int   { return int(r[len(r)-1].start) }

// matches reports whether these are the bytes that were indexed.
func (r run) matches(records []byte) bool {
	for i, e := range r[:len(r)-1] {
		if checksum(records[e.start-r[0].start:r[i+1].start-r[0].start]) != e.checksum {
			return false
		}
	}
	return true
}

// readEnd returns where the read ends that gets the first run and those near it.
func readEnd(runs []run) int {
	end := runs[0].end()
	for _, r := range runs[1:] {
		if r.start()-end > gapBytesMax || r.end()-runs[0].start() > readBytesMax {
			break
		}
		end = r.end()
	}
	return end
}

// appendRuns appends the records of runs. It checks each, since the new checksum of the excerpt
// would hide any damage. position is that of the batch's first record.
func (x *Index) appendRuns(pool Pool, out []byte, file io.ReaderAt, position int64, runs []run) (record.Batch, error) {
	var pooled []byte
	defer func() { pool.Put(pooled) }()
	known, start := x.plain, 0 // the bytes of the records from start on
	for i, r := range runs {
		if r.end() > start+len(known) {
			start = r.start()
			size := readEnd(runs[i:]) - start
			if size > cap(pooled) {
				pool.Put(pooled)
				pooled = pool.Get(max(size, readBytesMax))
			}
			known = pooled[:size]
			if n, err := file.ReadAt(known, position+int64(start)); n < size {
				return nil, errors.Join(io.ErrUnexpectedEOF, err)
			}
		}
		records := known[r.start()-start : r.end()-start]
		if !r.matches(records) {
			return nil, ErrChanged
		}
		out = append(out, records...)
	}
	return out, nil
}

// The positions of the fields that differ in the header of an excerpt, and the bits of the codec.
const (
	lengthAt     = 8
	attributesAt = 21
	countAt      = 57
	codecBits    = 7
)

// seal makes a batch of the original's header and so many plain records.
func seal(b record.Batch, count int) (_ record.Batch, err error) {
	if codec := b.Attributes().Codec(); codec != record.None && len(b) >= compressedBytesMin {
		b, err = record.Compress(codec, record.DefaultLevel, bytes.Clone(b[:record.HeaderSize]), b.Records())
		if err != nil {
			return nil, err
		}
	} else {
		binary.BigEndian.PutUint16(b[attributesAt:], uint16(b.Attributes()&^codecBits))
	}
	binary.BigEndian.PutUint32(b[lengthAt:], uint32(len(b)-lengthAt-4))
	binary.BigEndian.PutUint32(b[countAt:], uint32(count))
	b.UpdateChecksum()
	return b, nil
}
