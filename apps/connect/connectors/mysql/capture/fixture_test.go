//go:build integration

package capture

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/tests/servers"
)

// rig runs a source without a worker, so that a test decides which batches become durable. It has
// a database of its name, which "DB." stands for in settings.
type rig struct {
	*testing.T
	name     string
	server   *servers.MySQL
	db       *servers.MySQLConn
	settings []string
	// java is nil under the connector's own class name.
	java        *connect.JavaClass
	directories connect.Directories
	isCompacted bool

	source connect.Source
	// offsets are the committed ones, by partition. records are those that drain has not returned.
	offsets map[string]connect.Offset
	records []connect.Record
	details sync.Map
	// logged may be read while the source is stopped.
	logged bytes.Buffer
}

func newRig(t *testing.T, server *servers.MySQL, name string) *rig {
	r := &rig{T: t, name: name, server: server, db: server.CreateDatabase(t, name),
		offsets: map[string]connect.Offset{},
		settings: []string{"database.hostname=127.0.0.1", "database.port=" + server.Port, "database.user=root",
			"database.include.list=" + name, "topic.prefix=shop"}}
	t.Cleanup(r.stop)
	return r
}

// runCases runs cases on one server, one after another.
func runCases(t *testing.T, server *servers.MySQL, cases map[string]func(*rig)) {
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		t.Run(name, func(t *testing.T) { cases[name](newRig(t, server, name)) })
	}
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) contains(got any, want string) {
	r.Helper()
	if !strings.Contains(fmt.Sprint(got), want) {
		r.Errorf("%q lacks %q", fmt.Sprint(got), want)
	}
}

func (r *rig) exec(statements ...string) {
	r.Helper()
	r.db.Run(statements...)
}

// fill inserts the IDs from 1 to a multiple of 100 into a table, in one statement.
func (r *rig) fill(table string, count int, otherColumns string) {
	r.Helper()
	r.exec(fmt.Sprintf(`INSERT INTO %s WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 999)
		SELECT id%s FROM (SELECT 100000 * x.i + 100 * y.i + z.i + 1 AS id FROM n x, n y, n z
			WHERE x.i * 100000 < %d AND y.i * 100 < %[3]d AND z.i < 100) ids WHERE id <= %[3]d ORDER BY id`,
		table, otherColumns, count))
}

func (r *rig) asDebezium() {
	r.java = &Connector().Java[0]
	if r.server.IsMariaDB {
		r.java = &Connector().Java[1]
	}
}

func (r *rig) task(settings ...string) *connect.Task {
	r.Helper()
	all := slices.Concat(r.settings, settings)
	for i := range all {
		all[i] = strings.ReplaceAll(all[i], "DB.", r.name+".")
	}
	config, err := r.java.NewConfig(append(Connector().Settings, connect.Setting{Name: connect.AcceptLossSetting}),
		connecttest.Settings(all...))
	r.must(err)
	losses, err := connect.NewLosses(config)
	r.must(err)
	losses.Report = func(l connect.Loss) { r.details.Store(tablestatus.AcceptedLosses, l.Name()+": "+l.Cause) }
	return &connect.Task{Group: "group", Name: r.name, Count: 1, Config: config, Directories: r.directories,
		Losses: losses,
		Log:    slog.New(slog.NewTextHandler(io.MultiWriter(r.Output(), &r.logged), nil)),
		Report: func(name, value string) { r.details.Store(name, value) }}
}

func (r *rig) detail(name string) string {
	value, _ := r.details.LoadOrStore(name, "")
	return value.(string)
}

// tryStart ends the source as in a crash, and opens it again. The settings stay.
func (r *rig) tryStart(settings ...string) (err error) {
	r.Helper()
	r.stop()
	r.settings = append(r.settings, settings...)
	r.source, err = open(r.Context(), &connect.SourceTask{Task: *r.task(),
		Offsets:     slices.Collect(maps.Values(r.offsets)),
		ReadTopic:   func(context.Context, string, int64, func([]byte)) (int64, error) { return 0, connect.ErrNoTopic },
		IsCompacted: func(context.Context, string) (bool, error) { return r.isCompacted, nil }})
	return err
}

func (r *rig) start(settings ...string) {
	r.Helper()
	r.must(r.tryStart(settings...))
}

func (r *rig) stop() {
	if r.source != nil {
		r.must(r.source.Close())
	}
	r.source = nil
}

// poll commits one batch.
func (r *rig) poll() error {
	ctx, cancel := context.WithTimeout(r.Context(), time.Minute)
	defer cancel()
	batch, err := r.source.Poll(ctx)
	if err != nil {
		return err
	}
	r.records = append(r.records, batch.Records...)
	for _, o := range batch.Offsets {
		r.setOffset(o.Partition, o.Position)
	}
	batch.Done(0, nil)
	return nil
}

func (r *rig) setOffset(partition, at connect.Fields) {
	o := connect.Offset{Partition: partition, Position: toFields(at)}
	r.must(checkOffset(o))
	r.offsets[fmt.Sprint(partition)] = o
	if at == nil {
		delete(r.offsets, fmt.Sprint(partition))
	}
}

func mainPartition() connect.Fields { return connect.Fields{"server": "shop"} }

func (r *rig) position() position {
	at, _ := parsePosition(r.offsets[fmt.Sprint(mainPartition())].Position) // zero without an offset
	return at
}

// drain returns the records up to the end of the log, and of all snapshots that are not paused.
func (r *rig) drain() []connect.Record {
	r.Helper()
	// A write makes sure that there is a batch after everything earlier.
	r.exec("DROP DATABASE IF EXISTS no_such_database")
	files := r.db.Rows("SHOW BINARY LOGS")
	last := strings.Split(files[len(files)-1], "|")
	end := binlog.Place{File: last[0]}
	end.Pos, _ = strconv.ParseInt(last[1], 10, 64)
	for {
		r.must(r.poll())
		at := r.position()
		if !at.Before(end) && !at.needsSnapshot() && (len(at.Requests.Incremental) == 0 || at.Requests.IsPaused) {
			return r.takeRecords()
		}
	}
}

func (r *rig) takeRecords() []connect.Record {
	records := r.records
	r.records = nil
	return records
}

// failure commits batches until the source fails.
func (r *rig) failure() (err error) {
	for err == nil {
		err = r.poll()
	}
	return err
}

// expectStop checks that the source fails with a text, also after a restart, and gets past it with
// further settings.
func (r *rig) expectStop(want string, settings ...string) {
	r.Helper()
	r.contains(r.failure(), want)
	r.start()
	r.contains(r.failure(), want)
	r.start(settings...)
}

// field returns a part of a key or value as JSON without quotes.
func field(d connect.Data, path ...string) string {
	for _, name := range path {
		d, _ = d.Field(name)
	}
	encoded, _ := convert.AppendJSON(nil, d)
	return strings.ReplaceAll(string(encoded), `"`, "")
}

// summary returns "TABLE OP KEY BEFORE AFTER" for an event, and the statement for a schema change.
func summary(record connect.Record) string {
	table, v := record.Topic[strings.LastIndexByte(record.Topic, '.')+1:], record.Value
	switch {
	case v.Value == nil:
		return table + " tombstone " + field(record.Key)
	case v.Schema.Index("ddl") >= 0:
		return field(v, "ddl")
	case v.Schema.Index("status") >= 0:
		return field(v, "status") + " " + field(v, "event_count")
	}
	return strings.Join([]string{table, field(v, "op"), field(record.Key), field(v, "before"), field(v, "after")}, " ")
}

func (r *rig) expect(records []connect.Record, want ...string) {
	r.Helper()
	var got []string
	for _, record := range records {
		got = append(got, summary(record))
	}
	if !slices.Equal(got, want) {
		r.Fatalf("got\n%.3000s\nwant\n%.3000s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// expectIDs checks that the records are the rows of fill, each once and in order.
func (r *rig) expectIDs(records []connect.Record, count int) {
	r.Helper()
	for i, record := range records {
		if id := field(record.Key, "id"); id != strconv.Itoa(i+1) {
			r.Fatalf("record %d has the ID %s", i+1, id)
		}
	}
	if len(records) != count {
		r.Fatalf("%d records instead of %d", len(records), count)
	}
}
