package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/sim/check"
)

// OldRelease is a release with an older feature level, which nodes run until they are upgraded.
// They have the same code as the others: the checker stands in for what the older program could not
// read. With a level below the floor, they found the cluster at that level and serve there.
type OldRelease struct {
	// Node is the only node with that release. With 0, each node has it until its Upgrade.
	Node  message.NodeID
	Level message.Level
	// Starts is how often that only node starts with it.
	Starts uint64
}

// Upgrade stops a node of a cluster below the floor, and starts it with the newest release. It
// kills the node if Amount is set.
const Upgrade FaultKind = "upgrade"

// migrationSent is the moment at which the quorum's leader sends the entry with the floor.
const migrationSent vfs.Op = "migrates"

// drawOldRelease gives one cluster in eight a founder of the previous release.
func (s *Scenario) drawOldRelease(r *rand.Rand) {
	old := &OldRelease{Node: message.NodeID(1 + r.IntN(s.Nodes)), Level: message.FloorLevel,
		Starts: uint64(pickInt(r, 1, 2, 4))}
	if r.IntN(8) == 0 && s.Founders == 0 {
		s.Old = old
	}
}

// addMigration has a release below the floor found the cluster. An operator upgrades the nodes, all
// at once or, against the manual, one after the other, and may leave one behind until the faults
// end. The first leader that migrates is killed.
func (s *Scenario) addMigration(r *rand.Rand, level message.Level, atMillis int) {
	s.Old = &OldRelease{Level: level}
	stride, kills, forgotten := pickInt(r, 0, 0, 400), r.IntN(2), r.IntN(3*s.nodes())
	for i, node := range r.Perm(s.nodes()) {
		if i != forgotten || s.nodes() < 3 {
			s.Faults = append(s.Faults, Fault{Kind: Upgrade, Node: message.NodeID(node + 1), Amount: kills,
				AtMillis: atMillis + i*stride, ForMillis: pickInt(r, 10, 100, 500)})
		}
	}
	on := &Trigger{Op: migrationSent, Micros: pickInt(r, 0, 0, 50, 500, 2000)}
	if s.nodes() == 1 {
		on = &Trigger{Op: vfs.OpWrite, Path: "metadata/log", Skip: r.IntN(2), Micros: on.Micros}
	}
	s.Faults = append(s.Faults, Fault{Kind: []FaultKind{Kill, Power}[r.IntN(2)], Who: TriggeringNode, On: on,
		AtMillis: atMillis + 1, ForMillis: pickInt(r, 10, 500, 2000)})
	// A start waits three seconds for the greeting of a node that is down.
	s.Millis = max(s.Millis, atMillis+stride*s.nodes()+4000)
}

// migratesFrom reports whether the cluster is founded at a level below the floor.
func (s *Scenario) migratesFrom(level message.Level) bool {
	return s.Old != nil && s.Old.Level == level
}

// chooseRelease sets the level of a node's next start.
func (t *trial) chooseRelease(h *host) {
	h.Level = 0
	switch old := t.scenario.Old; {
	case old == nil:
	case old.Node == 0 && !h.isUpgraded, old.Node == h.ID && h.Incarnation < old.Starts:
		h.Level = old.Level
	}
}

// upgrade injects the fault Upgrade.
func (n *nemesis) upgrade(h *host, kills bool, duration time.Duration) {
	h.isUpgraded = true
	if kills {
		h.Kill()
		n.startAfter(h, duration)
		return
	}
	h.shutdownDue = true
	h.downFor = duration
}

// completeMigration ends a node that still runs a release below the floor when the faults are over.
func (n *nemesis) completeMigration(h *host) {
	h.isUpgraded = true
	if h.Up() && h.isTooOld() {
		h.Kill()
	}
}

func (h *host) isTooOld() bool { return h.Level != 0 && h.Level < message.FloorLevel }

// mayBeOlder reports whether a link shows one node that another has an older release. Founders hide
// the previous release until there is a cluster, which only a majority of one release can found.
func (t *trial) mayBeOlder(from, to message.NodeID) bool {
	peer := t.hosts[to-1]
	return t.hosts[from-1].Level == 0 && peer.Level != 0 && (peer.isTooOld() || t.checker.metadata.image.Cluster != "")
}

// levelNeededFor returns the level that a node needs to apply a record, or to serve after it.
func levelNeededFor(r message.MetadataRecord) message.Level {
	if f, ok := r.(*message.FeatureRecord); ok && f.Name == message.LevelFeature {
		return message.Level(f.Level)
	}
	if need := message.RecordLevel(r); need > message.FloorLevel {
		return need
	}
	return 0
}

// checkLevels checks that every node of the previous release can read the committed records, even
// one that is down.
func (a *metadataChecker) checkLevels(at int64, records []message.MetadataRecord) {
	for _, h := range a.trial.hosts {
		for _, r := range records {
			if need := levelNeededFor(r); h.Level == message.FloorLevel && need > h.Level {
				a.trial.history.Fail(check.LevelsHold, "The %T at index %d needs level %d, and node %d has %d.",
					r, at, need, h.ID, h.Level)
			}
		}
	}
}

// checkFloorOfRaft checks a raft message in a cluster that is founded below the floor. It notes the
// one that carries the migration.
func (t *trial) checkFloorOfRaft(from, to *host, m *raftpb.Message) {
	if t.scenario.Old == nil || t.scenario.Old.Node != 0 {
		return
	}
	migrates := slices.ContainsFunc(m.GetEntries(), func(e *raftpb.Entry) bool {
		records, _ := message.DecodeMetadata(e.GetData()) // a change of members has none
		return slices.ContainsFunc(records, func(r message.MetadataRecord) bool {
			return levelNeededFor(r) >= message.FloorLevel
		})
	})
	t.hasProposedFloor = t.hasProposedFloor || migrates
	switch isAcross := from.Level == 0 && to.Up() && to.isTooOld(); {
	case isAcross && !t.hasProposedFloor:
		t.history.Fail(check.FloorHolds, "Node %d sends %s to node %d, of an old release.", from.ID, m.GetType(), to.ID)
	case isAcross && len(m.GetEntries()) > 0:
		t.history.Fail(check.FloorHolds, "Node %d sends entries to node %d, which is too old.", from.ID, to.ID)
	case migrates:
		t.nemesis.noteClusterEvent(migrationSent, from.ID)
	}
}

// checkFloorOfRegistration checks that a node with the newest release sends none to an old one.
func (t *trial) checkFloorOfRegistration(from, to *host) {
	if from.Level == 0 && to.Up() && to.isTooOld() && !t.hasProposedFloor {
		t.history.Fail(check.FloorHolds, "Node %d sends a registration to node %d, of an old release.", from.ID, to.ID)
	}
}

// checkFloorOfImages checks that no node with the newest release serves below the floor.
func (t *trial) checkFloorOfImages() {
	for _, h := range t.hosts {
		if img := h.Image(); img != nil && h.Level == 0 && img.RecordedLevel() < message.FloorLevel {
			t.history.Fail(check.FloorHolds, "Node %d serves at level %d.", h.ID, img.RecordedLevel())
		}
	}
}
