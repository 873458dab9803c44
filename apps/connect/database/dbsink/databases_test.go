//go:build integration

package dbsink_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	mysqlsink "github.com/troupe-broker/troupe/apps/connect/connectors/mysql/sink"
	postgressink "github.com/troupe-broker/troupe/apps/connect/connectors/postgres/sink"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/tests/servers"
)

const confluent = "connector.class=io.confluent.connect.jdbc.JdbcSinkConnector"

// database is a server with a session of its own driver, which shares no code with the sink.
type database struct {
	*testing.T
	isPostgres bool
	settings   []string
	run        func(statements ...string)
	// rows returns a line for each row, with | between its values.
	rows func(query string) []string
	// group and name identify the next task's connector. Both are random if they are empty.
	group, name string
	checkpoint  connect.Checkpoint
}

func TestPostgres(t *testing.T) {
	server := servers.StartPostgres(t)
	conn := server.Connect(t, "postgres").PgConn()
	db := database{isPostgres: true, settings: []string{"connection.url=" + server.URL("postgres")}}
	db.rows = func(query string) (lines []string) {
		result := conn.ExecParams(t.Context(), query, nil, nil, nil, nil).Read()
		if result.Err != nil {
			t.Errorf("%s: %v", query, result.Err)
		}
		for _, row := range result.Rows {
			lines = append(lines, string(bytes.Join(row, []byte("|"))))
		}
		return lines
	}
	db.run = func(statements ...string) {
		for _, statement := range statements {
			db.rows(statement)
		}
	}
	db.run("CREATE EXTENSION hstore", "CREATE TYPE letter AS ENUM ('a', 'b')", "SET timezone = 'UTC'")
	runSuite(t, db)
}

func TestMySQL(t *testing.T) { runOnMySQL(t, servers.StartMySQL(t)) }

func TestMariaDB(t *testing.T) { runOnMySQL(t, servers.StartMariaDB(t)) }

// TestDoublesInJSON has a server that changes some, and a newer one that keeps all.
func TestDoublesInJSON(t *testing.T) {
	testDoublesInJSON(openMySQL(t, servers.StartMySQL84(t)))
	testDoublesInJSON(openMySQL(t, servers.StartMySQL(t)))
}

func openMySQL(t *testing.T, server *servers.MySQL) database {
	conn := server.CreateDatabase(t, "shop")
	conn.Run("SET time_zone = '+00:00'", "SET GLOBAL time_zone = '+00:00'")
	return database{T: t, run: conn.Run, rows: conn.Rows,
		settings: []string{"connection.url=" + server.JDBCURL("shop"), "connection.user=root"}}
}

func runOnMySQL(t *testing.T, server *servers.MySQL) {
	db := openMySQL(t, server)
	runSuite(t, db)

	// A URL needs no database if the tables' names have one.
	db.open("orders", confluent, "connection.url="+server.JDBCURL(""), "table.name.format=named.${topic}",
		"auto.create=true").write(row(7, connect.String("a")), "")
	db.want("SELECT id, next_offset FROM named.orders, named.troupe_connect_offsets", "7|1")
}

func runSuite(t *testing.T, db database) {
	for name, test := range map[string]func(database){
		"edges": testEdgeValues, "widening": testWidening, "attributes": testWideningKeepsTheDefinition,
		"tasks": testWideningByTwoTasks, "refusals": testRefusedWidening, "modes": testAssumedModes,
		"keys": testInexactKeys, "hours": testKeysInARepeatedHour, "arrays": testInexactArrays,
		"floats": testRetypedFloats, "keptFloats": testKeptFloats, "texts": testRetypedToText,
		"advice": testAdviceKeepsRows, "renamed": testRenamedSink,
		"refilled": testNewNameForAnEmptiedTable, "swapped": testSwappedTable,
		"ordered": testOrderIsAskedOnce, "bytes": testRetypedBytes, "defaults": testJavaDefaultsAreNoConsent,
		"dates": testDatesHaveNoZone, "numerics": testUnscaledDecimals,
	} {
		t.Run(name, func(t *testing.T) {
			db.T = t
			test(db)
		})
	}
}

func (db database) must(err error) {
	db.Helper()
	if err != nil {
		db.Fatal(err)
	}
}

func (db database) want(query string, want ...string) {
	db.Helper()
	if got := db.rows(query); !slices.Equal(got, want) {
		db.Errorf("%s\n got %q\nwant %q", query, got, want)
	}
}

// either chooses the text for the database.
func (db database) either(postgres, mysql string) string {
	if db.isPostgres {
		return postgres
	}
	return mysql
}

// create replaces the table t.
func (db database) create(column string) {
	db.run("DROP TABLE IF EXISTS t", "CREATE TABLE t (id int PRIMARY KEY, v "+column+")")
}

// task calls a sink for one partition, as a worker does.
type task struct {
	*dbsink.Sink
	db       database
	from     connect.Partition
	next     int64
	rejected map[int64]error
	status   map[string]string
	// given is the sink's task, and accepted has the losses that were reported to it.
	given    *connect.SinkTask
	accepted []connect.Loss
	// orderings counts the calls of OrderKeys.
	orderings int
}

func (db database) open(topic string, settings ...string) *task {
	db.Helper()
	connector := dbsink.Connector(postgressink.Dialect(), mysqlsink.Dialect())
	var class *connect.JavaClass
	if slices.Contains(settings, confluent) {
		class = &connector.Java[0]
	}
	config, err := class.NewConfig(append(connector.Settings, connect.Setting{Name: "connector.class"},
		connect.Setting{Name: connect.AcceptLossSetting}),
		connecttest.Settings(slices.Concat(db.settings, settings)...))
	db.must(err)
	k := &task{db: db, from: connect.Partition{Topic: topic}, rejected: map[int64]error{}, status: map[string]string{}}
	accept := func(context.Context, connect.Checkpoints) error { return nil }
	k.given = &connect.SinkTask{
		Task: connect.Task{Group: cmp.Or(db.group, rand.Text()), Name: cmp.Or(db.name, rand.Text()),
			Config: config, Log: slog.New(slog.DiscardHandler),
			Report: func(name, value string) { k.status[name] = value }},
		Checkpoints: connect.Checkpoints{k.from: db.checkpoint}, Partitions: map[string]int32{topic: 1},
		Commit: accept, Rewind: accept, OffsetsGroup: "g",
		OrderKeys: func(context.Context, string) (bool, error) {
			k.orderings++
			return true, nil
		},
		Reject: func(_ context.Context, r *connect.Record, reason error) error {
			k.rejected[r.Offset] = reason
			return nil
		},
	}
	k.forgetLosses()
	sink, err := connector.OpenSink(db.Context(), k.given)
	db.must(err)
	db.Cleanup(func() { sink.Close() })
	k.next = db.checkpoint.Next
	k.Sink = sink.(*dbsink.Sink)
	return k
}

// forgetLosses has each accepted loss reported anew.
func (k *task) forgetLosses() {
	losses, err := connect.NewLosses(k.given.Config)
	k.db.must(err)
	losses.Report = func(l connect.Loss) { k.accepted = append(k.accepted, l) }
	k.given.Losses = losses
	k.accepted = nil
}

// wantLoss expects the task to stop at a value, with a text in the error.
func (k *task) wantLoss(value connect.Data, part string, headers ...connect.Header) {
	k.db.Helper()
	err := k.put(value, headers...)
	if _, isLoss := errors.AsType[*connect.LossError](err); !isLoss || !strings.Contains(err.Error(), part) {
		k.db.Errorf("got %v, want a loss with %q", err, part)
	}
	if stop, isStop := errors.AsType[*connect.StopError](err); isStop {
		k.next = stop.Offset
		k.db.must(k.flush())
	}
	k.Close()
}

func (k *task) put(value connect.Data, headers ...connect.Header) error {
	k.next++
	return k.Put(k.db.Context(),
		[]connect.Record{{Topic: k.from.Topic, From: k.from, Offset: k.next - 1, Value: value, Headers: headers}})
}

func (k *task) flush() error {
	return k.Flush(k.db.Context(), connect.Checkpoints{k.from: {Next: k.next}})
}

// write expects a refusal with a text, or none for "".
func (k *task) write(value connect.Data, refusal string, headers ...connect.Header) {
	k.db.Helper()
	k.db.must(k.put(value, headers...))
	k.db.must(k.flush())
	if err := k.rejected[k.next-1]; (err == nil) != (refusal == "") || !strings.Contains(fmt.Sprint(err), refusal) {
		k.db.Errorf("the refusal is %v, want %q", err, refusal)
	}
}

// typed returns a value with a schema. parameters are NAME=VALUE.
func typed(t connect.Type, name string, value any, parameters ...string) connect.Data {
	return connect.Data{Value: value,
		Schema: &connect.Schema{Type: t, Name: name, Optional: true, Parameters: connecttest.Settings(parameters...)}}
}

// bare returns JSON without a schema.
func bare(text string) connect.Data {
	value, err := convert.ParseJSON([]byte(text))
	if err != nil {
		panic(err)
	}
	return connect.Data{Value: value}
}

// object returns a struct, or plain JSON if its last value has no schema.
func object(schemaName, names string, values ...connect.Data) connect.Data {
	var plain connect.Map
	s := &connect.Struct{Schema: &connect.Schema{Type: connect.TypeStruct, Name: schemaName}}
	for i, name := range strings.Fields(names) {
		s.Schema.Fields = append(s.Schema.Fields, connect.Field{Name: name, Schema: values[i].Schema})
		s.Values = append(s.Values, values[i].Value)
		plain = append(plain, connect.Map{{Key: name, Value: values[i].Value}}...)
	}
	if values[len(values)-1].Schema == nil {
		return connect.Data{Value: plain}
	}
	return connect.Data{Schema: s.Schema, Value: s}
}

func row(id int, v connect.Data) connect.Data { return object("", "id v", long(int64(id)), v) }

func event(id int, v connect.Data) connect.Data {
	return object("", "op source after", connect.String("c"), object("", "db", connect.String("shop")), row(id, v))
}

func long(n int64) connect.Data { return typed(connect.TypeInt64, "", n) }
