package oldformat

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// ErrUnreadable is the error for a batch whose records cannot be read or whose checksum does not
// match.
var ErrUnreadable = errors.New("the records cannot be read")

// Reader converts batches of a log to messages of format 0 or 1. It drops record headers, and
// timestamps in format 0. It leaves out control batches and records of aborted transactions,
// because old clients cannot tell them from others.
type Reader struct {
	Format int8
	// Aborted has the aborted transactions of the range to read.
	Aborted []logview.AbortedTxn
	// MaxDecompressedBytes bounds the decompressed records of a batch.
	MaxDecompressedBytes int64

	set      []byte
	start    int   // where the messages of this call begin in set
	maxBytes int   // of these messages, except for the first
	next     int64 // the first offset that was neither converted nor left out
	full     bool
	window   window
}

// Read converts the messages from offset from on in a slice of a log, and appends them to set. They
// have no more than maxBytes, or are one message. next is the offset after the last record that was
// converted or left out.
//
// Read returns an error only if no message precedes the unreadable bytes.
func (r *Reader) Read(set []byte, s logview.Slice, from int64, maxBytes int) (grown []byte, next int64, err error) {
	err = retryWithMemory(func(piece int64) error {
		r.set = set
		r.start = len(set)
		r.maxBytes = maxBytes
		r.next = from
		r.full = false
		r.window.maxBytes = int(piece)
		return r.read(s)
	})
	grown, r.set = r.set, nil
	return grown, r.next, err
}

func (r *Reader) read(s logview.Slice) (err error) {
	r.window.open(s)
	for err == nil && !r.full && r.window.more() && r.fits(0) {
		err = r.readBatch()
	}
	if len(r.set) > r.start {
		return nil
	}
	return err
}

// readBatch converts the next batch, or leaves it out.
func (r *Reader) readBatch() error {
	head, err := r.window.peek(record.HeaderSize)
	if err != nil {
		return err
	}
	b, err := record.CheckHeader(head)
	if err != nil {
		return r.unreadable(err)
	}
	size, after := b.Size(), b.NextOffset()
	if after > r.next && b.Count() > 0 && !b.Attributes().Has(record.Control) && !r.aborted(b) {
		head, err = r.window.peek(size)
		if err != nil {
			return err
		}
		b, err = record.Check(head)
		if err == nil {
			err = r.convertBatch(b)
		}
		if err != nil {
			return r.unreadable(err)
		}
		if r.full {
			return nil
		}
	}
	r.window.discard(size)
	r.next = max(r.next, after)
	return nil
}

func (r *Reader) unreadable(err error) error {
	if long := (*record.TooLong)(nil); errors.As(err, &long) {
		return err
	}
	return fmt.Errorf("%w: offset %d: %w", ErrUnreadable, r.next, err)
}

// fits reports whether there is room for a message with a key and value of so many bytes.
func (r *Reader) fits(bytes int) bool {
	have := len(r.set) - r.start
	return have == 0 || have+overhead(r.Format)+bytes <= r.maxBytes
}

func (r *Reader) aborted(b record.Batch) bool {
	if !b.Attributes().Has(record.Transactional) {
		return false
	}
	for _, a := range r.Aborted {
		if a.ProducerID == b.ProducerID() && a.FirstOffset <= b.BaseOffset() && b.BaseOffset() < a.LastOffset {
			return true
		}
	}
	return false
}

// convertBatch converts the records of a batch until there is no room.
func (r *Reader) convertBatch(b record.Batch) error {
	attributes := byte(0)
	if r.Format > 0 && b.Attributes().Has(record.LogAppendTime) {
		attributes = logAppendTime
	}
	records := record.OpenStream(b, r.MaxDecompressedBytes)
	defer records.Close()
	for rec := (record.Record{}); records.NextRecord(&rec, int64(r.window.maxBytes)); {
		offset := b.BaseOffset() + int64(rec.OffsetDelta)
		if offset < r.next {
			continue
		}
		if !r.fits(len(rec.Key) + len(rec.Value)) {
			r.full = true
			return nil
		}
		r.set = appendMessage(r.set, r.Format, attributes, offset, &rec)
		r.next = offset + 1
	}
	return records.Err()
}

func appendMessage(set []byte, format int8, attributes byte, offset int64, rec *record.Record) []byte {
	put := binary.BigEndian
	at := len(set)
	set = put.AppendUint64(set, uint64(offset))
	set = put.AppendUint32(set, uint32(overhead(format)-entryHeaderBytes+len(rec.Key)+len(rec.Value)))
	set = append(set, 0, 0, 0, 0, byte(format), attributes)
	if format > 0 {
		set = put.AppendUint64(set, uint64(rec.Timestamp))
	}
	set = appendBytes(set, rec.Key)
	set = appendBytes(set, rec.Value)
	put.PutUint32(set[at+entryHeaderBytes:], crc32.ChecksumIEEE(set[at+crcStart:]))
	return set
}

func appendBytes(set, b []byte) []byte {
	if b == nil {
		return binary.BigEndian.AppendUint32(set, ^uint32(0))
	}
	return append(binary.BigEndian.AppendUint32(set, uint32(len(b))), b...)
}
