package kafka

import (
	"github.com/klauspost/compress/s2"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/persistence/record"
)

// withinRack is the cause of bytes that stay in their rack. It is not counted.
const withinRack usage.Cause = -1

// Of each sampleInterval bytes that arrive without compression, sampleBytes are examined.
const (
	sampleInterval = 8 << 20
	sampleBytes    = 16 << 10
)

// fetchCause returns the cause for a consumer's client.rack at a broker, which may be nil.
func fetchCause(self *image.Broker, rack []byte) usage.Cause {
	switch {
	case len(rack) == 0:
		return usage.FetchWithoutRack
	case self == nil || self.Rack == "" || self.Rack == string(rack):
		return withinRack
	}
	return usage.FetchFromOtherRack
}

// countCause counts bytes that cross racks, or may. t may be nil.
func (t *Traffic) countCause(cause usage.Cause, bytes int) {
	if t != nil && t.Ledger != nil && cause != withinRack {
		t.Ledger.Racks[cause].Add(int64(bytes))
	}
}

// countProduced counts a batch's cause, and estimates what compression would save. The sample is
// the batch that has every sampleInterval-th byte, so each producer counts by its share of bytes.
func (t *Traffic) countProduced(batch record.Batch) {
	t.countCause(usage.Produce, len(batch))
	if t == nil || t.Ledger == nil || batch.Attributes().Codec() != record.None {
		return
	}
	after := t.uncompressed.Add(int64(len(batch)))
	intervals := after/sampleInterval - (after-int64(len(batch)))/sampleInterval
	if intervals == 0 {
		return
	}
	sample := batch.Records()[:min(len(batch.Records()), sampleBytes)]
	if size := s2.EstimateBlockSize(sample); size > 0 && size < len(sample) { // -1: it saves nothing
		saved := intervals * sampleInterval * int64(len(sample)-size) / int64(len(sample)+record.HeaderSize)
		t.Ledger.Racks[usage.Compressible].Add(saved)
	}
}
