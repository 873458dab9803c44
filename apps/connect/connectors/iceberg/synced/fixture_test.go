//go:build integration

package synced

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/delta"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/icetest"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/tests/servers"
)

func TestSyncInDirectory(t *testing.T) {
	runTests(t, servers.StartIceberg(t, nil), false, testTypes, testMisfits, testKeys, testMaintenance, testMemory,
		testInterval, testOtherEvents, testSortOrder)
}

func TestSyncInCatalog(t *testing.T) {
	runTests(t, servers.StartIceberg(t, nil), true, testOtherPrograms, testCompaction, testPartitioning)
}

func runTests(t *testing.T, ice *servers.Iceberg, isREST bool, more ...func(*fixture)) {
	for _, test := range append(more, testKills, testLostResponses, testFencing, testOwnership, testNames) {
		_, name, _ := strings.Cut(runtime.FuncForPC(reflect.ValueOf(test).Pointer()).Name(), "synced.test")
		t.Run(name, func(t *testing.T) {
			settings := []string{"iceberg.catalog.warehouse=" + ice.Warehouse}
			if isREST {
				settings = ice.Settings()
			}
			config := icetest.Must(connect.NewConfig(catalog.Settings(), connecttest.Settings(settings...)))
			c := icetest.Must(catalog.Open(&connect.Task{Config: config, Directories: []string{ice.Warehouse}}))
			defer c.Close()
			f := &fixture{T: t, ice: ice, catalog: &faultyCatalog{Catalog: c},
				source: tablesync.Name{Product: tablesync.Postgres, Schema: strings.ToLower(name)}}
			f.options = Options{Options: delta.Options{Retry: retry, BufferBytes: 1 << 20, Tables: 1}, Maintains: true,
				ReportMaintenance: func(_ string, err error) {
					if err != nil && f.catalog.around == nil {
						t.Error(err)
					}
				}}
			test(f)
		})
	}
}

func retry(_ context.Context, attempt func() error) (err error) {
	for range 3 {
		err = attempt()
		if !errors.Is(err, catalog.ErrConflict) && !errors.Is(err, catalog.ErrUnknown) {
			break
		}
	}
	return err
}

// faultyCatalog passes each change through around, unless that is nil.
type faultyCatalog struct {
	catalog.Catalog
	around func(apply func() error) error
}

func (*faultyCatalog) Close() error { return nil }

func (c *faultyCatalog) change(apply func() (*catalog.Table, error)) (t *catalog.Table, err error) {
	if c.around == nil {
		return apply()
	}
	err = c.around(func() (err error) {
		t, err = apply()
		return err
	})
	return t, err
}

func (c *faultyCatalog) Create(ctx context.Context, n catalog.Name, d catalog.Definition) (*catalog.Table, error) {
	return c.change(func() (*catalog.Table, error) { return c.Catalog.Create(ctx, n, d) })
}

func (c *faultyCatalog) Commit(ctx context.Context, n catalog.Name, needs []spec.Requirement,
	updates []spec.Update) (*catalog.Table, error) {
	return c.change(func() (*catalog.Table, error) { return c.Catalog.Commit(ctx, n, needs, updates) })
}

type fixture struct {
	*testing.T
	ice     *servers.Iceberg
	catalog *faultyCatalog
	options Options
	source  tablesync.Name
	tables  int
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func wantError[E error](f *fixture, err error, text string) {
	f.Helper()
	if _, is := errors.AsType[E](err); !is || !strings.Contains(err.Error(), text) {
		f.Fatalf("got %T %[1]v, want a %v with %q", err, reflect.TypeFor[E](), text)
	}
}

func (f *fixture) name() catalog.Name {
	return icetest.Must(catalog.CopyName(f.source, "", f.catalog.IsDirectory()))
}

func (f *fixture) load() *catalog.Table { return icetest.Must(f.catalog.Load(f.Context(), f.name())) }

// address names the copy for the readers.
func (f *fixture) address() string {
	if f.catalog.IsDirectory() {
		return filepath.Join(f.ice.Warehouse, f.name().Table)
	}
	return f.name().String()
}

func (f *fixture) update(updates ...spec.Update) {
	icetest.Must(f.catalog.Commit(f.Context(), f.name(), nil, updates))
}

// want compares the rows in DuckDB, and for a catalog also in Java and pyiceberg.
func (f *fixture) want(rows ...string) {
	f.Helper()
	var got []string
	if f.catalog.IsDirectory() {
		got = f.ice.Read(f.T, servers.IcebergDuckDB, f.address())
	} else {
		got = f.ice.ReadAll(f.T, f.address())
	}
	if !slices.Equal(got, slices.Sorted(slices.Values(rows))) {
		f.Fatalf("got %v\nwant %v", got, rows)
	}
}

// wantResult compares the text of an expression over the copy.
func (f *fixture) wantResult(expression, want string) {
	f.Helper()
	got := f.ice.SQL(f.T, "SELECT ("+expression+")::varchar r FROM iceberg_scan('"+f.load().MetadataLocation+"')")
	if want := toJSON(map[string]string{"r": want}); got[0] != want {
		f.Errorf("%s is %s, want %s", expression, got[0], want)
	}
}

// driver calls a table as a follower does.
type driver struct {
	f      *fixture
	target tablesync.Target
	table  tablesync.Table
	state  tablesync.State
}

// nextTable starts a task for a table that has no copy yet.
func (f *fixture) nextTable() *driver {
	f.tables++
	f.source.Table = fmt.Sprint("t", f.tables)
	return f.start()
}

func (f *fixture) start() *driver {
	f.Helper()
	d := &driver{f: f, target: NewTarget(f.catalog, f.options)}
	f.must(d.reopen())
	f.Cleanup(func() {
		if d.table != nil {
			d.table.Close()
		}
		f.must(d.target.Close())
	})
	return d
}

func (d *driver) reopen() (err error) {
	if d.table != nil {
		d.table.Close()
	}
	d.table, d.state, err = d.target.Open(d.f.Context(), d.f.source)
	return err
}

// step is a call of a table. A stored state's checksum counts the steps so far.
type step func(*driver) error

func (d *driver) try(steps ...step) error {
	for _, s := range steps {
		d.state.Sequence++
		d.state.Checksum++
		if err := s(d); err != nil {
			return err
		}
	}
	return nil
}

func (d *driver) run(steps ...step) *driver {
	d.f.Helper()
	d.f.must(d.try(steps...))
	return d
}

func typed(name string, physical connect.Type) tablesync.Column {
	return tablesync.Column{Name: name, Schema: &connect.Schema{Type: physical, Optional: true}}
}

func number(name string) tablesync.Column { return typed(name, connect.TypeInt64) }
func text(name string) tablesync.Column   { return typed(name, connect.TypeString) }

func filled(c tablesync.Column, value any) tablesync.Column {
	c.Fill = tablesync.EncodeFill(value)
	return c
}

// begin makes the first columns the key.
func begin(keySize int, columns ...tablesync.Column) step {
	return func(d *driver) error {
		d.state = tablesync.State{Topic: "topic", Position: tablesync.Position{Generation: d.state.Generation + 1},
			Checksum: d.state.Checksum, Stage: tablesync.Building, Shape: &tablesync.Shape{Columns: columns}}
		for _, c := range columns[:keySize] {
			d.state.Shape.Key = append(d.state.Shape.Key, c.Name)
		}
		return d.table.Begin(d.f.Context(), d.state)
	}
}

func reshape(columns ...tablesync.Column) step {
	return func(d *driver) error {
		d.state.Shape = &tablesync.Shape{Columns: columns, Key: d.state.Shape.Key}
		return d.table.Reshape(d.f.Context(), d.state)
	}
}

func commit(d *driver) error {
	_, err := d.table.Commit(d.f.Context(), d.state, false)
	return err
}

func publish(d *driver) error {
	d.state.Stage = tablesync.Published
	return d.table.Publish(d.f.Context(), d.state)
}

func put(values ...any) step { return event(cdc.Create, values) }
func remove(key ...any) step { return event(cdc.Delete, key) }

// inexact is a field with the text for its header.
type inexact struct {
	field any
	text  string
}

func event(op string, values []any) step {
	return func(d *driver) error {
		var marks cdc.Marks
		row := &connect.Struct{Schema: &connect.Schema{Type: connect.TypeStruct}}
		for i, value := range values {
			c := d.state.Shape.Columns[i]
			switch v := value.(type) {
			case int:
				value = int64(v)
			case inexact:
				marks.Exact(cdc.After, c.Name, v.text)
				value = v.field
			}
			row.Schema.Fields = append(row.Schema.Fields, connect.Field{Name: c.Name, Schema: c.Schema})
			row.Values = append(row.Values, value)
		}
		r := connect.Record{Headers: marks}
		envelope := connect.Map{{Key: "op", Value: op}, {Key: "source", Value: connect.Map{}}, {Key: "after"}}
		if op == cdc.Delete {
			r.Key.Value = row
		} else {
			envelope[2].Value = row
		}
		r.Value.Value = envelope
		return d.table.Apply(d.f.Context(), &r)
	}
}

const firstRow, secondRow = `{"id":1,"v":"a"}`, `{"id":2,"v":"b"}`

// firstGeneration publishes firstRow.
func firstGeneration(d *driver) error {
	return d.try(begin(1, number("id"), text("v")), put(1, "a"), commit, publish)
}
