package polling

import (
	"context"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
)

// setbackMax is more than any zone turns its clocks back when daylight saving ends.
const setbackMax = 3 * time.Hour

// SessionClock is a [Database] that has columns with IsSessionTime.
type SessionClock interface {
	// ZoneOffset returns how far the session's clock is ahead of UTC at an instant.
	ZoneOffset(ctx context.Context, at time.Time) (time.Duration, error)
}

// settledBound returns the first timestamp that a row can still get. In an hour that will occur
// again, that is the hour's start: an offset within it would hide the rows of its second pass.
func (s *source) settledBound(l *layout, now time.Time) (time.Time, error) {
	var err error
	zoneOffset := func(at time.Time) (ahead time.Duration) {
		if !l.columns[l.times[0]].IsSessionTime {
			return jdbc.Calendar{Zone: l.calendar.Zone}.Wall(at).Sub(at)
		}
		if err == nil {
			ahead, err = s.db.(SessionClock).ZoneOffset(s.ctx, at)
		}
		return ahead
	}
	bound := l.upperBound(now, s.options.delay)
	if wall, isNear := nextSetback(now.Add(-s.options.delay), zoneOffset); isNear && wall.Before(bound) {
		bound = wall
	}
	return bound, err
}

// nextSetback returns the wall-clock time to which a clock goes back within setbackMax.
func nextSetback(from time.Time, zoneOffset func(time.Time) time.Duration) (wall time.Time, isNear bool) {
	before := from.Truncate(time.Second)
	after := before.Add(setbackMax)
	later := zoneOffset(after)
	if zoneOffset(before) <= later {
		return time.Time{}, false
	}
	for after.Sub(before) > time.Second {
		if middle := before.Add(after.Sub(before) / 2).Truncate(time.Second); zoneOffset(middle) == later {
			after = middle
		} else {
			before = middle
		}
	}
	return after.UTC().Add(later), true
}
