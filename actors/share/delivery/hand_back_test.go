package delivery

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

func handBack(q *Queue, member string, most int) []message.AcquiredRange {
	return q.HandBack(epoch, &message.AcquireRecords{Session: session(member), MaxRecords: most, Serial: true},
		batchesOf(10))
}

func TestForgottenRecordsReturnToTheirMember(t *testing.T) {
	q := jobQueue(6, time.Hour)
	acquire(q, epoch, "a", 5)
	ack(q, epoch, "a", 1, 1, message.AckAccept)
	ack(q, epoch, "a", 4, 4, message.AckRenew)
	wantRanges(t, handBack(q, "a", 9))
	q = failOver(t, q, saved{}, epoch)
	wantRanges(t, handBack(q, "b", 9))
	fetchesAhead := &message.AcquireRecords{Session: session("a"), MaxRecords: 9}
	wantRanges(t, q.HandBack(epoch, fetchesAhead, batchesOf(10)))
	wantRanges(t, handBack(q, "a", 2), ranged(0, 0, 2), ranged(2, 2, 2))
	wantRanges(t, acquire(q, epoch, "b", 9), ranged(5, 5, 1))
	wantRanges(t, handBack(q, "a", 2), ranged(3, 3, 2))
	wantRanges(t, handBack(q, "a", 2))
	if code := ack(q, epoch, "a", 2, 4, message.AckAccept); code != message.OK {
		t.Errorf("the acknowledgement gets %v", code)
	}
}

func TestARecordIsNotHandedBackForEver(t *testing.T) {
	q, store := jobQueue(1, time.Hour), saved{}
	acquire(q, epoch, "a", 1)
	for count := int16(2); count <= isolationSuspicion; count++ {
		q = failOver(t, q, store, epoch)
		wantRanges(t, handBack(q, "a", 1), ranged(0, 0, count))
	}
	wantRanges(t, handBack(failOver(t, q, store, epoch), "a", 1))
}
