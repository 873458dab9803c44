package broker

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
)

func TestPingsNeedALateFollower(t *testing.T) {
	s := newHarness(t)
	s.register()
	var records []message.MetadataRecord
	for _, n := range nodes(1, 2, 3) {
		records = append(records, &message.BrokerRecord{Node: n, Epoch: 5, Incarnation: thisStart})
	}
	s.apply(records...)
	pings := func() bool {
		for range 600 {
			s.Advance(50 * time.Millisecond)
			s.Run()
		}
		return len(stagetest.Take[*message.Ping](s.Actor)) > 0
	}
	before := pings()
	s.Handle(&message.FollowerLate{Node: 2})
	if during, after := pings(), pings(); before || after || !during {
		t.Errorf("pings before %v, during %v, after %v", before, during, after)
	}
}
