//go:build integration

package worker_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/embed"
)

func TestAHeldLevelHoldsReceipts(t *testing.T) {
	t.Parallel()
	for level, want := range map[string]bool{"4": false, "5": true} {
		c := startWithVendor(t, embed.Set("feature.level.hold", level))
		c.Put("in", "connector.class=CounterSource", "count=1", "topic=t")
		c.AwaitValues("t", 1)
		c.AwaitValues("troupe-connect-offsets", 2) // the edition and the position
		got := slices.ContainsFunc(c.Broker.ReadAll("troupe-connect-offsets"), func(r *kgo.Record) bool {
			return bytes.HasPrefix(r.Key, []byte(`{"receipt":`))
		})
		if got != want {
			t.Errorf("at level %s, a receipt is stored: %v", level, got)
		}
	}
}
