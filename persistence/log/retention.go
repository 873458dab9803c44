package log

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// Retention limits what DeleteOld may delete.
type Retention struct {
	// Age is the largest age of a segment, by its largest timestamp; negative: no limit.
	Age time.Duration
	// Bytes is how much must remain of the segments below Below; negative: no limit.
	Bytes int64
	// Below is the high watermark: no segment with records at or above it is deleted.
	Below int64
	// ByLastWrite also deletes a segment whose last write is older than Age, whatever its timestamps.
	ByLastWrite bool
	// ByArrival keeps a segment until its arrival is older than Age too, whatever its timestamps.
	ByArrival bool
	// Hold has the records that are not deleted for their age.
	Hold logview.Hold
}

// DeleteOld deletes whole segments by age, by size and below the log start, and raises the log
// start. It may delete the active segment too, after it has rolled an empty one. It returns how
// many segments it has deleted.
//
// It syncs by itself, which happens rarely: before the first deletion it syncs the new start and
// the names of the remaining segments, since only an empty segment's name has the end offset. It
// also syncs between two deletions, so that a crash leaves no gap.
func (l *Log) DeleteOld(r Retention, now time.Time) (segments int, err error) {
	if l.broken != nil {
		return 0, l.broken
	}
	n, err := l.expired(r, now)
	if err != nil || n == 0 {
		return 0, err
	}
	if err := l.closeRemoved(); err != nil {
		return 0, err
	}
	if n == len(l.layout.segments) {
		if err := l.roll(l.end); err != nil {
			return 0, err
		}
	}
	if err := l.saveStart(l.layout.segments[n].base); err != nil {
		return 0, err
	}
	if err := l.syncStart(); err != nil {
		// A failed sync is never repeated: only what Open finds is known.
		l.broken = err
		return 0, err
	}
	for i, seg := range l.layout.segments[:n] {
		if i > 0 {
			if err := l.dir.fs.SyncDir(l.dir.name); err != nil {
				l.broken = err // as above
				return i, err
			}
		}
		if err := l.removeFirst(seg); err != nil {
			return i, err
		}
	}
	return n, nil
}

// HasOld reports whether DeleteOld would delete anything.
func (l *Log) HasOld(r Retention, now time.Time) (bool, error) {
	n, err := l.expired(r, now)
	return n > 0, err
}

// expired returns how many segments, from the first on, may be deleted.
func (l *Log) expired(r Retention, now time.Time) (n int, err error) {
	bytes := l.bytesBelow(r.Below)
	for i := range l.layout.segments {
		p, err := l.segmentView(i)
		if err != nil {
			return 0, err
		}
		if p.size == 0 && i == len(l.layout.segments)-1 || p.next > r.Below {
			return i, nil
		}
		bytes -= p.size
		if p.next <= l.start || (r.Bytes >= 0 && bytes >= r.Bytes) {
			continue
		}
		if r.Age < 0 || r.Hold.Keeps(p.next) || r.isYoung(&p, now) {
			return i, nil
		}
		if since, err := r.agesFrom(&p); err != nil || now.Sub(since) <= r.Age {
			return i, err
		}
	}
	return len(l.layout.segments), nil
}

// isYoung reports whether a segment's timestamps alone keep it. Asking for its arrival would write
// its tail, and a check of thousands of logs would leave all their pages to the kernel.
func (r Retention) isYoung(p *segmentView, now time.Time) bool {
	return p.maxTime >= 0 && !r.ByLastWrite && now.Sub(time.UnixMilli(p.maxTime)) <= r.Age
}

// agesFrom returns the time from which a segment's age counts.
func (r Retention) agesFrom(p *segmentView) (time.Time, error) {
	newest := time.UnixMilli(p.maxTime)
	if p.maxTime >= 0 && !r.ByArrival && !r.ByLastWrite {
		return newest, nil
	}
	arrival, err := p.arrival()
	switch {
	case p.maxTime < 0, r.ByArrival && arrival.After(newest), r.ByLastWrite && arrival.Before(newest):
		return arrival, err
	}
	return newest, err
}

// bytesBelow is the size of the segments that end at or below an offset. Later segments may still
// be truncated, and are no reason to delete earlier ones.
func (l *Log) bytesBelow(offset int64) int64 {
	bytes, end, size := l.Bytes(), l.end, l.activeSize
	for i := len(l.layout.segments) - 1; i >= 0 && end > offset; i-- {
		bytes -= size
		end = l.layout.segments[i].base
		if i > 0 {
			size = l.layout.segments[i-1].size
		}
	}
	return bytes
}

// NextDeletion is when DeleteOld can next delete something by age, right after it has run; ever is
// false if never.
func (l *Log) NextDeletion(r Retention) (at time.Time, ever bool, err error) {
	if r.Age < 0 || l.Bytes() == 0 {
		return at, false, nil
	}
	p, err := l.segmentView(0)
	if err != nil {
		return at, false, err
	}
	last, err := r.agesFrom(&p)
	return last.Add(r.Age + time.Millisecond), err == nil, err
}

// syncStart syncs the file "start" and the names of the log's files.
func (l *Log) syncStart() error {
	for _, d := range append([]logsync.Syncer{&l.startFile}, l.dir.withParents()...) {
		if err := d.Sync(); err != nil {
			return err
		}
	}
	return nil
}

// removeFirst removes the first segment.
func (l *Log) removeFirst(seg *segment) error {
	if err := l.dropSegment(seg); err != nil {
		return err
	}
	rest := l.layout.segments[1:]
	l.setSegments(slices.Clone(rest))
	l.start = max(l.start, rest[0].base)
	l.forgetEpochs()
	return nil
}
