package check

import (
	"math"

	"github.com/troupe-broker/troupe/persistence/record"
)

// Found is a batch with the place where it was read.
type Found struct {
	Batch *Batch
	Base  int64
	Next  int64
	Epoch int32 // the leader epoch
	// Compacted is set instead of Batch where the topic is compacted.
	Compacted *CompactedBatch
}

// contents returns the batch that was found, or nil if compaction has left none of its records, and
// the marker if it is one.
func (f *Found) contents() (b *Batch, ends *Marker) {
	if f.Compacted != nil {
		return f.Compacted.batch, f.Compacted.marker
	}
	return f.Batch, f.Batch.Marker
}

// Read checks a fetch response: whole batches of one partition, the first of which holds offset. It
// leaves out a batch that was cut off.
func (h *History) Read(p *Partition, floor Floor, offset, high int64, bytes []byte) []Found {
	if h.outdated(p, floor.powerLosses) {
		return nil
	}
	if p.Topic.Compacted {
		return h.readCompacted(p, offset, high, bytes)
	}
	var found []Found
	next := int64(-1)
	for len(bytes) > record.HeaderSize {
		b := record.Batch(bytes)
		if h.corrupted(p, b, max(offset, next)) {
			break
		}
		if size := b.Size(); size > len(bytes) || size < record.HeaderSize {
			break // cut off, as protocol versions below 3 allow; nothing was lost
		}
		b = b[:b.Size()]
		bytes = bytes[len(b):]
		f, ok := h.readBatch(p, b)
		switch {
		case !ok:
			return found
		case next < 0 && (offset < f.Base || offset >= f.Next):
			h.Fail(OffsetsWithoutGap, "%s: offset %d was requested and a batch from %d to %d returned.", p, offset, f.Base, f.Next-1)
		case next >= 0 && f.Base != next:
			h.Fail(OffsetsWithoutGap, "%s: offset %d is followed by %d.", p, next-1, f.Base)
		case f.Next > high:
			h.Fail(ReadBelowHighWatermark, "%s: offsets %d to %d were read and the high watermark is %d.", p, f.Base, f.Next-1, high)
		}
		next = f.Next
		found = append(found, f)
		h.read++
	}
	return found
}

func (h *History) readBatch(p *Partition, b record.Batch) (Found, bool) {
	f := Found{Base: b.BaseOffset(), Next: b.NextOffset(), Epoch: b.LeaderEpoch()}
	if b.Checksum() != b.CRC() {
		h.Fail(BytesAreKept, "%s: the checksum of the batch at %d is wrong.", p, f.Base)
		return f, false
	}
	f.Batch = h.sentBatch(p, b)
	if f.Batch == nil || f.Batch.Partition != p {
		h.Fail(BytesAreKept, "%s: the batch at %d was never produced to it: it belongs to %v.", p, f.Base, f.Batch)
		return f, false
	}
	if f.Base < 0 || f.Base > math.MaxInt32 {
		h.Fail(OffsetsWithoutGap, "%s: it has a batch at offset %d.", p, f.Base)
		return f, false
	}
	return f, h.placeBatch(f.Batch, f.Base) != nil
}

// CheckLog checks a partition that was read from its start to its high watermark. unread holds the
// offsets that were reported as damaged.
func (h *History) CheckLog(p *Partition, start, high int64, found []Found, unread map[int64]bool, nowMillis int64) {
	if p.Topic.Compacted {
		h.checkCompactedLog(p, start, high, found, nowMillis)
		return
	}
	h.checkPresent(p, start, high, found, unread)
	h.checkSequences(p, found, len(unread) > 0)
	if len(unread) == 0 {
		h.checkTransactions(p, found)
	}
	h.checkRetention(p, start, high, found, nowMillis)
	epoch := int32(-1)
	for _, f := range found {
		if p.IsDamaged(f.Base) {
			continue // no checksum covers the leader epoch
		}
		if f.Epoch < epoch {
			h.Fail(EpochsRise, "%s: the batch at %d has leader epoch %d, one before it has %d.", p, f.Base, f.Epoch, epoch)
		}
		epoch = f.Epoch
	}
}

// checkPresent checks that every acknowledged or read batch is in the log.
func (h *History) checkPresent(p *Partition, start, high int64, found []Found, unread map[int64]bool) {
	here := make(map[int64]*Batch, len(found))
	next := start
	for i, f := range found {
		here[f.Base] = f.Batch
		if f.Base != next && !(i == 0 && f.Base < start) && !unread[next] {
			h.Fail(OffsetsWithoutGap, "%s: offset %d was expected and %d found.", p, next, f.Base)
		}
		next = f.Next
	}
	if next < high && !unread[next] {
		h.Fail(OffsetsWithoutGap, "%s: it could be read up to %d and its high watermark is %d.", p, next, high)
	}
	for o := start; o < int64(len(p.byOffset)); o++ {
		at := p.byOffset[o]
		if at == nil || at.mayBeLost || unread[o] {
			continue
		}
		if here[at.base] != at.batch {
			i := ReadIsKept
			if at.acked {
				i = AckedIsKept
			}
			h.Fail(i, "%s: %v was at offset %d and is gone; the log goes from %d to %d.", p, at.batch, at.base, start, high)
			return
		}
	}
}

// checkSequences checks that every producer's batches are in the log once and in order.
func (h *History) checkSequences(p *Partition, found []Found, damaged bool) {
	type key struct {
		id    int64
		epoch int16
	}
	last := map[key]*Batch{}
	for _, f := range found {
		b := f.Batch
		if b.Producer < 0 {
			continue
		}
		k := key{b.Producer, b.Epoch}
		if before := last[k]; before != nil {
			want := before.Sequence + before.Count
			switch {
			case b.Sequence < want:
				h.Fail(OncePerSequence, "%s: %v at offset %d follows %v.", p, b, f.Base, before)
			case b.Sequence > want && p.Topic.Fsync && !damaged:
				h.Fail(SequenceOrder, "%s: %v at offset %d follows %v.", p, b, f.Base, before)
			}
		}
		last[k] = b
	}
}

// agesFrom returns the earliest time from which retention may count the age of a batch.
func (h *History) agesFrom(b *Batch) int64 {
	if h.DiskWasShort {
		return b.Time
	}
	return max(b.Time, b.Built-h.ClockBehind.Milliseconds()-1)
}

// checkRetention checks that every missing record was old enough, beyond the size limit, or deleted
// on request.
func (h *History) checkRetention(p *Partition, start, high int64, found []Found, nowMillis int64) {
	t := p.Topic
	// A lost end may have counted towards the size.
	if start <= max(p.deleteRequestedTo, 0) || t.UnlimitedRetention() || h.powerLosses > 0 || h.diskFailed || t.UncleanElected || len(p.damage) > 0 {
		return
	}
	if t.RetentionBytes >= 0 {
		kept := int64(0)
		for _, f := range found {
			kept += int64(f.Batch.Bytes)
		}
		if kept >= t.RetentionBytes {
			return
		}
		if t.RetentionMillis < 0 {
			h.Fail(DeletedOnPurpose, "%s: %d bytes are left from %d to %d, retention.bytes is %d.", p, kept, start, high, t.RetentionBytes)
			return
		}
	}
	if t.LogAppendTime || t.RetentionMillis < 0 {
		return
	}
	for o := max(p.deleteRequestedTo, 0); o < start; o++ {
		at := p.batchAt(o)
		if at == nil || at.mayBeLost {
			continue
		}
		if since := h.agesFrom(at.batch); since > nowMillis+h.ClockAhead.Milliseconds()-t.RetentionMillis {
			// The size may have deleted one from the future, before the age has deleted later ones.
			if at.batch.Time > nowMillis+h.ClockAhead.Milliseconds() && t.RetentionBytes >= 0 && p.bytesAfter(o, high) >= t.RetentionBytes {
				continue
			}
			h.Fail(DeletedOnPurpose, "%s: offset %d is gone after %d ms, retention.ms is %d.",
				p, o, nowMillis-since, t.RetentionMillis)
			return
		}
	}
}

// bytesAfter returns the size of the known batches that begin after an offset and below an end.
func (p *Partition) bytesAfter(offset, end int64) (bytes int64) {
	for o := offset + 1; o < end; o++ {
		if at := p.batchAt(o); at != nil && at.base == o {
			bytes += int64(at.batch.Bytes)
		}
	}
	return bytes
}

// CheckOffsetForTime checks the response to ListOffsets for a timestamp; offset is -1 if there is
// no record.
func (h *History) CheckOffsetForTime(p *Partition, floor Floor, millis, offset, stamp int64) {
	if p.Topic.LogAppendTime || h.Damage || !p.Topic.Fsync || h.topicMayBeStale(p.Topic) {
		return
	}
	if at := p.batchAt(offset); offset >= 0 && (stamp < millis || at != nil && !at.mayBeLost && at.batch.Time != stamp) {
		h.Fail(TimesAgree, "%s: the lookup of time %d returned offset %d with time %d.", p, millis, offset, stamp)
		return
	}
	if p.Topic.Compacted { // missing records cannot be found
		return
	}
	end := offset
	if offset < 0 {
		end = floor.HighWatermark
	}
	for o := p.certainStart(); o < min(end, floor.HighWatermark); o++ {
		if at := p.batchAt(o); at != nil && !at.mayBeLost && at.batch.Time >= millis {
			h.Fail(TimesAgree, "%s: the lookup of time %d returned offset %d, but offset %d already has time %d.", p, millis, offset, o, at.batch.Time)
			return
		}
	}
}

// certainStart returns a log start that only retention can have moved. With retention there is
// none.
func (p *Partition) certainStart() int64 {
	if !p.Topic.UnlimitedRetention() {
		return math.MaxInt64
	}
	return max(p.logStart, p.deleteRequestedTo, 0)
}

// CheckEpochEnd checks the end of the newest leader epoch. It is the log end, which is not below
// the high watermark.
func (h *History) CheckEpochEnd(p *Partition, floor Floor, end int64) {
	if end < floor.HighWatermark && !h.topicMayBeStale(p.Topic) && h.survivesLoss(p) && !h.outdated(p, floor.powerLosses) {
		h.Fail(EpochsAgree, "%s: its newest epoch ends at %d and its high watermark was %d.", p, end, floor.HighWatermark)
	}
}
