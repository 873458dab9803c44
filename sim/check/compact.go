package check

import (
	"math"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-broker/troupe/persistence/record"
)

// A compacted topic is checked record by record, because compaction takes records out of batches.
// Besides its key each record has a unique header.

// KeyedRecord is a record of a batch of a compacted topic.
type KeyedRecord struct {
	Key       string
	Tombstone bool
}

// sentRecord identifies a record by its batch and its place in it.
type sentRecord struct {
	batch *Batch
	index int32
}

// CompactedBatch is what was read of a batch of a compacted topic.
type CompactedBatch struct {
	Producer int64
	Epoch    int16
	Sequence int32
	records  []compactedRecord
	batch    *Batch  // the batch that the records are from
	marker   *Marker // set if it is a marker
}

type compactedRecord struct {
	offset int64
	KeyedRecord
}

// noteRecords records every record of a batch of a compacted topic.
func (h *History) noteRecords(b *Batch, bytes record.Batch) {
	if !b.Partition.Topic.Compacted {
		return
	}
	index := int32(0)
	for rec := range record.All(bytes, math.MaxInt32) {
		if h.records == nil {
			h.records = map[uint64]sentRecord{}
		}
		h.records[recordFingerprint(&rec)] = sentRecord{b, index}
		b.KeyedRecords = append(b.KeyedRecords, KeyedRecord{string(rec.Key), rec.Value == nil})
		index++
	}
	b.Partition.sentBatches = append(b.Partition.sentBatches, b)
}

// recordFingerprint hashes a record without its timestamp and offset.
func recordFingerprint(r *record.Record) uint64 {
	var d xxhash.Digest
	d.Reset()
	d.Write(r.Headers.Raw())
	d.Write(r.Key)
	d.Write([]byte{0})
	if r.Value != nil {
		d.Write([]byte{1})
		d.Write(r.Value)
	}
	return d.Sum64()
}

// readCompacted checks a fetch response of a compacted partition. Offsets may be missing. Every
// record must be one that was produced, at its old offset.
func (h *History) readCompacted(p *Partition, offset, high int64, bytes []byte) (found []Found) {
	next := int64(-1)
	for b := range Batches(bytes) {
		f, ok := h.readCompactedBatch(p, b)
		switch {
		case !ok:
			return found
		case next < 0 && offset >= f.Next:
			h.Fail(OffsetsWithoutGap, "%s: offset %d was requested and a batch from %d to %d returned.", p, offset, f.Base, f.Next-1)
		case next >= 0 && f.Base < next:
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

func (h *History) readCompactedBatch(p *Partition, b record.Batch) (Found, bool) {
	f := Found{Base: b.BaseOffset(), Next: b.NextOffset(), Epoch: b.LeaderEpoch(),
		Compacted: &CompactedBatch{Producer: b.ProducerID(), Epoch: b.ProducerEpoch(), Sequence: b.BaseSequence()}}
	if b.Checksum() != b.CRC() || f.Base < 0 || f.Base > math.MaxInt32 {
		h.Fail(BytesAreKept, "%s: the batch at %d has changed.", p, f.Base)
		return f, false
	}
	if b.Attributes().Has(record.Control) {
		return f, h.readCompactedMarker(p, b, f.Compacted)
	}
	for rec, err := range record.All(b, math.MaxInt32) {
		at := f.Base + int64(rec.OffsetDelta)
		r, known := h.records[recordFingerprint(&rec)]
		if err != nil || !known || r.batch.Partition != p || r.batch.Producer != f.Compacted.Producer || r.batch.Epoch != f.Compacted.Epoch || r.batch.Sequence != f.Compacted.Sequence {
			h.Fail(BytesAreKept, "%s: the record at %d was never produced like this: %v, %v.", p, at, r.batch, err)
			return f, false
		}
		if !p.Topic.LogAppendTime && rec.Timestamp != r.batch.Time {
			h.Fail(BytesAreKept, "%s: the record at %d has the timestamp %d, and had %d.", p, at, rec.Timestamp, r.batch.Time)
		}
		if h.placeBatch(r.batch, at-int64(r.index)) == nil {
			return f, false
		}
		f.Compacted.batch = r.batch
		f.Compacted.records = append(f.Compacted.records, compactedRecord{at, r.batch.KeyedRecords[r.index]})
	}
	return f, true
}

// readCompactedMarker checks that a marker is the same whenever it is read.
func (h *History) readCompactedMarker(p *Partition, b record.Batch, s *CompactedBatch) bool {
	m, err := record.ParseControl(b)
	if _, producer := h.producers[b.ProducerID()]; err != nil || !producer || m.Type != record.Abort && m.Type != record.Commit {
		h.Fail(BytesAreKept, "%s: the control batch at %d is of an unknown producer or type: %v.", p, b.BaseOffset(), err)
		return false
	}
	is := Marker{b.ProducerID(), b.ProducerEpoch(), m.Type == record.Commit}
	if was, read := p.readMarkers[b.BaseOffset()]; read && was != is && h.keepsCommitted(p) {
		h.Fail(BytesAreKept, "%s: the marker at %d was %+v and is %+v.", p, b.BaseOffset(), was, is)
		return false
	}
	if p.readMarkers == nil {
		p.readMarkers = map[int64]Marker{}
	}
	p.readMarkers[b.BaseOffset()] = is
	s.marker = &is
	s.Producer = -1
	return true
}

// checkCompactedLog checks a compacted partition that was read from its start to its high
// watermark.
func (h *History) checkCompactedLog(p *Partition, start, high int64, found []Found, nowMillis int64) {
	next, epoch := start, int32(-1)
	here, last := map[int64]bool{}, map[string]compactedRecord{}
	for i, f := range found {
		if f.Base < next && !(i == 0 && f.Base < start) {
			h.Fail(OffsetsWithoutGap, "%s: offset %d was expected and %d found.", p, next, f.Base)
		}
		next = f.Next
		if f.Epoch < epoch {
			h.Fail(EpochsRise, "%s: the batch at %d has leader epoch %d, one before it has %d.", p, f.Base, f.Epoch, epoch)
		}
		epoch = f.Epoch
		for _, r := range f.Compacted.records {
			here[r.offset], last[r.Key] = true, r
		}
	}
	if next < high {
		h.Fail(OffsetsWithoutGap, "%s: it could be read up to %d and its high watermark is %d.", p, next, high)
	}
	h.checkCompactedSequences(p, found)
	h.checkTransactions(p, found)
	h.checkLastOfKeys(p, start, high, here, last, nowMillis)
}

// checkCompactedSequences checks that no sequence is in the log twice.
func (h *History) checkCompactedSequences(p *Partition, found []Found) {
	type key struct {
		id    int64
		epoch int16
	}
	due := map[key]int32{}
	for _, f := range found {
		s := f.Compacted
		if s.Producer < 0 {
			continue
		}
		k := key{s.Producer, s.Epoch}
		if want := due[k]; s.Sequence < want {
			h.Fail(OncePerSequence, "%s: sequence %d of producer %d, epoch %d, at offset %d follows %d.", p, s.Sequence, s.Producer, s.Epoch, f.Base, want-1)
		}
		due[k] = s.Sequence + int32(f.Next-f.Base)
	}
}

// checkLastOfKeys checks the last acknowledged or read record of every key. The log must have it,
// or a later one, or have had a tombstone for long enough. A deleted record must not come back,
// unless the tombstone was lost with the end of the log.
func (h *History) checkLastOfKeys(p *Partition, start, high int64, here map[int64]bool, last map[string]compactedRecord, nowMillis int64) {
	for o := min(int64(len(p.byOffset)), high) - 1; o >= start; o-- {
		at := p.byOffset[o]
		if at == nil || at.mayBeLost || len(at.batch.KeyedRecords) == 0 || here[o] || at.batch.Transactional && (!p.txnOutcomes[at.batch] || h.mayHaveLostEnd(p)) {
			// The transaction may be aborted if its end is unknown or its marker may be lost.
			continue
		}
		k := at.batch.KeyedRecords[o-at.base]
		there, some := last[k.Key]
		switch {
		case some && there.offset > o, h.mayHaveLostEnd(p) && p.sentInOther(k.Key, at.batch):
		case k.Tombstone && !p.tombstoneExpired(h, at.batch, nowMillis):
			h.Fail(TombstonesStay, "%s: the tombstone of %s by %v was at offset %d and is gone.", p, k.Key, at.batch, o)
		case k.Tombstone && some && (p.Topic.SingleReplica() || !h.mayHaveLostEnd(p)):
			h.Fail(TombstonesStay, "%s: %s was deleted at offset %d, and has come back at %d.", p, k.Key, o, there.offset)
		case !k.Tombstone && !p.mayBeDeleted(h, k.Key, o, nowMillis):
			h.Fail(LastOfKeyIsKept, "%s: the record of %s by %v was at offset %d and is gone; the last one left is at %d (%v).", p, k.Key, at.batch, o, there.offset, some)
		}
	}
}

// mayHaveLostEnd reports whether the partition may have lost its last records.
func (h *History) mayHaveLostEnd(p *Partition) bool {
	return p.Topic.UncleanElected || !p.Topic.Fsync && h.powerLosses > 0
}

// sentInOther reports whether a key was also sent in another batch. A replica that copied a
// compacted log and then lost its end may have no record of a key: the earlier one was no longer
// there to copy.
func (p *Partition) sentInOther(key string, but *Batch) bool {
	return slices.ContainsFunc(p.sentBatches, func(b *Batch) bool {
		return b != but && slices.ContainsFunc(b.KeyedRecords, func(k KeyedRecord) bool { return k.Key == key })
	})
}

// tombstoneExpired reports whether compaction may have removed a tombstone by now.
func (p *Partition) tombstoneExpired(h *History, b *Batch, nowMillis int64) bool {
	now := nowMillis + h.ClockAhead.Milliseconds()
	// A timestamp in the future does not tell when the tombstone was written.
	return b.Time+p.Topic.DeleteRetentionMillis <= now || b.Time > now
}

// mayBeDeleted reports whether a tombstone that is gone by now may have deleted the key.
func (p *Partition) mayBeDeleted(h *History, key string, behind, nowMillis int64) bool {
	return slices.ContainsFunc(p.sentBatches, func(b *Batch) bool {
		return p.tombstoneExpired(h, b, nowMillis) && slices.Contains(b.KeyedRecords, KeyedRecord{key, true})
	})
}

// compareCompacted compares the replicas of a compacted partition. Each compacts by itself, so only
// the last record of every key that was never deleted must be the same. A replica that lost its end
// may have copied it again from a compacted log, and still have older records that the other lacks.
func (h *History) compareCompacted(p *Partition, copies []Copy) {
	deleted := map[string]bool{}
	for _, b := range p.sentBatches {
		for _, k := range b.KeyedRecords {
			// An aborted record may stay longer in one replica than in another.
			deleted[k.Key] = deleted[k.Key] || k.Tombstone || b.Transactional ||
				h.mayHaveLostEnd(p) && p.sentInOther(k.Key, b)
		}
	}
	if p.Topic.OfQueue { // its batches are not among those
		for _, j := range h.Queue.jobs {
			if j.Partition == p && j.Transactional {
				deleted[string(j.Key)] = true
			}
		}
	}
	lasts := make([]map[string]int64, len(copies))
	for i, c := range copies {
		lasts[i] = map[string]int64{}
		all := map[string]int64{}
		for rest := record.Batch(c.Bytes); len(rest) >= record.HeaderSize && rest.Size() <= len(rest); rest = rest[rest.Size():] {
			for rec, err := range record.All(rest[:rest.Size()], math.MaxInt32) {
				if err != nil || rest.Attributes().Has(record.Control) { // each replica removes markers
					break
				}
				key := string(rec.Key)
				all[key] = rest.BaseOffset() + int64(rec.OffsetDelta)
				if !deleted[key] {
					lasts[i][key] = all[key]
				}
			}
		}
		h.checkStaysDeleted(p, c, all)
		if c.HighWatermark != copies[0].HighWatermark || len(lasts[i]) != len(lasts[0]) {
			h.Fail(ReplicasAgree, "%s: node %d has %d keys up to %d, and node %d has %d up to %d.", p, copies[0].Node, len(lasts[0]), copies[0].HighWatermark, c.Node, len(lasts[i]), c.HighWatermark)
			return
		}
		for _, b := range p.sentBatches {
			for _, k := range b.KeyedRecords {
				if lasts[i][k.Key] != lasts[0][k.Key] {
					h.Fail(ReplicasAgree, "%s: node %d has %s last at %d, and node %d at %d.", p, copies[0].Node, k.Key, lasts[0][k.Key], c.Node, lasts[i][k.Key])
					return
				}
			}
		}
	}
}

// checkStaysDeleted checks that no replica's last record of a key precedes a tombstone of that key.
// last has the offsets of those records.
func (h *History) checkStaysDeleted(p *Partition, c Copy, last map[string]int64) {
	if h.mayHaveLostEnd(p) {
		return
	}
	for o := range min(int64(len(p.byOffset)), c.HighWatermark) {
		at := p.byOffset[o]
		if at == nil || at.mayBeLost || len(at.batch.KeyedRecords) == 0 || at.batch.Transactional && !p.txnOutcomes[at.batch] {
			continue
		}
		k := at.batch.KeyedRecords[o-at.base]
		if there, some := last[k.Key]; k.Tombstone && some && there < o {
			h.Fail(TombstonesStay, "%s: %s was deleted at offset %d, and node %d still has it at %d.", p, k.Key, o, c.Node, there)
			return
		}
	}
}

// CheckProducers checks a leader's producer states, by producer id, against the acknowledged
// batches.
func (h *History) CheckProducers(p *Partition, known map[int64]ProducerState) {
	if h.Damage || !h.survivesLoss(p) || p.Topic.UncleanElected || !p.Topic.Fsync {
		return
	}
	for _, at := range p.byOffset {
		if at == nil || at.mayBeLost || !at.acked || at.batch.Producer < 0 {
			continue
		}
		b := at.batch
		s, some := known[b.Producer]
		if last := b.Sequence + b.Count - 1; !some || s.Epoch < b.Epoch || s.Epoch == b.Epoch && s.Sequence < last {
			h.Fail(ProducersAreKnown, "%s: %v was acknowledged at offset %d, and the leader knows of its producer: %v %+v.", p, b, at.base, some, s)
			return
		}
	}
}

// ProducerState is what a leader knows of a producer.
type ProducerState struct {
	Epoch    int16
	Sequence int32
}
