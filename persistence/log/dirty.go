package log

import (
	"errors"
	"io"
	"time"
)

// DirtyStats estimates what a pass of compaction could do in a log.
type DirtyStats struct {
	// FirstDirty is the first offset that no pass has covered. End is where a pass has to stop: the
	// base offset of a segment.
	FirstDirty int64
	End        int64
	// CleanBytes is the size of the segments before FirstDirty, DirtyBytes that of the segments
	// from there to End.
	CleanBytes int64
	DirtyBytes int64
	// Oldest is the producer's timestamp of the first record in the oldest dirty segment; zero if
	// there is none.
	Oldest time.Time
	// MoreAfter is when the next segment is old enough for compaction; zero if none waits for that.
	MoreAfter time.Time
}

// Ratio is the dirty share of what a pass would read, from 0 to 1.
func (d DirtyStats) Ratio() float64 {
	if d.DirtyBytes == 0 {
		return 0
	}
	return float64(d.DirtyBytes) / float64(d.CleanBytes+d.DirtyBytes)
}

// DirtyStats returns what a pass could do. It considers sealed segments that end at or below an
// offset and have no record younger than lag.
func (l *Log) DirtyStats(below int64, lag time.Duration, now time.Time) (DirtyStats, error) {
	d := DirtyStats{FirstDirty: max(l.compaction.firstDirty, l.start)}
	d.End = d.FirstDirty
	if l.AbortIndexIncomplete() {
		return d, nil // it is not known yet which transactions were aborted
	}
	for i, seg := range l.layout.segments[:max(0, len(l.layout.segments)-1)] {
		if seg.bound <= d.FirstDirty {
			d.CleanBytes += seg.size
			continue
		}
		if seg.bound > below {
			break
		}
		p, err := l.segmentView(i)
		if err != nil {
			return d, err
		}
		last, err := Retention{}.agesFrom(&p)
		if err != nil {
			return d, err
		}
		if lag > 0 && now.Sub(last) < lag {
			d.MoreAfter = last.Add(lag)
			break
		}
		if err := d.addSegment(&p, l.layout.rules); err != nil {
			return d, err
		}
	}
	return d, nil
}

// addSegment adds a dirty segment.
func (d *DirtyStats) addSegment(p *segmentView, r rules) error {
	d.DirtyBytes += p.size
	d.End = p.bound
	w, err := p.walk(-1, r, 0)
	if err != nil {
		return err
	}
	b, err := w.header()
	if _, bad := err.(invalidBatch); bad || errors.Is(err, io.EOF) {
		return nil // the pass will return the error
	}
	if err != nil {
		return err
	}
	if t := time.UnixMilli(b.BaseTimestamp()); b.BaseTimestamp() > 0 && (d.Oldest.IsZero() || t.Before(d.Oldest)) {
		if _, horizon := b.DeleteHorizon(); !horizon {
			d.Oldest = t
		}
	}
	return nil
}
