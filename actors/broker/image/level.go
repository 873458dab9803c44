package image

import (
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// Level returns the feature level in force: every node that serves can read what belongs to it.
// A node registers only after the floor is recorded, so it publishes no image below that.
func (i *Image) Level() message.Level { return max(message.FloorLevel, i.RecordedLevel()) }

// RecordedLevel returns the level that a controller has finalized. It is below the floor in
// metadata that awaits its migration, and 0 if a release before 0.3.0 has written all of that.
func (i *Image) RecordedLevel() message.Level { return message.Level(i.Feature(message.LevelFeature)) }

// Levels returns the level in force, and the release and probation of each node.
func (i *Image) Levels() *protocol.ClusterLevels {
	l := &protocol.ClusterLevels{Level: int16(i.Level()), Nodes: map[int32]protocol.Release{}}
	for b := range i.Brokers() {
		l.Nodes[int32(b.ID)] = protocol.Release{Version: b.Release.Version, Level: int16(b.Release.Level),
			Hold: int16(b.Release.Hold)}
		if i.OnProbation(b.ID) {
			if l.Probations == nil {
				l.Probations = map[int32]string{}
			}
			l.Probations[int32(b.ID)] = b.Probation.Reason.String()
		}
	}
	return l
}

// Lacking returns the registered nodes that lack a level, fenced ones included.
func (i *Image) Lacking(level message.Level) (nodes []message.NodeID) {
	for b := range i.Brokers() {
		if b.Release.Level < level {
			nodes = append(nodes, b.ID)
		}
	}
	return nodes
}

// Holding returns the registered nodes that hold the cluster below a level.
func (i *Image) Holding(level message.Level) (nodes []message.NodeID) {
	for b := range i.Brokers() {
		if b.Release.Hold != 0 && b.Release.Hold < level {
			nodes = append(nodes, b.ID)
		}
	}
	return nodes
}

// Require returns a refusal unless a level is in force. It names the nodes that are the cause. what
// begins the message, as in "The request".
func (i *Image) Require(level message.Level, what string) message.Problem {
	if level <= i.Level() {
		return message.Problem{}
	}
	var cause string
	switch lacking, holding := i.Lacking(level), i.Holding(level); {
	case len(lacking) > 0:
		cause = fmt.Sprintf("the release on %s is older: upgrade or remove it first", NodeNames(lacking))
	case len(holding) > 0:
		cause = fmt.Sprintf("feature.level.hold on %s keeps the cluster at level %d: run troupe cluster upgrade", NodeNames(holding), i.Level())
	default:
		cause = "not all founders of the cluster have registered yet"
	}
	return message.Problem{Code: message.PolicyViolation, Message: fmt.Sprintf("%s needs feature level %d, and %s.", what, level, cause)}
}

// NodeNames names nodes in a message: "node 2, node 3".
func NodeNames(nodes []message.NodeID) string {
	names := make([]string, len(nodes))
	for at, n := range nodes {
		names[at] = fmt.Sprintf("node %d", n)
	}
	return strings.Join(names, ", ")
}
