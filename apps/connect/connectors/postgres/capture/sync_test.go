//go:build integration

package capture

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/tests/servers"
)

func TestSyncSource(t *testing.T) {
	t.Parallel()
	server := servers.StartPostgres(t, "autovacuum=off", "max_replication_slots=40", "max_wal_senders=40")
	var running errgroup.Group
	running.SetLimit(5)
	for name, run := range map[string]func(*syncRig){
		"live":    func(r *syncRig) { testSyncMigrations(r, false) },
		"stopped": func(r *syncRig) { testSyncMigrations(r, true) },
		"series":  testSyncSeries, "large": testSyncLargeTables, "secrets": testSyncSecrets, "gaps": testSyncGaps,
		"dropped": testSyncDroppedTable, "refusals": testSyncRefusals, "remove": testSyncRemove,
		"writer": testSyncOpenWriter, "switched": testSyncSwitched, "random": testSyncRandomColumns,
		"busy": testSyncBusyKeyless, "neighbors": testSyncBesidePublications, "subscriber": testSyncOfASubscriber,
		"returned": testSyncReturnsIdentities, "together": testSyncsReturnIdentitiesTogether,
		"extension": testSyncKeyOfAnExtension, "withheld": testSyncExcludedTable, "declared": testSyncInnerTypes,
		"owner": testSyncWithoutSuperuser, "keyed": testSyncKeyAddedWhileStopped, "unlogged": testSyncSetUnlogged,
		"heirs": testSyncNamesInheritedRows, "promoted": testSyncOnceAsSuperuser,
		"upgraded": testSyncUpgradedWithoutSuperuser,
		"bytes":    testSyncBadBytes, "untranslatable": testSyncUntranslatable, "undecodable": testSyncUndecodable,
	} {
		running.Go(func() error {
			t.Run(name, func(t *testing.T) { run(newSyncRig(t, server, name)) })
			return nil
		})
	}
	_ = running.Wait() // the cases report their own failures
}

// syncRig replays the records of a source with table.sync.
type syncRig struct {
	*rig
	copies map[string]*replayed
}

// replayed is the latest generation of a table. Its rows have JSON values.
type replayed struct {
	tablesync.Position
	marker   tablesync.Marker
	shape    *tablesync.Shape
	rows     map[string]map[string]json.RawMessage
	readings int
	// endedRows counts the rows at the end of the reading.
	endedRows int
}

func newSyncRig(t *testing.T, server *servers.Postgres, name string) *syncRig {
	r := &syncRig{newRig(t, server, name), map[string]*replayed{}}
	values := connecttest.Settings("table.sync=true", "table.sync.pause.ms=0")
	r.must(tablesync.Imply(Connector().Settings, values, false))
	for name, value := range values {
		if !strings.HasPrefix(name, "topic.creation.") {
			r.settings = append(r.settings, name+"="+value)
		}
	}
	return r
}

// start begins a new task. Batches that were not polled are lost, as in a crash.
func (r *syncRig) start(settings ...string) {
	r.stop()
	r.settings = append(r.settings, settings...)
	source, err := open(context.Background(), &connect.SourceTask{Task: *r.task(), Offsets: slices.Clone(r.offsets),
		IsCompacted: func(context.Context, string) (bool, error) { return false, nil },
		ReadTopic: func(context.Context, string, int64, func([]byte)) (int64, error) {
			return 0, connect.ErrNoTopic
		}})
	r.must(err)
	r.source = source
}

// restartedTask returns a task whose check finds the offset.
func (r *syncRig) restartedTask() *connect.Task {
	t := &connect.SourceTask{Task: *r.task(), Offsets: r.offsets}
	t.FindPositions = func(_, _ string) map[string][]connect.Fields {
		return map[string][]connect.Fields{"shop": {t.Position(connect.Fields{"server": "shop"})}}
	}
	return &t.Task
}

func (r *syncRig) step() {
	r.Helper()
	earlier := r.offsets
	r.must(r.poll())
	for _, o := range earlier {
		if !slices.ContainsFunc(r.offsets, func(n connect.Offset) bool {
			return maps.Equal(n.Partition, o.Partition)
		}) {
			r.offsets = append(r.offsets, o)
		}
	}
	for i := range r.records {
		r.replay(&r.records[i])
	}
	r.records = nil
}

func (r *syncRig) copyOf(table string) *replayed {
	if !strings.Contains(table, ".") {
		table = "public." + table
	}
	if r.copies[table] == nil {
		r.copies[table] = &replayed{}
	}
	return r.copies[table]
}

func (r *syncRig) replay(record *connect.Record) {
	after := r.json(record.Value, "after")
	if strings.Contains(after+r.json(record.Value, "before"), "SECRET") {
		r.Errorf("%s has a secret: %s", record.Topic, after)
	}
	at, m, err := tablesync.ReadMarks(record)
	if err == tablesync.ErrUnmarked && !tablesync.IsOn(r.task().Config) {
		return
	}
	r.must(err)
	c := r.copyOf(strings.TrimPrefix(record.Topic, "shop."))
	c.Sequence++
	switch key := r.json(record.Key); {
	case m != nil:
		c.applyMarker(m, at)
	case after == "null":
		delete(c.rows, key)
	default:
		var row map[string]json.RawMessage
		r.must(json.Unmarshal([]byte(after), &row))
		if c.shape.Key == nil {
			key = fmt.Sprint(at)
		}
		c.rows[key] = row
	}
	if at != c.Position {
		r.Fatalf("%s has %v instead of %v", record.Topic, at, c.Position)
	}
}

func (c *replayed) applyMarker(m *tablesync.Marker, at tablesync.Position) {
	switch m.Kind {
	case tablesync.Notice:
		c.Sequence--
	case tablesync.Begin:
		*c = replayed{Position: at, shape: m.Shape, rows: map[string]map[string]json.RawMessage{},
			readings: c.readings + 1}
	case tablesync.End:
		c.endedRows = len(c.rows)
	case tablesync.Reshape:
		for _, row := range c.rows {
			maps.DeleteFunc(row, func(name string, _ json.RawMessage) bool { return m.Shape.Column(name) == nil })
			for _, column := range m.Shape.Columns {
				if c.shape.Column(column.Name) == nil {
					row[column.Name] = column.Fill
				}
			}
		}
		c.shape = m.Shape
	}
	c.marker = *m
}

// until polls while something is lacking.
func (r *syncRig) until(lacking func() string) {
	r.Helper()
	for end := time.Now().Add(time.Minute); lacking() != ""; r.step() {
		if time.Now().After(end) {
			r.Fatalf("waited in vain: %.900s", lacking())
		}
	}
}

func (r *syncRig) awaitPhase(table string, phase tablestatus.Phase) (cause string) {
	r.Helper()
	c := r.copyOf(table)
	r.until(func() string {
		if c.marker.Phase == phase {
			return ""
		}
		return fmt.Sprintf("%s is %s: %s", table, c.marker.Phase, c.marker.Cause)
	})
	return c.marker.Cause
}

// catchUp waits until the offset is after all commits.
func (r *syncRig) catchUp() {
	r.Helper()
	lsn, _ := json.Number(r.value("pg_logical_emit_message(true, '', '') - '0/0'")).Int64()
	r.until(func() string {
		if slices.ContainsFunc(r.offsets, func(o connect.Offset) bool { return o.Position.Int("lsn") >= lsn }) {
			return ""
		}
		return "the end of the log"
	})
}

// awaitRows waits until a table is followed, and its copy has the rows of a query.
func (r *syncRig) awaitRows(table, query string) {
	r.Helper()
	lines := func(rows []map[string]json.RawMessage) (all []string) {
		for _, row := range rows {
			all = append(all, string(encodeState(row)))
		}
		slices.Sort(all)
		return all
	}
	var rows []map[string]json.RawMessage
	r.must(json.Unmarshal([]byte(r.value("SELECT coalesce(json_agg(q), '[]') FROM ("+query+") q")), &rows))
	want, c := lines(rows), r.copyOf(table)
	r.until(func() string {
		r.Helper()
		r.awaitPhase(table, tablestatus.Following)
		if got := lines(slices.Collect(maps.Values(c.rows))); !slices.Equal(got, want) {
			return fmt.Sprintf("%s has %d rows of %d:\n%.400s\n%.400s",
				table, len(got), len(want), fmt.Sprint(got), want)
		}
		return ""
	})
}

// awaitEqual waits for all tables of the database.
func (r *syncRig) awaitEqual() {
	r.Helper()
	r.catchUp()
	for table := range strings.FieldsSeq(r.value(`SELECT string_agg(relnamespace::regnamespace || '.' || relname, ' ')
		FROM pg_class WHERE oid >= 16384 AND relkind IN ('r', 'p') AND NOT relispartition`)) {
		r.awaitRows(table, "TABLE "+table)
	}
}

func (r *syncRig) expectReadings(table string, count int) {
	r.Helper()
	if got := r.copyOf(table).readings; got != count {
		r.Errorf("%s was read %d times instead of %d", table, got, count)
	}
}
