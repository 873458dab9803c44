package garbage

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/remote"
)

// point is a leader epoch and a tier's version.
type point struct {
	leaderEpoch int32
	version     int64
}

// sameRecovery reports whether no recovery lies between two points. Each recovery raises the leader
// epoch by image.RecoveryEpochStep.
func (p point) sameRecovery(other point) bool {
	distance := int64(p.leaderEpoch) - int64(other.leaderEpoch)
	return max(distance, -distance) < image.RecoveryEpochStep/2
}

// history has, for each time between recoveries, the highest version that the metadata is known to
// have had.
type history []point

func (h history) with(p point) history {
	i := slices.IndexFunc(h, p.sameRecovery)
	if i >= 0 && h[i].version >= p.version {
		return h
	}
	return append(slices.DeleteFunc(slices.Clone(h), p.sameRecovery), p)
}

func (h history) has(written point) bool {
	return slices.ContainsFunc(h, func(p point) bool { return p.sameRecovery(written) && p.version >= written.version })
}

// owner is what confirmed metadata has about the partition in an object's name.
type owner struct {
	exists bool
	// removed is set if the topic is known to be deleted.
	removed bool
	// tiered is set if the topic's settings ask for tiering.
	tiered bool
	now    point
	tier   logview.Tier
	// recovered is set if the cluster was recovered.
	recovered bool
	known     history
}

// mayCommit reports whether the controller could still add the object to the partition's tier.
func (o owner) mayCommit(n remote.Name) bool {
	return o.exists && n.Version > o.now.version && n.LeaderEpoch >= o.now.leaderEpoch
}

// verdict is what becomes of an object that nothing refers to.
type verdict int

const (
	// undecided objects stay until the partition's tier has changed.
	undecided verdict = iota
	isGarbage
	// isForgotten objects may have been committed in metadata that is lost. They can be the only copy
	// of their records.
	isForgotten
	// mustCompare objects are garbage if the tier has their records.
	mustCompare
)

// judge decides on an object that nothing refers to. The metadata may be an older copy without any
// sign of that, so the absence of a reference proves nothing.
func (o owner) judge(n remote.Name) verdict {
	written := point{n.LeaderEpoch, n.Version}
	sameRecovery := o.exists && o.now.sameRecovery(written)
	switch {
	case o.mayCommit(n):
		return undecided
	case o.removed:
		return isGarbage
	case n.Version == 0 && (sameRecovery || !o.recovered): // a backup's own
		return isGarbage
	case !o.exists && o.known.has(written):
		return isGarbage
	case !o.exists, o.recovered && !sameRecovery && !o.known.has(written):
		return isForgotten
	case n.Base < o.tier.Start: // expired
		return isGarbage
	case !o.tiered && o.now.version > 0 && (n.Version <= o.now.version || !sameRecovery):
		return isGarbage // tiering was switched off
	case n.Base < o.tier.End:
		return mustCompare
	case n.Version > o.now.version+1: // its writer knew a later version
		return isForgotten
	}
	return undecided
}
