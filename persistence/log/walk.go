package log

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"

	"github.com/troupe-broker/troupe/persistence/record"
)

const (
	blockBytes = 64 << 10 // how much recovery and scans read at a time
	anyEpoch   = math.MinInt32
)

// invalidBatch is the reason why the bytes at a position are not the expected batch.
type invalidBatch string

func (f invalidBatch) Error() string { return string(f) }

// rules are what a log's batches must comply with, besides being valid.
type rules struct {
	gaps          bool // the log is compacted: offsets may be missing between batches
	indexInterval int64
}

// walker goes through a segment from batch to batch, by the headers, with one buffer.
type walker struct {
	file io.ReaderAt
	// size is where the readable part of the file ends.
	size int64
	// bound is the offset that no batch may reach.
	bound int64
	rules rules
	// block is how many bytes to read at a time.
	block int64

	// pos is the position in the file, and next the offset that is expected there.
	pos  int64
	next int64
	// risingEpochs: a leader epoch may not be lower than an earlier one. Recovery sets it, since an
	// old tail may follow newer batches.
	risingEpochs bool
	// syncedBelow: below this offset there is no old tail. A leader epoch that falls is corrupt
	// there, or the one before it is.
	syncedBelow int64
	// minEpoch is the lowest leader epoch that is valid at pos.
	minEpoch int32
	// bytesRead counts the bytes that were read from the file.
	bytesRead int64

	head     []byte // the header of a batch that is larger than buf
	buf      []byte
	bufStart int64    // position of buf in the file
	scratch  *scratch // nil: buf has memory of its own when it grows
}

// header returns the header of the batch at the walker's position, perhaps with bytes after it. It
// returns io.EOF at the end, and also at the bound: the bytes after that were cut, and a crash has
// brought them back. It returns an invalidBatch if the expected batch is not there.
func (w *walker) header() (record.Batch, error) {
	if w.pos >= w.size || w.next >= w.bound {
		return nil, io.EOF
	}
	b, err := w.peek(w.pos)
	if err != nil {
		return nil, err
	}
	if _, err := record.CheckHeader(b); err != nil {
		return nil, invalidBatch(err.Error())
	}
	base, size := b.BaseOffset(), int64(b.Size())
	switch {
	case base < w.next || base > w.next && !w.rules.gaps:
		return nil, invalidBatch(fmt.Sprintf("offset %d where %d is expected", base, w.next))
	case size > w.size-w.pos:
		return nil, invalidBatch(fmt.Sprintf("the batch at offset %d is cut short", base))
	case b.LastOffset() >= w.bound || b.LastOffset() < base:
		return nil, invalidBatch(fmt.Sprintf("the batch at offset %d reaches %d, beyond %d", base, b.LastOffset(), w.bound))
	case b.LeaderEpoch() < w.minEpoch && w.next >= w.syncedBelow:
		return nil, invalidBatch(fmt.Sprintf("the batch at offset %d has leader epoch %d after %d", base, b.LeaderEpoch(), w.minEpoch))
	}
	return b, nil
}

// advance moves the walker past the batch with the given header.
func (w *walker) advance(b record.Batch) {
	w.advanceWithEpoch(b, true)
}

// advanceWithEpoch is advance for a batch whose leader epoch may be corrupt: then believed is
// false.
func (w *walker) advanceWithEpoch(b record.Batch, believed bool) {
	w.pos += int64(b.Size())
	w.next = b.NextOffset()
	if w.risingEpochs && believed {
		w.minEpoch = max(w.minEpoch, b.LeaderEpoch())
	}
}

// checkEpoch compares a batch with the next one, if the batch raises the leader epoch or skips
// offsets below the recovery point. Neither the checksum nor the order protects the epoch, nor the
// offset in a log with gaps, and a corrupt one would make all later batches look old. So an epoch
// above the next batch's is not believed, though the batch itself is valid. But if the batch after
// the next has the high epoch too, it is the next batch's epoch that is wrong.
func (w *walker) checkEpoch(b record.Batch) (_ record.Batch, believed bool, err error) {
	epoch, base, end := b.LeaderEpoch(), b.BaseOffset(), b.NextOffset()
	believed = true
	at := w.pos + int64(b.Size())
	next, err := w.peek(at)
	switch {
	case err != nil || next.Magic() != 2:
	case next.BaseOffset() == end && next.LeaderEpoch() < epoch:
		after := next.NextOffset()
		third, err := w.peek(at + int64(next.Size()))
		believed = err == nil && third.Magic() == 2 && third.BaseOffset() == after && third.LeaderEpoch() >= epoch
	case base > w.next && next.BaseOffset() > w.next && next.BaseOffset() < end:
		return nil, false, invalidBatch(fmt.Sprintf("offset %d, but the next batch has %d", base, next.BaseOffset()))
	}
	b, err = w.peek(w.pos)
	return b, believed, err
}

// peek returns the bytes from a position on, at least a header's worth.
func (w *walker) peek(at int64) (record.Batch, error) {
	if at+record.HeaderSize > w.size {
		return nil, invalidBatch(fmt.Sprintf("%d bytes are too few for a header", w.size-at))
	}
	if at < w.bufStart || at+record.HeaderSize > w.bufStart+int64(len(w.buf)) {
		if err := w.fill(at, w.block, record.HeaderSize); err != nil {
			return nil, err
		}
	}
	return record.Batch(w.buf[at-w.bufStart:]), nil
}

// fill reads n bytes from a position on, or as many as there are. If there are fewer than need, the
// end of the file is missing. If only later bytes are missing, the file may have been truncated
// above a view's high watermark.
func (w *walker) fill(at, n, need int64) error {
	n = min(max(n, need), w.size-at)
	if int64(cap(w.buf)) < n {
		w.buf = w.scratch.large(n)
	}
	w.buf = w.buf[:n]
	w.bufStart = at
	got, err := w.file.ReadAt(w.buf, at)
	w.bytesRead += int64(got)
	if int64(got) == n {
		return nil
	}
	if ended := err == nil || errors.Is(err, io.EOF); ended && int64(got) >= need {
		w.buf = w.buf[:got]
		return nil
	}
	w.buf = w.buf[:0]
	if err == nil || errors.Is(err, io.EOF) {
		return invalidBatch(fmt.Sprintf("the file ends at %d and not at %d", at+int64(got), w.size))
	}
	return err
}

// checkedHeader is header, and checks the checksum too.
func (w *walker) checkedHeader() (record.Batch, error) {
	b, err := w.header()
	if err != nil {
		return nil, err
	}
	if len(b) < b.Size() { // the checksum will replace the buffer
		w.head = append(w.head[:0], b[:record.HeaderSize]...)
		b = w.head
	}
	crc := b.CRC()
	sum, err := w.checksum(w.pos, int64(b.Size()))
	if err != nil {
		return nil, err
	}
	if sum != crc {
		return nil, invalidBatch(fmt.Sprintf("the checksum of the batch at offset %d does not match", b.BaseOffset()))
	}
	return b, nil
}

// checkedBatch is checkedHeader with the whole batch in the buffer.
func (w *walker) checkedBatch() (record.Batch, error) {
	b, err := w.checkedHeader()
	if err != nil {
		return nil, err
	}
	size := b.Size()
	if len(b) < size {
		if err := w.fill(w.pos, w.block, int64(size)); err != nil {
			return nil, err
		}
		b = record.Batch(w.buf)
	}
	return b[:size:size], nil
}

// checksum computes a batch's checksum block by block, so that a corrupt length takes no memory.
// It reads no byte twice, and leaves what follows the batch in the buffer.
func (w *walker) checksum(at, size int64) (uint32, error) {
	if at >= w.bufStart && at+size <= w.bufStart+int64(len(w.buf)) {
		return record.Batch(w.buf[at-w.bufStart:][:size]).Checksum(), nil
	}
	const summed = 21 // the first byte that the checksum covers
	sum := uint32(0)
	for pos, end := at+summed, at+size; pos < end; {
		if pos < w.bufStart || pos >= w.bufStart+int64(len(w.buf)) {
			if err := w.fill(pos, w.block, min(blockBytes, end-pos)); err != nil {
				return 0, err
			}
		}
		part := w.buf[pos-w.bufStart : min(end-w.bufStart, int64(len(w.buf)))]
		sum = crc32.Update(sum, record.Castagnoli, part)
		pos += int64(len(part))
	}
	return sum, nil
}
