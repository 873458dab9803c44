package log

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/persistence/logsync"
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
	n, _, err := l.expired(r, now)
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
	n, _, err := l.expired(r, now)
	return n > 0, err
}

// expired returns how many segments, from the first on, may be deleted. If the next one depends on
// its records' timestamps it is doubtful; see TimestampCheck.
func (l *Log) expired(r Retention, now time.Time) (n int, doubtful *segmentView, err error) {
	bytes := l.bytesBelow(r.Below)
	for i := range l.layout.segments {
		p, err := l.segmentView(i)
		if err != nil {
			return 0, nil, err
		}
		if p.size == 0 && i == len(l.layout.segments)-1 || p.next > r.Below {
			return i, nil, nil
		}
		bytes -= p.size
		gone := p.next <= l.start || r.Bytes >= 0 && bytes >= r.Bytes
		if gone || r.ByLastWrite && l.writtenBefore(&p, r.Age, now) {
			continue
		}
		gone, doubt, err := l.expiredByAge(&p, r.Age, now)
		switch {
		case err != nil || !gone && !doubt:
			return i, nil, err
		case !gone:
			return i, &p, nil
		}
	}
	return len(l.layout.segments), nil, nil
}

// writtenBefore reports whether a segment's last write is known to be older than age.
func (l *Log) writtenBefore(p *segmentView, age time.Duration, now time.Time) bool {
	if age < 0 {
		return false
	}
	info, err := l.dir.fs.Stat(p.log.path())
	return err == nil && now.Sub(info.ModTime()) > age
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

// expiredByAge reports whether a segment is too old, or whether that depends on its records'
// timestamps.
func (l *Log) expiredByAge(p *segmentView, age time.Duration, now time.Time) (old, doubtful bool, err error) {
	if age < 0 {
		return false, false, nil
	}
	last, err := l.largestTimestamp(p)
	if err != nil || now.Sub(last) <= age {
		return false, false, err
	}
	return l.expiredByLastWrite(p, last, age, now)
}

// largestTimestamp is a segment's largest timestamp; without one, the time of the last write.
func (l *Log) largestTimestamp(p *segmentView) (time.Time, error) {
	if known := p.recordTimes(); known != nil && known.newest >= 0 {
		return time.UnixMilli(known.newest), nil
	}
	if p.maxTime >= 0 {
		return time.UnixMilli(p.maxTime), nil
	}
	info, err := l.dir.fs.Stat(p.log.path())
	if err != nil {
		return time.Time{}, err
	}
	return info.ModTime(), nil
}

// NextDeletion is when DeleteOld can next delete something by age, right after it has run; ever is
// false if never.
func (l *Log) NextDeletion(age time.Duration) (at time.Time, ever bool, err error) {
	if age < 0 || l.Bytes() == 0 {
		return at, false, nil
	}
	p, err := l.segmentView(0)
	if err != nil {
		return at, false, err
	}
	last, err := l.largestTimestamp(&p)
	return last.Add(age + time.Millisecond), err == nil, err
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
