package mirror

import "time"

const (
	// The lanes of a copier together fetch what linkRate carries in a round trip, and between
	// nearBytes and half of their share. A lane has one fetch in flight, and two responses in memory.
	linkRate  = 600 << 20
	nearBytes = 8 << 20
	// laneBytesMin is the size of a lane's first fetch, and of each over a slow link.
	laneBytesMin = 1 << 20
	laneBytesMax = 24 << 20
	// slowFetch is well below the ten seconds after which the client gives up a response.
	slowFetch = 3 * time.Second
)

// fetchSize decides how much a lane fetches at a time. The zero value is that of a new lane.
type fetchSize struct {
	// bytes is the size of the last fetch, or what its outcome allows.
	bytes int
	// roundTrip is the time of the quickest fetch; 0 before the first.
	roundTrip time.Duration
	// filled counts the last responses that were full, and quick enough to share the link.
	filled int
}

// next returns the size of a fetch, while the copier has so many lanes and bytes of memory.
func (s *fetchSize) next(lanes int, share int64) int {
	all := min(max(int(s.roundTrip.Seconds()*linkRate), nearBytes), int(share/2))
	s.bytes = max(min(s.bytes, all/lanes, laneBytesMax), laneBytesMin)
	return s.bytes
}

// wantsMoreLanes reports whether the distance limits the lane's rate.
func (s *fetchSize) wantsMoreLanes() bool {
	return s.filled >= 2 && s.roundTrip.Seconds()*linkRate > nearBytes
}

// note takes the outcome of a fetch. The size doubles while responses are full and quick, and
// halves after one that was slow or has failed.
func (s *fetchSize) note(bytes int, took time.Duration, err error) {
	if err == nil && (s.roundTrip == 0 || took < s.roundTrip) {
		s.roundTrip = took
	}
	s.filled++
	if err != nil || bytes < s.bytes/2 || took > slowFetch/3 {
		s.filled = 0
	}
	switch {
	case err != nil || took > slowFetch:
		s.bytes /= 2
	case bytes >= s.bytes/2 && took < slowFetch/2:
		s.bytes *= 2
	}
}
