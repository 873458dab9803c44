//go:build integration

package worker_test

import (
	"context"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// batchQueue is a source of the batches that a test sends.
type batchQueue chan connect.Batch

func (q batchQueue) Poll(ctx context.Context) (connect.Batch, error) {
	select {
	case b := <-q:
		return b, nil
	case <-ctx.Done():
		return connect.Batch{}, ctx.Err()
	}
}
func (batchQueue) Close() error { return nil }

func TestALongFieldOfAnOffsetIsWrittenOnce(t *testing.T) {
	t.Parallel()
	queue, partition, long := make(batchQueue), connect.Fields{"of": "<x>"}, strings.Repeat("é", 1<<20)
	c := connecttest.Start(t, &connect.Connector{Class: "Queue",
		OpenSource: func(context.Context, *connect.SourceTask) (connect.Source, error) { return queue, nil }})
	c.Put("in", "connector.class=Queue")
	offsets := func(n int, text string) []connect.Offset {
		return []connect.Offset{{Partition: partition, Position: connect.Fields{"n": n, "text": text}}}
	}
	expect := func(n int64, text string) {
		t.Helper()
		got, err := c.Worker.Offsets(t.Context(), "in")
		must(t, err)
		if at := got[0].Position; len(got) != 1 || len(at) != 2 || at.Int("n") != n || at.Text("text") != text {
			t.Fatalf("the offsets are %.100v", got)
		}
	}
	stored := func() (written, rows int) {
		exists := map[string]bool{}
		for _, r := range c.Broker.ReadAll("troupe-connect-offsets") {
			written += len(r.Value)
			exists[string(r.Key)] = true
			if r.Value == nil {
				delete(exists, string(r.Key))
			}
		}
		delete(exists, `{"format":"in"}`) // it is no offset, and outlasts a reset
		return written, len(exists)
	}
	for n := range 3 {
		done := make(chan error, 1)
		queue <- connect.Batch{Offsets: offsets(n, long), Done: func(_ int, err error) { done <- err }}
		must(t, <-done)
	}
	expect(2, long)
	if written, _ := stored(); written > len(long)+1000 {
		t.Errorf("three commits have written %d bytes", written)
	}

	must(t, c.Worker.SetState(t.Context(), "in", worker.Stopped))
	must(t, c.Worker.AlterOffsets(t.Context(), "in", offsets(7, long[:10000])))
	expect(7, long[:10000])
	_, shortened := stored()
	must(t, c.Worker.ResetOffsets(t.Context(), "in"))
	if _, reset := stored(); shortened != 2 || reset != 0 {
		t.Errorf("a shorter offset has %d rows, and a reset leaves %d", shortened, reset)
	}
}
