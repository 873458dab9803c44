package maintain

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/datafile"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/fileio"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/icetest"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func equal(t testing.TB, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got  %.1500s\nwant %.1500s", fmt.Sprint(got), fmt.Sprint(want))
	}
}

func pairs(list ...string) map[string]string {
	values := map[string]string{}
	for _, pair := range list {
		name, value, _ := strings.Cut(pair, "=")
		values[name] = value
	}
	return values
}

// hookedCatalog lets a test run the next commit.
type hookedCatalog struct {
	catalog.Catalog
	next func(commit func() error) error
}

func (h *hookedCatalog) Commit(ctx context.Context, name catalog.Name, r []spec.Requirement,
	u []spec.Update) (loaded *catalog.Table, err error) {
	hook := h.next
	h.next = nil
	if hook == nil {
		return h.Catalog.Commit(ctx, name, r, u)
	}
	err = hook(func() (err error) {
		loaded, err = h.Catalog.Commit(ctx, name, r, u)
		return err
	})
	return loaded, err
}

func openCatalog(t testing.TB, directory string, settings ...string) *hookedCatalog {
	config := icetest.Must(connect.NewConfig(catalog.Settings(), pairs(settings...)))
	c := icetest.Must(catalog.Open(&connect.Task{Config: config, Directories: []string{directory}}))
	t.Cleanup(func() { _ = c.Close() })
	return &hookedCatalog{Catalog: c}
}

// fixture is a table with its writer and its maintainer.
type fixture struct {
	*table.Table
	t          testing.TB
	catalog    *hookedCatalog
	maintainer *Maintainer
	// ahead is added to the maintainer's clock.
	ahead time.Duration
}

func keyValue() *spec.Schema {
	return icetest.Schema(icetest.Column("id", "long"), icetest.Column("v", "long"))
}

func inDirectory(t testing.TB, by string, properties ...string) *fixture {
	directory := t.TempDir()
	return create(t, openCatalog(t, directory, "iceberg.catalog.warehouse="+directory), "t", keyValue(), by,
		properties...)
}

func create(t testing.TB, c *hookedCatalog, name string, schema *spec.Schema, by string,
	properties ...string) *fixture {
	parsed := icetest.Must(catalog.ParseName(name))
	_, err := c.Create(t.Context(), parsed, catalog.Definition{Schema: schema,
		Spec: *icetest.Must(spec.ParsePartitionSpec(by, schema)), Properties: pairs(properties...)})
	equal(t, err, nil)
	return open(t, c, parsed, "sink")
}

func open(t testing.TB, c *hookedCatalog, name catalog.Name, writer string) *fixture {
	f := &fixture{t: t, catalog: c,
		Table: icetest.Must(table.Open(t.Context(), c, name, table.Options{Writer: writer}))}
	f.maintainer = New(Options{Now: func() time.Time { return time.Now().Add(f.ahead) }})
	return f
}

func (f *fixture) as(writer string) *fixture { return open(f.t, f.catalog, f.Name(), writer) }

func (f *fixture) live() []spec.Entry { return icetest.Must(f.Files(f.t.Context())) }

func (f *fixture) commit(c table.Change) {
	f.t.Helper()
	equal(f.t, f.Commit(f.t.Context(), c), nil)
}

func (f *fixture) update(u ...spec.Update) { f.commit(table.Change{Updates: u}) }

func (f *fixture) store(file, in spec.DataFile, directory string, data []byte) spec.DataFile {
	file.Path = f.NewDataPath(directory)
	file.SpecID = in.SpecID
	file.Partition = in.Partition
	equal(f.t, f.IO().Write(f.t.Context(), file.Path, data), nil)
	return file
}

// write stores rows without committing them.
func (f *fixture) write(rows ...[]any) (files []spec.DataFile) {
	m, groups := f.Metadata(), map[string][][]any{}
	p := icetest.Must(spec.NewPartitioner(m.Spec(), m.Schema()))
	for _, row := range rows {
		key := string(spec.AppendPartitionKey(nil, 0, p.Partition(nil, row)))
		groups[key] = append(groups[key], row)
	}
	for _, group := range groups {
		var out bytes.Buffer
		w := icetest.Must(datafile.NewLayout(m.Schema(), m.Properties)).NewWriter(&out)
		for _, row := range group {
			equal(f.t, w.Write(row), nil)
		}
		file := icetest.Must(w.Close())
		in := spec.DataFile{SpecID: m.DefaultSpecID, Partition: p.Partition(nil, group[0])}
		files = append(files, f.store(file, in, p.Path(in.Partition), out.Bytes()))
	}
	return files
}

func (f *fixture) append(rows ...[]any) {
	f.commit(table.Change{Operation: "append", Added: f.write(rows...)})
}

// appendEach commits a file for each id.
func (f *fixture) appendEach(ids ...int64) {
	for _, id := range ids {
		f.append([]any{id, id})
	}
}

func (f *fixture) scan(visit func(e *spec.Entry, position int64, row []any)) {
	data := slices.DeleteFunc(f.live(), func(e spec.Entry) bool { return e.File.Content != spec.Data })
	equal(f.t, f.ReadLive(f.t.Context(), data, f.Metadata().Schema(), func(e *spec.Entry, at int64, row []any) error {
		visit(e, at, row)
		return nil
	}), nil)
}

// rows returns the table's rows by their ids.
func (f *fixture) rows() (rows [][]any) {
	f.scan(func(_ *spec.Entry, _ int64, row []any) { rows = append(rows, row) })
	slices.SortFunc(rows, func(a, b []any) int { return int(a[0].(int64) - b[0].(int64)) })
	return rows
}

// replace deletes the rows with some ids, and adds others.
func (f *fixture) replace(ids []int64, rows ...[]any) {
	positions, partitions := map[string]map[string][]int64{}, map[string]spec.DataFile{}
	f.scan(func(e *spec.Entry, at int64, row []any) {
		if key := e.File.PartitionKey(); slices.Contains(ids, row[0].(int64)) {
			if positions[key] == nil {
				positions[key] = map[string][]int64{}
			}
			positions[key][e.File.Path] = append(positions[key][e.File.Path], at)
			partitions[key] = e.File
		}
	})
	added := f.write(rows...)
	for key, in := range partitions {
		var out bytes.Buffer
		file := icetest.Must(datafile.WriteDeletes(&out, nil, positions[key]))
		added = append(added, f.store(file, in, "", out.Bytes()))
	}
	f.commit(table.Change{Operation: "overwrite", Added: added})
}

func (f *fixture) maintain() {
	f.t.Helper()
	for range 200 {
		hasMore, err := f.maintainer.Run(f.t.Context(), f.Table)
		equal(f.t, err, nil)
		if !hasMore {
			return
		}
	}
	f.t.Fatal("the maintenance does not end")
}

// stored returns the names in the table's directory that match.
func (f *fixture) stored(matches func(string) bool) []string {
	names := map[string]bool{}
	equal(f.t, f.IO().List(f.t.Context(), f.Metadata().Location, func(i fileio.Info) error {
		if matches(i.Location) {
			names[path.Base(i.Location)] = true
		}
		return nil
	}), nil)
	return slices.Sorted(maps.Keys(names))
}

// reachable returns the names of the writer's files in any snapshot.
func (f *fixture) reachable() []string {
	names := map[string]bool{}
	for _, s := range f.Metadata().Snapshots {
		names[path.Base(s.ManifestList)] = true
		for _, m := range icetest.Must(f.Manifests(f.t.Context(), s)) {
			if names[path.Base(m.Path)] {
				continue
			}
			names[path.Base(m.Path)] = true
			for _, e := range icetest.Must(f.Entries(f.t.Context(), m)) {
				if e.Status != spec.Deleted {
					names[path.Base(e.File.Path)] = true
				}
			}
		}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(names)), func(name string) bool { return !f.IsOwn(name) })
}

// checkBounded commits upserts and deletes, and checks the rows and what the table keeps.
func (f *fixture) checkBounded(commits int) (rows [][]any) {
	model, random := map[int64][]any{}, rand.New(rand.NewPCG(3, 4))
	for i := range int64(commits) {
		model[i] = []any{i, i}
		if changed, gone := random.Int64N(i+1), random.Int64N(i+1); i%4 == 3 && changed != i && gone != i {
			delete(model, gone)
			model[changed] = []any{changed, -i}
			f.replace([]int64{changed, gone}, model[i], model[changed])
		} else {
			f.append(model[i])
		}
		f.maintain()
		snapshots, manifests := f.Metadata().Snapshots, icetest.Must(f.Manifests(f.t.Context(), f.Snapshot()))
		if len(snapshots) > 110 || len(manifests) > 18 || len(f.live()) > 16 {
			f.t.Fatalf("commit %d: %d snapshots, %d manifests, %d files", i, len(snapshots), len(manifests),
				len(f.live()))
		}
	}
	f.maintain()
	for _, id := range slices.Sorted(maps.Keys(model)) {
		rows = append(rows, model[id])
	}
	equal(f.t, f.rows(), rows)
	equal(f.t, f.stored(f.IsOwn), f.reachable())
	versions := f.stored(func(name string) bool { return strings.HasSuffix(name, ".metadata.json") })
	f.t.Logf("%d commits leave %d snapshots, %d live files, %d stored files and %d metadata files", commits,
		len(f.Metadata().Snapshots), len(f.live()), len(f.stored(f.IsOwn)), len(versions))
	equal(f.t, len(versions) <= 102, true)
	return rows
}
