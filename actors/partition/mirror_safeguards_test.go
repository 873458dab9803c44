package partition

import "testing"

func TestACommitWithinTheCutWaitsForItsStableOffset(t *testing.T) {
	w := newCluster(t, 1, 3, limited)
	defer w.close()
	w.mustMirror(0, backedUp(0, 900), txnBatch(2, foreign), commitMarker(t, 3, foreign), backedUp(4, 900))
	w.cutAt(2, 6)
	w.wantEnds(2, 6, 6)
	w.cutAt(6, 6)
	w.wantEnds(6, 6, 6)
}

func TestAFollowerRewindsWithoutItsLeader(t *testing.T) {
	w := newCluster(t, 1, 3, limited)
	defer w.close()
	w.copyBeyondCut()
	w.kill(w.nodes[0])
	w.promote()
	for _, follower := range w.nodes[1:] {
		if _, b := w.read(follower); b.LogEnd != 40 {
			t.Errorf("node %d ends at %d, want the cut at 40", follower.id, b.LogEnd)
		}
	}
}
