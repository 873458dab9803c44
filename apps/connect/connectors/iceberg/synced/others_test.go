//go:build integration

package synced

import (
	"errors"
	"os"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/icetest"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// wantNoticed checks that a running and a starting task notice a change, and then repair it.
func (f *fixture) wantNoticed(change func()) {
	f.Helper()
	d := f.nextTable().run(firstGeneration, put(2, "b"), commit, put(3, "c"))
	change()
	wantError[tablesync.Mismatch](f, d.try(commit), "its copy")
	f.must(d.reopen())
	if d.state.Generation != 0 || f.start().state.Generation != 0 {
		f.Fatal("the position has stayed")
	}
	d.run(firstGeneration)
	f.want(firstRow)
}

func testOwnership(f *fixture) {
	f.wantNoticed(func() {
		if f.catalog.IsDirectory() {
			f.must(os.RemoveAll(f.address()))
		} else {
			f.ice.Drop(f.T, f.address())
		}
	})
	f.wantNoticed(func() {
		m := f.load().Metadata
		f.update(m.SetBranch(spec.MainBranch, m.Head(spec.MainBranch).ParentID),
			spec.SetProperties(map[string]string{"team": "sales"}))
	})
	m := f.load().Metadata
	if m.Properties["team"] != "sales" {
		f.Fatal("a property is lost")
	}

	d := f.start().run(begin(1, number("id")), put(1), commit)
	f.update(spec.RemoveRef(asideBranch))
	wantError[tablesync.Mismatch](f, d.try(publish), "its copy")
	f.want(firstRow)

	for _, properties := range []map[string]string{nil, m.Properties} {
		d := f.nextTable()
		foreign := icetest.Must(f.catalog.Create(f.Context(), f.name(),
			catalog.Definition{Schema: m.Schema(), Properties: properties}))
		wantError[tablesync.Refusal](f, d.try(firstGeneration), "no sync has created it")
		wantError[tablesync.Refusal](f, d.reopen(), "drop it")
		if f.load().MetadataLocation != foreign.MetadataLocation {
			f.Fatal("the table was changed")
		}
	}
}

func testOtherPrograms(f *fixture) {
	f.wantNoticed(func() { f.ice.DeleteByEquality(f.T, f.address(), "id", 1) })
	f.wantNoticed(func() {
		f.ice.Append(f.T, f.address(), `{"id":9}`)
		f.ice.Rewrite(f.T, f.address())
		f.ice.Expire(f.T, f.address())
	})
	f.wantNoticed(func() {
		f.ice.DropColumn(f.T, f.address(), "v")
		f.ice.AddColumn(f.T, f.address(), "v", "string")
	})
}

func testCompaction(f *fixture) {
	compact := func(*driver) error {
		if !f.ice.Rewrite(f.T, f.address()) {
			return errors.New("nothing was compacted")
		}
		f.ice.Expire(f.T, f.address())
		return nil
	}
	d := f.nextTable().run(firstGeneration, put(2, "x"), commit, put(2, "b"), compact, commit)
	f.want(firstRow, secondRow)
	d.run(compact, (*driver).reopen, compact, (*driver).reopen, remove(1), commit)
	f.want(secondRow)
	d.run(begin(1, text("id")), put("p"), commit, compact, put("q"), commit, publish)
	f.ice.Expire(f.T, f.address())
	f.want(`{"id":"p"}`, `{"id":"q"}`)
}

func testPartitioning(f *fixture) {
	d := f.nextTable().run(firstGeneration)
	f.ice.AddPartitionField(f.T, f.address(), "v", "identity")
	d.run(firstGeneration, put(2, "x"), commit, put(2, "b"), commit)
	wantError[tablesync.Refusal](f, d.try(begin(1, number("id"), number("v"))), `by the column "v"`)
	f.want(firstRow, secondRow)
}

func testSortOrder(f *fixture) {
	d := f.nextTable().run(firstGeneration)
	path := f.load().MetadataLocation
	sorted := strings.NewReplacer(`order-id":0,"fields":[]`, `order-id":1,"fields":[{"source-id":2}]`,
		`order-id":0`, `order-id":1`).Replace(string(icetest.Must(os.ReadFile(path))))
	f.must(os.WriteFile(path, []byte(sorted), 0o600))
	wantError[tablesync.Refusal](f, d.try(reshape(number("id"))), `by the column "v"`)
}

func testNames(f *fixture) {
	d := f.nextTable().run(begin(1, number("a.b"), text(`é "x" `), text("1")), put(1, "a", "b"), commit, publish)
	f.want(`{"1":"b","a.b":1,"é \"x\" ":"a"}`)
	d.run(begin(1, number("a"), number("A")), put(1, 2), commit, publish)
	f.wantResult("#1, #2", "(1, 2)")

	f.source.Schema = "public"
	for _, name := range []string{"Order Items", "a.b", "größe", "data", "100%"} {
		f.source.Table = name
		f.start().run(firstGeneration, put(1, "b"), commit)
		f.wantResult("list(v)", "[b]")
	}
	for _, name := range []string{"", "..", "../x", `a\b`, "a\x00", strings.Repeat("x", 300)} {
		f.source.Table = name
		wantError[tablesync.Refusal](f, d.reopen(), "rename the table")
	}

	// Two tables get one name in S3 Tables. The second finds the state of the first, and so stops.
	f.options.Warehouse = "arn:aws:s3tables:us-east-1:1:bucket/lake"
	f.source.Table = "Line-Items"
	f.start().run(firstGeneration, put(1, "c"), commit)
	f.source.Table = "line_items"
	f.wantResult("list(v)", "[c]")
	if f.start().state.Topic == "" {
		f.Error("the second table has a copy of its own")
	}
}

func testOtherEvents(f *fixture) {
	d := f.nextTable().run(firstGeneration)
	wantError[tablesync.Mismatch](f, d.try(put(2)), "columns")
	wantError[tablesync.Mismatch](f, d.try(event(cdc.Update, []any{1, cdc.Unavailable})), "columns")
	wantError[tablesync.Mismatch](f, d.try(event(cdc.Truncate, nil)), "operation")
	wantError[tablesync.Refusal](f, d.try(put(nil, "a")), "null")
	wantError[tablesync.Mismatch](f, d.try(begin(0, number("id")), event(cdc.Update, []any{1})), "operation")
}
