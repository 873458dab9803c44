package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/delta"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/maintain"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// lookupInterval is the least time between two loads of a table for records that do not fit it.
const lookupInterval = time.Second

// target is a table with the changes that wait for its next commit.
type target struct {
	session *session
	name    string
	// table and writer are nil while the table does not exist.
	table  *table.Table
	writer *delta.Writer
	// loaded is when the catalog was last asked.
	loaded time.Time
	// isChecked is set if that was for the next attempt to commit.
	isChecked bool
	shape     shape

	// stored has the task's marks in the table, and next those after the waiting changes.
	stored, next marks
	progress     tablestatus.Table

	// overlaps includes unmarked, which the checkpoints of other connectors have shown.
	overlaps, unmarked map[connect.Partition]overlap

	// askedTopic is the last topic for which the task was asked for the order of keys.
	askedTopic string
	// isOrdered is set once the task is known to get each key's records in their order.
	isOrdered bool
	order     order
	// otherKeys has the topics whose keys are not the IDs of their rows.
	otherKeys map[string]bool

	maintainer *maintain.Maintainer
	// isMaintained is false after a commit, and while the maintenance has more to do.
	isMaintained bool
}

func newTarget(s *session, name string) *target {
	return &target{session: s, name: name, shape: newShape(s.options, name), otherKeys: map[string]bool{}}
}

// load opens the table, if it exists.
func (t *target) load(ctx context.Context) error {
	s := t.session
	err := s.retry(ctx, func() (err error) {
		t.table, err = s.options.openTable(ctx, s.catalog, s.task.Name, t.name)
		return err
	})
	t.loaded = time.Now()
	if errors.Is(err, catalog.ErrNotFound) {
		return t.checkFormer(offsets{})
	}
	if err != nil {
		return err
	}
	if other := s.names[t.table.Metadata().UUID]; other != "" { // each would skip the other's records
		t.table = nil
		return misfit{fmt.Errorf("it is also written as %q: use one name for it", other)}
	}
	s.names[t.table.Metadata().UUID] = t.name
	t.writer = delta.NewWriter(t.table, delta.Options{Retry: s.retry, Directories: s.task.Directories,
		BufferBytes: s.buffer.Bytes(), Tables: max(len(s.options.tables), len(s.task.Partitions))})
	if err := cmp.Or(t.repeatWidening(ctx), t.bind()); err != nil {
		return err
	}
	return t.resume(ctx)
}

// resume reads the table's offsets, and checks that the logs still have their records.
func (t *target) resume(ctx context.Context) error {
	s := t.session
	var all offsets
	err := s.retry(ctx, func() (err error) {
		all, err = t.offsets(ctx)
		return err
	})
	if err != nil {
		return err
	}
	if all.TimeMS != 0 {
		t.progress.Committed = time.UnixMilli(all.TimeMS)
	}
	for _, m := range all.provenMarks() {
		if at := s.places[m.from()]; at != nil && m.Workers == s.workers && !s.options.isDynamic {
			at.noteFormer(s.options.noteName(t.name), m)
		}
	}
	t.stored = all.of(s.places)
	t.next = maps.Clone(t.stored)
	t.findUnmarked(all)
	t.findOverlaps(all)
	for p, at := range s.places {
		if _, has := t.stored[p]; !has && all.foundRows() && !s.options.isDynamic {
			at.noteFormer(s.options.noteName(t.name), mark{})
		}
	}
	own := connect.Checkpoints{}
	for p, m := range t.stored {
		own[p] = connect.Checkpoint{Next: m.Next, Checksum: m.Checksum}
		t.otherKeys[p.Topic] = t.otherKeys[p.Topic] || m.HasOtherKeys
	}
	if err := cmp.Or(t.checkRereading(all), t.checkHistory(ctx, all)); err != nil {
		return err
	}
	if err := s.task.Rewind(ctx, own); err != nil {
		return err
	}
	for p, c := range own {
		if c.Next < t.stored[p].Next {
			m := s.newMark(p, c.Next, 0)
			m.HasOtherKeys = t.otherKeys[p.Topic]
			t.next[p] = m
		}
		if noted := s.options.noteName(t.name); c.Next > s.places[p].note.Tables[noted].Next {
			s.places[p].noteCommitted(noted, c.Next)
		}
	}
	return nil
}

// checkHistory reports if neither a snapshot nor a file shows that the table still has the last
// commit. It does not fail, since a rewrite by another program looks the same as a rollback.
func (t *target) checkHistory(ctx context.Context, last offsets) error {
	s := t.session
	if len(t.stored) == 0 || table.Descends(t.table.Metadata(), t.table.Snapshot(), last.Snapshot) {
		return nil
	}
	isProof := func(e spec.Entry) bool {
		isAsNew := last.Sequence > 0 && e.SequenceNumber >= last.Sequence
		return e.SnapshotID == last.Snapshot || (isAsNew && t.table.IsOwn(e.File.Path))
	}
	return s.retry(ctx, func() error {
		live, err := t.table.Files(ctx)
		if err == nil && !slices.ContainsFunc(live, isProof) {
			s.task.Log.Warn("an Iceberg table has no trace of the sink's last commit", "table", t.name)
			s.status.showError(tablestatus.Unverified, inTable(t.name, errors.New("the snapshot and the files of the last commit "+
				"are gone: if that was a rollback and no rewrite, set the offsets to the first missing records")))
		}
		return err
	})
}

// bind follows the table's schema and partitioning. The writer must be sealed.
func (t *target) bind() error {
	if err := t.writer.Bind(); err != nil {
		return err
	}
	t.shape.bind(t.table.Metadata(), t.writer.KeyNames())
	return nil
}

func (t *target) offsetsKey() string {
	return offsetsPrefix + t.table.Branch() + "." + t.session.task.Name
}

func (t *target) offsets(ctx context.Context) (offsets, error) {
	all, err := readOffsets(ctx, t.table, t.offsetsKey())
	if err != nil {
		return all, err
	}
	manifests, err := t.table.Manifests(ctx, t.table.Snapshot())
	if err != nil {
		return all, err
	}
	all.hasRows = slices.ContainsFunc(manifests, func(m spec.ManifestFile) bool {
		return !m.HasDeletes && m.AddedFiles+m.ExistingFiles > 0
	})
	all.others, err = t.otherNames(ctx)
	return all, cmp.Or(err, t.checkFormer(all))
}

func (t *target) refresh(ctx context.Context) error {
	t.loaded = time.Now()
	return cmp.Or(t.table.Refresh(ctx), checkWriter(t.session.catalog, t.table, t.session.task.Name))
}

// commit commits the waiting changes with their offsets.
func (t *target) commit(ctx context.Context) error {
	if maps.Equal(t.stored, t.next) {
		return nil
	}
	if err := t.writer.Seal(ctx); err != nil {
		return err
	}
	if err := t.session.retry(ctx, func() error { return t.tryCommit(ctx) }); err != nil {
		return err
	}
	t.writer.Committed()
	t.stored = maps.Clone(t.next)
	for p, m := range t.stored {
		t.session.places[p].noteCommitted(t.session.options.noteName(t.name), m.Next)
	}
	t.progress = tablestatus.Table{Committed: time.Now()}
	t.isMaintained = false
	return t.bind()
}

// tryCommit compares the offsets in the very version of the table that it asserts. So of all
// attempts from the same offsets, by any task and however late they arrive, at most one is applied.
func (t *target) tryCommit(ctx context.Context) error {
	s := t.session
	isFresh := t.isChecked && time.Since(t.loaded) < lookupInterval
	t.isChecked = false
	if !isFresh {
		if err := t.refresh(ctx); err != nil {
			return err
		}
	}
	all, err := t.offsets(ctx)
	switch own := all.of(s.places); {
	case err != nil:
		return err
	case maps.Equal(own, t.next): // the response to an earlier attempt was lost
		return nil
	case !maps.Equal(own, t.stored), t.findOverlaps(all), t.narrowedSchema() != nil:
		return errOffsetsChanged
	}
	// A successor with another lineage would not show in these marks.
	if err := s.checkFence(ctx); err != nil {
		return err
	}
	c, err := t.writer.Change(ctx)
	if err != nil {
		return err
	}
	c.SnapshotID = table.NewSnapshotID()
	next := offsets{Snapshot: c.SnapshotID, Sequence: t.table.NextSequenceNumber(), TimeMS: time.Now().UnixMilli(),
		Marks: all.with(t.next), FoundRows: all.foundRows(), Sharing: t.sharing(), EmptyMS: all.EmptyMS}
	if !all.hasRows && len(all.others) > 0 {
		next.EmptyMS = next.TimeMS
	}
	next.addTo(&c, t.offsetsKey())
	c.Properties[originProperty] = t.origin()
	if s.catalog.IsDirectory() {
		c.Properties[writerProperty] = s.task.Name
	}
	return t.table.Commit(ctx, c)
}

// maintain tidies the table after each commit. An idle one is checked once in an interval, so that
// a drop or a rollback is noticed. A failure of the maintenance itself does not stop the task.
func (t *target) maintain(ctx context.Context, interval time.Duration) error {
	s := t.session
	if time.Since(t.loaded) >= interval {
		if err := t.checkUnchanged(ctx); err != nil {
			return err
		}
		if err := t.bind(); err != nil {
			return err
		}
	} else if t.isMaintained {
		return nil
	}
	t.isMaintained = true
	// All tasks open a listed table, so one is enough.
	if !s.task.Config.Bool(maintainSetting) || (s.options.tables != nil && !s.task.Owns(t.name)) {
		return nil
	}
	if t.maintainer == nil {
		t.maintainer = maintain.New(maintain.Options{MemoryBytes: int64(s.buffer.Bytes()),
			IsForeign: t.origin() != originSink, Writers: s.task.Count})
	}
	hasMore, err := t.maintainer.Run(ctx, t.table)
	t.isMaintained = !hasMore || err != nil
	if !errors.Is(err, catalog.ErrConflict) && ctx.Err() == nil {
		s.status.noteMaintenance(t.name, err)
	}
	return nil
}

// checkUnchanged fails unless the table still has the marks that the task has last seen.
func (t *target) checkUnchanged(ctx context.Context) error {
	return t.session.retry(ctx, func() error {
		if err := t.refresh(ctx); err != nil {
			return err
		}
		all, err := t.offsets(ctx)
		if err == nil && !maps.Equal(all.of(t.session.places), t.stored) {
			return errOffsetsChanged
		}
		return err
	})
}
