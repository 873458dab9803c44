package probing

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestPingsOfAnEarlierProcessOrARecoveryDoNotCount(t *testing.T) {
	var p Pings
	for i, step := range []struct {
		incarnation byte
		behind      int
		counts      bool
	}{
		{1, 0, false}, {1, 0, true},
		{2, 100, false}, {2, 60, false}, {2, 60, true}, // it restarts, and gains for a while
		{2, 80, true}, {2, 70, true}, // replicas that leave and return are no progress
		{2, 0, false}, {2, 0, true},
	} {
		for number := range int64(pingsKept) {
			p.Sent(number, time.Time{})
		}
		p.Observe(message.TopicID{step.incarnation}, step.behind)
		if _, counts := p.Delay(0, time.Time{}); counts != step.counts {
			t.Errorf("step %d: the pings count: %v", i, counts)
		}
	}
}
