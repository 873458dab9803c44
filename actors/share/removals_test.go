package share

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/share/delivery"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// hundredRecords is a log of which only the bounds are read.
type hundredRecords struct{ logview.View }

func (hundredRecords) Bounds() logview.Bounds { return logview.Bounds{HighWatermark: 100} }

func TestAPermitNeedsTheSavedState(t *testing.T) {
	id := message.PartitionID{Topic: message.TopicID{1}}
	img, _, err := image.Empty().Apply(1, &message.TopicRecord{Name: "t", ID: id.Topic},
		&message.TopicRecord{Name: message.ShareStateTopic, ID: message.TopicID{2}})
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range []struct {
		name          string
		loaded, saved bool
		// laterStart is the group's start after the save has begun with 50.
		laterStart, want int64
	}{
		{"not loaded", false, false, 50, 0},
		{"not saved", true, false, 50, 0},
		{"saved", true, true, 50, 50},
		{"progress after the save", true, true, 70, 50},
		{"a reset during the save", true, true, 10, 10},
	} {
		c := stagetest.New(message.ShareAt(1, id), nil, nil, 1)
		c.Handled.From = stage.Caller{Address: message.SharesAt(1), Request: 1}
		g := &group{state: delivery.New("g", 1, 0, 50)}
		g.settings.HoldsRetention = true
		s := &Share{partition: partition{id: id, image: img, view: hundredRecords{}}, groups: []*group{g}}
		s.store = store{partition: &s.partition, loaded: row.loaded}
		s.removals.add(c, &s.partition, &message.PermitRemoval{Expired: []message.ExpiredPart{{End: 100}}})
		s.serveRemovals(c)
		g.state = delivery.New("g", 2, 0, row.laterStart)
		if row.saved {
			s.store.saved++
		}
		c.Time = c.Time.Add(removalPatience)
		s.serveRemovals(c)
		answers := stagetest.Take[*message.RemovalPermitted](c)
		if len(answers) != 1 || answers[0].Message.(*message.RemovalPermitted).Below != row.want {
			t.Errorf("%s: the answers are %+v, want a permit below %d", row.name, answers, row.want)
		}
	}
}
