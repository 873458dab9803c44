// Package floor decides what a controller may exchange with nodes of older releases.
//
// No node serves below message.FloorLevel. Metadata that is older has to be migrated first, and
// until then the old release must be able to continue with it:
//
//   - A node below the floor exchanges raft messages only with nodes of its own release. So it
//     neither follows nor disturbs an old leader, and it does not register.
//   - A majority of such nodes elects a leader, whose first entry has the migrations and the floor.
//   - Nodes that are too old for the floor get no entries from then on. Their logs fall behind, so
//     raft never elects them.
//   - A node that is empty or merely behind asks the others whether the cluster has reached the
//     floor, since nodes of the previous release may be all that it can follow.
//
// The package does no input or output.
package floor

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// release is the release whose level is message.FloorLevel.
const release = "0.7.0"

// Stored is what a metadata log shows about levels, with the entries that may not be committed. A
// start needs it, because raft applies the entries only once there is a leader.
type Stored struct {
	// Index is the index of the last entry.
	Index int64
	// HasCluster is false for an empty directory, and for a founder's before the first entries.
	HasCluster bool
	Level      message.Level
	// Releases has the level with which each node has last registered.
	Releases map[message.NodeID]message.Level
}

// StoredIn returns what a snapshot's image shows.
func StoredIn(img *image.Image) Stored {
	s := Stored{Index: img.Index, HasCluster: img.Cluster != "", Level: img.RecordedLevel(),
		Releases: map[message.NodeID]message.Level{}}
	for b := range img.Brokers() {
		s.Releases[b.ID] = b.Release.Level
	}
	return s
}

// Add adds the next entry.
func (s *Stored) Add(index int64, records []message.MetadataRecord) {
	s.Index = index
	for _, record := range records {
		switch r := record.(type) {
		case *message.ClusterRecord:
			s.HasCluster = true
		case *message.BrokerRecord:
			s.Releases[r.Node] = message.ReleaseOf(r.Endpoints).Level
		case *message.FeatureRecord:
			if r.Name == message.LevelFeature {
				s.Level = message.Level(r.Level)
			}
		}
	}
}

// Peer is another node's controller.
type Peer struct {
	Node message.NodeID
	// MayBeOlder is set unless the link shows that the node runs this release.
	MayBeOlder bool
}

// Guard applies the rules of the package. Its methods take the image of the applied entries.
type Guard struct {
	// Floor is message.FloorLevel, except on the simulator's nodes of an old release.
	Floor message.Level
	// Hold is the node's feature.level.hold; 0 if it has none.
	Hold   message.Level
	Stored Stored
	// isConfirmed is set once another node's leader has reported that the cluster is at the floor.
	isConfirmed bool
	// isDenied is set once a leader has reported that it is not.
	isDenied bool
}

// level returns the level of the log's end, as far as it is known. A stored entry that a leader has
// replaced stops counting when the image passes it.
func (g *Guard) level(img *image.Image) message.Level {
	if img.Index < g.Stored.Index {
		return max(g.Stored.Level, img.RecordedLevel())
	}
	return img.RecordedLevel()
}

// isTooOld reports whether a node has last registered with a release below the floor.
func (g *Guard) isTooOld(img *image.Image, n message.NodeID) bool {
	if img.Index < g.Stored.Index {
		level, isRegistered := g.Stored.Releases[n]
		return isRegistered && level < g.Floor
	}
	b := img.Broker(n)
	return b != nil && b.Release.Level < g.Floor
}

// Accepts reports whether a node's raft messages count, and may be answered.
func (g *Guard) Accepts(img *image.Image, p Peer) bool {
	return !p.MayBeOlder || g.isConfirmed || g.level(img) >= g.Floor
}

// MayAsk reports whether a node may be asked for its vote, or be sent entries.
func (g *Guard) MayAsk(img *image.Image, p Peer) bool {
	return !p.MayBeOlder || (g.Accepts(img, p) && !g.isTooOld(img, p.Node))
}

// MayRegisterAt reports whether a registration may be forwarded to a node. An old leader would give
// partitions to a node that opens none, so the floor must be committed and not only stored.
func (g *Guard) MayRegisterAt(img *image.Image, p Peer) bool {
	return !p.MayBeOlder || g.isConfirmed || img.RecordedLevel() >= g.Floor
}

// Question returns a request that changes nothing, and that the leader of any release grants only
// at the floor: the test of a downgrade to that level.
func (g *Guard) Question() *message.UpdateFeatures {
	const safeDowngrade = 2 // KIP-778
	return &message.UpdateFeatures{ValidateOnly: true,
		Updates: []message.FeatureUpdate{{Name: message.LevelFeature, Level: int16(g.Floor), Type: safeDowngrade}}}
}

// Answered takes the answer to a Question. Only a leader's answer counts.
func (g *Guard) Answered(answer any) {
	if m, ok := answer.(*message.Results); ok && len(m.Problems) == 1 {
		g.isConfirmed = g.isConfirmed || m.Problems[0].Code == message.OK
		g.isDenied = g.isDenied || m.Problems[0].Code == message.InvalidUpdateVersion
	}
}

// IsHeld reports whether an operator keeps the stored metadata below the floor. Raft must not run
// then, since this node's vote could help to migrate it.
func (g *Guard) IsHeld() bool {
	return g.Hold != 0 && g.Hold < g.Floor && g.Stored.HasCluster && g.Stored.Level < g.Floor
}

// HoldRefusal returns the problem that ends the start of a node that IsHeld.
func (g *Guard) HoldRefusal() message.Problem {
	return message.Problem{Code: message.PolicyViolation, Message: fmt.Sprintf(
		"%[1]s=%[2]d keeps this node's data below feature level %[3]d, the lowest at which this release runs. "+
			"Nothing is changed. To keep the old release, start it again. "+
			"To upgrade, stop all nodes, remove %[1]s, and start them with this release; "+
			"after that, no release before %[4]s can open the data", setting.LevelHold, g.Hold, g.Floor, release)}
}

// The reasons for which a node waits. They take the floor, its release and the hold's name.
const (
	roll    = "upgrade the nodes one by one to %[2]s, and run its 'troupe cluster upgrade' if they have a %[3]s"
	oldData = "this node's data is below feature level %[1]d, and no majority of the nodes runs this release. " +
		"Either stop all nodes and start them with this release, which migrates the data for good. " +
		"Or, without downtime, start the old release here again, " + roll
	oldCluster = "the cluster is below feature level %[1]d, so this release cannot join it. " +
		"Either stop all its nodes and start them with this release, which migrates their data for good. " +
		"Or, without downtime, " + roll
)

// Waiting returns why this node cannot register while it has no leader; it has no code unless the
// floor is the cause.
func (g *Guard) Waiting(img *image.Image) message.Problem {
	switch {
	case g.isConfirmed || g.level(img) >= g.Floor:
	case g.Stored.HasCluster:
		return g.awaits(oldData)
	case g.isDenied:
		return g.awaits(oldCluster)
	}
	return message.Problem{}
}

// Joining returns why another node cannot join through this one, which may be its only contact. A
// node that has registered before finds the reason by itself.
func (g *Guard) Joining(img *image.Image, n message.NodeID) message.Problem {
	if _, isKnown := g.Stored.Releases[n]; isKnown || g.Waiting(img).Code == message.OK {
		return message.Problem{}
	}
	return g.awaits(oldCluster)
}

func (g *Guard) awaits(reason string) message.Problem {
	return message.Problem{Code: message.AwaitsFloor, Message: fmt.Sprintf(reason, g.Floor, release, setting.LevelHold)}
}
