package garbage

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/remote"
)

// Walk calls each for every object that a tier refers to.
type Walk func(t logview.Tier, each func(remote.Name)) error

// Compare is remote.Compare.
type Compare func(n remote.Name, t logview.Tier) (remote.Relation, error)

// Marks summarize the objects that one tier refers to, by the partitions in their names. Their size
// does not depend on the number of objects. They never change.
type Marks []span

// span summarizes objects that one partition has written.
type span struct {
	partition message.PartitionID
	count     int
	// lowest and highest are versions.
	lowest, highest int64
	newest          history
}

// Mark walks a tier.
func Mark(t logview.Tier, walk Walk) (Marks, error) {
	var marks Marks
	err := walk(t, func(n remote.Name) {
		i := marks.index(n.Partition)
		if i < 0 {
			i = len(marks)
			marks = append(marks, span{partition: n.Partition, lowest: n.Version})
		}
		s := &marks[i]
		s.count++
		s.lowest = min(s.lowest, n.Version)
		s.highest = max(s.highest, n.Version)
		s.newest = s.newest.with(point{n.LeaderEpoch, n.Version})
	})
	return marks, err
}

func (m Marks) index(id message.PartitionID) int {
	return slices.IndexFunc(m, func(s span) bool { return s.partition == id })
}

// of returns the span of a partition, which is zero if there is none.
func (m Marks) of(id message.PartitionID) span {
	if i := m.index(id); i >= 0 {
		return m[i]
	}
	return span{}
}

// Sweep finds the garbage among the objects that one partition has written. It never changes, so it
// may be used off the actor.
type Sweep struct {
	Partition message.PartitionID
	owner     owner
	// roots are the tiers that refer to any of these objects: of all partitions, then of pins.
	roots []root
}

type root struct {
	tier   logview.Tier
	span   span
	pinned bool // no partition has the tier
}

// Findings are the result of a Sweep.
type Findings struct {
	// Garbage is in the order of versions.
	Garbage []remote.Name
	// Pinned is set if an object is kept only for a backup.
	Pinned bool
	// Forgotten are kept because they may have records that the partition has lost.
	Forgotten []remote.Name
	// Missing are objects of the partition's own tier that the listing lacks.
	Missing  []remote.Name
	diverged bool
}

// Find examines the partition's listing. It walks a tier only if the listing has another number of
// objects within the tier's versions than the tier has. Otherwise it keeps them all.
func (s Sweep) Find(listed []remote.Name, walk Walk, compare Compare) (Findings, error) {
	slices.SortFunc(listed, func(a, b remote.Name) int {
		return cmp.Or(cmp.Compare(a.Version, b.Version), cmp.Compare(a.LeaderEpoch, b.LeaderEpoch), cmp.Compare(a.Nonce, b.Nonce))
	})
	var found Findings
	referred := make([]bool, len(listed))
	for _, r := range s.roots {
		from, to := firstAt(listed, r.span.lowest), firstAt(listed, r.span.highest+1)
		if !slices.Contains(referred[from:to], false) {
			continue
		}
		keep := func(i int) {
			found.Pinned = found.Pinned || r.pinned && !referred[i]
			referred[i] = true
		}
		if to-from == r.span.count {
			for i := from; i < to; i++ {
				keep(i)
			}
			continue
		}
		err := walk(r.tier, func(n remote.Name) {
			for i := firstAt(listed, n.Version); i < len(listed) && listed[i].Version == n.Version; i++ {
				if listed[i] == n {
					keep(i)
				}
			}
		})
		if err != nil {
			return Findings{}, err
		}
	}
	for i, n := range listed {
		if referred[i] {
			continue
		}
		if err := found.add(s.owner, n, compare); err != nil {
			return Findings{}, err
		}
	}
	var err error
	found.Missing, err = s.findMissing(listed, walk)
	return found, err
}

// findMissing walks the partition's own tier if the sorted listing has too few objects for it.
func (s Sweep) findMissing(listed []remote.Name, walk Walk) (missing []remote.Name, err error) {
	between := func(lowest, highest int64) []remote.Name {
		return listed[firstAt(listed, lowest):firstAt(listed, highest+1)]
	}
	for _, r := range s.roots {
		if r.tier == s.owner.tier && len(between(r.span.lowest, r.span.highest)) < r.span.count {
			err = walk(r.tier, func(n remote.Name) {
				if n.Partition == s.Partition && !slices.Contains(between(n.Version, n.Version), n) {
					missing = append(missing, n)
				}
			})
		}
	}
	return missing, err
}

// add takes an object that nothing refers to. It compares none after one that has diverged,
// because a lost history can have thousands.
func (f *Findings) add(o owner, n remote.Name, compare Compare) error {
	v := o.judge(n)
	if v == mustCompare && f.diverged {
		v = isForgotten
	}
	if v == mustCompare {
		switch relation, err := compare(n, o.tier); {
		case relation == remote.Diverged && err == nil, remote.IsDamaged(err):
			v = isForgotten
			f.diverged = true
		case err != nil:
			return err
		case relation == remote.Duplicate:
			v = isGarbage
		}
	}
	switch v {
	case isGarbage:
		f.Garbage = append(f.Garbage, n)
	case isForgotten:
		f.Forgotten = append(f.Forgotten, n)
	}
	return nil
}

// firstAt is the place of the first object with at least this version.
func firstAt(sorted []remote.Name, version int64) int {
	i, _ := slices.BinarySearchFunc(sorted, version, func(n remote.Name, v int64) int { return cmp.Compare(n.Version, v) })
	return i
}
