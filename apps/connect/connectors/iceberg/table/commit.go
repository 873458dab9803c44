package table

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
)

const (
	// manifestEntriesMax is the size of a full manifest. One with less than half of that is small.
	manifestEntriesMax = 2000
	// smallManifestsMax is the number of small manifests of one kind at which they are merged.
	smallManifestsMax = 8
)

// Change is the content of a commit.
type Change struct {
	// Operation is append, overwrite, delete or replace. Without one, no snapshot is made.
	Operation string
	// SnapshotID is chosen by the commit if it is 0.
	SnapshotID int64
	// SchemaID is that of the snapshot, or nil for the current one.
	SchemaID *int
	Added    []spec.DataFile
	// IsRoot gives the snapshot no parent, and so no earlier files.
	IsRoot bool
	// Removed has the paths of live files.
	Removed []string
	// Summary is added to that of the snapshot, and Properties to those of the table.
	Summary, Properties map[string]string
	// ListHeader is added to the header of the manifest list, which lasts as long as the snapshot.
	ListHeader   map[string]string
	Updates      []spec.Update
	Requirements []spec.Requirement
}

// NewSnapshotID returns a random one.
func NewSnapshotID() int64 { return 1 + rand.Int64N(math.MaxInt64) }

// NextSequenceNumber returns that of the next commit's snapshot.
func (t *Table) NextSequenceNumber() int64 {
	if t.Metadata().FormatVersion == 1 {
		return 0
	}
	return t.Metadata().LastSequenceNumber + 1
}

// Commit makes one attempt, which succeeds only if the branch is still at the loaded snapshot.
// After catalog.ErrConflict or catalog.ErrUnknown, the table needs a refresh. No failure deletes a
// file: a proxy that repeats a request can report a conflict for a commit that was applied.
func (t *Table) Commit(ctx context.Context, c Change) error {
	m := t.Metadata()
	requirements := []spec.Requirement{spec.AssertUUID(m.UUID),
		spec.AssertRef(t.Branch(), m.Refs[t.Branch()].SnapshotID)}
	updates := slices.Clone(c.Updates)
	var d *draft
	if c.Operation != "" {
		d = t.newDraft(c)
		if err := d.write(ctx, t, c); err != nil {
			return err
		}
		updates = append(updates, spec.AddSnapshot(d.snapshot), m.SetBranch(t.Branch(), d.snapshot.ID))
	}
	if len(c.Properties) > 0 {
		updates = append(updates, spec.SetProperties(c.Properties))
	}
	loaded, err := t.catalog.Commit(ctx, t.name, append(requirements, c.Requirements...), updates)
	if errors.Is(err, catalog.ErrNotFound) {
		return ErrReplaced
	}
	if err != nil {
		return err
	}
	if d != nil {
		t.cache.moveTo(d.snapshot.ManifestList, d.manifests)
	}
	return t.adopt(loaded)
}

// manifestKind has what all entries of a manifest share.
type manifestKind struct {
	specID     int
	hasDeletes bool
}

func kindOf(m spec.ManifestFile) manifestKind { return manifestKind{m.SpecID, m.HasDeletes} }

func isSmall(m spec.ManifestFile) bool { return m.AddedFiles+m.ExistingFiles < manifestEntriesMax/2 }

// draft is a snapshot that is being written.
type draft struct {
	snapshot  *spec.Snapshot
	parent    *spec.Snapshot
	manifests []spec.ManifestFile
	// entries still need a manifest.
	entries map[manifestKind][]spec.Entry
	// unwanted has the paths to remove that are not found yet, and removed the files of the others.
	unwanted map[string]bool
	removed  []spec.DataFile
}

func (t *Table) newDraft(c Change) *draft {
	m := t.Metadata()
	s := &spec.Snapshot{ID: c.SnapshotID, SequenceNumber: t.NextSequenceNumber(), SchemaID: new(m.CurrentSchemaID),
		TimestampMS:  max(time.Now().UnixMilli(), m.LastUpdatedMS),
		ManifestList: t.MetadataDirectory() + "/" + t.newName("-list.avro")}
	if c.SchemaID != nil {
		s.SchemaID = c.SchemaID
	}
	if s.ID == 0 {
		s.ID = NewSnapshotID()
	}
	d := &draft{snapshot: s, entries: map[manifestKind][]spec.Entry{}, unwanted: map[string]bool{}}
	if parent := t.Snapshot(); parent != nil && !c.IsRoot {
		d.parent = parent
		s.ParentID = parent.ID
	}
	for _, path := range c.Removed {
		d.unwanted[path] = true
	}
	for _, f := range c.Added {
		kind := manifestKind{f.SpecID, f.Content != spec.Data}
		d.entries[kind] = append(d.entries[kind], spec.Entry{Status: spec.Added, SnapshotID: s.ID,
			SequenceNumber: s.SequenceNumber, FileSequenceNumber: s.SequenceNumber, File: f})
	}
	return d
}

func (d *draft) write(ctx context.Context, t *Table, c Change) error {
	if err := d.inherit(ctx, t); err != nil {
		return err
	}
	if len(d.unwanted) > 0 {
		return fmt.Errorf("%d files to remove are not in the table: %w", len(d.unwanted), catalog.ErrConflict)
	}
	d.snapshot.Summary = spec.Summarize(c.Operation, d.parent, c.Added, d.removed)
	maps.Copy(d.snapshot.Summary, c.Summary)
	for _, all := range d.entries {
		for entries := range slices.Chunk(all, manifestEntriesMax) {
			path := t.MetadataDirectory() + "/" + t.newName(".avro")
			data, manifest, err := spec.EncodeManifest(t.Metadata().WithSchemaOf(d.snapshot), d.snapshot, path, entries)
			if err != nil {
				return err
			}
			if err := t.IO().Write(ctx, path, data); err != nil {
				return err
			}
			d.manifests = slices.Insert(d.manifests, 0, manifest)
		}
	}
	data, err := spec.EncodeManifestList(t.Metadata(), d.snapshot, d.manifests, c.ListHeader)
	if err != nil {
		return err
	}
	return t.IO().Write(ctx, d.snapshot.ManifestList, data)
}

// inherit takes over the parent's manifests. It takes apart those with a file to remove, and the
// small ones if there are many.
func (d *draft) inherit(ctx context.Context, t *Table) error {
	const mergedMax = 64 // bounds the work of one commit
	manifests, err := t.Manifests(ctx, d.parent)
	if err != nil {
		return err
	}
	small, merged := map[manifestKind]int{}, 0
	for _, m := range manifests {
		if isSmall(m) && t.Metadata().Properties["commit.manifest-merge.enabled"] != "false" {
			small[kindOf(m)]++
		}
	}
	isUnwanted := func(e spec.Entry) bool { return e.Status != spec.Deleted && d.unwanted[e.File.Path] }
	for _, m := range manifests {
		merges := m.AddedFiles+m.ExistingFiles == 0 ||
			(isSmall(m) && small[kindOf(m)] >= smallManifestsMax && merged < mergedMax)
		var entries []spec.Entry
		if merges || len(d.unwanted) > 0 {
			entries, err = t.Entries(ctx, m)
			if err != nil {
				return err
			}
		}
		if merges || slices.ContainsFunc(entries, isUnwanted) {
			merged++
			d.takeEntries(kindOf(m), entries)
		} else {
			d.manifests = append(d.manifests, m)
		}
	}
	return nil
}

func (d *draft) takeEntries(kind manifestKind, entries []spec.Entry) {
	for _, e := range entries {
		if e.Status == spec.Deleted {
			continue
		}
		e.Status = spec.Existing
		if d.unwanted[e.File.Path] {
			delete(d.unwanted, e.File.Path)
			e.Status = spec.Deleted
			e.SnapshotID = d.snapshot.ID
			d.removed = append(d.removed, e.File)
		}
		d.entries[kind] = append(d.entries[kind], e)
	}
}
