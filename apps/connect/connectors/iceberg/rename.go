package iceberg

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// A renamed connector starts without offsets, and the old name can keep running or come back. So a
// task compares what it appends with the marks that its workers have stored under other names.

// The values of offsets.Sharing. Earlier releases have also stored an empty one.
const sharingAllowed, sharingRefused = "allowed", "refused"

// clockSkewMax is how much a producer's clock may be ahead of a worker's.
const clockSkewMax = time.Minute

// overlap shows that another name has committed records which the task has still to write.
type overlap struct {
	name string
	end  int64
	// timeMS is the time of that name's last commit. A later record is from a newer topic.
	timeMS int64
}

// otherNames returns the offsets of these workers' other connectors, by name.
func (t *target) otherNames(ctx context.Context) (map[string]offsets, error) {
	all := map[string]offsets{}
	for key := range t.table.Metadata().Properties {
		name, isOffsets := strings.CutPrefix(key, offsetsPrefix+t.table.Branch()+".")
		if !isOffsets || name == t.session.task.Name {
			continue
		}
		other, err := readOffsets(ctx, t.table, key)
		if connect.IsUnavailable(err) { // that connector reports its own damage
			return nil, err
		}
		if other.Marks == nil && !other.isRolledBack { // a replaced table can still have its rows
			other, _ = parseOffsets(key, t.table.Metadata().Properties[key])
			other.undone = other.Marks
		}
		other.Marks = slices.DeleteFunc(other.Marks, func(m mark) bool { return m.Workers != t.session.workers })
		all[name] = other
	}
	return all, nil
}

// provenMarks returns the marks of all names whose rows the table has, those of this name first.
func (o offsets) provenMarks() []mark {
	all := slices.Clone(o.Marks)
	for _, name := range slices.Sorted(maps.Keys(o.others)) {
		if other := o.others[name]; other.undone == nil && other.Sharing != sharingAllowed {
			all = append(all, other.Marks...)
		}
	}
	return all
}

// sharing returns the value for the next commit.
func (t *target) sharing() string {
	if t.session.task.Config.Bool(renameCheckSetting) {
		return sharingRefused
	}
	return sharingAllowed
}

// findUnmarked finds the names whose checkpoints show commits that the table has no offsets for. A
// copy that has taken the table's place can still have their rows.
func (t *target) findUnmarked(own offsets) {
	s := t.session
	t.unmarked = map[connect.Partition]overlap{}
	if !own.foundRows() || t.sharing() == sharingAllowed || s.task.OtherSinks == nil {
		return
	}
	for name, checkpoints := range s.task.OtherSinks() {
		if _, isMarked := own.others[name]; isMarked {
			continue
		}
		for p, c := range checkpoints {
			end := newPlace(c).note.Tables[s.options.noteName(t.name)].Next
			if t.stored[p].Next == 0 && end > max(s.places[p].durable, t.unmarked[p].end) {
				t.unmarked[p] = overlap{name, end, time.Now().UnixMilli()}
			}
		}
	}
}

// findOverlaps reports whether another name has committed records that wait for this task's commit.
func (t *target) findOverlaps(own offsets) (isOvertaken bool) {
	found, sharing := maps.Clone(t.unmarked), t.sharing()
	for name, other := range own.others {
		isShared := sharing == sharingAllowed || other.Sharing == sharingAllowed
		if isShared || !own.hasRows || other.TimeMS <= own.EmptyMS {
			continue
		}
		for _, m := range other.Marks {
			p := m.from()
			if at := t.session.places[p]; at != nil && m.Next > max(at.durable, t.stored[p].Next, found[p].end) {
				found[p] = overlap{name, m.Next, other.TimeMS}
				isWaiting := m.Next > t.overlaps[p].end && t.next[p].Next > t.stored[p].Next
				isOvertaken = isOvertaken || isWaiting
			}
		}
	}
	t.overlaps = found
	return isOvertaken && t.shape.keys == nil
}

// checkOverlap fails if a record would be appended a second time.
func (t *target) checkOverlap(r *connect.Record) error {
	other := t.overlaps[r.From]
	if r.Offset >= other.end || r.Time.After(time.UnixMilli(other.timeMS).Add(clockSkewMax)) {
		return nil
	}
	ends := map[connect.Partition]int64{}
	for p, o := range t.overlaps {
		ends[p] = o.end
	}
	return state.RepeatError(t.session.task, other.name, ends)
}
