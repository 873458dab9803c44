//go:build integration

package worker_test

import (
	"context"
	"errors"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// refusedSink holds its records back for one flush, and fails at the next.
type refusedSink struct {
	from               connect.Checkpoints
	hasRecords, isHeld bool
	closed             *time.Time
}

func (s *refusedSink) Put(context.Context, []connect.Record) error {
	s.hasRecords = true
	return nil
}

func (s *refusedSink) Flush(_ context.Context, c connect.Checkpoints) error {
	if s.isHeld {
		return errors.New("refused")
	}
	s.isHeld = s.hasRecords
	maps.Copy(c, s.from)
	return nil
}

func (s *refusedSink) Close() error {
	*s.closed = time.Now()
	return nil
}

func TestPausesGrowWhileASinkOnlyHoldsRecords(t *testing.T) {
	t.Parallel()
	var closed time.Time
	var isLong atomic.Bool
	c := connecttest.Start(t, counterSource, &connect.Connector{Class: "Refused",
		OpenSink: func(_ context.Context, task *connect.SinkTask) (connect.Sink, error) {
			isLong.Store(!closed.IsZero() && time.Since(closed) >= time.Second)
			return &refusedSink{from: task.Checkpoints, closed: &closed}, nil
		}})
	c.Put("in", "connector.class=CounterSource", "count=1", "topic=t", "value.converter=StringConverter")
	c.AwaitValues("t", 1)
	c.Put("out", "connector.class=Refused", "topics=t", "key.converter=StringConverter", "value.converter=StringConverter")
	c.AwaitError("out", "refused")
	c.Await("a pause of a second", isLong.Load)
}

// fed is a source of the records that a test hands to it.
type fed chan connect.Record

func (f fed) Poll(ctx context.Context) (connect.Batch, error) {
	select {
	case r := <-f:
		return connect.Batch{Records: []connect.Record{r}}, nil
	case <-ctx.Done():
		return connect.Batch{}, ctx.Err()
	}
}

func (fed) Close() error { return nil }

func TestASourceStaysFailedUntilItPassesItsBadRecord(t *testing.T) {
	t.Parallel()
	source := make(fed, 2)
	c := connecttest.Start(t, &connect.Connector{Class: "Fed",
		OpenSource: func(context.Context, *connect.SourceTask) (connect.Source, error) { return source, nil }})
	c.Broker.CreateTopic("t", 1, "max.message.bytes=1000")
	c.Put("in", "connector.class=Fed", "key.converter=StringConverter", "value.converter=StringConverter")
	source <- connect.Record{Topic: "t", Value: connect.String(strings.Repeat("x", 5<<20))}
	c.AwaitError("in", `a record for "t"`)

	source <- connect.Record{Topic: "heartbeats", Value: connect.String("beat")}
	source <- connect.Record{Topic: "t", Key: connect.String("marker")}
	c.Await("both commits", func() bool { return c.Status("in").Tasks[0].Records == 2 })
	if state := c.Status("in").Tasks[0].State; state != worker.Failed {
		t.Errorf("the task is %s before it has passed its failure", state)
	}
	source <- connect.Record{Topic: "t", Value: connect.String("short")}
	c.Await("the commit", func() bool { return c.Status("in").Tasks[0].Records == 3 })
	if state := c.Status("in").Tasks[0].State; state != worker.Running {
		t.Errorf("the task is %s after it has passed its failure", state)
	}
}

// stuckSource commits a heartbeat in every attempt. It then fails while isStuck is set.
type stuckSource struct {
	isStuck   *atomic.Bool
	committed chan struct{}
}

func (s *stuckSource) Poll(ctx context.Context) (connect.Batch, error) {
	if s.committed == nil {
		s.committed = make(chan struct{})
		return connect.Batch{Records: []connect.Record{{Topic: "heartbeats", Value: connect.String("beat")}},
			Done: func(int, error) { close(s.committed) }}, nil
	}
	<-s.committed
	if s.isStuck.Load() {
		time.Sleep(100 * time.Millisecond)
		return connect.Batch{}, errors.New("a bad byte")
	}
	<-ctx.Done()
	return connect.Batch{}, ctx.Err()
}

func (*stuckSource) Close() error { return nil }

func TestASourceStaysFailedWhileItsErrorRepeats(t *testing.T) {
	t.Parallel()
	var isStuck atomic.Bool
	var opened atomic.Int32
	isStuck.Store(true)
	c := connecttest.Start(t, &connect.Connector{Class: "Stuck",
		OpenSource: func(context.Context, *connect.SourceTask) (connect.Source, error) {
			opened.Add(1)
			return &stuckSource{isStuck: &isStuck}, nil
		}})
	c.Put("in", "connector.class=Stuck", "value.converter=StringConverter")
	c.Await("the third attempt", func() bool { return opened.Load() >= 3 })
	c.Await("further attempts", func() bool {
		if state := c.Status("in").Tasks[0].State; state != worker.Failed {
			t.Fatalf("the task is %s in attempt %d", state, opened.Load())
		}
		return opened.Load() >= 6
	})
	isStuck.Store(false)
	c.Await("the recovery", func() bool { return c.Status("in").Tasks[0].State == worker.Running })
}

// slowSink returns the next error that a test hands to it for each write.
type slowSink chan error

func (s slowSink) Put(ctx context.Context, _ []connect.Record) error {
	select {
	case err := <-s:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (slowSink) Flush(context.Context, connect.Checkpoints) error { return nil }
func (slowSink) Close() error                                     { return nil }

func TestASinkStaysFailedUntilItPassesItsRecords(t *testing.T) {
	t.Parallel()
	sink := make(slowSink, 1)
	var reopenedAt atomic.Int64
	c := connecttest.Start(t, counterSource, &connect.Connector{Class: "Slow",
		OpenSink: func(context.Context, *connect.SinkTask) (connect.Sink, error) {
			reopenedAt.Store(time.Now().UnixMilli())
			return sink, nil
		}})
	c.Put("in", "connector.class=CounterSource", "count=1", "topic=t", "value.converter=StringConverter")
	c.AwaitValues("t", 1)
	sink <- errors.New("a timeout")
	c.Put("out", "connector.class=Slow", "topics=t", "key.converter=StringConverter", "value.converter=StringConverter")
	c.AwaitError("out", "a timeout")
	c.Await("a write of four seconds", func() bool { return time.Now().UnixMilli()-reopenedAt.Load() > 4000 })
	if state := c.Status("out").Tasks[0].State; state != worker.Failed {
		t.Errorf("the task is %s before it has passed its failure", state)
	}
	close(sink)
	c.Await("the recovery", func() bool { return c.Status("out").Tasks[0].State == worker.Running })
}
