package log

import (
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// filter returns what remains of a batch: the batch itself, one with fewer records, only its
// header, or nothing (nil).
//
// The header remains if it belongs to one of the last batches of a remembered producer, which show
// its next sequence number and its duplicates; to the first batch of a leader epoch, since replicas
// must agree on where an epoch begins; or to the last batch of the segment, so that the log keeps
// its end. A marker remains whole in these cases.
func (c *Compaction) filter(b record.Batch, last bool) (record.Batch, error) {
	c.noteTxn(b)
	header := last || b.LeaderEpoch() > c.lastEpoch || c.isRemembered(b)
	c.lastEpoch = max(c.lastEpoch, b.LeaderEpoch())
	switch {
	case b.Attributes().Has(record.Control) && c.options.OnlyDeleted:
		return b, nil
	case b.Attributes().Has(record.Control):
		return c.filterMarker(b, header)
	case c.aborted.has(b):
		return c.emptyBatch(b, header), nil
	case b.Count() == 0:
		return c.emptyBatch(b, header), nil
	}
	kept, tombstones, err := c.retain(b)
	switch {
	case err != nil: // its content is unknown, so it stays
		c.dir.unreadable.add(b, err)
		return b, nil
	case kept == 0:
		return c.emptyBatch(b, header), nil
	}
	_, set := b.DeleteHorizon()
	setDeleteHorizon := tombstones && !set && b.NextOffset() <= c.mappedTo
	if kept == int(b.Count()) && !setDeleteHorizon {
		return b, nil
	}
	return c.rewriteBatch(b, setDeleteHorizon)
}

// noteTxn notes that a part of a producer's transaction remains, even if only a header: it shows
// that a transaction begins.
func (c *Compaction) noteTxn(b record.Batch) {
	if a := b.Attributes(); a.Has(record.Transactional) && !a.Has(record.Control) {
		c.openTxns[b.ProducerID()] = true
	}
}

// filterMarker removes a marker in the same way as a tombstone: it takes at least two passes that
// find nothing of its transaction before it (KIP-534). Until then readers of committed records need
// the marker, and so does a replica that reads which transactions are open. delete.retention.ms
// between the two passes is for readers that have read the transaction and not yet its end.
func (c *Compaction) filterMarker(b record.Batch, header bool) (record.Batch, error) {
	m, err := record.ParseControl(b)
	if err != nil || m.Type != record.Abort && m.Type != record.Commit {
		return b, nil
	}
	left := c.openTxns[b.ProducerID()]
	delete(c.openTxns, b.ProducerID())
	horizon, set := b.DeleteHorizon()
	switch {
	case left:
		return b, nil
	case !set:
		c.retained = append(c.retained[:0], true)
		return c.rewriteBatch(b, true)
	case header || c.options.Now.UnixMilli() < horizon:
		return b, nil
	case !c.mayPurge(b.BaseOffset()):
		return b, nil
	}
	c.notePurged(b.BaseOffset())
	c.out.dropped = append(c.out.dropped, b.BaseOffset())
	c.out.changed = true
	return nil, nil
}

// producerBatches has the offsets of a producer's last batches, in ascending order, and of its last
// marker.
type producerBatches struct {
	batches [logview.RememberedBatches]int64
	count   int
	marker  int64
}

// noteProducer takes note of a batch in the dirty segments, if its producer is remembered.
func (c *Compaction) noteProducer(b record.Batch) {
	id := b.ProducerID()
	if _, known := c.options.Producers[id]; !known || hasNoSequence(b) {
		return
	}
	m := c.dirtyProducers[id]
	switch {
	case b.Attributes().Has(record.Control):
		m.marker = b.BaseOffset()
	case m.count == logview.RememberedBatches:
		copy(m.batches[:], m.batches[1:])
		m.count--
		fallthrough
	default:
		m.batches[m.count] = b.BaseOffset()
		m.count++
	}
	c.dirtyProducers[id] = m
}

// hasNoSequence reports whether a coordinator has written the batch in a producer's name. Such a
// batch has nothing about the next sequence number, and its marker has the epoch.
func hasNoSequence(b record.Batch) bool {
	return b.BaseSequence() < 0 && !b.Attributes().Has(record.Control)
}

// isRemembered reports whether a batch is one of the last of its producer, or its last marker. If
// the producer's last batches lie above the pass, they may still be truncated, and then the ones
// before them count: those in the dirty segments, and if these are too few, also all earlier ones.
func (c *Compaction) isRemembered(b record.Batch) bool {
	last, known := c.options.Producers[b.ProducerID()]
	if !known || hasNoSequence(b) {
		return false
	}
	marker := b.Attributes().Has(record.Control)
	if last.LastBatch < c.options.End && last.LastMarker < c.options.End {
		return marker && b.BaseOffset() == last.LastMarker || !marker && last.FirstBatch >= 0 && b.BaseOffset() >= last.FirstBatch
	}
	m := c.dirtyProducers[b.ProducerID()]
	return marker && b.BaseOffset() >= m.marker || !marker && (m.count < logview.RememberedBatches || b.BaseOffset() >= m.batches[0])
}

// emptyBatch returns only the header of a batch, if that has to remain, and otherwise nil.
func (c *Compaction) emptyBatch(b record.Batch, header bool) record.Batch {
	if !header {
		c.out.changed = true
		return nil
	}
	if b.Count() > 0 {
		c.out.changed = true
		return record.EmptyBatch(b)
	}
	return b
}

// retain decides for every record whether it stays. It returns how many do, and whether there are
// tombstones among them.
func (c *Compaction) retain(b record.Batch) (kept int, tombstones bool, err error) {
	horizon, set := b.DeleteHorizon()
	over := set && c.options.Now.UnixMilli() >= horizon
	s := record.OpenStream(b, maxDecompressedBytes)
	defer s.Close()
	s.KeepKeys = true
	c.retained = c.retained[:0]
	for rec := (record.Entry{}); s.Next(&rec); {
		offset := b.BaseOffset() + int64(rec.OffsetDelta)
		stays := c.options.OnlyDeleted || rec.HasKey && offset >= c.lastOffset(rec.Key)
		stays = stays || !rec.HasKey && c.options.NullIsKey && offset >= c.lastNull
		// The records that a deleted one supersedes must go first.
		deleted := offset < c.mappedTo && c.options.Deleted.has(offset)
		tombstone := !rec.HasValue && offset < c.mappedTo // unknown keys are left alone
		tombstone = tombstone && !c.options.OnlyDeleted
		switch {
		case c.options.OnlyDeleted:
			stays = !deleted
		case stays && (deleted || tombstone && over) && c.mayPurge(offset):
			stays = false
			c.notePurged(offset)
		}
		if stays {
			kept++
			tombstones = tombstones || tombstone
		}
		c.retained = append(c.retained, stays)
	}
	return kept, tombstones, s.Err()
}

func (c *Compaction) lastOffset(key []byte) int64 { return c.keys.last(key) }

// rewriteBatch returns the batch with the retained records. The next call reuses its memory. With
// horizon it sets the batch's delete horizon: until then its tombstones are kept.
func (c *Compaction) rewriteBatch(b record.Batch, horizon bool) (record.Batch, error) {
	c.out.changed = true
	o := record.RewriteOptions{Codec: b.Attributes().Codec(), MaxDecompressedBytes: maxDecompressedBytes, Keep: func(i int) bool { return c.retained[i] }}
	if horizon {
		o.DeleteHorizon = c.options.Now.UnixMilli() + c.options.DeleteRetention.Milliseconds()
	}
	left, err := record.Rewrite(c.rewritten[:0], b, o)
	if err == nil {
		c.rewritten = left
	}
	return left, err
}
