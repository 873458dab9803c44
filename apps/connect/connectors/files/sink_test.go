//go:build integration

package files

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
)

// writer drives a sink, and decides which of its flushes are committed.
type writer struct {
	*folder
	committed connect.Checkpoints
}

// open opens a sink for one partition of a topic.
func (w writer) open(ctx context.Context, topic string, commitErr error) (connect.Sink, error) {
	p := connect.Partition{Topic: topic}
	return openSink(ctx, &connect.SinkTask{Task: w.task(Sink(), "out"), Checkpoints: connect.Checkpoints{p: w.committed[p]},
		Commit: func(_ context.Context, c connect.Checkpoints) error {
			if commitErr == nil {
				maps.Copy(w.committed, c)
			}
			return commitErr
		}})
}

// run writes and commits some words, and then writes others without a commit.
func (w writer) run(topic, committed, uncommitted string) {
	s, err := w.open(w.Context(), topic, nil)
	w.must(err)
	defer s.Close()
	for i, words := range []string{committed, uncommitted} {
		for word := range strings.FieldsSeq(words) {
			w.must(s.Put(w.Context(), []connect.Record{{Value: connect.String(word)}}))
		}
		p := connect.Partition{Topic: topic}
		c := connect.Checkpoints{p: w.committed[p]}
		w.must(s.Flush(w.Context(), c))
		if i == 0 {
			maps.Copy(w.committed, c)
		}
	}
}

func TestSinkCutsOnlyItsOwnTail(t *testing.T) {
	replace := func(w writer, length int64, text string) {
		w.must(os.Truncate(w.path("out"), length))
		w.append("out", text)
	}
	changePartitions := func(w writer) {
		w.run("t", "", "")
		w.run("u", "bbb ccc", "")
	}
	for name, c := range map[string]struct {
		meanwhile func(writer)
		want      string
	}{
		"whole lines":     {func(writer) {}, "old a new"},
		"torn line":       {func(w writer) { replace(w, 12, "") }, "old a new"},
		"torn first line": {func(w writer) { replace(w, 8, "") }, "old a new"},
		"foreign line":    {func(w writer) { w.append("out", "theirs\n") }, "old a bbb ccc theirs new"},
		"only foreign":    {func(w writer) { replace(w, 6, "x") }, "old a x new"},
		"overwritten":     {func(w writer) { replace(w, 0, "12345\nxxx\nyyy\n") }, "12345 xxx yyy new"},
		"other partition": {changePartitions, "old a bbb ccc new"},
		"offsets reset":   {func(w writer) { clear(w.committed) }, "old a bbb ccc new"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := writer{newFolder(t), connect.Checkpoints{}}
			w.append("out", "old")
			w.run("t", "a", "bbb ccc")
			c.meanwhile(w)
			w.run("t", "new", "")
			if got := w.text("out"); got != strings.ReplaceAll(c.want, " ", "\n")+"\n" {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// TestSinkKeepsCommittedLines takes the checkpoint back by one flush, as a restore of the brokers
// does. The log may lack those lines then.
func TestSinkKeepsCommittedLines(t *testing.T) {
	for _, isEnding := range []bool{false, true} {
		w := writer{newFolder(t), connect.Checkpoints{}}
		s, err := w.open(t.Context(), "t", nil)
		w.must(err)
		backup := maps.Clone(w.committed)
		w.must(s.Put(t.Context(), []connect.Record{{Value: connect.String("a")}}))
		if isEnding {
			w.must(s.(connect.Finisher).Finish(t.Context()))
		} else {
			w.must(s.Flush(t.Context(), w.committed))
		}
		w.must(s.Flush(t.Context(), w.committed))
		w.must(s.Close())
		w.committed = backup
		w.run("t", "new", "")
		if got := w.text("out"); got != "a\nnew\n" {
			t.Errorf("got %q", got)
		}
	}
}

func TestSinkRotationAndFencing(t *testing.T) {
	w := writer{newFolder(t), connect.Checkpoints{}}
	w.run("t", "a", "b")
	w.rename("out", "out.1")
	s, err := w.open(t.Context(), "t", nil)
	w.must(err)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := w.open(ended, "t", nil); err == nil || !strings.Contains(err.Error(), "another task writes") {
		t.Errorf("a second sink gives %v", err)
	}
	w.rename("out", "out.2")
	w.must(s.Put(t.Context(), []connect.Record{{Value: connect.String("b")}, {}, {Value: connect.Bytes([]byte("raw"))}}))
	w.must(s.Flush(t.Context(), w.committed))
	w.must(s.Close())
	if _, err := w.open(t.Context(), "t", errors.New("fenced")); err == nil {
		t.Error("a fenced task opens")
	}
	if got := []string{w.text("out.1"), w.text("out.2"), w.text("out")}; !slices.Equal(got, []string{"a\n", "", "b\nnull\nraw\n"}) {
		t.Errorf("got %q", got)
	}
}

func TestPrinter(t *testing.T) {
	var out strings.Builder
	p := &printer{out: &out, task: &connect.SinkTask{}}
	err := p.Put(t.Context(), []connect.Record{{Value: connect.Data{Value: connect.Map{{Key: "a", Value: int64(1)}}}}})
	if err != nil || out.String() != "{\"a\":1}\n" {
		t.Errorf("got %q, %v", out.String(), err)
	}
}

func TestFileToTopicToFile(t *testing.T) {
	t.Parallel()
	c := connecttest.Start(t, Source(), Sink())
	f := newFolder(t)
	f.dir = c.Dir
	f.append("in.csv", "Title\r\nid;name\r\n1;Zo\xeb\r\n2;b;c\r\n3;last")
	json := []string{"value.converter=org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable=true"}
	settings := append(json, "connector.class=FileStreamSource", "file="+f.path("*.csv"), "topic=rows", "format=csv", "stop.at.end=true")
	c.Put("in", settings...)
	c.AwaitError("in", "in.csv, line 3: the text is not valid in its encoding")
	settings = append(settings, "file.encoding=windows-1252")
	c.Put("in", settings...)
	c.AwaitError("in", "in.csv, line 4: the row has 3 columns")
	c.AwaitValues("rows", 1)
	c.Put("in", append(settings, "errors.tolerance=all")...)
	c.AwaitValues("rows", 2)
	c.Put("out", append(json, "connector.class=FileStreamSink", "file="+f.path("out"), "topics=rows")...)
	c.Await("the rows", func() bool {
		got, _ := os.ReadFile(f.path("out"))
		return string(got) == `{"id":"1","name":"Zoë"}`+"\n"+`{"id":"3","name":"last"}`+"\n"
	})
}

func TestTheShortNameKeepsItsFormatAndIgnoresUnlistedTransforms(t *testing.T) {
	c := connecttest.Start(t, Source(), Sink())
	if err := os.WriteFile(c.Dir+"/in", []byte("id\n1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	json := []string{"value.converter=JsonConverter", "value.converter.schemas.enable=true"}
	c.Put("in", append(json, "connector.class=FileStreamSource", "file="+c.Dir+"/in", "topic=rows", "format=csv")...)
	for behavior, want := range map[string]string{"": `{"id":"1"}`, "java": "Struct{id=1}"} {
		out := c.Dir + "/out" + behavior
		c.Put("out"+behavior, append(json, "connector.class=FileStreamSink", "behavior="+behavior, "file="+out,
			"topics=rows", "transforms.off.type=HoistField$Value", "transforms.off.field=row")...)
		c.Await(want, func() bool {
			got, _ := os.ReadFile(out)
			return string(got) == want+"\n"
		})
	}
}

func TestALineNeedsItsExactValues(t *testing.T) {
	r := connect.Record{From: connect.Partition{Topic: "t"}, Value: connect.Data{Value: connect.Map{{Key: "n"}}},
		Headers: []connect.Header{{Key: "__troupe.value.n", Value: []byte("NaN")}}}
	var l lines
	err := l.add(t.Context(), &connect.SinkTask{}, &r)
	if loss, isLoss := errors.AsType[*connect.LossError](err); !isLoss || loss.Name() != "t.n" || len(l.buffer) > 0 {
		t.Errorf("got %q, %v", l.buffer, err)
	}
}
