package message

import "testing"

// The previous release has these numbers. A tag that is inserted, and not appended, would
// change them.
func TestTheTagsOfTheFloorStay(t *testing.T) {
	if lastRecordOfFloor != 35 || lastMessageOfFloor != 129 || KindShare != 17 {
		t.Errorf("the last tags are %d, %d and %d", lastRecordOfFloor, lastMessageOfFloor, KindShare)
	}
	if MessageLevel(&RefillFetched{}) != FloorLevel || RecordLevel(&ShortLivedRecord{}) != FloorLevel {
		t.Error("the floor does not end with its last tags")
	}
}
