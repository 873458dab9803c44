// Package ids has the names of nodes, topics and partitions, as files and messages hold them.
package ids

import (
	"encoding/hex"
	"fmt"
	"strings"
)

// NodeID is a broker's number in its cluster, Kafka's node.id. It is never negative, except for
// NoNode.
type NodeID int32

// NoNode stands in the place of a leader or a broker where there is none.
const NoNode NodeID = -1

// TopicID is a topic's identity, a random version 4 UUID. A topic that is created again gets
// another one (KIP-516).
type TopicID [16]byte

// String is the UUID in its usual hexadecimal form.
func (t TopicID) String() string {
	b := make([]byte, 0, 36)
	for i, n := 0, 0; n < 16; n++ {
		i = n
		if i == 4 || i == 6 || i == 8 || i == 10 {
			b = append(b, '-')
		}
		b = hex.AppendEncode(b, t[n:n+1])
	}
	return string(b)
}

// ParseTopicID parses what String returns.
func ParseTopicID(text string) (id TopicID, ok bool) {
	b, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	copy(id[:], b)
	return id, err == nil && id.String() == text
}

// IsZero reports whether the id names no topic.
func (t TopicID) IsZero() bool { return t == TopicID{} }

// PartitionID names one partition of one topic in the whole cluster.
type PartitionID struct {
	Topic TopicID
	Index int32
}

// String is "uuid/index".
func (p PartitionID) String() string { return fmt.Sprintf("%s/%d", p.Topic, p.Index) }

// Dir is the folder of a replica's files in its data directory.
func (p PartitionID) Dir() string { return fmt.Sprintf("topics/%s/%d", p.Topic, p.Index) }
