//go:build integration

package iceberg

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/icetest"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/tests/servers"
)

// TestTables runs on one REST catalog and one S3 server. docs/design/tables.md has the rules.
func TestTables(t *testing.T) {
	s3 := servers.StartS3(t)
	ice := servers.StartIceberg(t, s3)
	for _, test := range slices.Concat(rereadingTests, []func(*fixture){
		testReplacedTask, testLateCommit, testLostResponse, testConflict, testExpiredSnapshots, testRollback,
		testDroppedTable, testTablesWithDifferentProgress, testFailover, testTwoClusters, testOutage, testBranch,
		testRollbackPastSetOffsets, testDroppedAfterSetOffsets, testRollbackWithoutHistory, testRenamedTable,
		testUpserts, testDuplicateKeys, testChangeEvents, testUnchangedValues, testOperationField, testForeignRewrites,
		testPlainJSON, testLogicalTypes, testForeignSchemaChanges, testManyPartitions, testRouting, testApacheDefaults,
		testRefusedTables, testConformance, testDirectory, testSeveralTasks, testRecreatedTopic, testRegistryFormats,
		testWidenedNumbers, testWideningBesideOthers, testRolledBackWidening, testUnfinishedJavaCommit,
		testKeysThatAreNoIDs, testKeysInTwoPartitions, testChangedRoutes, testUntracedCommit, testShortRuns,
		testLosslessConverters, testIntegerBecomesDouble, testApacheLosses, testMovedRow,
		testDeadLetters, testRestoredBroker, testCapturedAppends, testConvertedTimes, testFlattenedWithoutHeaders,
	}) {
		_, name, _ := strings.Cut(runtime.FuncForPC(reflect.ValueOf(test).Pointer()).Name(), "iceberg.test")
		t.Run(name, func(t *testing.T) {
			namespace := strings.ToLower(name)
			test(&fixture{T: t, ice: ice, s3: s3, namespace: namespace, table: namespace + ".t", cluster: "one",
				committed: connect.Checkpoint{Lineage: "first"}})
		})
	}
}

// accepted is the detail with the accepted losses, and accepting begins the setting for them.
const accepted, accepting = "accepted losses", connect.AcceptLossSetting + "="

var source = connect.Partition{Topic: "t"}

// fixture stands for the brokers in tests that call a sink's methods, to order their faults.
type fixture struct {
	*testing.T
	ice              *servers.Iceberg
	s3               *servers.S3
	namespace, table string
	class            *connect.JavaClass

	// name is the connector's, or empty for "sink".
	name      string
	cluster   string
	log       []connect.Record
	committed connect.Checkpoint
	// epoch counts the opened tasks, and failoverEnd is 0 without a failover.
	epoch       atomic.Int32
	failoverEnd int64
	rejected    []string
	reports     sync.Map
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) fails(err error, want string) {
	f.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		f.Fatalf("got the error %v, want one with %q", err, want)
	}
}

func (f *fixture) settings(more ...string) []string {
	return slices.Concat(f.ice.Settings(), []string{"namespace=" + f.namespace, "metadata.columns="}, more)
}

// add appends records to the log. Each is VALUE, KEY|VALUE or KEY|VALUE|HEADER=TEXT, in JSON.
func (f *fixture) add(records ...string) {
	for _, line := range records {
		parts := strings.Split(line, "|")
		if len(parts) == 1 {
			parts = []string{"null", line}
		}
		r := connect.Record{Topic: source.Topic, From: source, Offset: int64(len(f.log)), Time: time.Now(), Checksum: 1,
			Key: f.parse(parts[0]), Value: f.parse(parts[1])}
		for _, header := range parts[2:] {
			name, value, _ := strings.Cut(header, "=")
			r.Headers = append(r.Headers, connect.Header{Key: name, Value: []byte(value)})
		}
		f.log = append(f.log, r)
	}
}

func (f *fixture) parse(encoded string) connect.Data {
	if strings.HasPrefix(encoded, `{"schema":`) {
		return icetest.Must(convert.EnvelopeReader().Decode(f.Context(), "", []byte(encoded), nil))
	}
	return connect.Data{Value: icetest.Must(convert.ParseJSON([]byte(encoded)))}
}

func numbered(numbers ...int) (all []string) {
	for _, n := range numbers {
		all = append(all, fmt.Sprintf(`{"n":%d}`, n))
	}
	return all
}

// want compares the table's rows in Java, and wantAll in the three readers.
func (f *fixture) want(want ...string) {
	f.Helper()
	f.same(f.ice.Read(f.T, servers.IcebergJava, f.table), want...)
}

func (f *fixture) wantAll(want ...string) {
	f.Helper()
	f.same(f.ice.ReadAll(f.T, f.table), want...)
}

func (f *fixture) same(got []string, want ...string) {
	f.Helper()
	if want := slices.Sorted(slices.Values(want)); !slices.Equal(got, want) {
		f.Fatalf("got %d rows %.2000s\nwant %d rows %.2000s", len(got), fmt.Sprint(got), len(want), fmt.Sprint(want))
	}
}

func (f *fixture) wantRejected(reasons ...string) {
	f.Helper()
	if !slices.EqualFunc(f.rejected, reasons, strings.Contains) {
		f.Fatalf("rejected %q, want %q", f.rejected, reasons)
	}
}

func (f *fixture) metadata() *spec.Metadata {
	var m spec.Metadata
	f.must(json.Unmarshal(f.ice.Metadata(f.T, f.table), &m))
	return &m
}

func (f *fixture) report(name string) string {
	value, _ := f.reports.LoadOrStore(name, "")
	return value.(string)
}

// driver is a task.
type driver struct {
	f    *fixture
	sink *sink
	task *connect.SinkTask
	next int64
}

func (f *fixture) open(more ...string) *driver {
	f.Helper()
	d, err := f.tryOpen(more...)
	f.must(err)
	return d
}

func (f *fixture) tryOpen(more ...string) (*driver, error) {
	more = append([]string{"errors.tolerance=all"}, more...) // Reject returns no error
	known := append(settings(), connect.Setting{Name: "errors.tolerance"},
		connect.Setting{Name: connect.AcceptLossSetting})
	config, err := f.class.NewConfig(known, connecttest.Settings(f.settings(more...)...))
	f.must(err)
	epoch := f.epoch.Add(1)
	t := &connect.SinkTask{Checkpoints: connect.Checkpoints{source: f.committed}, Partitions: map[string]int32{"t": 1},
		Task: connect.Task{Name: cmp.Or(f.name, "sink"), Cluster: f.cluster, Count: 1, Config: config,
			Log: slog.New(slog.NewTextHandler(f.Output(), nil)), Report: func(k, v string) { f.reports.Store(k, v) }}}
	t.Losses = icetest.Must(connect.NewLosses(config))
	t.Losses.Report = func(l connect.Loss) { f.reports.Store(accepted, f.report(accepted)+l.Name()+": "+l.Cause+";") }
	t.Commit = func(_ context.Context, c connect.Checkpoints) error {
		if f.epoch.Load() != epoch {
			return errors.New("fenced")
		}
		f.committed = c[source]
		return nil
	}
	t.Rewind = func(_ context.Context, own connect.Checkpoints) error {
		if f.failoverEnd > 0 && own[source].Next > f.failoverEnd {
			own[source] = connect.Checkpoint{Next: f.failoverEnd}
		}
		return nil
	}
	t.OffsetsGroup = "connect-sink"
	t.OrderKeys = func(context.Context, string) (bool, error) { return false, nil }
	t.ReadBacklog = func(context.Context, string, string, func([]byte) error) error { return connect.ErrNoTopic }
	t.Reject = func(_ context.Context, _ *connect.Record, reason error) error {
		f.Log("rejected:", reason)
		f.rejected = append(f.rejected, reason.Error())
		return nil
	}
	s, err := open(f.Context(), t)
	if err != nil {
		return nil, err
	}
	f.Cleanup(func() { s.Close() })
	return &driver{f: f, sink: s.(*sink), task: t, next: t.Checkpoints[source].Next}, nil
}

// put adds records to the log, and gives the sink all that it has not read.
func (d *driver) put(records ...string) *driver {
	d.f.Helper()
	d.f.must(d.tryPut(records...))
	return d
}

func (d *driver) tryPut(records ...string) error {
	d.f.add(records...)
	unread := d.f.log[d.next:]
	d.next = int64(len(d.f.log))
	return d.sink.Put(d.f.Context(), unread)
}

func (d *driver) flush() error {
	c := connect.Checkpoints{source: {Next: d.next}}
	if err := d.sink.Flush(d.f.Context(), c); err != nil {
		return err
	}
	return d.task.Commit(d.f.Context(), c)
}

// commit is a flush at the end of the interval.
func (d *driver) commit() error {
	d.sink.schedule.began = time.Now().Add(-time.Hour)
	return d.flush()
}

func (d *driver) write(records ...string) *driver {
	d.f.Helper()
	d.f.must(d.put(records...).commit())
	return d
}

// crash commits the tables, but not the checkpoint.
func (d *driver) crash() {
	d.f.Helper()
	d.f.must(d.sink.commit(d.f.Context()))
}

// idle lets an interval pass.
func (d *driver) idle() error {
	for _, t := range d.sink.targets {
		t.loaded = time.Time{}
	}
	return d.commit()
}
