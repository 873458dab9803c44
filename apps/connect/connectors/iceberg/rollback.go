package iceberg

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Missing offsets do not prove missing rows. CREATE OR REPLACE and a copy that is renamed into
// place both keep the rows, so reading their records again would double them.

// evidence has the facts about a table's records from one partition.
type evidence struct {
	from connect.Partition
	// noted is the span in the checkpoint. own and undone are zero without such a mark.
	noted       span
	own, undone mark
	// end is the offset at which the task continues if the table has all its rows.
	end int64
}

func (t *target) gatherEvidence(all offsets) (found []evidence) {
	s := t.session
	own, undone := all.of(s.places), offsets{Marks: all.undone}.of(s.places)
	for p, at := range s.places {
		noted, isNoted := at.note.Tables[s.options.noteName(t.name)]
		if !isNoted {
			noted.First = at.durable
		}
		found = append(found, evidence{p, noted, own[p], undone[p], max(at.durable, noted.Next, undone[p].Next)})
	}
	return found
}

// checkRereading fails if the table lacks offsets that it had, and may still have their rows.
func (t *target) checkRereading(all offsets) error {
	const cause = "it has rows, but lacks offsets that the sink has committed, as after CREATE OR REPLACE " +
		"or a rollback whose history has expired"
	isTraced := table.Descends(t.table.Metadata(), t.table.Snapshot(), all.Snapshot)
	return t.session.askForOffsets(cause, t.gatherEvidence(all), func(e evidence) (int64, bool) {
		first := cmp.Or(e.own.Next, e.noted.First)
		isProven := !all.hasRows || all.isRolledBack || (isTraced && (e.own != mark{} || !all.FoundRows))
		return first, first < max(e.noted.Next, e.undone.Next) && !isProven
	})
}

// checkFormer fails if a table has lost rows from before the offsets were set. Only the operator
// knows which of their records were skipped on purpose.
func (t *target) checkFormer(all offsets) error {
	const cause = "it was dropped, replaced, or rolled back to before the offsets were last set"
	partitions, proven := t.gatherEvidence(all), all.provenMarks()
	hasLost := slices.ContainsFunc(partitions, func(e evidence) bool {
		return e.undone != mark{} || (e.own.Next == 0 && e.noted.Next > e.noted.First)
	})
	return t.session.askForOffsets(cause, partitions, func(e evidence) (int64, bool) {
		former := e.noted.Former
		switch {
		case e.own != mark{}:
			return 0, false
		case former.Next == 0: // later marks of other names prove nothing about unmarked rows
			return 0, e.noted.HasUnmarked && (t.table == nil || (hasLost && !all.isRolledBack))
		}
		var found mark
		for _, m := range proven {
			if m.from() == e.from && found.Lineage != former.Lineage {
				found = m
			}
		}
		return found.Next, found.Lineage != former.Lineage || found.Next < former.Next
	})
}

// askForOffsets fails if judge finds that the table may lack a partition's records from first on.
func (s *session) askForOffsets(cause string, partitions []evidence,
	judge func(evidence) (first int64, mayLack bool)) error {
	firsts, ends := map[connect.Partition]int64{}, map[connect.Partition]int64{}
	for _, e := range partitions {
		if first, mayLack := judge(e); mayLack {
			firsts[e.from] = first
			ends[e.from] = e.end
		}
	}
	if len(firsts) == 0 {
		return nil
	}
	return fmt.Errorf("%s. Stop the connector, set the offsets for all its tables as each failed task names them, "+
		"and resume it. To continue: %s ; to write the records again, if the table has none from these offsets on: %s",
		cause, state.SeekCommand(s.task.OffsetsGroup, ends, 2), state.SeekCommand(s.task.OffsetsGroup, firsts, 2))
}
