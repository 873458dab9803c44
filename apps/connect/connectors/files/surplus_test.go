//go:build integration

package files

import (
	"context"
	"maps"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// TestSinkAfterItsCommitsWentBack writes "a1 b1 a2 a2 b2" after the commit that the brokers keep. A
// line's letter is its topic, and | is a restart.
func TestSinkAfterItsCommitsWentBack(t *testing.T) {
	for _, c := range []struct {
		mayBeAhead   bool
		again, added string
	}{
		{true, "b1 b2 a1 a2 a2 a3", "a3"},
		{true, "| a1 b1 | a2 | a2 | a2", "a2"},
		{true, "a1 a3 a2 b1", "a3 a2"},
		{true, "a2 a1", "a1"},
		{true, "a0 b", "a0 b"},
		{true, "a3 | a3", "a3 a3"},
		{false, "a1", "a1"},
	} {
		f, committed := newFolder(t), connect.Checkpoints{{Topic: "a"}: {}, {Topic: "b"}: {}}
		run := func(words string) {
			s, err := openSink(t.Context(), &connect.SinkTask{Task: f.task(Sink(), "out"), Checkpoints: committed,
				MayBeAhead: c.mayBeAhead, Commit: func(context.Context, connect.Checkpoints) error { return nil }})
			f.must(err)
			for word := range strings.FieldsSeq(words) {
				r := connect.Record{From: connect.Partition{Topic: word[:1]}, Value: connect.String(word)}
				f.must(s.Put(t.Context(), []connect.Record{r}))
			}
			f.must(s.Flush(t.Context(), committed))
			f.must(s.Close())
		}
		run("a0")
		kept := maps.Clone(committed)
		run("a1 b1 a2 a2 b2")
		committed = kept
		for words := range strings.SplitSeq(c.again, "|") {
			run(words)
		}
		if got := strings.Join(strings.Fields(f.text("out")), " "); got != "a0 a1 b1 a2 a2 b2 "+c.added {
			t.Errorf("%+v: the file has %s", c, got)
		}
	}
}
