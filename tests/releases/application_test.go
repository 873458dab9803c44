//go:build integration

package releases

// The script record compiles this file alone with a release, so it uses nothing of the others.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams"
)

// TestApplicationProcess is the stream application of TestStreamState, which starts it as a
// process. It runs until SIGTERM, and prints how much it has restored from changelogs.
func TestApplicationProcess(t *testing.T) {
	address, dir := os.Getenv("APPLICATION_BROKER"), os.Getenv("APPLICATION_DIR")
	if address == "" {
		return
	}
	ctx, stop := signal.NotifyContext(t.Context(), syscall.SIGTERM)
	defer stop()
	if err := runApplication(ctx, address, dir); err != nil {
		t.Fatal(err)
	}
}

func runApplication(ctx context.Context, address, dir string) error {
	client, err := sdk.Connect(ctx, address)
	if err != nil {
		return err
	}
	defer client.Close()
	app, err := streams.NewApp(client, "shop", shopTopology(), streams.Config{Dir: dir})
	if err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- app.Run(ctx) }()
	err = app.AwaitRunning(ctx)
	var restored int64
	for _, task := range app.Status().Tasks {
		restored += task.Restored
	}
	fmt.Printf("restored=%d\n", restored)
	return errors.Join(<-ended, err)
}

// shopTopology has a store of each kind. The fixtures have its state, so it must stay as it is.
func shopTopology() *streams.Topology {
	const size, grace = 10 * time.Second, 2 * time.Second
	t, text, number := streams.NewTopology(), sdk.String(), streams.Int64()
	group := func(n int64) string { return fmt.Sprint("group-", n%3) }
	add := func(_ string, n, sum int64) int64 { return sum + n }
	pair := func(_ string, a, b int64) string { return fmt.Sprint(a, "+", b) }

	events := streams.From(t, "events", text, number)
	byKey := streams.GroupByKey(events)
	sums := streams.Aggregate(byKey, "sums", add, number)
	report("sums", sums.Stream())
	report("groups", streams.Count(streams.GroupBy(events, "by-group", func(_ string, n int64) string { return group(n) }, text), "groups").Stream())
	rows := streams.GroupRows(sums, "by-sum", func(_ string, sum int64) (string, int64) { return group(sum), sum }, text, number)
	report("rows", streams.CountRows(rows, "rows").Stream())
	report("expiring", events.Table("expiring").Expire(size).Stream())

	report("tumbling", streams.Count(streams.Tumbling(byKey, size, grace, streams.OnClose()), "tumbling").Stream())
	report("hopping", streams.Count(streams.Hopping(byKey, size, size/2, grace), "hopping").Stream())
	report("sliding", streams.Count(streams.Sliding(byKey, size, grace), "sliding").Stream())
	report("sessions", streams.AggregateSessions(streams.Sessions(byKey, size/2, grace), "sessions", add, add, number).Stream())

	even, odd := events.Branch(func(_ string, n int64) bool { return n%2 == 0 })
	report("outer", streams.OuterJoinStreams(even, odd, "outer", streams.JoinWindow{Before: size / 2, After: size / 2, Grace: grace},
		func(key string, a, b streams.Optional[int64]) string { return pair(key, a.Or(-1), b.Or(-1)) }, text))
	report("versioned", streams.JoinVersioned(even, odd.VersionedTable("versioned", time.Minute), pair, text))
	groupOf := func(_ string, n int64) (string, bool) { return group(n), true }
	report("global", streams.JoinGlobal(events, streams.FromGlobalTable(t, "rates", "rates", text, number), groupOf, pair, text))
	report("foreign", streams.JoinForeignKey(streams.FromTable(t, "orders", "orders", text, number),
		streams.FromTable(t, "prices", "prices", text, number), "foreign", groupOf, pair, text).Stream())
	report("timers", streams.ProcessValues(events, reminder(t, size), number))
	return t
}

// reminder keeps each value in a store, and emits it again when its timer is due.
func reminder(t *streams.Topology, after time.Duration) streams.Processor[string, int64, string, int64] {
	kept := streams.NewStore(t, "kept", sdk.String(), streams.Int64())
	return streams.Processor[string, int64, string, int64]{Stores: []streams.AnyStore{kept}, Timers: "timers",
		OnRecord: func(step *streams.Step[string, int64], r streams.Record[string, int64]) error {
			name := fmt.Sprint(r.Value)
			kept.Put(step, name, r.Value)
			step.SetTimer(streams.Timer{Name: name, At: r.Time.Add(after)})
			return nil
		},
		OnTimer: func(step *streams.Step[string, int64], key string, timer streams.Timer) error {
			value, _ := kept.Get(step, timer.Name)
			kept.Delete(step, timer.Name)
			step.Emit(key, value)
			return nil
		}}
}

// report writes each record of a stream to the topic "results", as a text that begins with name.
func report[K, V any](name string, s streams.Stream[K, V]) {
	streams.Map(streams.WithTombstones(s), func(key K, value streams.Optional[V]) (string, string) {
		shown := fmt.Sprint(key)
		if w, isWindowed := any(key).(streams.Windowed[string]); isWindowed {
			shown = fmt.Sprint(w.Key, " ", w.Start.Unix(), "-", w.End.Unix())
		}
		return name, fmt.Sprint(name, " ", shown, " ", value.Value, " ", value.OK)
	}, sdk.String(), sdk.String()).To("results")
}
