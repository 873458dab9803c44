package maintain

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/fileio"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
)

const (
	// orphanAge is twice the age at which the sink no longer commits a file.
	orphanAge = 24 * time.Hour
	// searchInterval is the time between two listings of the table's directories.
	searchInterval = 6 * time.Hour
	// garbageMax bounds the files that wait for deletion. Further ones are found as orphans.
	garbageMax = 100_000
)

// collector deletes the sink's files that no snapshot uses.
type collector struct {
	references references
	// started is when it began to follow the snapshots, and searched when it last listed files.
	started, searched time.Time
	garbage           []string
}

func (c *collector) run(ctx context.Context, t *table.Table, now time.Time) (hasMore bool, err error) {
	p, err := policyOf(t)
	if err != nil || !p.collects {
		*c = collector{references: newReferences(), started: now}
		return false, err
	}
	hasMore, err = c.readSnapshots(ctx, t)
	if errors.Is(err, fs.ErrNotExist) { // another program may have expired a snapshot just now
		before := t.Metadata().LastUpdatedMS
		if t.Refresh(ctx) == nil && t.Metadata().LastUpdatedMS != before {
			return true, nil
		}
	}
	unused, ok := c.references.release(t.Metadata(), now, p.grace)
	if !ok {
		// Starting over bounds the memory.
		if len(c.references.lists) > len(t.Metadata().Snapshots)+garbageMax/10 && !hasMore {
			*c = collector{references: newReferences(), started: now}
		}
		return hasMore, err
	}
	c.garbage = append(c.garbage, unused[:min(len(unused), garbageMax-len(c.garbage))]...)
	err = cmp.Or(c.findOrphans(ctx, t, p, now), c.deleteGarbage(ctx, t))
	return err == nil && len(c.garbage) > 0, err
}

// readSnapshots reads each manifest list and each manifest once.
func (c *collector) readSnapshots(ctx context.Context, t *table.Table) (hasMore bool, err error) {
	own := func(locations ...string) []string {
		return slices.DeleteFunc(locations, func(location string) bool { return !t.IsOwn(location) })
	}
	start := time.Now()
	for _, s := range t.Metadata().Snapshots {
		if c.references.lists[s.ManifestList] != nil {
			continue
		}
		manifests, err := t.Manifests(ctx, s)
		if err != nil {
			return false, err
		}
		for _, m := range manifests {
			if c.references.manifests[m.Path] != nil {
				continue
			}
			entries, err := t.Entries(ctx, m)
			if err != nil {
				return false, err
			}
			locations := []string{m.Path}
			for i := range entries {
				if entries[i].Status != spec.Deleted {
					locations = append(locations, entries[i].File.Path)
				}
			}
			c.references.addManifest(m.Path, own(locations...))
			if time.Since(start) > stepTime {
				return true, nil
			}
		}
		c.references.addList(s.ManifestList, own(s.ManifestList), manifests)
	}
	return false, nil
}

// findOrphans adds unused files that are a day older than the head of the branch. Each commit
// asserts the head, so one that had such a file can no longer be applied, even if its outcome was
// never learned.
func (c *collector) findOrphans(ctx context.Context, t *table.Table, p policy, now time.Time) error {
	if now.Sub(c.searched) < searchInterval {
		return nil
	}
	history := table.Ancestors(t.Metadata(), t.Metadata().Head(t.Branch()))
	if len(history) == 0 {
		return nil
	}
	// Readers can still use a snapshot that expired before the collector started.
	if max(now.Sub(c.started), now.Sub(time.UnixMilli(history[len(history)-1].TimestampMS))) < p.grace {
		return nil
	}
	limit := time.UnixMilli(min(now.UnixMilli(), history[0].TimestampMS)).Add(-orphanAge)
	visit := func(f fileio.Info) error {
		isOld := f.Modified.Unix() > 0 && f.Modified.Before(limit)
		if isOld && t.IsOwn(f.Location) && !c.references.isUsed(f.Location) && len(c.garbage) < garbageMax {
			c.garbage = append(c.garbage, f.Location)
		}
		return nil
	}
	c.searched = now
	for _, directory := range []string{t.DataDirectory(), t.MetadataDirectory()} {
		if err := t.IO().List(ctx, directory, visit); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// deleteGarbage tries each file once. After a failure it is found again as an orphan.
func (c *collector) deleteGarbage(ctx context.Context, t *table.Table) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(requestsMax)
	for start := time.Now(); len(c.garbage) > 0 && ctx.Err() == nil && time.Since(start) < stepTime; {
		location := c.garbage[0]
		c.garbage = c.garbage[1:]
		isInside := isBelow(location, t.DataDirectory()) || isBelow(location, t.MetadataDirectory())
		if isInside && !c.references.isUsed(location) {
			group.Go(func() error { return t.IO().Delete(ctx, location) })
		}
	}
	return group.Wait()
}

func isBelow(location, directory string) bool {
	return strings.HasPrefix(fileio.Canonical(location), fileio.Canonical(directory)+"/")
}
