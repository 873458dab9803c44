package backups

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// transactions finds the outcomes of transactions in batches.
type transactions struct {
	open    map[int64]openTxn // by producer id
	aborted []logview.AbortedTxn
}

type openTxn struct {
	first         int64
	producerEpoch int16
}

func (t *transactions) add(f fetched) error {
	for _, b := range f.batches {
		if !b.Attributes().Has(record.Transactional) {
			continue
		}
		x, isOpen := t.open[b.ProducerID()]
		if !isOpen {
			x.first = b.BaseOffset()
		}
		x.producerEpoch = b.ProducerEpoch()
		t.open[b.ProducerID()] = x
		if b.Attributes().Has(record.Control) {
			delete(t.open, b.ProducerID())
		}
		if isAbort(b) {
			t.aborted = append(t.aborted, abortedTxn(b.ProducerID(), x.first, b.BaseOffset()))
		}
	}
	return nil
}

// abortOpen returns markers for the open transactions, from an offset on.
func (t *transactions) abortOpen(offset int64, leaderEpoch int32, now time.Time) (markers []record.Batch, err error) {
	for i, producer := range slices.Sorted(maps.Keys(t.open)) {
		b := record.NewBuilder(offset + int64(i))
		b.LeaderEpoch = leaderEpoch
		b.ProducerID = producer
		b.ProducerEpoch = t.open[producer].producerEpoch
		b.AddControl(now.UnixMilli(), record.Marker{Type: record.Abort})
		marker, err := b.Build(nil)
		if err != nil {
			return nil, err
		}
		markers = append(markers, marker)
	}
	return markers, t.add(fetched{batches: markers})
}

func isAbort(b record.Batch) bool {
	if !b.Attributes().Has(record.Control) {
		return false
	}
	marker, err := record.ParseControl(b)
	return err == nil && marker.Type == record.Abort
}

// abortedTxn has the lowest last stable offset that is possible, which ends no search too early.
func abortedTxn(producer, first, last int64) logview.AbortedTxn {
	return logview.AbortedTxn{ProducerID: producer, FirstOffset: first, LastOffset: last, LastStableOffset: first}
}
