package log

import (
	"errors"
	"io"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// OffsetForTime returns the first record below limit whose timestamp is at least millis; see
// logview.View. Timestamps need not ascend. The index and the headers have only the largest
// timestamps, so the records decide.
func (v *view) OffsetForTime(millis, limit int64) (at logview.TimedOffset, found bool, err error) {
	limit = min(limit, v.bounds.LogEnd)
	for i := v.layout.segmentAt(v.bounds.LogStart); i < len(v.layout.segments) && !found; i++ {
		p, err := v.segmentView(i)
		if err != nil {
			return at, false, p.readError(err)
		}
		if p.base >= limit {
			break
		}
		if p.maxTime < millis {
			continue
		}
		at, found, err = v.firstAtLeast(&p, millis, limit)
		if err != nil {
			return at, false, p.readError(err)
		}
	}
	return at, found, nil
}

// firstAtLeast searches one segment. The first batch that reaches millis lies before the first
// index entry for it. But the records with that timestamp may lie below the log start; then
// the search goes on.
func (v *view) firstAtLeast(p *segmentView, millis, limit int64) (at logview.TimedOffset, found bool, err error) {
	i := p.find.last(func(e entry) bool { return e.maxTimeBefore < millis })
	w, err := p.walk(max(i, p.find.lookup(v.bounds.LogStart)), v.layout.rules, blockBytes)
	if err != nil {
		return at, false, err
	}
	var failed error
	_, err = p.walkBatches(&w, v.bounds.LogStart, limit, (*walker).checkedHeader, func(b record.Batch, w *walker) bool {
		if b.MaxTimestamp() < millis && b.MaxTimestamp() >= 0 {
			return true
		}
		at, found, failed = v.firstRecord(p, w, millis, limit)
		return failed == nil && !found
	}, func(logview.Damaged) {})
	if err == nil || err == io.EOF {
		err = failed
	}
	return at, found, err
}

// firstRecord searches the batch at the walker's position.
func (v *view) firstRecord(p *segmentView, w *walker, millis, limit int64) (at logview.TimedOffset, found bool, err error) {
	err = v.eachRecord(p, w, func(r logview.TimedOffset) bool {
		found = r.Timestamp >= millis && r.Offset < limit
		if found {
			at = r
		}
		return !found
	})
	return at, found, err
}

// eachRecord passes the offsets and timestamps of a batch's records to each, from the log start on.
// It skips a batch that is damaged or cannot be read.
func (v *view) eachRecord(p *segmentView, w *walker, each func(logview.TimedOffset) bool) error {
	whole := *w
	whole.buf = nil
	whole.bufStart = 0
	b, err := whole.checkedBatch()
	if _, bad := err.(invalidBatch); bad {
		return nil
	}
	if err != nil {
		return err
	}
	s := record.OpenStream(b, maxDecompressedBytes)
	defer s.Close()
	for rec := (record.Entry{}); s.Next(&rec); {
		r := logview.TimedOffset{Offset: b.BaseOffset() + int64(rec.OffsetDelta), Timestamp: rec.Timestamp, LeaderEpoch: b.LeaderEpoch()}
		if r.Offset >= v.bounds.LogStart && !each(r) {
			return nil
		}
	}
	if s.Err() != nil {
		p.log.dir.unreadable.add(b, s.Err())
	}
	return nil
}

// MaxTimestamp returns the record below limit with the largest timestamp, the first if there are
// several; see logview.View.
func (v *view) MaxTimestamp(limit int64) (at logview.TimedOffset, found bool, err error) {
	limit = min(limit, v.bounds.LogEnd)
	largest, err := v.largest(limit, false)
	if err != nil || largest == noTime {
		return at, false, err
	}
	at, found, err = v.OffsetForTime(largest, limit)
	if found || err != nil {
		return at, found, err
	}
	// The index has the timestamp of a record below the log start: read every header.
	largest, err = v.largest(limit, true)
	if err != nil || largest == noTime {
		return at, false, err
	}
	return v.OffsetForTime(largest, limit)
}

// largest is the largest timestamp in the headers below a limit. With exact, records below the log
// start do not count.
func (v *view) largest(limit int64, exact bool) (int64, error) {
	largest := int64(noTime)
	for i := v.layout.segmentAt(v.bounds.LogStart); i < len(v.layout.segments); i++ {
		p, err := v.segmentView(i)
		if err != nil {
			return 0, p.readError(err)
		}
		if p.base >= limit {
			break
		}
		t, err := v.largestIn(&p, limit, exact && p.base < v.bounds.LogStart)
		if err != nil {
			return 0, p.readError(err)
		}
		largest = max(largest, t)
	}
	return largest, nil
}

func (v *view) largestIn(p *segmentView, limit int64, exact bool) (int64, error) {
	largest, from := int64(noTime), v.bounds.LogStart
	if !exact {
		if p.next <= limit {
			return p.maxTime, nil
		}
		if i := p.find.lookup(limit); i >= 0 {
			e := p.find.entry(i)
			largest, from = e.maxTimeBefore, max(from, p.base+int64(e.offset))
		}
	}
	w, err := p.walk(p.find.lookup(from), v.layout.rules, blockBytes)
	if err != nil {
		return 0, err
	}
	var failed error
	_, err = p.walkBatches(&w, from, limit, (*walker).checkedHeader, func(b record.Batch, w *walker) bool {
		if exact && b.BaseOffset() < v.bounds.LogStart { // its largest may lie below the log start
			failed = v.eachRecord(p, w, func(r logview.TimedOffset) bool {
				largest = max(largest, r.Timestamp)
				return true
			})
			return failed == nil
		}
		largest = max(largest, maxTimestampOf(b))
		return true
	}, func(logview.Damaged) {})
	return largest, errors.Join(err, failed)
}
