package broker

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/broker/image"
)

func TestAShortDiskPurgesTinyTopicsFirstAndNoneInVain(t *testing.T) {
	for shortfall, want := range map[int64][]string{
		0: nil, 500: {"tiny"}, 2 << 20: {"old"}, 4<<20 + 500: {"tiny", "old"}, 50 << 20: {"large"},
		1 << 40: {"tiny", "old", "large"},
	} {
		all := []sizedTopic{{&image.Topic{Name: "old"}, 4 << 20}, {&image.Topic{Name: "large"}, 100 << 20},
			{&image.Topic{Name: "tiny"}, 1000}}
		var got []string
		for _, topic := range coverShortfall(all, shortfall) {
			got = append(got, topic.Name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("for %d bytes: %v, want %v", shortfall, got, want)
		}
	}
}

func TestAShortDiskPurgesALoadTestBeforeAnOlderTopic(t *testing.T) {
	loadTest := &image.Topic{Name: "load-test", IsShortLived: true}
	got := coverShortfall([]sizedTopic{{&image.Topic{Name: "orders"}, 100 << 20}, {loadTest, 100 << 20}}, 50<<20)
	if !slices.Equal(got, []*image.Topic{loadTest}) {
		t.Errorf("purged %+v", got)
	}
}
