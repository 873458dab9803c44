//go:build integration

package connecttest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// list is a system in memory. bug is the one that is planted in its connectors.
type list struct {
	bug string

	mu    sync.Mutex
	items []string
	// taken counts the items that a source has read, and stored has a sink's offsets.
	taken  int
	stored map[connect.Partition]int64
}

type listSource struct {
	*list
	next int
}

func (s *listSource) Poll(ctx context.Context) (b connect.Batch, err error) {
	for ; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
		s.mu.Lock()
		items := s.items[s.next:]
		s.next += len(items)
		s.taken = s.next
		s.mu.Unlock()
		for _, item := range items {
			b.Records = append(b.Records, connect.Record{Topic: "out", Value: connect.String(item)})
		}
		if len(items) > 0 {
			b.Offsets = []connect.Offset{{Position: connect.Fields{"next": s.next}}}
			return b, nil
		}
	}
	return b, ctx.Err()
}

func (*list) Close() error { return nil }

func (l *list) source() Source {
	open := func(_ context.Context, t *connect.SourceTask) (connect.Source, error) {
		l.mu.Lock()
		defer l.mu.Unlock()
		next := map[string]int{"": int(t.Position(nil).Int("next")), "ignores its offsets": 0, "acknowledges early": l.taken}
		return &listSource{l, next[l.bug]}, nil
	}
	return Source{Connector: &connect.Connector{Class: "List", OpenSource: open}, Topic: "out", Settings: func(string) []string { return nil },
		Add: func(_ string, items []string) {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.items = append(l.items, items...)
		}}
}

type listSink struct {
	*list
	// atOpen has the offsets that were stored when the sink was opened.
	atOpen map[connect.Partition]int64
}

func (s listSink) Put(_ context.Context, records []connect.Record) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range records {
		next := map[string]int64{"": s.stored[r.From], "stores no offsets": 0, "does not fence": s.atOpen[r.From]}
		if r.Offset >= next[s.bug] {
			s.items = append(s.items, fmt.Sprint(r.Value.Value))
			s.stored[r.From] = r.Offset + 1
		}
	}
	return nil
}

func (listSink) Flush(context.Context, connect.Checkpoints) error { return nil }

func (l *list) sink() Sink {
	l.stored = map[connect.Partition]int64{}
	open := func(context.Context, *connect.SinkTask) (connect.Sink, error) {
		l.mu.Lock()
		defer l.mu.Unlock()
		s := listSink{l, map[connect.Partition]int64{}}
		for p, next := range l.stored {
			s.atOpen[p] = next
		}
		return s, nil
	}
	return Sink{Connector: &connect.Connector{Class: "List", OpenSink: open}, Settings: func(string) []string { return nil },
		Read: func(string) []string {
			l.mu.Lock()
			defer l.mu.Unlock()
			return slices.Clone(l.items)
		}}
}

func TestCorrectConnectorsConform(t *testing.T) {
	t.Parallel()
	TestSource(t, (&list{}).source())
	TestSink(t, (&list{}).sink())
}

func TestPlantedBugsAreFound(t *testing.T) {
	t.Parallel()
	for bug, want := range map[string]string{"ignores its offsets": "times", "acknowledges early": "is missing",
		"stores no offsets": "times", "does not fence": "times"} {
		t.Run(bug, func(t *testing.T) {
			t.Parallel()
			try := (&list{bug: bug}).source().try
			if strings.Contains("stores no offsets, does not fence", bug) {
				try = (&list{bug: bug}).sink().try
			}
			limit := patience
			if want == "is missing" {
				limit = 3 * time.Second
			}
			if err := try(t, limit); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("the result is %v", err)
			}
		})
	}
}
