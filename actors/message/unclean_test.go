package message

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// modelLog has the leader epoch of each record. Records with the same offset and epoch are equal.
type modelLog []int32

func (l modelLog) EpochEnd(epoch int32) (found int32, end int64) {
	n, _ := slices.BinarySearch(l, epoch+1)
	if n == 0 {
		return -1, -1
	}
	return l[n-1], int64(n)
}

func (l modelLog) sharedWith(other modelLog) (n int64) {
	for int(n) < min(len(l), len(other)) && l[n] == other[n] {
		n++
	}
	return n
}

// TestPositionsMoveBackToWhereHistoriesDiverge elects replicas that have any part of any earlier
// history. No position may stay beyond the divergence. It is exact unless something was forgotten.
func TestPositionsMoveBackToWhereHistoriesDiverge(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var elections UncleanElections
		var log modelLog
		var histories []modelLog
		firstEpochs, epoch, allKnown := []int32{0}, int32(0), true
		for range rapid.IntRange(1, 3*uncleanElectionsMax).Draw(t, "elections") {
			for range rapid.IntRange(1, 2).Draw(t, "leaders") {
				log = append(log, slices.Repeat(modelLog{epoch}, rapid.IntRange(0, 3).Draw(t, "records"))...)
				epoch++
			}
			histories = append(histories, log)
			from := histories[len(histories)-1-rapid.IntRange(0, len(histories)-1).Draw(t, "histories back")]
			log = slices.Clone(from[:len(from)-rapid.IntRange(0, len(from)).Draw(t, "lacking")])
			elections = elections.With(UncleanElection{LeaderEpoch: epoch})
			firstEpochs = append(firstEpochs, epoch)
			for i, history := range histories {
				for _, of := range []int32{firstEpochs[i], firstEpochs[i+1] - 1} {
					got, want := min(elections.Kept(of, log, 0), int64(len(history))), log.sharedWith(history)
					if got > want || got < want && allKnown && len(histories) < uncleanElectionsMax {
						t.Fatalf("%v continues as %v from %d, want %d; elections %v", history, log, got, want, elections)
					}
				}
			}
			if rapid.IntRange(0, 9).Draw(t, "report") == 9 {
				allKnown = false
				continue
			}
			elections, _ = elections.WithBase(epoch, BaseOf(log, epoch))
		}
	})
}

func TestElectionsWithoutALossMoveNothingBack(t *testing.T) {
	var elections UncleanElections
	log := modelLog{0, 0}
	for epoch := int32(1); epoch < 3*uncleanElectionsMax; epoch++ {
		elections, _ = elections.With(UncleanElection{LeaderEpoch: epoch}).WithBase(epoch, BaseOf(log, epoch))
		if got := elections.Kept(epoch-1, log, 0); got != int64(len(log)) {
			t.Fatalf("election %d keeps %d of %d records", epoch, got, len(log))
		}
		if epoch < 4 {
			log = append(log, epoch)
		}
	}
}

func TestNoPositionMovesBelowTheLogStart(t *testing.T) {
	elections := UncleanElections{{LeaderEpoch: 1}, {LeaderEpoch: 2}}
	if got := elections.Kept(1, modelLog{0, 0, 0}, 2); got != 2 {
		t.Errorf("kept up to %d, want the log start 2", got)
	}
}
