package mirror

import (
	"context"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/internal/memory/shares"
)

func TestFetchSizeFollowsTheLink(t *testing.T) {
	for _, c := range []struct {
		name        string
		roundTrip   time.Duration
		rate        float64
		lanes, want int
	}{
		{"near", time.Millisecond, 1e9, 1, nearBytes},
		{"distant", 60 * time.Millisecond, 1e9, 1, laneBytesMax},
		{"distant, with three lanes", 60 * time.Millisecond, 1e9, 3, 12 << 20},
		{"many lanes", time.Millisecond, 1e9, 100, laneBytesMin},
		{"slow", 60 * time.Millisecond, 2e6, 1, 4 << 20},
		{"very slow", 60 * time.Millisecond, 2e5, 1, laneBytesMin},
	} {
		var s fetchSize
		for range 10 {
			bytes := s.next(c.lanes, shares.MirrorFetches.Max)
			s.note(bytes, c.roundTrip+time.Duration(float64(bytes)/c.rate*float64(time.Second)), nil)
		}
		if got := s.next(c.lanes, shares.MirrorFetches.Max); got != c.want {
			t.Errorf("%s: a fetch has %d bytes, want %d", c.name, got, c.want)
		}
		s.note(0, time.Minute, context.DeadlineExceeded)
		if got, want := s.next(c.lanes, shares.MirrorFetches.Max), max(c.want/2, laneBytesMin); got != want {
			t.Errorf("%s: a fetch has %d bytes after a timeout, want %d", c.name, got, want)
		}
	}
}
