package metadata

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

func loneNode(t *testing.T, partitions int32, factor int16) *repairedCluster {
	c := newRepairedCluster(t, "-")
	c.create(message.NewTopic{Name: "t", Partitions: partitions, ReplicationFactor: factor})
	return c
}

func (c *repairedCluster) wantCounts(want ...int) {
	c.t.Helper()
	if got := c.counts(); !slices.Equal(got, want) {
		c.t.Fatalf("the nodes have %v replicas, want %v", got, want)
	}
}

func TestATopicWithTheDefaultFactorGrowsWithItsCluster(t *testing.T) {
	c := loneNode(t, 50, -1)
	c.join("-")
	c.run(2 * settleSeconds)
	c.wantCounts(50, 0)
	c.join("-")
	c.wait(2 * settleSeconds)
	c.wantCounts(50, nodeRepairsMax, nodeRepairsMax)
	least := c.image.MinInSync(c.image.Topic("t"), c.first(), c.image.Layers(1, setting.Values{}))
	if least.Replicas != 1 {
		t.Errorf("during the copy a write needs %d replicas", least.Replicas)
	}
	c.run(settleSeconds)
	c.wantCounts(50, 50, 50)
	if c.image.Topic("t").AwaitsReplicas || c.cancelled > 0 {
		t.Errorf("the mark has stayed, or %d moves were cancelled", c.cancelled)
	}
}

func TestAChosenNumberOfReplicasStays(t *testing.T) {
	explicit := loneNode(t, 1, 1)
	byDefault := loneNode(t, 1, -1)
	byDefault.set(message.ResourceBroker, "", defaultFactorSetting, "1")
	cancelled := loneNode(t, 1, -1)
	for _, c := range []*repairedCluster{explicit, byDefault, cancelled} {
		c.join("--")
		c.wait(2 * settleSeconds)
		if c == cancelled {
			c.move(message.KeepPlacement)
		}
		c.run(2 * settleSeconds)
		c.wantCounts(1, 0, 0)
	}
}

func TestAnUpgradeMarksTheTopicsOfALoneNode(t *testing.T) {
	img := loneNode(t, 1, 1).image
	d := img.Draft()
	if err := d.Apply(img.Index+1, &message.FeatureRecord{Name: message.LevelFeature, Level: 7}); err != nil {
		t.Fatal(err)
	}
	if got := loneNodeRecords(d.Image(), message.Level8); len(got) != 1 {
		t.Errorf("the migration has the records %v", got)
	}
}

func TestReplicasInThreeRacksNeedTwoOfThem(t *testing.T) {
	for _, test := range []struct {
		racks, setting string
		want           int
	}{
		{"aabbc", "", 2},
		{"aabbb", "", 1},
		{"aabbc", setting.MinInsyncRacks, 1},
		{"aabbc", minISRSetting, 1},
	} {
		c := newRepairedCluster(t, test.racks)
		c.create(message.NewTopic{Name: "t", Partitions: 1, ReplicationFactor: 5})
		if test.setting != "" {
			c.set(message.ResourceTopic, "t", test.setting, "1")
		}
		layers := c.image.Layers(1, setting.Values{})
		if got := c.image.MinInSync(c.image.Topic("t"), c.first(), layers).Racks; got != test.want {
			t.Errorf("%+v: %d racks are needed", test, got)
		}
	}
}
