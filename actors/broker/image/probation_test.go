package image

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

func TestWhoIsKeptOutOfAnISR(t *testing.T) {
	sick := func(reason message.ProbationReason) message.MetadataRecord {
		return &message.ProbationRecord{Node: 3, Probation: message.Probation{Reason: reason}}
	}
	both, alone := []message.NodeID{1, 2}, []message.NodeID{1}
	for name, c := range map[string]struct {
		state message.MetadataRecord
		isr   []message.NodeID
		least setting.InSync
		isOut bool
	}{
		"healthy":          {sick(message.NoProbation), both, setting.InSync{Replicas: 2}, false},
		"fenced":           {&message.FenceRecord{Node: 3, Fenced: true}, alone, setting.InSync{Replicas: 2}, true},
		"stopping":         {&message.DrainRecord{Node: 3, Draining: true}, both, setting.InSync{Replicas: 3}, true},
		"not needed":       {sick(message.DiskSlow), both, setting.InSync{Replicas: 2}, true},
		"too few replicas": {sick(message.DiskSlow), both, setting.InSync{Replicas: 3}, false},
		"too few racks":    {sick(message.DiskSlow), both, setting.InSync{Replicas: 2, Racks: 3}, false},
		"only successor":   {sick(message.FollowerSlow), alone, setting.InSync{Replicas: 1}, false},
		"cannot copy":      {sick(message.DiskHangs), alone, setting.InSync{Replicas: 1}, true},
	} {
		var records []message.MetadataRecord
		for i, rack := range []string{"a", "b", "c"} {
			records = append(records, &message.BrokerRecord{Node: message.NodeID(i + 1), Rack: rack})
		}
		img, _, err := Empty().Apply(1, append(records, c.state)...)
		if err != nil {
			t.Fatal(err)
		}
		out := img.KeptOut(&Partition{Replicas: []message.NodeID{1, 2, 3}, ISR: c.isr}, c.least)
		if (len(out) == 1 && out[0] == 3) != c.isOut || len(out) > 1 {
			t.Errorf("%s: %v", name, out)
		}
	}
}
