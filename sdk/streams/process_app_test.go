//go:build integration

package streams_test

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestTimersAreCalledOnceAfterTheDiskIsLost(t *testing.T) {
	t.Parallel()
	type step = streams.Step[string, string]
	var open atomic.Bool
	topology := streams.NewTopology()
	streams.ProcessValues(streams.From(topology, "in", sdk.String(), sdk.String()), streams.Processor[string, string, string, string]{
		Timers: "timers",
		OnRecord: func(s *step, r streams.Record[string, string]) error {
			s.Emit(r.Key, r.Value)
			if r.Value == "set" {
				s.SetTimer(streams.Timer{Name: "event", At: r.Time.Add(time.Minute)})
				s.SetTimer(streams.Timer{Name: "wall", Clock: streams.WallClock, At: s.Now(streams.WallClock).Add(20 * time.Millisecond)})
			}
			return nil
		},
		OnTimer: func(s *step, key string, timer streams.Timer) error {
			s.Emit(key, timer.Name)
			if !open.Load() {
				return sdk.RetryAfter(10*time.Millisecond, errors.New("not yet"))
			}
			return nil
		}}, sdk.String()).To("out")
	cluster, start := embed.Start(t), time.Now().Add(-time.Hour)
	cluster.CreateTopic("in", 1)
	cluster.CreateTopic("out", 1)
	out := func() string { return byKey(cluster, "out") }
	cluster.Write("in", &kgo.Record{Key: []byte("k"), Value: []byte("set"), Timestamp: start})
	first := startApp(t, cluster, topology, streams.Config{InMemory: true})
	wait.Equal(t, time.Minute, "map[k:[set]]", out)
	first.stop(t)

	open.Store(true)
	second := startApp(t, cluster, topology, streams.Config{InMemory: true})
	wait.Equal(t, time.Minute, "map[k:[set wall]]", out)
	second.stop(t)

	cluster.Write("in", &kgo.Record{Key: []byte("k"), Value: []byte("later"), Timestamp: start.Add(2 * time.Minute)})
	startApp(t, cluster, topology, streams.Config{InMemory: true})
	wait.Equal(t, time.Minute, "map[k:[set wall event later]]", out)
}

func TestTicksDoNotResetTheAttemptsOfARecord(t *testing.T) {
	t.Parallel()
	type step = streams.Step[string, string]
	var attempts atomic.Int32
	topology := streams.NewTopology()
	streams.ProcessValues(streams.From(topology, "in", sdk.String(), sdk.String()), streams.Processor[string, string, string, string]{
		Timers: "timers", TickClock: streams.WallClock, TickEvery: 20 * time.Millisecond,
		OnTick: func(*step, time.Time) error { return nil },
		OnRecord: func(*step, streams.Record[string, string]) error {
			attempts.Add(1)
			return errors.New("busy")
		}}, sdk.String())
	cluster := embed.Start(t)
	cluster.CreateTopic("in", 1)
	cluster.CreateTopic("app.dead-letters", 1)
	cluster.Write("in", kgo.KeyStringRecord("k", "v"))
	startApp(t, cluster, topology, streams.Config{InMemory: true, Retries: 2})
	wait.Equal(t, time.Minute, "map[k:[v]]", func() string { return byKey(cluster, "app.dead-letters") })
	if attempts.Load() != 3 {
		t.Errorf("the record had %d attempts", attempts.Load())
	}
}

func TestCoalescedChangesAreCommittedWithTheirInput(t *testing.T) {
	t.Parallel()
	var attempts atomic.Int32
	topology := streams.NewTopology()
	lines := streams.From(topology, "in", sdk.String(), sdk.String())
	words := streams.FlatMapValues(lines, func(_, line string) []string { return strings.Fields(line) }, sdk.String())
	counts := streams.Count(streams.GroupByKey(words), "counts").Coalesce().Stream()
	streams.ProcessValues(counts, streams.Processor[string, int64, string, int64]{
		OnRecord: func(s *streams.Step[string, int64], r streams.Record[string, int64]) error {
			s.EmitRecord(r)
			if attempts.Add(1) == 1 {
				return errors.New("busy")
			}
			return nil
		}}, streams.Int64()).To("out")
	cluster := embed.Start(t)
	cluster.CreateTopic("in", 1)
	cluster.CreateTopic("out", 1)
	cluster.Write("in", kgo.KeyStringRecord("a", "x y z"), kgo.KeyStringRecord("b", strings.Join(slices.Repeat([]string{"x"}, 50), " ")))
	startApp(t, cluster, topology, streams.Config{InMemory: true})
	wait.Equal(t, time.Minute, "map[a:[3] b:[50]]", func() string { return byKey(cluster, "out") })
}
