package remote

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
)

const (
	// rangeLevel is the level of a lost range. No real page is so high, so a range is never folded.
	rangeLevel = maxLevel
	// epochsPerHistory is less than the leader epochs that a restore skips. A restored topic can have
	// the id of its original, and so share a folder with objects from after its backup.
	epochsPerHistory = 5000
)

// isLostRange reports whether the entry stands for objects that were lost while they were the
// newest. It is a page whose section is the manifest of the last of them.
func (e Entry) isLostRange() bool { return e.Level == rangeLevel }

// SalvageManifest is ReadManifest for a tier whose newest objects may be lost. It then returns the
// manifest of the newest object that remains, with one more entry: a placeholder for one lost
// object, or else a lost range. Retention counts the age of that entry from now on.
//
// historyEpoch is the first leader epoch whose leaders have all had the same committed records.
func SalvageManifest(store logview.Store, t *logview.Tier, historyEpoch int32, now time.Time) (*Manifest, error) {
	m, damage := salvageNewest(store, t, now)
	n, named := ParseName(t.OrZero().Manifest.Object)
	if !isLost(damage) || !named {
		return m, damage
	}
	m, err := readLinked(store, n, n.isSecondAfter)
	if m == nil && err == nil {
		m, err = readNewestListed(store, n, max(historyEpoch, n.LeaderEpoch-epochsPerHistory))
	}
	if err != nil {
		return nil, err
	}
	lost := Entry{Level: rangeLevel, Base: t.Start, Next: t.End, Bytes: t.Bytes, MaxTimestamp: unknownTimestamp,
		AgeMillis: max(now.UnixMilli(), 0), LastEpoch: t.LastEpoch, Section: t.Manifest}
	if m == nil || m.Entries[0].Base > t.Start || m.last().Next <= t.Start {
		return &Manifest{[]Entry{lost}}, nil
	}
	remaining, err := m.bytesFrom(store, t.Start)
	if err != nil || remaining >= t.Bytes {
		return nil, cmp.Or(err, damage)
	}
	lost.Base = m.last().Next
	lost.Bytes -= remaining
	return &Manifest{append(m.Entries, lost)}, nil
}

// readNewestListed returns the manifest of the intact object that reaches furthest towards n; nil
// if there is none.
//
// That object may be an orphan. It continues a committed tier all the same, and has only committed
// records. So it serves as well as the tier's own object, unless it is from another history.
func readNewestListed(store logview.Store, n Name, historyEpoch int32) (newest *Manifest, err error) {
	var earlier []Name
	err = store.List(PrefixOf(n.Partition), func(o logview.Object) error {
		if other, ok := ParseName(o.Name); ok && other.precedes(n) && other.LeaderEpoch >= historyEpoch {
			earlier = append(earlier, other)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(earlier, func(a, b Name) int { return cmp.Compare(b.Version, a.Version) })
	for i, candidate := range earlier {
		if newest != nil && candidate.Version < earlier[i-1].Version {
			break
		}
		m, _, err := readTail(store, candidate.String())
		switch {
		case IsDamaged(err):
		case err != nil:
			return nil, err
		case m.last().Next > n.Base:
		case newest == nil || m.last().Next > newest.last().Next:
			newest = m
		}
	}
	return newest, nil
}

// precedes reports whether a leader has written an object before another, for earlier offsets. A
// backup's own objects have the version 0.
func (n Name) precedes(later Name) bool {
	isEarlierVersion := 0 < n.Version && n.Version < later.Version
	return isEarlierVersion && n.Base < later.Base && n.LeaderEpoch <= later.LeaderEpoch
}

// readLostRange returns the entries of a lost range, once either of its last two objects is back.
func readLostRange(store logview.Store, lost Entry) (*Manifest, error) {
	t := &logview.Tier{Start: lost.Base, End: lost.Next, LastEpoch: lost.LastEpoch, Bytes: lost.Bytes,
		Manifest: lost.Section}
	m, err := salvageNewest(store, t, time.Time{})
	if d, ok := errors.AsType[*Damaged](err); ok {
		return nil, lost.damaged(d.Err)
	}
	if err != nil {
		return nil, err
	}
	if m.last().IsPage() { // pages must form no cycle
		return nil, lost.damaged(ErrMalformed)
	}
	found := new(Manifest)
	err = m.visit(store, lost.Base, func(e Entry) (open bool, err error) {
		open = e.IsPage() && e.Base < lost.Base // it also lists objects before the range
		if !open {
			found.Entries = append(found.Entries, e)
		}
		return open, nil
	})
	if err != nil {
		return nil, err
	}
	return found, nil
}
