//go:build integration

package sink

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/tests/servers"
)

const (
	confluentClass = "io.confluent.connect.jdbc.JdbcSinkConnector"
	debeziumClass  = "io.debezium.connector.jdbc.JdbcSinkConnector"
	aivenClass     = "io.aiven.connect.jdbc.JdbcSinkConnector"
)

// trusting leaves values and tables to the database, as Java's sinks do.
var trusting = []string{"round.values=true", "trust.values=true", "trust.tables=true"}

// usualModes names the default modes of a source whose events have no schemas.
var usualModes = []string{"time.precision.mode=adaptive", "binary.handling.mode=bytes", "money.fraction.digits=2"}

// TestPostgres runs all tests that need a server on one, each in a schema of its own.
func TestPostgres(t *testing.T) {
	server := servers.StartPostgres(t)
	if _, err := server.Connect(t, "postgres").Exec(t.Context(), "CREATE EXTENSION hstore"); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]func(*fixture){
		"values": testValues, "created_types": testCreatedTypes, "recorded": testRecordedEvents, "plain": testPlainJSON,
		"modes": testModes, "names": testNames, "columns": testSpecialColumns, "placeholders": testPlaceholders, "truncate": testTruncate,
		"random": testRandomChanges, "constraints": testConstraints, "bad_rows": testBadRows, "failures": testFailures,
		"fencing": testFencing, "lost": testLostCommits, "together": testCreatingTogether, "checks": testCheck,
		"conformance": testConformance, "worker": testWorker, "copies": testCopies, "literals": testLiteralPlaceholders,
		"incomplete": testIncomplete, "identities": testIdentities, "new_key": testNewPrimaryKey, "many_bad": testManyBadRows,
		"lookalikes": testLookalikes, "oversized": testOversizedRows, "masked": testMaskedCopies,
		"inheritance": testInheritance, "effects": testEffects, "order": testOrder, "spellings": testKeySpellings,
		"scrubbed": testScrubbedCopy, "encoded": testEncodedBytes, "audit": testAuditTable,
		"unmoved": testKeyChangesWithoutTheirCreate, "routed": testRoutedKeyChange, "units": testUnits, "partitions": testMissingPartition,
		"clusters": testSeveralClusters, "vectors": testVectors, "compacted": testCompactedTopics, "gone": testGoneRow,
		"history": testInsertedPlaceholders, "rehearsal": testBadRecordsAddNoColumns,
		"partial": testPartialUpserts, "forms": testFormsWithoutSchemas, "value_keys": testKeysInValues, "told": testModesOfDebezium,
		"changed_keys": testChangedKeys, "retyped": testRetyped, "migration": testMigration,
		"restored": testRestoredBroker, "dropped": testDroppedTable, "rounded": testRoundedKeys, "older": testOlderOffsets,
		"java_defaults": testJavaDefaults, "java_types": testJavaTypes, "java_values": testJavaValues, "java_names": testJavaNames,
		"stringtype": testStringType, "java_fit": testJavaFit,
		"java_effects": testJavaEffects, "writer": testWriterOfRows,
		"checked_tables": testCheckOfTables, "mysql": testEventsOfMySQL,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := &fixture{T: t, server: server, conn: server.Connect(t, "postgres"), schema: name,
				url: server.URL("postgres") + "&currentSchema=" + name + ",public"}
			f.exec(fmt.Sprintf("CREATE SCHEMA %[1]s; SET search_path = %[1]s, public", quote(name)))
			test(f)
		})
	}
}

type fixture struct {
	*testing.T
	server      *servers.Postgres
	conn        *pgx.Conn
	schema, url string
	cluster     string
	// javaClass is the class of the next task, or empty for ours.
	javaClass string
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) wantError(err error, text string) {
	f.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		f.Fatalf("got the error %v, want one with %q", err, text)
	}
}

func (f *fixture) exec(sql string) {
	f.Helper()
	_, err := f.conn.Exec(f.Context(), sql)
	f.must(err)
}

// rows returns the result of a query, with | between values and ; between rows, or its error.
func (f *fixture) rows(sql string) string {
	result := f.conn.PgConn().ExecParams(f.Context(), sql, nil, nil, nil, nil).Read()
	if result.Err != nil {
		return result.Err.Error()
	}
	var rows []string
	for _, row := range result.Rows {
		var values []string
		for _, value := range row {
			if value == nil {
				value = []byte("NULL")
			}
			values = append(values, string(value))
		}
		rows = append(rows, strings.Join(values, "|"))
	}
	return strings.Join(rows, ";")
}

func (f *fixture) want(sql, want string) {
	f.Helper()
	if got := f.rows(sql); got != want {
		f.Errorf("%s\n got %s\nwant %s", sql, got, want)
	}
}

func (f *fixture) wantColumns(table, want string) {
	f.Helper()
	f.want("SELECT string_agg(attname || ' ' || format_type(atttypid, atttypmod), ', ' ORDER BY attnum) FROM pg_attribute "+
		"WHERE attnum > 0 AND attrelid = '"+table+"'::regclass", want)
}

func (f *fixture) task(name string, given ...string) connect.Task {
	f.Helper()
	all := append(Connector().Settings, connect.Ignored("connector.class", "topics", "transforms*", "errors.*")...)
	all = append(all, connect.Setting{Name: connect.AcceptLossSetting})
	newConfig := connect.NewConfig
	for _, class := range Connector().Java {
		if class.Name == f.javaClass {
			newConfig = class.NewConfig
		}
	}
	config, err := newConfig(all, connecttest.Settings(append([]string{"connection.url=" + f.url}, given...)...))
	f.must(err)
	losses, err := connect.NewLosses(config)
	f.must(err)
	return connect.Task{Group: "group", Cluster: f.cluster, Name: name, Count: 1, Config: config, Log: slog.New(slog.DiscardHandler),
		Report: func(_, _ string) {}, Losses: losses}
}

// source returns the settings for the capture of the table t, with a name for topics and slot.
func (f *fixture) source(name string, more ...string) []string {
	return append([]string{"connector.class=PostgresConnector", "database.hostname=127.0.0.1", "database.port=" + f.server.Port,
		"database.user=postgres", "database.dbname=postgres", "topic.prefix=" + name, "slot.name=" + name, "publication.name=" + name,
		"table.include.list=" + f.schema + ".t"}, more...)
}

// driver calls a sink for one partition, as a worker does.
type driver struct {
	*fixture
	connect.Sink
	task *connect.SinkTask
	from connect.Partition
	next int64
	// rejected has the reason for each offset.
	rejected map[int64]error
}

func (f *fixture) open(topic string, settings ...string) *driver {
	f.Helper()
	return f.openAt(connect.Partition{Topic: topic}, connect.Checkpoint{Lineage: "first"}, settings...)
}

func (f *fixture) openAt(from connect.Partition, at connect.Checkpoint, settings ...string) *driver {
	f.Helper()
	d, err := f.tryOpen(from, at, nil, settings...)
	f.must(err)
	return d
}

// tryOpen opens a sink whose commits to Kafka return an error, unless that is nil.
func (f *fixture) tryOpen(from connect.Partition, at connect.Checkpoint, fenced error, settings ...string) (_ *driver, err error) {
	d := &driver{fixture: f, from: from, rejected: map[int64]error{}}
	d.task = &connect.SinkTask{Task: f.task(from.Topic, settings...), Checkpoints: connect.Checkpoints{from: at},
		Partitions: map[string]int32{from.Topic: 1},
		Commit:     func(context.Context, connect.Checkpoints) error { return fenced },
		Rewind:     func(context.Context, connect.Checkpoints) error { return nil },
		OrderKeys:  func(context.Context, string) (bool, error) { return false, nil },
		Reject: func(_ context.Context, r *connect.Record, reason error) error {
			d.rejected[r.Offset] = reason
			return nil
		}}
	d.Sink, err = Connector().OpenSink(f.Context(), d.task)
	if err != nil {
		return nil, err
	}
	f.Cleanup(func() { d.Close() })
	d.next = d.task.Checkpoints[from].Next
	return d, nil
}

func (d *driver) put(records ...connect.Record) error {
	for i := range records {
		records[i].Topic = d.from.Topic
		records[i].From = d.from
		records[i].Offset = d.next
		d.next++
	}
	return d.Put(d.Context(), records)
}

func (d *driver) checkpoint() connect.Checkpoint {
	c := d.task.Checkpoints[d.from]
	c.Next = d.next
	return c
}

func (d *driver) try(records ...connect.Record) error {
	clear(d.rejected)
	if err := d.put(records...); err != nil {
		return err
	}
	return d.Flush(d.Context(), connect.Checkpoints{d.from: d.checkpoint()})
}

// write writes records of which none is bad.
func (d *driver) write(records ...connect.Record) {
	d.Helper()
	d.must(d.try(records...))
	for offset, reason := range maps.All(d.rejected) {
		d.Errorf("offset %d is rejected: %v", offset, reason)
	}
}

func (d *driver) wantRejected(r connect.Record, reason string) {
	d.Helper()
	d.must(d.try(r))
	d.wantError(d.rejected[d.next-1], reason)
}

// record returns one of JSON with or without schemas. headers are KEY=VALUE.
func record(key, value string, headers ...string) (r connect.Record) {
	class := convert.Classes()[0]
	config, _ := connect.NewConfig(class.Settings, nil)
	converter, _ := class.New(connect.Use{Config: config, IsSink: true})
	decode := func(text string) connect.Data {
		if text == "" || text == "null" {
			return connect.Data{}
		}
		d, err := converter.Decode(context.Background(), "topic", []byte(text), nil)
		if err != nil {
			panic(fmt.Sprintf("%s: %v", text, err))
		}
		return d
	}
	for key, value := range connecttest.Settings(headers...) {
		r.Headers = append(r.Headers, connect.Header{Key: key, Value: []byte(value)})
	}
	r.Key = decode(key)
	r.Value = decode(value)
	return r
}

func plain(value string) connect.Record { return record("", value) }

// event returns a change event without schemas. fields are those of "after" beside the key.
func event(op string, id int, fields string, headers ...string) connect.Record {
	key, after := fmt.Sprintf(`{"id":%d}`, id), fmt.Sprintf(`{"id":%d,%s}`, id, fields)
	if fields == "" {
		after = "null"
	}
	if op == "t" {
		return truncateOf("", "")
	}
	return record(key, fmt.Sprintf(`{"before":null,"after":%s,"source":{"schema":"names","table":"a.B"},"op":%q}`, after, op), headers...)
}

func tombstone(id int, headers ...string) connect.Record {
	return record(fmt.Sprintf(`{"id":%d}`, id), "", headers...)
}

func truncateOf(schema, table string) connect.Record {
	return record("", fmt.Sprintf(`{"before":null,"after":null,"source":{"schema":%q,"table":%q},"op":"t"}`, schema, table),
		"__debezium.context.taskId=0")
}

// Connector returns a sink for PostgreSQL alone.
func Connector() *connect.Connector { return dbsink.Connector(Dialect()) }
