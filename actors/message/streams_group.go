package message

import "github.com/twmb/franz-go/pkg/kmsg"

// Messages between client connections and the coordinators of streams groups (KIP-1071). They stay
// on their node. They carry the protocol's own structures, since the coordinator stores and returns
// a topology as the client has sent it. A receiver may keep their slices, and must not change them.

// StreamsGroupHeartbeat joins a streams group, stays in it, or leaves it. The connection has
// checked the form of the request.
type StreamsGroupHeartbeat struct {
	Origin
	Request        *kmsg.StreamsGroupHeartbeatRequest
	ClientID, Host string
}

// StreamsGroupHeartbeatResponse answers StreamsGroupHeartbeat.
type StreamsGroupHeartbeatResponse struct {
	Response kmsg.StreamsGroupHeartbeatResponse
	// Missing are internal topics, which the connection creates if the client has the right.
	Missing []NewTopic
}

// DescribeStreamsGroups asks for full descriptions of streams groups.
type DescribeStreamsGroups struct {
	Groups []string
	// WithNodes asks for the descriptions of their topologies too.
	WithNodes bool
}

// StreamsGroupsDescribed answers DescribeStreamsGroups, in the order of the request.
type StreamsGroupsDescribed struct {
	Groups []kmsg.StreamsGroupDescribeResponseGroup
}

// SetTopologyDescription has the nodes of a streams group's topology, from a member (KIP-1331).
type SetTopologyDescription struct {
	Group, Member string
	TopologyEpoch int32
	// Encoded is a StreamsGroupTopologyDescriptionUpdate request that has only the description.
	Encoded []byte
}

// TopologyDescriptionSet answers SetTopologyDescription.
type TopologyDescriptionSet struct{ Problem }
