//go:build integration

package backups

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

// storedKeys runs a stream application until its global table of the topic t has the key last.
func (h *harness) storedKeys(dir, last string) (keys []string) {
	client, err := sdk.Connect(h.t.Context(), h.Addrs()[0])
	h.check(err)
	topology := streams.NewTopology()
	table := streams.FromGlobalTable(topology, "t", "rows", sdk.String(), sdk.String())
	streams.From(topology, "in", sdk.String(), sdk.String()).To("out")
	app, err := streams.NewApp(client, "app", topology, streams.Config{Dir: dir})
	h.check(err)
	ctx, stop := context.WithCancel(h.t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- app.Run(ctx) }()
	wait.Until(h.t, time.Minute, "the table is loaded", func() bool {
		keys = nil
		for row, err := range streams.Query(app, table).All(ctx) {
			if err != nil {
				return false
			}
			keys = append(keys, row.Key)
		}
		return slices.Contains(keys, last)
	})
	stop()
	h.check(errors.Join(<-ended, client.Close()))
	return keys
}

// After each restore, other records take the offsets of the store's rows and are deleted, so there
// is no record to compare. The second restore has the same leader epoch as the first.
func TestAStreamStoreDoesNotOutliveItsRecordsInARestore(t *testing.T) {
	old, dir := start(t), t.TempDir()
	for _, topic := range []string{"t", "in", "out"} {
		old.CreateTopic(topic, 1)
	}
	old.write("t", "saved=1")
	old.create(CreateOptions{})
	old.write("t", "lost=1")
	old.storedKeys(dir, "lost")
	for i, key := range []string{"first", "second"} {
		h := startAnother(t)
		h.restore(old.store, RestoreOptions{})
		h.write("t", slices.Repeat([]string{"deleted=1"}, i+1)...)
		h.deleteRecords("t", int64(i+2))
		h.write("t", key+"=1")
		if keys := h.storedKeys(dir, key); len(keys) != 1 {
			t.Errorf("after the %s restore the table has %q", key, keys)
		}
	}
}
