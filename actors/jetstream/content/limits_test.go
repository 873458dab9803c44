package content

import (
	"runtime"
	"slices"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/persistence/index"
)

// A replica applies limits when it leads, after it has removed what earlier leaders have deleted.
func TestLimitsWaitForTheLeader(t *testing.T) {
	for name, test := range map[string]struct {
		config server.StreamConfig
		want   []uint64
	}{
		"messages":            {server.StreamConfig{MaxMsgs: 3}, []uint64{2, 3, 5}},
		"history":             {server.StreamConfig{MaxMsgsPer: 2}, []uint64{3, 5}},
		"one for each":        {server.StreamConfig{MaxMsgsPer: 1}, []uint64{5}},
		"discard new":         {server.StreamConfig{MaxMsgs: 3, Discard: server.DiscardNew}, []uint64{1, 2, 3, 5}},
		"discard new of each": {server.StreamConfig{MaxMsgsPer: 2, Discard: server.DiscardNew, DiscardNewPer: true}, []uint64{1, 2, 3, 5}},
	} {
		c := New(test.config, 1, index.Files{})
		for i := range uint64(5) {
			c.Apply(&Record{Sequence: i + 1, Subject: "a"}, Discard)
		}
		c.Remove(4)
		c.Lead(Discard)
		if got := slices.Collect(c.Sequences(0, 6)); !slices.Equal(got, test.want) {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
	}
}

// Retention removes a whole segment at once, on every replica and again after each start.
func TestRemovingManyMessagesAllocatesNothingForEach(t *testing.T) {
	const count = 200_000
	for name, remove := range map[string]func(*Content, Sink){
		"all":     func(c *Content, to Sink) { c.RemoveMatching(nil, 0, 0, to) },
		"before":  func(c *Content, to Sink) { c.RemoveMatching(nil, count, 0, to) },
		"a limit": func(c *Content, to Sink) { c.SetConfig(server.StreamConfig{MaxMsgs: 1}, to) },
	} {
		c := New(server.StreamConfig{}, 1, index.Files{})
		c.Lead(Discard)
		for i := range uint64(count) {
			c.Apply(&Record{Sequence: i + 1, Subject: "a"}, Discard)
		}
		var before, after runtime.MemStats
		removed := 0
		runtime.ReadMemStats(&before)
		remove(c, func(index.Message) { removed++ })
		runtime.ReadMemStats(&after)
		if bytes := after.TotalAlloc - before.TotalAlloc; removed < count-1 || bytes > count {
			t.Errorf("%s: %d messages were removed with %d bytes", name, removed, bytes)
		}
	}
}
