package group

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// newStandby returns a world in which the mirror east copies the topic t and a group's offsets.
func newStandby(t *testing.T, copiedGroup string) *world {
	w := newWorld(t, nil)
	w.apply(&message.MirrorRecord{Mirror: message.Mirror{Name: "east", CopiedGroups: []string{copiedGroup}}},
		&message.MirroredTopicRecord{Topic: w.setTopic("t", 2), MirroredTopic: message.MirroredTopic{Mirror: "east"}})
	return w
}

func (w *world) promoteTopic() {
	w.apply(&message.MirroredTopicRecord{Topic: w.image.Topic("t").ID,
		MirroredTopic: message.MirroredTopic{Mirror: "east", Promoted: true}})
}

func (w *world) copyOffset() {
	m := commit("", -1, 7)
	m.Expected = []int64{-1}
	w.ask(m)
}

// expectFullRetention checks that the offset lasts for the retention, through new coordinators.
func (w *world) expectFullRetention() {
	w.t.Helper()
	for range 2 {
		w.compact()
		w.failOver()
		w.pass(bounds.Retention/2 - time.Second)
	}
	w.expectOffset(7, false)
	w.pass(3 * bounds.RetentionCheckInterval)
	w.expectOffset(-1, false)
}

func TestRetentionOfCopiesStartsAtThePromotion(t *testing.T) {
	moved := message.Mirror{Name: "east", CopiedGroups: []string{"g"}, MovedGroups: []string{"g"}}
	for name, promote := range map[string]func(*world){
		"topic":          (*world).promoteTopic,
		"group":          func(w *world) { w.apply(&message.MirrorRecord{Mirror: moved}) },
		"deleted mirror": func(w *world) { w.apply(&message.MirrorRecord{Mirror: moved, Gone: true}) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newStandby(t, "g")
			w.ask(commit("", -1, 7)) // without a mark, as an older release has stored it
			w.pass(3 * bounds.Retention)
			promote(w)
			w.expectFullRetention()
		})
	}
}

func TestACopyOutlastsAStoppedStandby(t *testing.T) {
	w := newStandby(t, "g")
	w.copyOffset()
	w.now = w.now.Add(3 * bounds.Retention)
	w.promoteTopic()
	w.expectFullRetention()
}

func TestOwnGroupsOfAStandbyExpire(t *testing.T) {
	w := newStandby(t, "other")
	w.ask(commit("", -1, 7))
	w.expectFullRetention()
}

func TestMembersRestartTheRetentionOfACopy(t *testing.T) {
	w := newStandby(t, "g")
	w.copyOffset()
	w.promoteTopic()
	w.pass(bounds.Retention / 2)
	w.gather(1)
	w.pass(10 * time.Second) // the session ends
	w.expectFullRetention()
}

func TestOnlyTheMirrorsCommitsCountAsCopies(t *testing.T) {
	w := newStandby(t, "g")
	expectCopy := func(want int64) {
		t.Helper()
		w.pass(2 * bounds.RetentionCheckInterval)
		w.failOver()
		copies := &message.FetchOffsets{Group: "g", All: true, OnlyCopies: true}
		fetched := answer[*message.OffsetsFetched](w.harness, copies)
		if got := fetched.Topics[0].Offsets[0].Offset; got != want {
			t.Errorf("the copied offset is %d, want %d", got, want)
		}
	}
	w.copyOffset()
	expectCopy(7)
	w.ask(commit("", -1, 8))
	expectCopy(-1)
}
