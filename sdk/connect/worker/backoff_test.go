//go:build integration

package worker_test

import (
	"context"
	"errors"
	"maps"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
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
