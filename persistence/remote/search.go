package remote

import (
	"iter"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// maxDecompressedBytes limits the records of one batch that a search reads.
const maxDecompressedBytes = 1 << 30

// OffsetForTime finds the first record from the offset start on whose timestamp is at least millis.
// It reads the one index and block that have the record, and at most those with start besides. An
// object that it cannot read is an error, and so is a hole that may have had the record.
func (m *Manifest) OffsetForTime(store logview.Store, start, millis int64) (at logview.TimedOffset, found bool, err error) {
	err = m.visit(store, start, func(e Entry) (open bool, err error) {
		if e.IsPage() || e.MaxTimestamp < millis {
			return e.MaxTimestamp >= millis, nil
		}
		at, found, err = firstInObject(store, e, start, millis)
		if found {
			err = errStop
		}
		return false, err
	})
	if err != nil && err != errStop {
		return logview.TimedOffset{}, false, err
	}
	if hole := m.firstHole(start); hole != nil && (!found || hole.First < at.Offset) {
		return logview.TimedOffset{}, false, hole
	}
	return at, found, nil
}

func firstInObject(store logview.Store, e Entry, start, millis int64) (at logview.TimedOffset, found bool, err error) {
	x, err := ReadIndex(store, e)
	if err != nil {
		return at, false, err
	}
	for _, b := range x.Blocks[x.Find(start):] {
		if b.MaxTimestamp < millis {
			continue
		}
		data, err := ReadBlocks(store, []Block{b}, nil)
		if err != nil {
			return at, false, err
		}
		for at := range Timestamps(data, start, millis) {
			return at, true, nil
		}
	}
	return at, false, nil
}

// MaxTimestamp finds the first record with the largest timestamp, from the offset start on. It
// reads as little as OffsetForTime. Any hole is an error.
func (m *Manifest) MaxTimestamp(store logview.Store, start int64) (at logview.TimedOffset, found bool, err error) {
	if hole := m.firstHole(start); hole != nil {
		return at, false, hole
	}
	largest := int64(-1)
	for _, e := range m.From(start) {
		if e.Base >= start && e.MaxTimestamp != unknownTimestamp {
			largest = max(largest, e.MaxTimestamp)
		}
	}
	err = m.visit(store, start, func(e Entry) (open bool, err error) {
		switch {
		case e.MaxTimestamp <= largest:
		case e.Base >= start && e.MaxTimestamp != unknownTimestamp:
			largest = e.MaxTimestamp
		case e.IsPage():
			open = true
		default:
			largest, err = largestInObject(store, e, start, largest)
		}
		return open, err
	})
	if err != nil || largest < 0 {
		return at, false, err
	}
	return m.OffsetForTime(store, start, largest)
}

// largestInObject returns an object's largest timestamp from start on, if it is above largest.
func largestInObject(store logview.Store, e Entry, start, largest int64) (int64, error) {
	x, err := ReadIndex(store, e)
	if err != nil {
		return 0, err
	}
	blocks := x.Blocks[x.Find(start):]
	for _, b := range blocks[1:] {
		largest = max(largest, b.MaxTimestamp)
	}
	if blocks[0].MaxTimestamp <= largest {
		return largest, nil
	}
	data, err := ReadBlocks(store, blocks[:1], nil)
	for at := range Timestamps(data, start, largest) {
		largest = max(largest, at.Timestamp)
	}
	return largest, err
}

// Timestamps iterates over the records of checked blocks, from the offset start on, whose timestamp
// is at least millis. It decompresses. Like a search on disk, it passes over records that their
// producer has encoded wrongly.
func Timestamps(blocks []byte, start, millis int64) iter.Seq[logview.TimedOffset] {
	return func(yield func(logview.TimedOffset) bool) {
		for rest := blocks; len(rest) > 0; {
			b := record.Batch(rest[:record.Batch(rest).Size()])
			rest = rest[len(b):]
			if b.NextOffset() > start && maxTimestamp(b) >= millis && !yieldRecords(b, start, millis, yield) {
				return
			}
		}
	}
}

func yieldRecords(b record.Batch, start, millis int64, yield func(logview.TimedOffset) bool) bool {
	s := record.OpenStream(b, maxDecompressedBytes)
	defer s.Close()
	for r := (record.Entry{}); s.Next(&r); {
		at := logview.TimedOffset{Offset: b.BaseOffset() + int64(r.OffsetDelta), Timestamp: r.Timestamp, LeaderEpoch: b.LeaderEpoch()}
		if at.Offset >= start && at.Timestamp >= millis && !yield(at) {
			return false
		}
	}
	return true
}

// maxTimestamp is the largest timestamp of a batch's records; -1 if none has one. Some producers
// leave it out of the header, and a batch that compaction has emptied still has it.
func maxTimestamp(b record.Batch) int64 {
	if b.Count() == 0 {
		return -1
	}
	if b.MaxTimestamp() >= 0 {
		return b.MaxTimestamp()
	}
	contents, err := record.Inspect(b, maxDecompressedBytes)
	if err != nil {
		return -1
	}
	return contents.MaxTimestamp
}
