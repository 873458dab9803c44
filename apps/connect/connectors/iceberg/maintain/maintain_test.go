package maintain

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/fileio"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/icetest"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const noGrace, noHistory = "troupe.reader-grace-ms=0", "history.expire.max-snapshot-age-ms=0"

func TestADirectoryTableStaysBounded(t *testing.T) {
	inDirectory(t, "bucket(id, 2)", noGrace, "history.expire.max-snapshot-age-ms=50").checkBounded(16)
}

func TestAMergeYieldsToOtherWriters(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(*fixture)
		files     int
	}{
		"append": {func(o *fixture) { o.appendEach(9) }, 2},
		"delete": {func(o *fixture) { o.replace([]int64{2}) }, 6},
		"merge":  {func(o *fixture) { o.as("sink").maintain() }, 1},
		"rollback": {func(o *fixture) {
			o.update(o.Metadata().SetBranch(spec.MainBranch, o.Snapshot().ParentID))
		}, 4},
	} {
		t.Run(name, func(t *testing.T) {
			f := inDirectory(t, "")
			f.appendEach(1, 2, 3, 4)
			f.replace([]int64{1})
			var want [][]any
			f.catalog.next = func(commit func() error) error {
				c.meanwhile(f.as("other"))
				want = f.as("other").rows()
				return commit()
			}
			icetest.Must(f.maintainer.Run(t.Context(), f.Table))
			equal(t, len(f.live()), c.files)
			f.maintain()
			equal(t, f.rows(), want)
		})
	}
}

// age makes all stored files two days old.
func (f *fixture) age() {
	f.stored(func(location string) bool {
		then := time.Now().Add(-2 * orphanAge)
		equal(f.t, os.Chtimes(fileio.Canonical(location), then, then), nil)
		return false
	})
}

func TestACommitWithAnOpenOutcomeKeepsItsFiles(t *testing.T) {
	f := inDirectory(t, "", noGrace)
	f.appendEach(1, 2, 3, 4)
	want := f.rows()
	var late func() error
	f.catalog.next = func(commit func() error) error {
		late = commit
		return connect.Unavailable(catalog.ErrUnknown)
	}
	_, err := f.maintainer.Run(t.Context(), f.Table)
	equal(t, errors.Is(err, catalog.ErrUnknown), true)
	icetest.Must(f.maintainer.collector.run(t.Context(), f.Table, time.Now().Add(30*orphanAge)))
	equal(t, late(), nil)
	f = f.as("sink")
	equal(t, []any{len(f.live()), f.rows()}, []any{1, want})
}

func TestOnlyTheSinksOldOrphansAreDeleted(t *testing.T) {
	f := inDirectory(t, "id")
	f.appendEach(1)
	orphan := path.Base(f.write([]any{int64(2)})[0].Path)
	f.as("other").write([]any{int64(3)})
	f.age()
	f.write([]any{int64(4)})
	all := func(string) bool { return true }
	before := f.stored(all)
	f.maintain()
	equal(t, f.stored(all), before) // it may have left the table just before the start
	f.ahead = 2 * time.Hour
	f.maintain()
	equal(t, f.stored(all), slices.DeleteFunc(before, func(name string) bool { return name == orphan }))
}

func TestFilesStayForReadersTagsAndBans(t *testing.T) {
	f := inDirectory(t, "", noHistory, "gc.enabled=false")
	other := f.as("other")
	other.appendEach(0)
	foreign := other.stored(other.IsOwn)
	f = f.as("sink")
	f.appendEach(1)
	f.update(spec.SetRef("audit", spec.Ref{Type: "tag", SnapshotID: f.Snapshot().ID}))
	tagged := f.as("reader")
	f.appendEach(2, 3, 4)
	running := f.as("reader")
	wait := func(d time.Duration) {
		f.ahead += d
		f.maintain()
		f.maintain()
	}
	wait(time.Minute)
	equal(t, len(f.Metadata().Snapshots), 6)
	f.update(spec.RemoveProperties([]string{"gc.enabled"}))
	f.age()
	wait(2 * time.Hour)
	equal(t, len(f.Metadata().Snapshots), 2)
	wait(30 * time.Minute)
	equal(t, running.rows(), f.rows())
	wait(time.Hour)
	equal(t, f.stored(f.IsOwn), f.reachable())
	equal(t, fmt.Sprint(tagged.rows()), "[[0 0] [1 1]]")
	equal(t, other.stored(other.IsOwn), foreign)
}

func TestNothingIsDeletedWhileASnapshotIsUnreadable(t *testing.T) {
	f := inDirectory(t, "", noGrace)
	f.appendEach(1, 2, 3, 4)
	equal(t, f.IO().Delete(t.Context(), f.Metadata().Snapshots[0].ManifestList), nil)
	orphan := f.write([]any{int64(5)})[0].Path
	f.age()
	_, err := f.maintainer.Run(t.Context(), f.Table)
	equal(t, errors.Is(err, os.ErrNotExist), true)
	icetest.Must(f.IO().Open(t.Context(), orphan))
}

func TestADamagedFileDoesNotBlockTheOthers(t *testing.T) {
	f := inDirectory(t, "")
	f.appendEach(1, 2, 3, 4, 5)
	damaged := f.live()[2].File.Path
	equal(t, f.IO().Write(t.Context(), damaged, []byte("no Parquet")), nil)
	_, err := f.maintainer.Run(t.Context(), f.Table)
	equal(t, strings.Contains(fmt.Sprint(err), damaged), true)
	f.maintain()
	equal(t, len(f.live()), 2)
}

func TestDeletesOfLargeFilesAreMergedAndThenApplied(t *testing.T) {
	f := inDirectory(t, "")
	var rows [][]any
	for i := range int64(3000) {
		rows = append(rows, []any{i, rand.Int64()})
	}
	f.append(rows[:1000]...)
	f.append(rows[1000:]...)
	f.update(spec.SetProperties(pairs("write.target-file-size-bytes=8000")))
	for i := range int64(4) {
		f.replace([]int64{i, 2999 - i})
	}
	f.maintain()
	equal(t, []any{len(f.live()), f.rows()}, []any{3, rows[4:2996]})
	var ids []int64
	for i := range int64(500) {
		ids = append(ids, 2500+i)
	}
	f.replace(ids)
	f.ahead = quietTime + time.Minute
	f.maintain()
	equal(t, f.rows(), rows[4:2500])
	equal(t, f.Snapshot().Summary["total-records"], "2500")
	equal(t, f.Snapshot().Summary["total-delete-files"], "1")
}

func TestAForeignTableKeepsItsHistory(t *testing.T) {
	f := inDirectory(t, "")
	for range historyMax + 20 {
		f.commit(table.Change{Operation: "append"})
	}
	f.as("other").appendEach(0)
	f = f.as("sink")
	f.appendEach(1)
	left := func(ahead time.Duration, writers int, isForeign bool) int {
		f.maintainer.options.Writers = writers
		f.maintainer.options.IsForeign = isForeign
		f.maintainer = New(f.maintainer.options)
		f.ahead = ahead
		f.maintain()
		tags := len(f.Metadata().Refs) - 1
		return len(f.Metadata().Snapshots) - tags
	}
	equal(t, left(time.Hour, 1, true), historyMax+22)
	equal(t, left(time.Hour, 2, false), historyMax+22)
	equal(t, left(time.Hour, 1, false), historyMax)
	equal(t, len(f.Metadata().Refs) > 1, true)
	equal(t, left(1000*time.Hour, 1, true), 2)
	equal(t, len(f.Metadata().Refs), 1)
	f.update(spec.SetProperties(pairs(noHistory)))
	equal(t, left(1000*time.Hour, 1, true), 1)
}

func TestUnusedSchemasAreRemoved(t *testing.T) {
	f := inDirectory(t, "")
	f.appendEach(0)
	for range 30 {
		next := f.Metadata().Schema().Clone()
		id := next.LastID() + 1
		next.Fields = append(next.Fields,
			spec.Field{ID: id, Name: fmt.Sprint("c", id), Type: spec.Type{Kind: spec.Long}})
		f.update(spec.AddSchema(next, id), spec.SetCurrentSchema(-1))
	}
	f.maintain()
	equal(t, len(f.Metadata().Schemas), recentSchemas+1)
	equal(t, f.Metadata().Schemas[0].ID, *f.Snapshot().SchemaID)
	equal(t, len(f.rows()), 1)
}

func TestAnHourlyTagKeepsItsRows(t *testing.T) {
	f := inDirectory(t, "", noGrace)
	f.appendEach(1)
	first := f.as("reader")
	f.replace([]int64{1})
	for range historyMax + expiredMin {
		f.commit(table.Change{Operation: "append"})
	}
	f.maintain()
	f.maintain()
	name := hourlyPrefix + time.UnixMilli(first.Snapshot().TimestampMS).UTC().Format("20060102_150405")
	equal(t, f.Metadata().Refs[name].SnapshotID, first.Snapshot().ID)
	equal(t, fmt.Sprint(first.rows(), f.rows()), "[[1 1]] []")
	f.ahead = 121 * time.Hour
	f.maintain()
	f.maintain()
	equal(t, []int{len(f.Metadata().Refs), len(f.Metadata().Snapshots)}, []int{1, 1})
	equal(t, f.stored(f.IsOwn), f.reachable())
}
