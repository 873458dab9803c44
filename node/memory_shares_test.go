package node

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
)

func TestAShareIsFullWhileClientsKeepWaiting(t *testing.T) {
	use := shares.Use{Share: shares.Requests, Holders: []shares.Holder{
		{Kind: shares.Host, Name: "192.0.2.7"}, {Kind: shares.Topic, Name: "secret"},
		{Kind: shares.Group, Name: "open"}}}
	var m memoryShares
	m.add(func() []shares.Use { return []shares.Use{use} })
	for i, step := range []struct {
		waits  int64
		isFull bool
	}{{0, false}, {5, false}, {5, false}, {6, false}, {7, true}, {9, true}, {9, false}} {
		use.Waits = step.waits
		m.sample()
		s := m.report(func(_ kmsg.ACLResourceType, name string) bool { return name == "open" }).Shares[0]
		if (s.FullFor > 0) != step.isFull || len(s.Holders) != 2 || s.Holders[1].Name != "open" {
			t.Errorf("step %d: %+v", i, s)
		}
	}
}

func TestSharesGetTheLimitAndItsChanges(t *testing.T) {
	var m memoryShares
	var got []int64
	m.follow(func(limit int64) { got = append(got, limit) })
	m.resize(256 << 20)
	if want := []int64{memory.Limit(), 256 << 20}; !slices.Equal(got, want) {
		t.Errorf("the limits are %v, want %v", got, want)
	}
}
