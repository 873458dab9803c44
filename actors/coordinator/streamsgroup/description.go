package streamsgroup

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/coordinator/membership"
	"github.com/troupe-broker/troupe/actors/message"
)

// description has the nodes of a topology, which only tools show (KIP-1331). A coordinator that
// lacks it asks the members, so it needs no record.
type description struct {
	// encoded is a request that has only the description; nil if none has arrived.
	encoded []byte
	// isTooLarge is set if one was refused. The members are then not asked again.
	isTooLarge bool
}

// The values of TopologyDescriptionStatus.
const (
	descriptionNotStored int8 = iota + 1
	descriptionFailed
	descriptionAvailable
)

func (d description) isWanted() bool { return d.encoded == nil && !d.isTooLarge }

// SetDescription keeps the description that a member has sent.
func (g *Group) SetDescription(e membership.Env, ask *message.SetTopologyDescription) message.Problem {
	switch m := g.member(ask.Member); {
	case m == nil, m.isAway():
		return membership.UnknownMember(g.name, ask.Member)
	case ask.TopologyEpoch != g.topology.Epoch || m.topologyEpoch != g.topology.Epoch:
		return membership.Refuse(message.InvalidRequest, "The group's topology has the epoch %d.", g.topology.Epoch)
	case !e.Fits(nil, ask.Encoded):
		g.description = description{isTooLarge: true}
		return membership.Refuse(message.InvalidRequest,
			"The topology's description is more than a group can keep: see message.max.bytes.")
	}
	g.description = description{encoded: ask.Encoded}
	return message.Problem{}
}

// Description returns the description of the topology with its status; nil if there is none.
func (g *Group) Description() (*kmsg.StreamsGroupDescribeResponseGroupTopologyDescription, int8) {
	var q kmsg.StreamsGroupTopologyDescriptionUpdateRequest
	if g.description.isWanted() {
		return nil, descriptionNotStored
	}
	if g.description.isTooLarge || q.ReadFrom(g.description.encoded) != nil {
		return nil, descriptionFailed
	}
	return &kmsg.StreamsGroupDescribeResponseGroupTopologyDescription{
		Subtopologies: q.TopologyDescription.Subtopologies, GlobalStores: q.TopologyDescription.GlobalStores,
	}, descriptionAvailable
}
