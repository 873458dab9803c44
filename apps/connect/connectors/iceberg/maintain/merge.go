package maintain

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/datafile"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
)

const (
	// quietTime is how long a partition gets no rows before it is merged further.
	quietTime = 10 * time.Minute
	// retryTime is how long a file that cannot be read is left out.
	retryTime = time.Hour
)

// merger plans, runs and commits jobs.
type merger struct {
	fileBytesMax int64
	// targets is kept between runs, so that planning reads each delete file once. See [facts].
	targets map[string]map[string]int64
	// failed has the times at which files could not be read.
	failed map[string]time.Time
}

func newMerger(memoryBytes int64) merger {
	return merger{fileBytesMax: max(memoryBytes/2, 4<<20), failed: map[string]time.Time{}}
}

func (m *merger) run(ctx context.Context, t *table.Table, now time.Time) (hasMore bool, err error) {
	p, err := policyOf(t)
	if err != nil || t.Metadata().Head(t.Branch()) == nil {
		return false, err
	}
	live, err := t.Files(ctx)
	if err != nil {
		return false, err
	}
	maps.DeleteFunc(m.failed, func(_ string, at time.Time) bool { return now.Sub(at) >= retryTime })
	hasMore, err = m.readTargets(ctx, t, live)
	if hasMore || err != nil {
		return m.noteFailure(ctx, err, now) || hasMore, err
	}
	f := facts{live: live, targets: m.targets, recent: map[int64]bool{}, isOwn: t.IsOwn, isFailed: m.isFailed,
		targetBytes: min(p.targetBytes, m.fileBytesMax), inputBytesMax: 8 * m.fileBytesMax}
	for _, s := range t.Metadata().Snapshots {
		f.recent[s.ID] = now.Sub(time.UnixMilli(s.TimestampMS)) < quietTime
	}
	jobs := planMerges(f)
	if len(jobs) == 0 {
		return false, nil
	}
	done, jobErr := m.runJobs(ctx, t, jobs, f.targetBytes, now)
	isCommitted, err := commitJobs(ctx, t, done, live)
	return isCommitted, cmp.Or(err, jobErr)
}

func (m *merger) isFailed(path string) bool { return !m.failed[path].IsZero() }

// noteFailure keeps a bad file from blocking the others. It reports whether err names one.
func (m *merger) noteFailure(ctx context.Context, err error, now time.Time) bool {
	bad, ok := errors.AsType[*fileError](err)
	if !ok || isOutage(ctx, err) {
		return false
	}
	m.failed[bad.path] = now
	return true
}

// readTargets brings m.targets up to date, unless that takes too long for one run.
func (m *merger) readTargets(ctx context.Context, t *table.Table, live []spec.Entry) (hasMore bool, err error) {
	known := m.targets
	m.targets = map[string]map[string]int64{}
	var unread []*spec.DataFile
	for i := range live {
		switch f := &live[i].File; {
		case f.Content != spec.PositionDeletes:
		case known[f.Path] != nil:
			m.targets[f.Path] = known[f.Path]
		case f.Target() != "":
			m.targets[f.Path] = map[string]int64{f.Target(): f.Records}
		case f.Format == spec.Parquet && !m.isFailed(f.Path):
			unread = append(unread, f)
		}
	}
	for start := time.Now(); len(unread) > 0 && time.Since(start) < stepTime; unread = unread[1:] {
		// Files that are gone count too, since a rollback can bring them back.
		const bytesMax = 16 << 20
		counts, size := map[string]int64{}, 0
		err := readDeletes(ctx, t, unread[0], func(path string, _ int64) {
			if counts[path] == 0 {
				size += 64 + len(path)
			}
			if size <= bytesMax {
				counts[path]++
			}
		})
		if err == nil && size > bytesMax {
			err = &fileError{unread[0].Path, errors.New("it refers to too many files")}
		}
		if err != nil {
			return false, err
		}
		m.targets[unread[0].Path] = counts
	}
	return len(unread) > 0, nil
}

// runJobs returns the jobs that have succeeded. Small ones overlap, since they mostly wait.
func (m *merger) runJobs(ctx context.Context, t *table.Table, jobs []*job, targetBytes int64,
	now time.Time) (done []*job, err error) {
	layout, err := datafile.NewLayout(t.Metadata().Schema(), t.Properties())
	if err != nil {
		return nil, err
	}
	var group sync.WaitGroup
	memory, errs, start := semaphore.NewWeighted(m.fileBytesMax), make([]error, len(jobs)), time.Now()
	for i, j := range jobs {
		share := min(m.fileBytesMax/requestsMax+sizeOf(j.data)+sizeOf(j.deletes), m.fileBytesMax)
		if memory.Acquire(ctx, share) != nil || (i > 0 && time.Since(start) > stepTime) {
			jobs = jobs[:i]
			break
		}
		group.Go(func() {
			defer memory.Release(share)
			errs[i] = (&rewriter{table: t, layout: layout, job: j, targetBytes: targetBytes}).run(ctx)
		})
	}
	group.Wait()
	for i, j := range jobs {
		m.noteFailure(ctx, errs[i], now)
		if errs[i] == nil {
			done = append(done, j)
		}
	}
	return done, cmp.Or(errs...)
}

// commitJobs commits the jobs that no other commit has touched. It deletes no file, whatever the
// outcome. The files of abandoned jobs become orphans.
func commitJobs(ctx context.Context, t *table.Table, jobs []*job, before []spec.Entry) (isCommitted bool, err error) {
	base := t.Snapshot().ID
	follows := func(s *spec.Snapshot) bool { return s.ID == base || s.ParentID == base }
	for attempt := 0; attempt < attemptsMax && len(jobs) > 0; attempt++ {
		change := table.Change{Operation: "replace"}
		for _, j := range jobs {
			change.Added = append(change.Added, j.written...)
			for _, e := range j.removed() {
				change.Removed = append(change.Removed, e.File.Path)
			}
		}
		if err := t.Commit(ctx, change); !errors.Is(err, catalog.ErrConflict) {
			return err == nil, err
		}
		if err := t.Refresh(ctx); err != nil {
			return false, err
		}
		after, err := t.Files(ctx)
		// A rollback invalidates all jobs.
		if err != nil || !slices.ContainsFunc(table.Ancestors(t.Metadata(), t.Snapshot()), follows) {
			return false, err
		}
		jobs = stillValid(jobs, before, after)
	}
	return false, nil
}
