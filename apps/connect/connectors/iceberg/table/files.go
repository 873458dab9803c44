package table

import (
	"context"
	"fmt"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
)

const (
	manifestBytesMax = 256 << 20
	// cachedEntriesMax bounds the memory of a table. Further manifests are read for each use.
	cachedEntriesMax = 50_000
)

// cache has the manifests of one snapshot. Files never change, so their paths identify them.
type cache struct {
	list      string
	manifests []spec.ManifestFile
	// entries has a key for each of the manifests, with nil until it is read.
	entries map[string][]spec.Entry
	count   int
}

func (c *cache) moveTo(list string, manifests []spec.ManifestFile) {
	old := c.entries
	*c = cache{list: list, manifests: manifests, entries: make(map[string][]spec.Entry, len(manifests))}
	for _, m := range manifests {
		c.entries[m.Path] = old[m.Path]
		c.count += len(old[m.Path])
	}
}

func (c *cache) add(path string, entries []spec.Entry) {
	if _, isCurrent := c.entries[path]; isCurrent && c.count+len(entries) <= cachedEntriesMax {
		c.entries[path] = entries
		c.count += len(entries)
	}
}

// Manifests returns those of a snapshot, which can be nil. The result must not be changed.
func (t *Table) Manifests(ctx context.Context, s *spec.Snapshot) ([]spec.ManifestFile, error) {
	switch {
	case s == nil:
		return nil, nil
	case s.ManifestList == "":
		return nil, fmt.Errorf("snapshot %d has no manifest list", s.ID)
	case s.ManifestList == t.cache.list:
		return t.cache.manifests, nil
	}
	data, err := t.IO().Read(ctx, s.ManifestList, manifestBytesMax)
	if err != nil {
		return nil, err
	}
	manifests, err := spec.DecodeManifestList(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.ManifestList, err)
	}
	if s == t.Snapshot() {
		t.cache.moveTo(s.ManifestList, manifests)
	}
	return manifests, nil
}

// Entries returns those of a manifest, also the deleted ones. The result must not be changed.
func (t *Table) Entries(ctx context.Context, m spec.ManifestFile) ([]spec.Entry, error) {
	if entries := t.cache.entries[m.Path]; entries != nil {
		return entries, nil
	}
	data, err := t.IO().Read(ctx, m.Path, manifestBytesMax)
	if err != nil {
		return nil, err
	}
	entries, err := spec.DecodeManifest(t.Metadata(), m, data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", m.Path, err)
	}
	t.cache.add(m.Path, entries)
	return entries, nil
}

// Files returns the live data and delete files of the branch.
func (t *Table) Files(ctx context.Context) (live []spec.Entry, err error) {
	manifests, err := t.Manifests(ctx, t.Snapshot())
	if err != nil {
		return nil, err
	}
	for _, m := range manifests {
		entries, err := t.Entries(ctx, m)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if e.Status != spec.Deleted {
				live = append(live, e)
			}
		}
	}
	return live, nil
}

// ListHeader returns a value of [Change.ListHeader], or "" if the snapshot has none.
func (t *Table) ListHeader(ctx context.Context, s *spec.Snapshot, key string) (string, error) {
	data, err := t.IO().Read(ctx, s.ManifestList, manifestBytesMax)
	if err != nil {
		return "", err
	}
	return spec.HeaderValue(data, key)
}
