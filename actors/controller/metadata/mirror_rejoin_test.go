package metadata

import (
	"reflect"
	"testing"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
)

func newCutMirrorCluster(t *testing.T) mirrorCluster {
	c, m := mirrorCluster{newStreamCluster(t)}, firstVersion("m")
	m.HasCuts = true
	m.Definition = `{"source":{"sasl.jaas.config":"secret"},"topics":["t*"]}`
	c.decide(message.OK, &message.SetMirror{Mirror: m})
	return c
}

func TestATierIsRewoundOnlyFromTheVersionThatWasSetAside(t *testing.T) {
	rejoin := func(c mirrorCluster, want message.Code, tier logview.Tier) {
		t.Helper()
		c.set("pay")
		c.upload("pay", 9)
		change := c.change(message.MirrorRejoin, "pay", 4)
		change.Diverged = true
		change.Tails = []message.MirrorTail{{AsideFrom: 9, Tier: tier}}
		c.alter(want, change)
	}
	c, rest := newCutMirrorCluster(t), logview.Tier{Version: 1, End: 4}
	rejoin(c, message.InvalidUpdateVersion, logview.Tier{End: 4})
	rejoin(c, message.InvalidRequest, logview.Tier{Version: 1, End: 5})
	rejoin(c, message.OK, rest)
	if p := c.image.Topic("pay").Partitions[0]; *p.Tier != rest || p.Mirror.Rewind.AsideFrom != 9 {
		t.Errorf("the partition has %+v and %+v", p.Tier, p.Mirror)
	}
}

func TestADeletedMirrorLeavesItsFiltersAndNoSecret(t *testing.T) {
	id := message.TopicID{7}
	want := []message.FormerMirror{{Name: "m", SourceCluster: "source", Options: `{"source":null,"topics":["t*"]}`,
		Topics: []message.FormerCopy{{ID: id, SourceID: id}}}}
	c := newCutMirrorCluster(t)
	c.alter(message.OK, c.change(message.MirrorCreate, "t", 0))
	c.alter(message.OK, c.change(message.MirrorPromote, "t", 0))
	c.update(message.OK, func(q *message.SetMirror) { q.Remove = true })
	snapshot, _, err := image.Empty().Apply(1, c.image.Records()...)
	if err != nil || !reflect.DeepEqual(snapshot.FormerMirrors(), want) {
		t.Errorf("%+v remains: %v", snapshot.FormerMirrors(), err)
	}
}

func TestARepeatedPromotionRaisesOnlyEndsWithoutACut(t *testing.T) {
	for hasCuts, want := range map[bool]int64{false: 7, true: 0} {
		c := newMirrorCluster(t, hasCuts)
		c.alter(message.OK, c.change(message.MirrorCreate, "t", 0))
		for _, end := range []int64{5, 7, 6} {
			c.alter(message.OK, c.change(message.MirrorPromote, "t", end))
		}
		if got := c.image.Topic("t").Partitions[0].Mirror.End; got != want {
			t.Errorf("with cuts: %t: the end is %d, want %d", hasCuts, got, want)
		}
	}
}
