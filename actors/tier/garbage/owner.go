package garbage

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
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

// owner is what confirmed metadata has about the partition in an object's name.
type owner struct {
	exists bool
	now    point
	// doubtful is set if the cluster was recovered, unless the topic is known to be deleted.
	doubtful bool
	known    history
}

// mayCommit reports whether the controller could still add the object to the partition's tier.
func (o owner) mayCommit(n remote.Name) bool {
	return o.exists && n.Version > o.now.version && n.LeaderEpoch >= o.now.leaderEpoch
}

// mayHaveForgotten reports whether metadata that a recovery has lost may have referred to the
// object. It can be the only copy of its records.
func (o owner) mayHaveForgotten(n remote.Name) bool {
	written := point{n.LeaderEpoch, n.Version}
	if !o.doubtful || o.exists && o.now.sameRecovery(written) {
		return false
	}
	return !slices.ContainsFunc(o.known, func(p point) bool { return p.sameRecovery(written) && p.version >= n.Version })
}
