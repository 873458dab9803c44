package connecttest

import (
	"context"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Source is a source with the system that it reads. dir is a directory that it may use.
type Source struct {
	Connector *connect.Connector
	// Settings returns NAME=VALUE, without a name and a class. The source must go on waiting for
	// items, and write them to Topic.
	Settings func(dir string) []string
	Topic    string
	// Add puts texts into the system. Each must appear once in the value of a record.
	Add func(dir string, items []string)
}

// TestSource checks that a source delivers each item once, or with IsAtLeastOnce at all: after a
// restart at its offsets, after crashes that lose polled batches, and after another process has
// fenced a frozen task.
func TestSource(t *testing.T, s Source) {
	t.Helper()
	if err := s.try(t, patience); err != nil {
		t.Fatal(err)
	}
}

func (s Source) try(t *testing.T, patience time.Duration) error {
	trial := newTrial(t, s.Connector, s.Settings)
	trial.Broker.CreateTopic(s.Topic, 2)
	trial.add = func(items []string) { s.Add(trial.Dir, items) }
	trial.read = func() []string { return trial.AwaitValues(s.Topic, 0) }
	trial.wrap = func(f *faults) *connect.Connector {
		c := *s.Connector
		c.OpenSource = func(ctx context.Context, task *connect.SourceTask) (connect.Source, error) {
			source, err := s.Connector.OpenSource(ctx, task)
			return faultySource{source, f}, err
		}
		return &c
	}
	return trial.run(patience)
}

type faultySource struct {
	connect.Source
	faults *faults
}

func (s faultySource) Poll(ctx context.Context) (connect.Batch, error) {
	batch, err := s.Source.Poll(ctx)
	if len(batch.Records) == 0 {
		return batch, err
	}
	if s.faults.crashesNow() {
		return batch, errCrash
	}
	s.faults.mayFreeze()
	return batch, err
}
