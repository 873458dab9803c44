package partition

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// newHeldCluster has three replicas whose records are older than the built-in retention.
func newHeldCluster(t *testing.T) *queueCluster {
	w := &queueCluster{cluster: newClusterWith(t, 1, 3, func(w *cluster) {
		w.leadership.Config.RetentionMillis = 1
		w.leadership.Config.HeldByGroups = true
		w.metadata = []message.MetadataRecord{
			&message.FeatureRecord{Name: message.LevelFeature, Level: int16(message.Level8)}}
	})}
	w.appendAcked(60)
	w.world.RunFor(time.Second)
	return w
}

func TestEveryReplicaKeepsWhatAGroupMayNeed(t *testing.T) {
	w := newHeldCluster(t)
	end := int64(w.next)
	for _, step := range []struct {
		answer      *message.GroupHoldRead
		least, most int64
	}{
		{nil, 0, 0},
		{&message.GroupHoldRead{IsIncomplete: true}, 0, 0},
		{&message.GroupHoldRead{Hold: &message.GroupHold{Offset: end / 2}}, 1, end / 2},
		{&message.GroupHoldRead{}, end, end},
	} {
		w.groupHold = step.answer
		w.sweep(false)
		w.wantStarts(step.least, step.most)
	}
}

func TestAShortDiskEndsItsOwnHold(t *testing.T) {
	w := newHeldCluster(t)
	w.groupHold = &message.GroupHoldRead{Hold: &message.GroupHold{}}
	w.wantOnlyAShortDiskToDelete()
}

func TestAShortFollowerWaitsOnlyForAChosenQueue(t *testing.T) {
	w := &queueCluster{cluster: newClusterWith(t, 1, 3, func(w *cluster) {
		w.leadership.Config.RetentionMillis = 1
		queue := message.Resource{Kind: message.ResourceQueue, Name: "plain"}
		w.metadata = []message.MetadataRecord{&message.ConfigRecord{Resource: queue, Key: "t", Value: new("true")}}
	})}
	w.appendAcked(60)
	w.world.RunFor(time.Second)
	w.wantOnlyAShortDiskToDelete()
}

func (w *queueCluster) wantOnlyAShortDiskToDelete() {
	t, short := w.t, w.nodes[2]
	short.files.SetCapacity(64 << 20)
	other, err := short.files.Create("other")
	if err != nil || other.Truncate(55<<20) != nil {
		t.Fatal("the disk cannot be filled", err)
	}
	space := vfs.KeepSpace(short.cached, vfs.SpaceOptions{Reserve: -1, Now: short.stage.Now})
	if s := space.State(); s.Full || s.Shortfall() == 0 {
		t.Fatalf("the disk has %+v", s)
	}
	w.sweep(false)
	for _, m := range w.nodes {
		if _, b := w.read(m); (b.LogStart > 0) != (m == short) {
			t.Errorf("node %d has %+v", m.id, b)
		}
	}
}
