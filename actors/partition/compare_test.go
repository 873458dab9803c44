package partition

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// TestAppendsKeepTheirOrderThroughTheComparison has a restarted leader whose log is not open yet.
// The fetch that ends the comparison arrives at each place among the appends.
func TestAppendsKeepTheirOrderThroughTheComparison(t *testing.T) {
	const appends, firstRequest = 3, 1000
	for place := range appends + 1 {
		fetch := &message.ReplicaFetch{LastFetchedEpoch: -1}
		h := newHarness(t, func(_ *harness, o *message.Leadership) {
			o.Replicas = []message.NodeID{1, 2}
			o.ISR = o.Replicas
			o.FromDisk = true
			fetch.LeaderEpoch = o.LeaderEpoch
		})
		for i := range stage.RequestID(appends) {
			m := plain(1)
			m.Acks = 0 // the follower never has it
			from := stage.Caller{Address: message.ConnectionAt(1, 1), Request: firstRequest + i}
			h.mailbox = append(h.mailbox, delivery{what: m, from: from})
		}
		follower := stage.Caller{Address: message.PartitionAt(2, here), Request: firstRequest + appends}
		h.mailbox = slices.Insert(h.mailbox, place, delivery{what: fetch, from: follower})
		h.run()
		h.sync()
		for i := range stage.RequestID(appends) {
			if a := answerTo[*message.Appended](h, firstRequest+i); a.Code != message.OK || a.BaseOffset != int64(i) {
				t.Errorf("with the fetch at %d, append %d gets %+v", place, i, a)
			}
		}
	}
}
