package record

import "encoding/binary"

// EmptyBatch returns a copy of a batch without its records. Compaction leaves it if only the header
// is still needed: the offsets, the producer's sequence numbers and the leader epoch. The largest
// timestamp is still that of the removed records.
//
// Readers get such batches and continue after them, as with Kafka.
func EmptyBatch(b Batch) Batch {
	h := append(Batch(nil), b[:HeaderSize]...)
	put := binary.BigEndian
	put.PutUint32(h[8:], HeaderSize-12)
	put.PutUint16(h[21:], uint16(b.Attributes()&^(7|DeleteHorizon)))
	put.PutUint64(h[27:], ^uint64(0)) // no record, no base timestamp: -1
	put.PutUint32(h[57:], 0)
	h.UpdateChecksum()
	return h
}

// Placeholder returns an empty batch for one offset. It has no producer, and the leader epoch and
// the largest timestamp of the next batch.
func Placeholder(offset int64, next Batch) Batch {
	h := EmptyBatch(next)
	h.SetBaseOffset(offset)
	binary.BigEndian.PutUint16(h[21:], 0)
	binary.BigEndian.PutUint32(h[23:], 0)
	h.SetProducer(-1, -1, -1)
	return h
}

// DeleteHorizon is until when a compacted log keeps the batch's tombstones, in milliseconds since
// 1970. ok is false if compaction has not set it. It replaces the base timestamp, and the records'
// timestamps are relative to it (KIP-534).
func (b Batch) DeleteHorizon() (millis int64, ok bool) {
	return b.BaseTimestamp(), b.Attributes().Has(DeleteHorizon)
}
