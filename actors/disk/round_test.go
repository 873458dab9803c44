package disk

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
)

// A backlog goes through the journal in several rounds, each with its own answer. Direct syncs take
// it at once.
func TestOnlyJournalRoundsAreLimited(t *testing.T) {
	for journal, want := range map[bool][]int64{true: {1, 3, 5, 6}, false: {1, 6}} {
		w := newWorld(t, 1)
		w.prefer(journal)
		for range 6 {
			w.append(w.replicas[0], int(small.RoundBytes/2), true)
		}
		w.fake.runAll(false)
		var ends []int64
		for _, sent := range w.fake.Sent {
			if m, ok := sent.Message.(*message.Synced); ok {
				ends = append(ends, m.End)
			}
		}
		if !slices.Equal(ends, want) {
			t.Errorf("journal %v: the rounds end at %v, want %v", journal, ends, want)
		}
	}
}
