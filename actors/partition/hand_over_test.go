package partition

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestHandOversForDamageEnd(t *testing.T) {
	var b handOvers
	var got []int64
	for _, second := range []int64{3, 13, 23, 33, 63, 303} {
		if b.handsOver(time.Unix(second, 0), true) {
			got = append(got, second)
		}
	}
	if want := []int64{3, 13, 23, 303}; !slices.Equal(got, want) {
		t.Errorf("handed over at %v, want %v", got, want)
	}
}

func TestEachFollowerGetsAHandOver(t *testing.T) {
	for i, want := range [handOversMax][]message.NodeID{nil, {3}, {2}} {
		b := handOvers{count: i + 1}
		if got := b.passedOver([]message.NodeID{3, 2}); !slices.Equal(got, want) {
			t.Errorf("hand-over %d passes over %v, want %v", i+1, got, want)
		}
	}
}
