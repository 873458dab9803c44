package garbage

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

const (
	// maxGrace is how long garbage stays for readers with an older tier, unless the interval is less.
	maxGrace = time.Minute
	// maxFirstDelay is the time until a new leader's first pass, unless the interval is less.
	maxFirstDelay = 10 * time.Minute
	// FullRounds is the number of intervals between listings of the whole store. They find objects
	// that were written late, and end after one that is so long after the last change.
	FullRounds = 12
	// maxTopicListings is how many deleted topics are listed one by one.
	maxTopicListings = 100
)

// schedule has the times of passes.
type schedule struct {
	interval time.Duration
	// started is when this node began to lead.
	started time.Time
	// lastRound is when changes were last looked for, lastFull when the last complete pass with a
	// listing of the whole store began, and lastChange when a change was last found.
	lastRound, lastFull, lastChange time.Time
	// ended is when the last pass ended.
	ended time.Time
	// failures counts the passes that have failed or were held since the last complete one.
	failures int
	// unfinished is set if a round has to be repeated after a pause.
	unfinished bool
	// followUp is set if the last round has left garbage for its grace.
	followUp bool
	// removed are deleted topics that have yet to be listed.
	removed []message.TopicID
}

func (s *schedule) grace() time.Duration { return min(s.interval, maxGrace) }

// pauseOver reports whether the pause after the last pass is over. It doubles with each failure.
func (s *schedule) pauseOver(now time.Time) bool {
	return now.Sub(s.ended) >= min(s.grace()<<min(max(s.failures-1, 0), 10), s.interval)
}

func (s *schedule) roundDue(now time.Time) bool {
	switch {
	case s.unfinished:
		return s.pauseOver(now)
	case len(s.removed) > 0:
		return true
	case s.lastRound.IsZero():
		return now.Sub(s.started) >= min(s.interval, maxFirstDelay)
	}
	return now.Sub(s.lastRound) >= s.interval
}

func (s *schedule) fullDue(now time.Time) bool {
	return s.lastFull.IsZero() || len(s.removed) > maxTopicListings ||
		now.Sub(s.lastFull)/FullRounds >= s.interval && s.lastFull.Sub(s.lastChange)/FullRounds < s.interval
}
