//go:build integration

package synced

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/icetest"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// migrations returns steps, and the rows that readers see after each number of them.
func migrations() (steps []step, visible [][]string) {
	visible = [][]string{nil}
	add := func(rows string, more ...step) {
		steps = append(steps, more...)
		visible = append(visible, slices.Repeat(visible[len(visible)-1:], len(more)-1)...)
		visible = append(visible, strings.Fields(rows))
	}
	id, v := number("id"), text("v")
	add(firstRow, begin(1, id, v), put(1, "x"), put(3, "x"), commit, put(1, "a"), remove(3), commit, publish)
	add(firstRow+" "+secondRow, put(2, "b"), commit)
	add(`{"id":1} {"id":2}`, reshape(id))
	add(`{"id":1,"v":null} {"id":2,"v":null}`, reshape(id, v))
	add(`{"id":1,"n":7,"v":null} {"id":2,"n":7,"v":null}`, reshape(id, filled(number("n"), int64(7)), v))
	add(`{"id":"p","v":1,"w":"new"} {"id":"q","v":1,"w":"old"}`,
		begin(1, text("abandoned")), put("x"), commit,
		begin(2, number("v"), text("id")), put(1, "p"), put(1, "q"), commit,
		reshape(number("v"), text("id"), filled(text("w"), "old")), put(1, "p", "new"), commit, publish)
	add(`{"id":"q","v":1,"w":"old"}`, remove(1, "p"), commit)
	add(`{"v":1} {"v":1} {"v":null}`, begin(0, number("v")), put(1), put(1), put(nil), commit, publish)
	add(``, begin(1, typed("empty", connect.TypeFloat64)), commit, publish)
	return steps, visible
}

// testKills ends a task before each change of the catalog, and another task after it.
func testKills(f *fixture) {
	errKilled := errors.New("killed")
	steps, visible := migrations()
	d := f.nextTable()
	// Each task gets half a change further than the last, until a state is stored.
	for halves := 0; int(d.state.Checksum) < len(steps); halves++ {
		left, done := halves, d.state.Checksum
		f.catalog.around = func(apply func() error) (err error) {
			if left > 0 {
				err = apply()
			}
			left -= 2
			if left < 0 {
				return errKilled
			}
			return err
		}
		if err := d.try(steps[done:]...); !errors.Is(err, errKilled) || halves > 10 {
			f.Fatalf("got %v after step %d", err, done)
		}
		d = f.start()
		if d.table.(*tableCopy).table != nil || done > 0 {
			f.want(visible[d.state.Checksum]...)
		}
		if d.state.Checksum < done {
			f.Fatalf("the state after step %d is lost", done)
		} else if d.state.Checksum > done {
			halves = -1
		}
	}
	f.wantResult("count(empty)", "0")
	m := f.load().Metadata
	if len(m.Refs) != 1 || len(table.Ancestors(m, m.Head(spec.MainBranch))) != len(m.Snapshots) {
		f.Fatalf("a generation has left snapshots or a branch: %v", m.Refs)
	}
}

func testLostResponses(f *fixture) {
	steps, visible := migrations()
	f.catalog.around = func(apply func() error) error { return cmp.Or(apply(), catalog.ErrUnknown) }
	d := f.nextTable()
	for i, s := range steps {
		d.run(s)
		if !slices.Equal(visible[i], visible[i+1]) {
			f.want(visible[i+1]...)
		}
	}
}

// testFencing lets a successor commit while the request of an earlier task is on its way.
func testFencing(f *fixture) {
	again, write := []step{begin(1, number("id"), text("v"))}, []step{put(2, "b"), commit}
	for _, c := range []struct {
		before, late, successor []step
		rows                    []string
	}{
		{nil, write, again, []string{firstRow}},
		{nil, again, write, []string{firstRow, secondRow}},
		{nil, []step{reshape(number("id"))}, write, []string{firstRow, secondRow}},
		{again, []step{publish}, again, []string{firstRow}},
		{again, write, []step{publish}, nil},
	} {
		earlier := f.nextTable().run(firstGeneration).run(c.before...)
		successor := f.start()
		f.catalog.around = func(apply func() error) error {
			f.catalog.around = nil
			successor.run(c.successor...)
			return apply()
		}
		wantError[error](f, earlier.try(c.late...), errFenced.Error())
		f.want(c.rows...)
		if got := f.start().state; !reflect.DeepEqual(got, successor.state) {
			f.Fatalf("the state is %+v, want %+v", got, successor.state)
		}
	}
}

func testMaintenance(f *fixture) {
	f.options.CreateProperties = map[string]string{"troupe.reader-grace-ms": "0",
		"history.expire.max-snapshot-age-ms": "0"}
	d := f.nextTable().run(firstGeneration)
	for i := range 25 {
		d.run(begin(1, text(fmt.Sprint("abandoned", i))), put("x"), commit)
	}
	d.run(begin(1, number("id"), number("v")))
	for i := range 40 {
		d.run(put(i%20, i), commit)
	}
	f.want(firstRow)
	d.run(publish)
	for i := range 20 {
		d.run(put(i%10, 0), commit)
		f.must(d.reopen())
	}
	f.wantResult("count(*), sum(v)", "(20, 345)")
	m, files := f.load().Metadata, icetest.Must(filepath.Glob(f.address()+"/*/troupe-*"))
	if len(files) > 25 || len(m.Snapshots) > 3 || len(m.Schemas) > 20 {
		f.Fatalf("%d files, %d snapshots and %d schemas are left", len(files), len(m.Snapshots), len(m.Schemas))
	}
}

func testMemory(f *fixture) {
	f.options.Interval = time.Hour
	d := f.nextTable().run(begin(1, text("id")))
	for i := range 100_000 {
		d.run(put(fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, i)))), commit)
		if used := d.table.(*tableCopy).writer.Bytes(); used > f.options.BufferBytes*5/4 {
			f.Fatalf("%d rows take %d bytes", i, used)
		}
	}
	icetest.Must(d.table.Commit(f.Context(), d.state, true))
	d.run(publish)
	f.wantResult("count(*), count(DISTINCT id)", "(100000, 100000)")
	wantError[tablesync.Mismatch](f, d.try(reshape(text("id"), filled(text("v"), "x"))), "too large")
}

func testInterval(f *fixture) {
	f.nextTable().run(firstGeneration)
	f.options.Interval = time.Hour
	d := f.start().run(put(2, "b"), commit, remove(1))
	if icetest.Must(d.table.Commit(f.Context(), d.state, false)) {
		f.Fatal("a second commit has not waited")
	}
	f.want(firstRow, secondRow)
	f.must(d.reopen()) // it discards the delete
	d.run(remove(2))
	icetest.Must(d.table.Commit(f.Context(), d.state, true))
	f.want(firstRow)
}
