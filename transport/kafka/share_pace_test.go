package kafka

import (
	"testing"
	"time"
)

func TestDefaultPollsFollowTheWorkersPace(t *testing.T) {
	for job, limits := range map[time.Duration][]int{
		time.Microsecond: {4, 32, 256, 500, 500},
		time.Second:      {4, 15, 15},
		time.Hour:        {4, 1, 1},
	} {
		var p sharePace
		for i, want := range limits {
			if got := p.next(30 * time.Second); got != want {
				t.Errorf("with jobs of %v, fetch %d gets %d records, want %d", job, i, got, want)
			}
			p.delivered = want
			p.took = time.Duration(want) * job
		}
	}
}
