//go:build integration

package streams_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

// TestQueriesOfWindowsAgreeWithTheirChanges compares each query with the table that the changes of
// the windows add up to.
func TestQueriesOfWindowsAgreeWithTheirChanges(t *testing.T) {
	type (
		grouped  = streams.Grouped[string, string, string]
		grouping = streams.Grouping[string, streams.Windowed[string], string]
	)
	const size, grace = 20 * time.Second, 5 * time.Second
	retain := streams.Retain(24 * time.Hour)
	for shape, choose := range map[string]func(grouped) grouping{
		"tumbling": func(g grouped) grouping { return streams.Tumbling(g, size, grace, retain) },
		"hopping":  func(g grouped) grouping { return streams.Hopping(g, size, 7*time.Second, grace, retain) },
		"sliding":  func(g grouped) grouping { return streams.Sliding(g, size, grace, retain) },
		"sessions": func(g grouped) grouping { return streams.Sessions(g, size, grace, retain) },
	} {
		t.Run(shape, func(t *testing.T) {
			topology := streams.NewTopology()
			table := streams.Count(choose(streams.GroupByKey(streams.From(topology, "in", sdk.String(), sdk.String()))), "counts")
			table.Stream().To("out")
			streams.Expose(table, "counts")
			d := streams.NewDriver(t, topology, streams.Config{})
			random, keys, seconds := rand.New(rand.NewPCG(1, 2)), []string{"", "a", "ab", "b", "never"}, 0
			at := func(second int) time.Time { return d.Now().Add(time.Duration(second) * time.Second) }
			for range 300 {
				seconds += random.IntN(15)
				streams.TopicOf(d, "in", sdk.String(), sdk.String()).WriteAt(keys[random.IntN(4)], "", at(seconds-random.IntN(30)))
			}
			var model []streams.Record[streams.Windowed[string], int64]
			for _, r := range streams.TopicOf(d, "out", streams.WindowedCodec(sdk.String()), streams.Int64()).Read() {
				model = slices.DeleteFunc(model, func(old streams.Record[streams.Windowed[string], int64]) bool { return old.Key == r.Key })
				if !r.Tombstone {
					model = append(model, r)
				}
			}
			slices.SortFunc(model, func(a, b streams.Record[streams.Windowed[string], int64]) int { return a.Key.End.Compare(b.Key.End) })
			ctx, view := t.Context(), streams.Query(d, table)
			for i := range 30 {
				key, since := keys[i%5], at(random.IntN(seconds))
				until := since.Add(time.Duration(1+random.IntN(200)) * time.Second)
				if i < 5 {
					since, until = at(-100), at(seconds+100)
				}
				var ofKey, ofAll []string
				for _, r := range model {
					endsAtSince := r.Key.End.Equal(since) && (shape == "sliding" || shape == "sessions")
					if r.Key.Start.Before(until) && (r.Key.End.After(since) || endsAtSince) {
						ofAll = append(ofAll, fmt.Sprint(r.Key, "=", r.Value))
						if r.Key.Key == key {
							ofKey = append(ofKey, ofAll[len(ofAll)-1])
						}
					}
				}
				if got := listed(streams.Windows(ctx, view, key, since, until)); got != strings.Join(ofKey, " ") {
					t.Fatalf("%q from %v to %v: got %s, want %s", key, since, until, got, ofKey)
				}
				got := strings.Fields(listed(streams.AllWindows(ctx, view, since, until)))
				if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(ofAll))) {
					t.Fatalf("from %v to %v: got %s, want %s", since, until, got, ofAll)
				}
				times := "&since=" + since.Format(time.RFC3339) + "&until=" + until.Format(time.RFC3339)
				for target, want := range map[string][]string{"/counts?limit=1&key=" + key: ofKey, "/counts?limit=3": ofAll} {
					if paged := slices.Concat(pagedKeys(t, d.Handler(), target+times)...); len(paged) != len(want) {
						t.Fatalf("%s%s: got %v, want %s", target, times, paged, want)
					}
				}
			}
			if got, err := view.Get(ctx, model[0].Key); got.Value != model[0].Value || err != nil {
				t.Error(got, err)
			}
			if got := listed(view.Range(ctx, model[0].Key, model[1].Key)); !strings.Contains(got, "has windows") {
				t.Error(got)
			}
		})
	}
}

func TestQueriesFindTheTaskOfAWindow(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t)
	cluster.CreateTopic("in", 4)
	keys, start := strings.Fields("a b c d e f g h"), time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	var records []*kgo.Record
	for _, key := range keys {
		records = append(records, &kgo.Record{Key: []byte(key), Value: []byte{}, Timestamp: start})
	}
	cluster.Write("in", records...)
	topology := streams.NewTopology()
	counts := streams.Count(streams.Tumbling(streams.GroupByKey(streams.From(topology, "in", sdk.String(), sdk.String())), time.Hour, 0), "n")
	ctx, view := t.Context(), streams.Query(startApp(t, cluster, topology, streams.Config{}).App, counts)
	for _, key := range keys {
		window := streams.Windowed[string]{Key: key, Start: start, End: start.Add(time.Hour)}
		wait.Equal(t, time.Minute, window.String()+"=1", func() string {
			return listed(streams.Windows(ctx, view, key, time.Time{}, time.Time{}))
		})
		wait.Equal(t, time.Minute, "{1 true} <nil>", func() string { return fmt.Sprint(view.Get(ctx, window)) })
	}
}
