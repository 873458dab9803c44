//go:build integration

package worker_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/wait"
)

// counter writes the numbers below its setting "count" from each task.
type counter struct {
	task *connect.SourceTask
	next int64
}

var counterSource = &connect.Connector{Class: "test.CounterSource", TasksMax: 8,
	Settings: []connect.Setting{{Name: "count", Kind: connect.Integer, IsRequired: true}, {Name: "topic", IsRequired: true}},
	OpenSource: func(_ context.Context, t *connect.SourceTask) (connect.Source, error) {
		return &counter{t, t.Position(connect.Fields{"task": t.Index}).Int("next")}, nil
	}}

func (c *counter) Poll(context.Context) (b connect.Batch, err error) {
	for ; c.next < c.task.Config.Int("count") && len(b.Records) < 10; c.next++ {
		value := connect.String(fmt.Sprint(c.task.Index, ":", c.next))
		b.Records = append(b.Records, connect.Record{Topic: c.task.Config.Text("topic"), Key: value, Value: value})
	}
	if len(b.Records) == 0 {
		return b, io.EOF
	}
	b.Offsets = []connect.Offset{{Partition: connect.Fields{"task": c.task.Index}, Position: connect.Fields{"next": c.next}}}
	return b, nil
}

func (*counter) Close() error { return nil }

// collector is a sink into memory.
type collector struct {
	mu     sync.Mutex
	values []string
}

func (c *collector) connector() *connect.Connector {
	return &connect.Connector{Class: "test.CollectorSink", OpenSink: func(context.Context, *connect.SinkTask) (connect.Sink,
		error) {
		return c, nil
	}}
}

func (c *collector) Put(_ context.Context, records []connect.Record) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range records {
		c.values = append(c.values, fmt.Sprint(r.Value.Value))
	}
	return nil
}

func (*collector) Flush(context.Context, connect.Checkpoints) error { return nil }
func (*collector) Close() error                                     { return nil }

func (c *collector) sorted() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(slices.Values(c.values))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startWorker(t *testing.T, broker *embed.Cluster, name string, connectors ...*connect.Connector) *worker.Worker {
	t.Helper()
	client, err := sdk.Connect(t.Context(), broker.Addrs()[0])
	must(t, err)
	t.Cleanup(func() { client.Close() })
	w, err := worker.Start(t.Context(), worker.Options{Client: client, Name: name, Connectors: connectors,
		Log: slog.New(slog.NewTextHandler(t.Output(), nil))})
	must(t, err)
	t.Cleanup(w.Close)
	return w
}

func TestTwoWorkersShareASourceAndASink(t *testing.T) {
	t.Parallel()
	broker, sink := embed.Start(t), &collector{}
	one := startWorker(t, broker, "one", counterSource, sink.connector())
	two := startWorker(t, broker, "two", counterSource, sink.connector())
	_, err := one.Create(t.Context(), "in", map[string]string{"connector.class": "CounterSource", "tasks.max": "2", "count": "100",
		"topic": "numbers", "topic.creation.default.partitions": "3"}, "")
	must(t, err)
	_, _, err = two.Put(t.Context(), "out", map[string]string{"connector.class": "CollectorSink", "tasks.max": "2", "topics": "numbers"})
	must(t, err)
	if _, err := two.Create(t.Context(), "in", nil, ""); !errors.Is(err, worker.ErrExists) {
		t.Errorf("creating it again gives %v", err)
	}
	wait.Until(t, time.Minute, "200 records", func() bool { return len(slices.Compact(sink.sorted())) == 200 })
	wait.Until(t, time.Minute, "two tasks on each worker, and no lag", func() bool {
		in, _ := one.Status("in")
		out, _ := one.Status("out")
		onTwo := 0
		for _, task := range slices.Concat(in.Tasks, out.Tasks) {
			if task.Worker == "two" && task.State == worker.Running {
				onTwo++
			}
		}
		return onTwo == 2 && out.Lag != nil && *out.Lag == 0
	})

	if err := one.ResetOffsets(t.Context(), "in"); !errors.Is(err, worker.ErrRefused) {
		t.Errorf("a reset of a running connector gives %v", err)
	}
	must(t, one.SetState(t.Context(), "in", worker.Stopped))
	must(t, two.AlterOffsets(t.Context(), "in", []connect.Offset{{Partition: connect.Fields{"task": 1},
		Position: connect.Fields{"next": 90}}}))
	two.Close()
	must(t, one.SetState(t.Context(), "in", worker.Running))
	wait.Until(t, time.Minute, "ten records again", func() bool { return len(broker.ReadAll("numbers")) == 210 })

	must(t, one.SetState(t.Context(), "out", worker.Stopped))
	offsets, err := one.Offsets(t.Context(), "out")
	if must(t, err); len(offsets) != 3 {
		t.Errorf("the sink has the offsets %v", offsets)
	}
	must(t, one.ResetOffsets(t.Context(), "out"))
	before := len(sink.sorted())
	must(t, one.SetState(t.Context(), "out", worker.Running))
	wait.Until(t, time.Minute, "all records again", func() bool { return len(sink.sorted()) == before+210 })
	must(t, one.Purge(t.Context(), "in"))
	if names := one.Names(); !slices.Equal(names, []string{"out"}) {
		t.Errorf("the connectors are %v", names)
	}
}

func TestOnlyOneOfManyCreationsSucceeds(t *testing.T) {
	t.Parallel()
	broker := embed.Start(t)
	results := make([]error, 4)
	var creating sync.WaitGroup
	for i := range results {
		w := startWorker(t, broker, strconv.Itoa(i), counterSource)
		creating.Go(func() {
			_, results[i] = w.Create(t.Context(), "in", map[string]string{"connector.class": "CounterSource", "count": "0", "topic": "t"}, "")
		})
	}
	creating.Wait()
	if rest := slices.DeleteFunc(slices.Clone(results), func(err error) bool { return errors.Is(err, worker.ErrExists) }); len(rest) != 1 ||
		rest[0] != nil {
		t.Errorf("the results are %v", results)
	}
}
