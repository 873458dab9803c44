package log

import (
	"errors"
	"time"
)

// A segment's time of modification is its arrival: a time by which all its records had reached the
// cluster. Retention counts from it, so that a record with an old timestamp is kept like any other.
//
// A write sets that time. Work that writes no new record puts the earlier time back: recovery,
// repair, compaction, and a follower that copies old records. If that fails or a crash undoes it,
// records only stay longer.

// arrival returns the segment's time of modification.
func (s *segment) arrival() (time.Time, error) {
	info, err := s.log.dir.fs.Stat(s.log.path())
	if err != nil {
		return time.Time{}, err
	}
	return info.ModTime(), nil
}

// keepArrival returns a function that gives the segment its present arrival again.
func (s *segment) keepArrival() (restore func()) {
	at, err := s.arrival()
	return func() {
		if err == nil {
			_ = s.log.dir.fs.SetModTime(s.log.path(), at) // see above
		}
	}
}

// inheritArrival gives a new file the latest arrival of the segments that it replaces.
func (p *logDir) inheritArrival(path string, old []*segment) {
	var latest time.Time
	for _, seg := range old {
		at, err := seg.arrival()
		if err != nil {
			return
		}
		if at.After(latest) {
			latest = at
		}
	}
	_ = p.fs.SetModTime(path, latest) // see above
}

// ArrivedBy implements logview.InspectableView.
func (v *view) ArrivedBy(offset int64) (time.Time, error) {
	if len(v.layout.segments) == 0 {
		return time.Time{}, errors.New("the log has no segment")
	}
	return v.layout.segments[v.layout.segmentAt(offset)].arrival()
}

// Backdate notes that all records of the log had reached the cluster by a time. Those from an
// offset on were just appended.
func (l *Log) Backdate(from int64, arrivedBy time.Time) error {
	err := l.WriteTail()
	for _, seg := range l.layout.segments[l.segmentAt(from):] {
		err = errors.Join(err, l.dir.fs.SetModTime(seg.log.path(), arrivedBy))
	}
	return err
}
