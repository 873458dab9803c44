package connecttest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Sink is a sink with the system that it writes. dir is a directory that it may use.
type Sink struct {
	Connector *connect.Connector
	// Settings returns NAME=VALUE, without a name, a class and topics. The sink reads the topic
	// "items", whose values are JSON such as {"item":"item-000001"}. It must write within seconds.
	Settings func(dir string) []string
	// Read returns all that the system holds, in pieces of any size and form.
	Read func(dir string) []string
}

// TestSink checks that a sink writes each record once, or with IsAtLeastOnce at all: after a
// restart at its offsets, after crashes between its Flush and the commit, and after another process
// has fenced a frozen task that then writes.
func TestSink(t *testing.T, s Sink) {
	t.Helper()
	if err := s.try(t, patience); err != nil {
		t.Fatal(err)
	}
}

func (s Sink) try(t *testing.T, patience time.Duration) error {
	const topic = "items"
	trial := newTrial(t, s.Connector, s.Settings)
	trial.settings["topics"] = topic
	trial.Broker.CreateTopic(topic, 2)
	trial.add = func(items []string) {
		records := make([]*kgo.Record, len(items))
		for i, item := range items {
			records[i] = kgo.KeyStringRecord(fmt.Sprint(i), fmt.Sprintf(`{"item":%q}`, item))
		}
		trial.Broker.Write(topic, records...)
	}
	trial.read = func() []string { return s.Read(trial.Dir) }
	trial.wrap = func(f *faults) *connect.Connector {
		c := *s.Connector
		c.OpenSink = func(ctx context.Context, task *connect.SinkTask) (connect.Sink, error) {
			sink, err := s.Connector.OpenSink(ctx, task)
			return &faultySink{Sink: sink, faults: f}, err
		}
		return &c
	}
	return trial.run(patience)
}

type faultySink struct {
	connect.Sink
	faults     *faults
	hasRecords bool
}

func (s *faultySink) Put(ctx context.Context, records []connect.Record) error {
	s.faults.mayFreeze()
	s.hasRecords = true
	return s.Sink.Put(ctx, records)
}

func (s *faultySink) Flush(ctx context.Context, c connect.Checkpoints) error {
	err := s.Sink.Flush(ctx, c)
	if err == nil && s.hasRecords && s.faults.crashesNow() {
		return errCrash
	}
	s.hasRecords = false
	return err
}

func (s *faultySink) Finish(ctx context.Context) error {
	if finisher, ok := s.Sink.(connect.Finisher); ok {
		return finisher.Finish(ctx)
	}
	return nil
}
