package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// topologyNode is the schema of a source, a processor or a sink.
const topologyNode = "s 1 [s] s [s] [s]"

// topologyDescriptionAPI serves StreamsGroupTopologyDescriptionUpdate, by which a member sends the
// nodes of its topology when a heartbeat's response asks for them (KIP-1331).
var topologyDescriptionAPI = api{key: 93, min: 0, max: 0, handle: decoded(onTopologyDescription),
	schema: "s s 4 {(s (" + topologyNode + ")) ({" + topologyNode + "} {" + topologyNode + "})}"}

func onTopologyDescription(c stage.Context, r *Request, q *kmsg.StreamsGroupTopologyDescriptionUpdateRequest) {
	respond := func(c stage.Context, p message.Problem) {
		r.Respond(c, &kmsg.StreamsGroupTopologyDescriptionUpdateResponse{ErrorCode: int16(p.Code),
			ErrorMessage: stringOrNil(p.Message)})
	}
	p := checkStreamsEnabled(r)
	if p.Code == message.OK {
		p = refusal(r.checkGroup(c, kmsg.ACLOperationRead, q.Group))
	}
	if p.Code != message.OK {
		respond(c, p)
		return
	}
	bare := kmsg.StreamsGroupTopologyDescriptionUpdateRequest{TopologyDescription: q.TopologyDescription}
	ask := &message.SetTopologyDescription{Group: q.Group, Member: q.MemberID, TopologyEpoch: q.TopologyEpoch,
		Encoded: protocol.Append(nil, &bare)}
	askGroupCoordinator(c, r, q.Group, ask, coordinatorTimeout, message.CoordinatorNotAvailable,
		func(c stage.Context, set *message.TopologyDescriptionSet, code message.Code) {
			if code != message.OK {
				respond(c, message.Problem{Code: code})
				return
			}
			respond(c, set.Problem)
		})
}

// appendDescribedTopics appends the topics that the nodes of a topology read and write.
func appendDescribedTopics(to []string, d *kmsg.StreamsGroupDescribeResponseGroupTopologyDescription) []string {
	if d == nil {
		return to
	}
	add := func(nodes ...kmsg.TopologyDescriptionNode) {
		for _, n := range nodes {
			to = append(to, n.SourceTopics...)
			if n.SinkTopic != nil {
				to = append(to, *n.SinkTopic)
			}
		}
	}
	for _, s := range d.Subtopologies {
		add(s.Nodes...)
	}
	for _, s := range d.GlobalStores {
		add(s.Source, s.Processor)
	}
	return to
}
