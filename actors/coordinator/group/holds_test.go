package group

import (
	"maps"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

func (w *safeWorld) wantHolds(want map[int32]int64) {
	w.t.Helper()
	got, node := map[int32]int64{}, w.image.Topic("t").Partitions[0].Replicas[0]
	for _, h := range answer[*message.GroupHoldsListed](w.harness, &message.ListGroupHolds{Node: node}).Holds {
		got[h.Partition.Index] = h.Offset
	}
	if !maps.Equal(got, want) {
		w.t.Fatalf("the holds are %v, want %v", got, want)
	}
}

func TestAGroupHoldsRecordsFromItsFirstCommitUntilAWeekAfterItsLastMember(t *testing.T) {
	w := newSafeWorld(t, 2)
	w.restartMember()
	w.wantOffsets(memberClient, 40, -1, -1)
	w.wantHolds(nil)
	w.commitAt(0, 45)
	w.wantHolds(map[int32]int64{0: 45, 1: 40})
	w.now = w.now.Add(2 * holdPeriod)
	w.wantHolds(map[int32]int64{0: 45, 1: 40})
	w.leave()
	w.failOver()
	w.now = w.now.Add(holdPeriod - time.Hour)
	w.wantHolds(map[int32]int64{0: 45, 1: 40})
	w.now = w.now.Add(2 * time.Hour)
	w.wantHolds(nil)
}

func TestAStartAtTheBeginningFollowsTheLogStart(t *testing.T) {
	w := newSafeWorld(t, 1)
	w.restartMember()
	w.commitAt(0, 45)
	w.setTopic("t", 2)
	w.logStart = 7
	w.failOver()
	w.restartMember()
	w.wantOffsets(memberClient, 50, 45, 7)
}

func TestOffsetsThatDamageMayHaveTakenStartAtTheLogStart(t *testing.T) {
	w := newSafeWorld(t, 2)
	w.logStart = 7
	w.groups.DamageSkipped(w.now)
	w.restartMember()
	w.commitAt(0, 45)
	w.wantOffsets(message.NewClientKey("/h", "tool"), 0, 45, -1)
	w.wantOffsets(memberClient, 50, 45, 7)
	w.failOver()
	w.restartMember()
	w.wantOffsets(memberClient, 50, 45, 7)
}

func TestNewGroupsStartAtTheEndAgainLongAfterDamage(t *testing.T) {
	w := newSafeWorld(t, 1)
	w.groups.DamageSkipped(w.now.Add(-w.limits.Retention))
	w.restartMember()
	w.wantOffsets(memberClient, 50, -1)
}
