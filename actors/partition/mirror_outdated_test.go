package partition

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/aside"
)

func TestTheFateOfAnOutdatedCopy(t *testing.T) {
	type cut = message.MirroredPartition
	atCut := message.Rewind{Cause: message.RewindToCut}
	for name, c := range map[string]struct {
		state recopyState
		want  outdatedFate
	}{
		"no cut yet":       {recopyState{cut{Limited: true}, 90, false, false}, outdatedStays},
		"a later cut":      {recopyState{cut{Limited: true, End: 60}, 90, false, false}, outdatedIsReplaced},
		"a late follower":  {recopyState{cut{Limited: true, End: 60}, 50, true, false}, outdatedStays},
		"past the old end": {recopyState{cut{}, 90, false, false}, outdatedStays},
		"caught up":        {recopyState{cut{}, 90, true, false}, outdatedIsReplaced},
		"a full disk":      {recopyState{cut{}, 50, false, true}, outdatedYieldsSpace},
		"promoted early":   {recopyState{cut{End: 90, PromotedEpoch: 3}, 90, false, true}, outdatedIsSetAside},
		"failed over":      {recopyState{cut{Rewind: atCut, PromotedEpoch: 3}, 90, true, false}, outdatedIsSetAside},
		"promoted late":    {recopyState{cut{End: 60, PromotedEpoch: 3}, 0, true, false}, outdatedIsReplaced},
	} {
		if got := c.state.fateOf(60); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

// startOver empties a copy with cuts, as the controller does.
func (w *cluster) startOver() {
	w.leadership.LeaderEpoch++
	w.changeMirror(func(m *message.MirroredPartition) {
		rewind := message.Rewind{Cause: message.RewindOutdated, LeaderEpoch: w.leadership.LeaderEpoch}
		*m = message.MirroredPartition{Limited: true, Rewind: rewind}
	})
	w.cutAt(0, 0)
}

func newStartingOver(t *testing.T) *cluster {
	w := newCluster(t, 1, 2, limited)
	t.Cleanup(w.close)
	w.mustMirror(0, ofSource(0, 60)...)
	w.cutAt(60, 60)
	w.startOver()
	w.wantSetAside(0, 0)
	return w
}

func TestAFailoverDuringANewCopySetsTheFormerRecordsAside(t *testing.T) {
	w := newStartingOver(t)
	w.mustMirror(0, ofSource(0, 20)...)
	w.startOver()
	w.kill(w.nodes[1])
	w.restartAll()
	w.promote()
	w.wantEnds(0, 0, 0)
	w.wantSetAside(0, 60)
}

func TestAWholeCopyReplacesTheFormerRecords(t *testing.T) {
	w := newStartingOver(t)
	w.mustMirror(0, ofSource(0, 80)...)
	w.cutAt(80, 80)
	for _, m := range w.nodes {
		if f, err := aside.FindPending(m.files, here.Dir(), ""); f != nil || err != nil {
			t.Errorf("node %d keeps %+v: %v", m.id, f, err)
		}
	}
	w.promote()
	w.wantSetAside(0, 0)
}
