//go:build integration

package dialect

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/internal/connect/convert"
	"github.com/troupe-broker/troupe/internal/connect/polling"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/tests/servers"
)

const own, confluent, aiven = "JdbcSource", "io.confluent.connect.jdbc.JdbcSourceConnector", "io.aiven.connect.jdbc.JdbcSourceConnector"

// TestPolling runs all tests on one server, each in a schema of its own.
func TestPolling(t *testing.T) {
	server := servers.StartPostgres(t)
	for name, test := range map[string]func(*fixture){
		"types": testTypes, "modes": testModes, "ties": testCrashesWithinTies, "changed": testChangedTies, "java": testJavaOffsets,
		"zones": testTimeZones, "start": testStartAndDelay, "names": testNames, "refusals": testRefusals, "worker": testWorker,
		"conformance": testConformance, "filters": testFilters,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := &fixture{T: t, conn: server.Connect(t, "postgres"), offsets: map[string]connect.Offset{}, settings: []string{
				"connection.url=" + server.URL("postgres") + "&currentSchema=" + name, "schema.pattern=" + name, "topic.prefix=db.", "poll.interval.ms=50"}}
			f.exec("CREATE SCHEMA " + name + "; SET search_path = " + name)
			test(f)
		})
	}
}

type fixture struct {
	*testing.T
	conn     *pgx.Conn
	settings []string
	// offsets are the committed ones, by their partitions.
	offsets map[string]connect.Offset
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) exec(sql string, args ...any) {
	f.Helper()
	_, err := f.conn.Exec(f.Context(), sql, args...)
	f.must(err)
}

func (f *fixture) equal(got, want string) {
	f.Helper()
	if got != want {
		f.Errorf("\n got %s\nwant %s", got, want)
	}
}

func (f *fixture) task(class string, settings ...string) connect.Task {
	f.Helper()
	c, newConfig := polling.Connector(Dial), connect.NewConfig
	for _, java := range c.Java {
		if java.Name == class {
			newConfig = java.NewConfig
		}
	}
	config, err := newConfig(c.Settings, connecttest.Settings(slices.Concat(f.settings, settings)...))
	f.must(err)
	return connect.Task{Count: 1, Config: config, Log: slog.New(slog.DiscardHandler), Report: func(_, _ string) {}}
}

// batch starts a task at the committed offsets, commits its first batch, and ends it.
func (f *fixture) batch(class string, settings ...string) connect.Batch {
	f.Helper()
	ctx, cancel := context.WithTimeout(f.Context(), time.Minute)
	defer cancel()
	task := &connect.SourceTask{Task: f.task(class, settings...), Offsets: slices.Collect(maps.Values(f.offsets))}
	source, err := polling.Connector(Dial).OpenSource(ctx, task)
	f.must(err)
	defer source.Close()
	b, err := source.Poll(ctx)
	f.must(err)
	f.commit(f.json(b.Offsets))
	return b
}

// commit takes offsets in the form of the REST API.
func (f *fixture) commit(text string) {
	f.Helper()
	var offsets []connect.Offset
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	f.must(decoder.Decode(&offsets))
	offsets, err := polling.Connector(Dial).Java[0].Offsets(connect.Config{}, offsets)
	f.must(err)
	for _, o := range offsets {
		f.offsets[f.json(o.Partition)] = o
	}
}

func (f *fixture) json(value any) string {
	text, err := json.Marshal(value)
	f.must(err)
	return string(text)
}

// column returns a field of all records, as JSON.
func (f *fixture) column(b connect.Batch, name string) (all []string) {
	for _, r := range b.Records {
		field, _ := r.Value.Field(name)
		text, err := convert.AppendJSON(nil, field)
		f.must(err)
		all = append(all, string(text))
	}
	return all
}

// wantIDs checks the field id in the next batch.
func (f *fixture) wantIDs(want, class string, settings ...string) connect.Batch {
	f.Helper()
	b := f.batch(class, settings...)
	f.equal(strings.Join(f.column(b, "id"), " "), want)
	return b
}
