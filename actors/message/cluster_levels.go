package message

import "encoding/json"

// LevelsTag is a tagged field of DescribeCluster. In a request it is empty, and asks for
// ClusterLevels in the response. Kafka counts its tags from 0, and skips unknown ones.
const LevelsTag = 10_000

// ClusterLevels is the state of an upgrade, as a node knows it.
type ClusterLevels struct {
	// Level is the level in force.
	Level Level `json:"level"`
	// Nodes has the release of each registered node. Of an older node only the level can be known.
	Nodes map[NodeID]Release `json:"nodes"`
}

// Encode returns the value of the tagged field, in JSON.
func (l *ClusterLevels) Encode() []byte {
	b, _ := json.Marshal(l) // numbers and strings cannot fail
	return b
}
