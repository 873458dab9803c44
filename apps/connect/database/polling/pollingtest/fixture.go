//go:build integration

// Package pollingtest drives the polling source in the tests of its dialects.
package pollingtest

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
)

// Fixture runs tasks without a broker.
type Fixture struct {
	*testing.T
	Connector *connect.Connector
	// Settings are those of every task, as NAME=VALUE.
	Settings []string
	// Offsets are the committed ones, by their partitions.
	Offsets map[string]connect.Offset
}

// New returns a fixture without offsets.
func New(t *testing.T, c *connect.Connector, settings ...string) *Fixture {
	return &Fixture{T: t, Connector: c, Settings: settings, Offsets: map[string]connect.Offset{}}
}

// Must ends the test after an error.
func (f *Fixture) Must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// Equal compares two texts.
func (f *Fixture) Equal(got, want string) {
	f.Helper()
	if got != want {
		f.Errorf("\n got %s\nwant %s", got, want)
	}
}

// Task returns that of a class, with further settings.
func (f *Fixture) Task(class string, settings ...string) connect.Task {
	f.Helper()
	c, newConfig := f.Connector, connect.NewConfig
	for _, java := range c.Java {
		if java.Name == class {
			newConfig = java.NewConfig
		}
	}
	config, err := newConfig(slices.Concat(c.Settings, []connect.Setting{{Name: connect.AcceptLossSetting}}),
		connecttest.Settings(slices.Concat(f.Settings, settings)...))
	f.Must(err)
	losses, err := connect.NewLosses(config)
	f.Must(err)
	return connect.Task{Count: 1, Config: config, Log: slog.New(slog.DiscardHandler), Report: func(_, _ string) {},
		Losses: losses}
}

// WantStop expects a task to fail before its first batch, with a text in the error.
func (f *Fixture) WantStop(want, class string, settings ...string) {
	f.Helper()
	_, err := f.poll(&connect.SourceTask{Task: f.Task(class, settings...)})
	if !strings.Contains(fmt.Sprint(err), want) {
		f.Errorf("%q: got %v, want %q", settings, err, want)
	}
}

// WantWait expects a task to report an open transaction. It then calls end, and checks the field id
// in the task's first batch, which must come after that.
func (f *Fixture) WantWait(want string, end func(), class string, settings ...string) {
	f.Helper()
	task := &connect.SourceTask{Task: f.Task(class, settings...)}
	hasEnded := false
	task.Report = func(name, value string) {
		if name == "open transaction" && value != "" && !hasEnded {
			hasEnded = true
			end()
		}
	}
	b, err := f.poll(task)
	f.Must(err)
	if !hasEnded {
		f.Errorf("%q: the task has not waited", settings)
		end()
	}
	f.Equal(strings.Join(f.Column(b, "id"), " "), want)
}

// Batch starts a task at the committed offsets, commits its first batch, and ends it.
func (f *Fixture) Batch(class string, settings ...string) connect.Batch {
	f.Helper()
	b, err := f.poll(&connect.SourceTask{Task: f.Task(class, settings...)})
	f.Must(err)
	return b
}

func (f *Fixture) poll(task *connect.SourceTask) (connect.Batch, error) {
	f.Helper()
	ctx, cancel := context.WithTimeout(f.Context(), time.Minute)
	defer cancel()
	task.Offsets = slices.Collect(maps.Values(f.Offsets))
	source, err := f.Connector.OpenSource(ctx, task)
	f.Must(err)
	defer source.Close()
	b, err := source.Poll(ctx)
	f.Commit(f.JSON(b.Offsets))
	return b, err
}

// Commit takes offsets in the form of the REST API.
func (f *Fixture) Commit(text string) {
	f.Helper()
	var offsets []connect.Offset
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	f.Must(decoder.Decode(&offsets))
	offsets, err := f.Connector.Java[0].Offsets(connect.Config{}, offsets)
	f.Must(err)
	for _, o := range offsets {
		f.Offsets[f.JSON(o.Partition)] = o
	}
}

// JSON encodes a value.
func (f *Fixture) JSON(value any) string {
	text, err := json.Marshal(value)
	f.Must(err)
	return string(text)
}

// Column returns a field of all records, as JSON.
func (f *Fixture) Column(b connect.Batch, name string) (all []string) {
	for _, r := range b.Records {
		field, _ := r.Value.Field(name)
		text, err := convert.AppendJSON(nil, field)
		f.Must(err)
		all = append(all, string(text))
	}
	return all
}

// WantIDs checks the field id in the next batch.
func (f *Fixture) WantIDs(want, class string, settings ...string) connect.Batch {
	f.Helper()
	b := f.Batch(class, settings...)
	f.Equal(strings.Join(f.Column(b, "id"), " "), want)
	return b
}
