package broker

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
)

func TestPingsNeedALateFollowerAndLevel6(t *testing.T) {
	for _, level := range []message.Level{message.Level5, message.Level6} {
		records := []message.MetadataRecord{&message.FeatureRecord{Name: message.LevelFeature, Level: int16(level)}}
		for _, n := range nodes(1, 2, 3) {
			records = append(records, &message.BrokerRecord{Node: n, Epoch: 5, Incarnation: thisStart,
				Endpoints: []message.Endpoint{message.Release{Level: message.Level6}.Endpoint()}})
		}
		s := newHarness(t)
		s.register()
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
		during, after := pings(), pings()
		if before || after || during != (level == message.Level6) {
			t.Errorf("level %d: pings before %v, during %v, after %v", level, before, during, after)
		}
	}
}
