package sim

import (
	"math/rand/v2"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sim/check"
)

// OldRelease is a node that reports an older feature level until it is upgraded. It runs the same
// code as the others: the checker stands in for what the older program could not read.
type OldRelease struct {
	Node  message.NodeID
	Level message.Level
	// Starts is how often the node starts with that level.
	Starts uint64
}

// drawOldRelease gives one cluster in eight a founder of an older release. Clusters are left out
// whose checks rest on a later level: those with streams, or with disks that are lost or restored.
func (s *Scenario) drawOldRelease(r *rand.Rand) {
	old := &OldRelease{Node: message.NodeID(1 + r.IntN(s.Nodes)), Level: message.Level(pickInt(r, 1, 2)), Starts: uint64(pickInt(r, 1, 2, 4))}
	if s.Broker["authorizer.class.name"] != "" { // the guard has to succeed in the end
		old.Level = message.Level2
	}
	changesDisk := func(f Fault) bool {
		return slices.Contains([]FaultKind{Wipe, Replace, Rollback, MajorityRollback, LoseLogs}, f.Kind)
	}
	if r.IntN(8) == 0 && s.Founders == 0 && s.Broker["nats.listener"] == "" && !slices.ContainsFunc(s.Faults, changesDisk) {
		s.Old = old
	}
}

// chooseRelease sets the level of a node's next start.
func (t *trial) chooseRelease(h *host) {
	h.Level = 0
	if old := t.scenario.Old; old != nil && old.Node == h.ID && h.Incarnation < old.Starts {
		h.Level = old.Level
	}
}

// checkLevels checks that every node can read the committed records, even one that is down.
func (a *metadataChecker) checkLevels(at int64, records []message.MetadataRecord) {
	for _, h := range a.trial.hosts {
		if h.Level == 0 {
			continue
		}
		for _, r := range records {
			need := message.RecordLevel(r)
			if f, ok := r.(*message.FeatureRecord); ok && f.Name == message.LevelFeature {
				need = message.Level(f.Level)
			}
			if need > h.Level {
				a.trial.history.Fail(check.LevelsHold, "The %T at index %d needs level %d, and node %d has %d.", r, at, need, h.ID, h.Level)
			}
		}
	}
}
