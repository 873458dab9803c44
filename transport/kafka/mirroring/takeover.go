package mirroring

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// TakeoverQuery asks what a cluster has taken over from another, by a failover or a promotion. It
// needs the right to describe the cluster, and the topic.
type TakeoverQuery struct {
	// Cluster is the id of the other.
	Cluster string `json:"cluster"`
	// Topic is a name. Without one, the query asks for the mirrors.
	Topic string `json:"topic,omitempty"`
}

// Takeover answers a TakeoverQuery.
type Takeover struct {
	// Mirrors are the options of those that have promoted the other's topics, even if deleted.
	Mirrors []protocol.MirrorDefinition `json:"mirrors,omitempty"`
	// SourceID is the id that the topic had in the other cluster; zero unless it is known to be from
	// there.
	SourceID message.TopicID `json:"source_id,omitzero"`
	// Ends has one for each partition; none unless the topic was promoted.
	Ends []TakeoverEnd `json:"ends,omitempty"`
	// KeepsExpired: its records can outlast its retention, since it has a queue or is a copy.
	KeepsExpired bool `json:"keeps_expired,omitempty"`
}

// TakeoverEnd is where the copy of a partition ended.
type TakeoverEnd struct {
	// Stable is the offset below which no transaction was open.
	Stable int64 `json:"stable"`
	End    int64 `json:"end"`
	// Unclean: an unclean election may have replaced records below End.
	Unclean bool `json:"unclean,omitempty"`
}
