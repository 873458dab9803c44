package iceberg

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/iceberg/table"
	"github.com/troupe-broker/troupe/apps/connect/state"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Missing offsets do not prove missing rows. CREATE OR REPLACE, a copy that is renamed into place
// and a renamed connector all keep the rows, so reading their records again would double them.

// checkRereading fails if the table lacks offsets that it had, and may still have their rows.
func (t *target) checkRereading(ctx context.Context, all offsets) error {
	s := t.session
	isTraced := table.Descends(t.table.Metadata(), t.table.Snapshot(), all.Snapshot)
	undone := offsets{Marks: all.undone}.of(s.places)
	firsts, ends := map[connect.Partition]int64{}, map[connect.Partition]int64{}
	for p, at := range s.places {
		noted, isNoted := at.note.Tables[s.options.noteName(t.name)]
		if !isNoted {
			noted.First = at.durable
		}
		m, hasMark := t.stored[p]
		first, end := cmp.Or(m.Next, noted.First), max(noted.Next, undone[p].Next)
		if isProven := all.isRolledBack || (isTraced && (hasMark || !all.FoundRows)); first < end && !isProven {
			firsts[p] = first
			ends[p] = max(end, at.durable)
		}
	}
	if len(firsts) == 0 {
		return nil
	}
	if hasRows, err := t.hasRows(ctx); err != nil || !hasRows {
		return err
	}
	return fmt.Errorf("it has rows, but lacks offsets that the sink has committed, as after CREATE OR REPLACE or "+
		"a rollback whose history has expired. Drop it to have it written again, or stop the connector and set "+
		"the offsets, which hold for all its tables. If the table has the rows of those records: %s ; "+
		"if it has none of them: %s", s.seekCommand(ends), s.seekCommand(firsts))
}

func (t *target) hasRows(ctx context.Context) (has bool, err error) {
	err = t.session.retry(ctx, func() error {
		manifests, err := t.table.Manifests(ctx, t.table.Snapshot())
		has = slices.ContainsFunc(manifests, func(m spec.ManifestFile) bool {
			return !m.HasDeletes && m.AddedFiles+m.ExistingFiles > 0
		})
		return err
	})
	return has, err
}

// seekCommand names as many partitions as fit into a task's error. The next error has the rest.
func (s *session) seekCommand(to map[connect.Partition]int64) string {
	const bytesMax = 1400
	command := "troupe group seek " + text.Quote(s.task.OffsetsGroup)
	for _, p := range slices.SortedFunc(maps.Keys(to), state.ComparePartitions) {
		if len(command) < bytesMax {
			command += fmt.Sprintf(" %s:%d=%d", p.Topic, p.Number, to[p])
		}
	}
	return command
}

// formerName has the records that a table has got from a connector with another name.
type formerName struct {
	name string
	ends map[connect.Partition]int64
}

// findFormerName looks for marks of these workers in the partitions that have none of this name.
func (t *target) findFormerName(ctx context.Context, own offsets) error {
	s := t.session
	t.former = formerName{ends: map[connect.Partition]int64{}}
	if !s.task.Config.Bool(renameCheckSetting) || (own.Marks != nil && !own.FoundRows) {
		return nil
	}
	hasOwn := map[connect.Partition]bool{}
	for _, m := range own.Marks {
		hasOwn[m.from()] = true
	}
	for key, stored := range t.table.Metadata().Properties {
		name, isOffsets := strings.CutPrefix(key, offsetsPrefix+t.table.Branch()+".")
		if !isOffsets || name == s.task.Name {
			continue
		}
		other, _ := parseOffsets(key, stored) // that connector reports its own damage
		for _, m := range other.Marks {
			p := m.from()
			if at := s.places[p]; at != nil && !hasOwn[p] && m.Workers == s.workers &&
				m.Next > max(at.durable, t.former.ends[p]) {
				t.former.name = name
				t.former.ends[p] = m.Next
			}
		}
	}
	if len(t.former.ends) == 0 {
		return nil
	}
	hasRows, err := t.hasRows(ctx)
	if !hasRows {
		clear(t.former.ends)
	}
	return err
}

// checkFormerName fails if a record would be appended a second time.
func (t *target) checkFormerName(r *connect.Record) error {
	if r.Offset >= t.former.ends[r.From] {
		return nil
	}
	return fmt.Errorf("it has the offsets of the connector %.200q for %s, so these records would be appended again. "+
		"If that is wanted, set %s=false. To continue where that connector has ended, stop this one and run: %s",
		t.former.name, r.From.Topic, renameCheckSetting, t.session.seekCommand(t.former.ends))
}
