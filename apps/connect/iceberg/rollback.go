package iceberg

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/iceberg/table"
	"github.com/troupe-broker/troupe/apps/connect/state"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Missing offsets do not prove missing rows. CREATE OR REPLACE and a copy that is renamed into
// place both keep the rows, so reading their records again would double them.

// checkRereading fails if the table lacks offsets that it had, and may still have their rows.
func (t *target) checkRereading(all offsets) error {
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
	if len(firsts) == 0 || !all.hasRows {
		return nil
	}
	return s.askForOffsets("it has rows, but lacks offsets that the sink has committed, as after CREATE OR REPLACE "+
		"or a rollback whose history has expired", firsts, ends)
}

// checkFormer fails if a table has lost rows from before the offsets were set. Only the operator
// knows which of their records were skipped on purpose.
func (t *target) checkFormer(all offsets) error {
	s := t.session
	own, proven := all.of(s.places), all.provenMarks()
	firsts, ends := map[connect.Partition]int64{}, map[connect.Partition]int64{}
	undone := offsets{Marks: all.undone}.of(s.places)
	hasLost := len(undone) > 0
	for p, at := range s.places {
		noted := at.note.Tables[s.options.noteName(t.name)]
		hasLost = hasLost || (own[p].Next == 0 && noted.Next > noted.First)
	}
	for p, at := range s.places {
		noted := at.note.Tables[s.options.noteName(t.name)]
		if _, has := own[p]; has || (noted.Former.Next == 0 && !noted.HasUnmarked) {
			continue
		}
		var found mark
		for _, m := range proven {
			if m.from() == p && found.Lineage != noted.Former.Lineage {
				found = m
			}
		}
		lacksUnmarked := noted.HasUnmarked && (t.table == nil || (hasLost && !all.isRolledBack))
		if lacksUnmarked || found.Lineage != noted.Former.Lineage || found.Next < noted.Former.Next {
			firsts[p] = found.Next
			ends[p] = max(at.durable, undone[p].Next)
		}
	}
	if len(firsts) == 0 {
		return nil
	}
	return s.askForOffsets("it was dropped, replaced, or rolled back to before the offsets were last set", firsts, ends)
}

// askForOffsets returns the error for a table that may lack the records from firsts to ends.
func (s *session) askForOffsets(cause string, firsts, ends map[connect.Partition]int64) error {
	return fmt.Errorf("%s. Stop the connector, set the offsets for all its tables as each failed task names them, "+
		"and resume it. To continue: %s ; to write the records again, if the table has none from these offsets on: %s",
		cause, s.seekCommand(ends), s.seekCommand(firsts))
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
