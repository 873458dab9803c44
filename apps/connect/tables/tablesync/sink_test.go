package tablesync

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/sdk/connect"
)

var errCrash = errors.New("crash")

// memoryCopy is a target with one table without a key, so each lost or repeated record shows.
type memoryCopy struct {
	state                State
	live, aside, pending []int64
	// fails reports whether to crash.
	fails func() bool
}

func (c *memoryCopy) store(s State, effect func()) error {
	if c.fails() {
		return errCrash
	}
	effect()
	c.state = s
	if c.fails() {
		return errCrash
	}
	return nil
}

func (c *memoryCopy) Begin(_ context.Context, s State) error {
	return c.store(s, func() { c.aside = nil })
}

func (c *memoryCopy) Reshape(_ context.Context, s State) error { return c.store(s, func() {}) }

func (c *memoryCopy) Apply(_ context.Context, r *connect.Record) error {
	c.pending = append(c.pending, r.Value.Value.(int64))
	return nil
}

func (c *memoryCopy) Commit(_ context.Context, s State, isUrgent bool) (bool, error) {
	if !isUrgent && c.fails() {
		return false, nil
	}
	return true, c.store(s, func() {
		rows := &c.aside
		if s.Stage == Published {
			rows = &c.live
		}
		*rows = slices.Concat(*rows, c.pending)
		c.pending = nil
	})
}

func (c *memoryCopy) Publish(_ context.Context, s State) error {
	return c.store(s, func() { c.live = c.aside })
}

func (c *memoryCopy) Close() { c.pending = nil }

type memoryTarget struct{ table *memoryCopy }

func (m memoryTarget) Open(context.Context, Name) (Table, State, error) {
	return m.table, m.table.state, nil
}

func (memoryTarget) Close() error { return nil }

// brokers has all that a restore of the cluster takes back.
type brokers struct {
	log        []connect.Record
	end        int64
	source     Position
	checkpoint connect.Checkpoint
	// sent counts the rows that the generation has.
	sent int
}

// world has a source whose table only grows, so each valid copy is a prefix of its rows.
type world struct {
	brokers
	t      *testing.T
	random *rand.Rand
	rows   []int64
	copied memoryCopy
	clock  int64

	sink     connect.Sink
	next     int64
	requests []Request
	status   string
	// steps has the work of each step that the sink has begun.
	steps []string
}

var partition = connect.Partition{Topic: "t"}

func (w *world) append(r connect.Record) {
	r.From = partition
	r.Offset = w.end
	r.Checksum = w.random.Uint32()
	w.end++
	w.log = append(slices.Clip(w.log), r)
}

func (w *world) mark(kind MarkerKind, probes ...string) {
	if kind == End || kind == Reshape {
		w.source.Sequence++
	}
	m := Marker{Kind: kind, Name: Name{Table: "t"}, Probes: probes, Phase: tablestatus.Following,
		Shape: &Shape{Columns: []Column{{Name: "n", Schema: &connect.Schema{Type: connect.TypeInt64}}}}}
	w.append(m.Record("t", w.source))
}

func (w *world) stream() {
	for ; w.sent < len(w.rows); w.sent++ {
		w.source.Sequence++
		w.append(connect.Record{Value: connect.Data{Value: w.rows[w.sent]},
			Headers: []connect.Header{w.source.Header()}})
	}
}

func (w *world) readAgain() {
	w.clock++
	w.source = Position{Generation: w.clock}
	w.sent = 0
	w.mark(Begin)
	w.stream()
	w.mark(End)
}

func (w *world) closeSink() {
	w.copied.Close()
	w.sink = nil
	w.requests = nil
}

func (w *world) runSink(records int) (err error) {
	ctx, checkpoints := w.t.Context(), connect.Checkpoints{partition: w.checkpoint}
	if w.sink == nil {
		w.next = w.checkpoint.Next
		w.sink, err = OpenSink(ctx, &connect.SinkTask{Checkpoints: maps.Clone(checkpoints),
			Task: connect.Task{Log: slog.New(slog.DiscardHandler), Report: func(_, s string) { w.status = s }},
			LastHeaders: func(context.Context, *connect.Record) ([]connect.Header, error) {
				return w.log[len(w.log)-1].Headers, nil
			},
			BeginStep:    func(work string) { w.steps = append(w.steps, work) },
			PrepareTopic: func(context.Context, connect.NewTopic) error { return nil },
			Publish: func(_ context.Context, _ connect.NewTopic, _, value []byte, _ []connect.Header) error {
				w.requests = append(w.requests, Request{})
				return json.Unmarshal(value, &w.requests[len(w.requests)-1])
			}}, memoryTarget{&w.copied})
	}
	for _, r := range w.log {
		if r.Offset >= w.next && records > 0 && err == nil {
			records--
			w.next = r.Offset + 1
			err = w.sink.Put(ctx, []connect.Record{r})
		}
	}
	checkpoints[partition] = connect.Checkpoint{Next: w.next}
	if err != nil || w.sink.Flush(ctx, checkpoints) != nil || w.copied.fails() {
		return errCrash
	}
	w.checkpoint = checkpoints[partition]
	for _, r := range w.requests {
		if r.Probe != "" {
			w.mark(Notice, r.Probe)
		} else if w.source.Generation <= r.After {
			w.readAgain()
		}
	}
	w.requests = nil
	return nil
}

// TestSinkEndsEqualAfterAnyFault has crashes, expired and compacted records, reset offsets, and
// restores of the brokers and of the target.
func TestSinkEndsEqualAfterAnyFault(t *testing.T) {
	for seed := range uint64(1500) {
		w := &world{t: t, random: rand.New(rand.NewPCG(seed, 0)), rows: []int64{0, 1}}
		w.copied.fails = func() bool { return w.random.IntN(12) == 0 }
		w.readAgain()
		backup, dump := w.brokers, w.copied
		for range 40 {
			w.step(&backup, &dump)
			live := w.copied.live
			if len(live) == 1 || len(live) > len(w.rows) || !slices.Equal(live, w.rows[:len(live)]) {
				t.Fatalf("seed %d: readers see %v", seed, live)
			}
		}
		w.copied.fails = func() bool { return false }
		for range 4 {
			w.stream()
			if err := w.runSink(len(w.log)); err != nil {
				t.Fatal(err)
			}
		}
		if !slices.Equal(w.copied.live, w.rows) || !strings.HasPrefix(w.status, "following") {
			t.Fatalf("seed %d: %v of %d rows: %s", seed, w.copied.live, len(w.rows), w.status)
		}
	}
}

func TestANewCopySkipsEarlierGenerations(t *testing.T) {
	const secret, masked = 7, 0
	w := &world{t: t, random: rand.New(rand.NewPCG(0, 0)), rows: []int64{secret}}
	w.copied.fails = func() bool { return false }
	w.readAgain()
	w.rows[0] = masked
	w.readAgain()
	for range w.log {
		if err := w.runSink(1); err != nil || slices.Contains(w.copied.aside, secret) {
			t.Fatalf("the target has %v: %v", w.copied.aside, err)
		}
	}
	if !slices.Equal(w.copied.live, w.rows) || w.clock != 2 {
		t.Errorf("readers see %v after %d readings", w.copied.live, w.clock)
	}
}

func TestEachWriteOfACopyIsAStep(t *testing.T) {
	w := &world{t: t, random: rand.New(rand.NewPCG(0, 0)), rows: []int64{1}}
	w.copied.fails = func() bool { return false }
	w.readAgain()
	// The sink opens the copy, begins a generation, commits its rows and publishes them.
	want := []string{"", "", "", "publishing " + Name{Table: "t"}.String(), ""}
	if err := w.runSink(len(w.log)); err != nil || !slices.Equal(w.steps, want) {
		t.Errorf("the steps are %q: %v", w.steps, err)
	}
}

func (w *world) step(backup *brokers, dump *memoryCopy) {
	n := w.random.IntN(40)
	if n < 6 {
		w.closeSink()
	}
	switch at := w.random.IntN(len(w.log) + 1); {
	case n == 0:
		w.log = w.log[at:]
	case n == 1:
		w.log = slices.Concat(w.log[:at], w.log[min(at+1, len(w.log)):])
	case n == 2:
		w.checkpoint = connect.Checkpoint{Next: w.random.Int64N(w.end)}
	case n == 3:
		w.brokers = *backup
	case n == 4:
		w.copied = *dump
	case n == 5:
		*backup = w.brokers
		*dump = w.copied
	case n < 8:
		w.readAgain()
	case n < 10:
		w.mark(Reshape)
	case n < 22:
		w.rows = append(w.rows, int64(len(w.rows)))
		w.stream()
	case w.runSink(at) != nil:
		w.closeSink()
	}
}
