package log

import "time"

// ExpiredSegment is a segment that retention no longer keeps.
type ExpiredSegment struct{ End, Bytes int64 }

// ExpiredSegments returns the segments that DeleteOld would delete, except for those that are
// entirely below the log start.
func (l *Log) ExpiredSegments(r Retention, now time.Time) (all []ExpiredSegment, err error) {
	n, err := l.expired(r, now)
	if err != nil {
		return nil, err
	}
	for i, seg := range l.layout.segments[:n] {
		one := ExpiredSegment{End: l.end, Bytes: l.activeSize}
		if i+1 < len(l.layout.segments) {
			one = ExpiredSegment{End: l.layout.segments[i+1].base, Bytes: seg.size}
		}
		if one.End > l.start {
			all = append(all, one)
		}
	}
	return all, nil
}
