//go:build integration

package sink

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/tests/servers"
)

const (
	confluent    = "connector.class=io.confluent.connect.jdbc.JdbcSinkConnector"
	aiven        = "connector.class=io.aiven.connect.jdbc.JdbcSinkConnector"
	debezium     = "connector.class=io.debezium.connector.jdbc.JdbcSinkConnector"
	trustsTables = "trust.tables=true"
	// These name the default modes of a source whose events have no schemas.
	usualTimes, usualBytes = "time.precision.mode=adaptive_time_microseconds", "binary.handling.mode=bytes"
	evolves                = "schema.evolution=basic"
)

func TestMySQL(t *testing.T) { runAll(t, servers.StartMySQL) }

func TestMariaDB(t *testing.T) { runAll(t, servers.StartMariaDB) }

// runAll runs each test in a database of its own, on a server with awkward settings.
func runAll(t *testing.T, start func(*testing.T, ...string) *servers.MySQL) {
	server := start(t, "--max-allowed-packet=1M", "--sql-mode=NO_BACKSLASH_ESCAPES,ANSI_QUOTES", "--default-time-zone=+02:00",
		"--explicit-defaults-for-timestamp=OFF")
	testReadOnly(&fixture{T: t, server: server, db: server.CreateDatabase(t, "standby"), database: "standby"})
	for name, test := range map[string]func(*fixture){
		"values": testValues, "unfit": testUnfitValues, "types": testCreatedTypes, "java_values": testJavaValues,
		"names": testNames, "modes": testModes, "unchanged": testUnchangedValues, "random": testRandomChanges,
		"second_key": testSecondUniqueKey, "collations": testCollations, "key_types": testKeyTypes,
		"new_key": testNewKey, "foreign_keys": testForeignKeys, "engines": testEngines, "packets": testPackets,
		"deadlock": testDeadlock, "ddl": testCrashAfterDDL, "fencing": testFencing, "offsets": testOffsets,
		"together": testCreatingTogether, "rights": testRights, "conformance": testConformance,
		"from_postgres": testCopyOfPostgres, "timestamps": testCreatedTimestamps, "key_advice": testKeyAdvice,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(&fixture{T: t, server: server, db: server.CreateDatabase(t, name), database: name})
		})
	}
}

type fixture struct {
	*testing.T
	server   *servers.MySQL
	db       *servers.MySQLConn
	database string
}

// expect fails the test unless an error has a text, or with "" unless it is nil.
func (f *fixture) expect(err error, text string) {
	f.Helper()
	if (err == nil) != (text == "") || !strings.Contains(fmt.Sprint(err), text) {
		f.Fatalf("got the error %v, want %q", err, text)
	}
}

func (f *fixture) want(sql string, rows ...string) {
	f.Helper()
	if got := f.db.Rows(sql); !slices.Equal(got, rows) {
		f.Errorf("%s\n got %q\nwant %q", sql, got, rows)
	}
}

// runRemedy runs the statement that an error suggests.
func (f *fixture) runRemedy(err error, start string) {
	f.Helper()
	f.expect(err, start)
	f.db.Run(regexp.MustCompile(start + `[^:;\n]*`).FindString(err.Error()))
}

func (f *fixture) settings(more ...string) []string {
	return append([]string{"connection.url=" + f.server.JDBCURL(f.database), "connection.user=root"}, more...)
}

// task calls a sink for one partition, as a worker does.
type task struct {
	f *fixture
	connect.SinkTask
	sink     connect.Sink
	from     connect.Partition
	at       connect.Checkpoint
	rejected []error
	status   map[string]string
}

func (f *fixture) newTask(topic string, settings ...string) *task {
	f.Helper()
	connector, given := dbsink.Connector(Dialect()), connecttest.Settings(f.settings(settings...)...)
	var class *connect.JavaClass
	for _, java := range connector.Java {
		if java.Name == given["connector.class"] {
			class = &java
		}
	}
	given["topics"] = topic
	config, err := class.NewConfig(append(connector.Settings,
		connect.Ignored("connector.class", "topics", connect.AcceptLossSetting)...), given)
	f.expect(err, "")
	k := &task{f: f, from: connect.Partition{Topic: topic}, status: map[string]string{}}
	k.Task = connect.Task{Name: rand.Text(), Config: config, Log: slog.New(slog.DiscardHandler),
		Report: func(name, value string) { k.status[name] = value }}
	k.Losses, err = connect.NewLosses(config)
	f.expect(err, "")
	k.Partitions = map[string]int32{topic: 1}
	k.Commit = func(context.Context, connect.Checkpoints) error { return nil }
	k.Rewind = k.Commit
	k.Reject = func(_ context.Context, _ *connect.Record, reason error) error {
		k.rejected = append(k.rejected, reason)
		return nil
	}
	return k
}

func (k *task) check() error { return dbsink.Connector(Dialect()).Check(k.f.Context(), &k.Task) }

// start opens a sink at the task's checkpoint, and leaves an earlier one running.
func (k *task) start() error {
	k.Checkpoints = connect.Checkpoints{k.from: k.at}
	sink, err := dbsink.Connector(Dialect()).OpenSink(k.f.Context(), &k.SinkTask)
	if err == nil {
		k.f.Cleanup(func() { sink.Close() })
		k.sink = sink
		k.at = k.Checkpoints[k.from]
	}
	return err
}

func (f *fixture) open(topic string, settings ...string) *task {
	f.Helper()
	k := f.newTask(topic, settings...)
	f.expect(k.start(), "")
	return k
}

func (k *task) put(records ...connect.Record) error {
	for i, r := range records {
		records[i] = connect.Record{Topic: k.from.Topic, From: k.from, Offset: k.at.Next, Key: r.Key, Value: r.Value,
			Headers: r.Headers}
		k.at.Next++
	}
	return k.sink.Put(k.f.Context(), records)
}

// try writes records. Its error begins with "rejected" if some were bad.
func (k *task) try(records ...connect.Record) error {
	k.rejected = nil
	err := k.put(records...)
	if err == nil {
		err = k.sink.Flush(k.f.Context(), connect.Checkpoints{k.from: k.at})
	}
	if err == nil && k.rejected != nil {
		return fmt.Errorf("rejected %d: %w", len(k.rejected), errors.Join(k.rejected...))
	}
	return err
}

func (k *task) write(records ...connect.Record) {
	k.f.Helper()
	k.f.expect(k.try(records...), "")
}

func parse(text string) connect.Data {
	value, err := convert.ParseJSON([]byte(text))
	if err != nil {
		panic(err)
	}
	return connect.Data{Value: value}
}

func plain(values ...string) (records []connect.Record) {
	for _, value := range values {
		records = append(records, connect.Record{Value: parse(value)})
	}
	return records
}

// event returns a change event of MySQL without schemas. fields follow the key in its row.
func event(op string, id any, fields string) connect.Record {
	return connect.Record{Key: parse(fmt.Sprintf(`{"id":%v}`, id)),
		Value: parse(fmt.Sprintf(`{"op":%q,"source":{"connector":"mysql"},"after":{"id":%v%s}}`, op, id, fields))}
}

// typed returns a value with an optional schema. parameters are NAME=VALUE.
func typed(t connect.Type, name string, value any, parameters ...string) connect.Data {
	return connect.Data{Value: value,
		Schema: &connect.Schema{Type: t, Name: name, Optional: true, Parameters: connecttest.Settings(parameters...)}}
}

// flattened returns a flattened event with the fields c0, c1 and so on.
func flattened(values ...connect.Data) connect.Record {
	s := &connect.Struct{Schema: &connect.Schema{Type: connect.TypeStruct, Name: "t.Value"}}
	for i, d := range values {
		s.Schema.Fields = append(s.Schema.Fields, connect.Field{Name: fmt.Sprint("c", i), Schema: d.Schema})
		s.Values = append(s.Values, d.Value)
	}
	return connect.Record{Value: connect.Data{Schema: s.Schema, Value: s}}
}
