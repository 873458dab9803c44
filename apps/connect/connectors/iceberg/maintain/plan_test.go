package maintain

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/icetest"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
)

func entry(content spec.Content, sequence, size int64) spec.Entry {
	return spec.Entry{SequenceNumber: sequence, File: spec.DataFile{Content: content, Format: spec.Parquet,
		Path: fmt.Sprint(sequence), Bytes: size, Records: 1}}
}

func activeFacts(live ...spec.Entry) facts {
	return facts{live: live, recent: map[int64]bool{0: true}, targetBytes: 32 << 20, inputBytesMax: 256 << 20,
		isOwn: func(string) bool { return true }, isFailed: func(string) bool { return false }}
}

func TestMergesBoundSmallFilesAndRewrites(t *testing.T) {
	for _, size := range []int64{1 << 10, 50 << 10, 1 << 20, 15 << 20} {
		f, written, commits := activeFacts(), int64(0), min(10_000, 1<<30/size)
		for i := range commits {
			f.live = append(f.live, entry(spec.Data, 2*i, size))
			for _, j := range planMerges(f) {
				written += sizeOf(j.data)
				equal(t, sizeOf(j.data) <= f.targetBytes, true)
				f.live = append(slices.DeleteFunc(slices.Clone(f.live), func(e spec.Entry) bool {
					return slices.ContainsFunc(j.data, func(in *file) bool { return in.File.Path == e.File.Path })
				}), entry(spec.Data, 2*i+1, sizeOf(j.data)))
			}
			if full := i * size / (f.targetBytes / 2); int64(len(f.live)) > full+12 {
				t.Fatalf("%d commits of %d bytes leave %d files", i, size, len(f.live))
			}
		}
		if written > commits*(6*size+tinyBytes/4) {
			t.Errorf("%d commits of %d bytes rewrite %d bytes", commits, size, written)
		}
	}
}

func TestFilesWithDeletesThatCannotBeAppliedStay(t *testing.T) {
	for content, want := range map[spec.Content]string{spec.EqualityDeletes: "45671", spec.PositionDeletes: "4567"} {
		f := activeFacts(entry(content, 1, 1), entry(spec.Data, 2, 1), entry(content, 3, 1))
		for i := range int64(4) {
			f.live = append(f.live, entry(spec.Data, 4+i, 1))
		}
		got := ""
		for _, e := range planMerges(f)[0].removed() {
			got += e.File.Path
		}
		equal(t, got, want)
	}
}

// history returns a table whose snapshot n is from the millisecond n.
func history(count int64) *spec.Metadata {
	m := &spec.Metadata{LastUpdatedMS: count, Refs: map[string]spec.Ref{"main": {Type: "branch", SnapshotID: count}}}
	for i := range count {
		m.Snapshots = append(m.Snapshots,
			&spec.Snapshot{ID: i + 1, ParentID: i, TimestampMS: i + 1, ManifestList: fmt.Sprint(i + 1)})
	}
	return m
}

func TestExpiryRespectsRetention(t *testing.T) {
	for _, c := range []struct {
		property, name string
		ref            spec.Ref
		want           string
	}{
		{want: "[] [1 2 3 4]"},
		{property: "max-snapshot-age-ms=102", want: "[] [1]"},
		{property: "min-snapshots-to-keep=102", want: "[] [1 2]"},
		{"", "main", spec.Ref{SnapshotID: 104, MaxSnapshotAgeMS: 1, MinSnapshotsToKeep: 103}, "[] [1]"},
		// Two are staged or rolled back.
		{"", "main", spec.Ref{SnapshotID: 102, MaxRefAgeMS: 1}, "[] [1 2]"},
		{"", "x", spec.Ref{SnapshotID: 2, Type: "tag"}, "[] [1 3 4]"},
		{"max-ref-age-ms=50", "x", spec.Ref{SnapshotID: 2, Type: "tag"}, "[x] [1 2 3 4]"},
		{"", "x", spec.Ref{SnapshotID: 2, Type: "branch"}, "[] [3 4]"},
	} {
		m := history(104)
		if c.name != "" {
			m.Refs[c.name] = c.ref
		}
		refs, snapshots := planExpiry(m, "main", icetest.Must(parsePolicy(pairs("history.expire."+c.property))), 104)
		var ids []int64
		for _, s := range snapshots {
			ids = append(ids, s.ID)
		}
		equal(t, fmt.Sprint(refs, ids), c.want)
	}
	equal(t, Check(pairs("history.expire.max-snapshot-age-ms=5d")) != nil, true)
}

func TestStaleOrPartialMetadataReleasesNothing(t *testing.T) {
	r := newReferences()
	r.addList("1", []string{"a"}, nil)
	r.addList("2", []string{"b"}, nil)
	release := func(m *spec.Metadata) string { return fmt.Sprint(r.release(m, time.Now(), 0)) }
	m := history(2)
	equal(t, release(m), "[] true")
	equal(t, release(history(1)), "[] false")
	m.Snapshots = m.Snapshots[1:]
	m.SnapshotLog = []spec.SnapshotLogEntry{{SnapshotID: 1}}
	equal(t, release(m), "[] false")
	m.SnapshotLog = nil
	equal(t, release(m), "[a] true")
}

// TestOneSnapshotAnHourStaysForFiveDays commits every ten minutes for a week, with a compaction at
// the end of each hour.
func TestOneSnapshotAnHourStaysForFiveDays(t *testing.T) {
	const stepMS, steps = hourMS / 6, 7 * 24 * 6
	m, p := history(1), icetest.Must(parsePolicy(nil))
	for id := int64(2); id <= steps; id++ {
		s := &spec.Snapshot{ID: id, ParentID: id - 1, TimestampMS: id * stepMS}
		if id%6 == 5 {
			s.Summary = pairs("operation=replace")
		}
		m = icetest.Must(m.Apply([]spec.Update{spec.AddSnapshot(s), m.SetBranch("main", id)}, "", s.TimestampMS))
		refs, snapshots := planExpiry(m, "main", p, s.TimestampMS)
		updates, snapshots := planTags(m, "main", snapshots, s.TimestampMS, p.snapshotAgeMS)
		for _, name := range refs {
			updates = append(updates, spec.RemoveRef(name))
		}
		for _, old := range snapshots {
			updates = append(updates, spec.RemoveSnapshots([]int64{old.ID}))
		}
		m = icetest.Must(m.Apply(updates, "", s.TimestampMS))
	}
	tagged := m.Snapshots[:len(m.Snapshots)-historyMax]
	equal(t, []int{len(tagged), len(m.Refs) - 1}, []int{103, 103})
	equal(t, m.Refs["troupe_hourly_19700103_004000"].SnapshotID, tagged[0].ID)
	for i, s := range tagged {
		equal(t, s.TimestampMS, int64(48+i)*hourMS+4*stepMS)
	}
}
