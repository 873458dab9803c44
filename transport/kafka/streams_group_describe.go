package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// streamsGroupDescribeAPI serves StreamsGroupDescribe, which describes streams groups with their
// topologies, their members, and their current and target tasks (KIP-1071). v1 can have the nodes
// of the topologies (KIP-1331).
var streamsGroupDescribeAPI = api{key: 89, min: 0, max: 1, handle: decoded(onStreamsGroupDescribe),
	schema: "[s] 1 1@1+"}

func onStreamsGroupDescribe(c stage.Context, r *Request, q *kmsg.StreamsGroupDescribeRequest) {
	resp := kmsg.NewPtrStreamsGroupDescribeResponse()
	resp.Groups = make([]kmsg.StreamsGroupDescribeResponseGroup, len(q.Groups))
	off, find := checkStreamsEnabled(r), r.authorizedCoordinator(c, kmsg.ACLOperationDescribe, r.namedGroupCoordinator)
	if off.Code != message.OK {
		find = func(string) (message.Address, message.Code) { return message.Address{}, off.Code }
	}
	groupFanOut[message.StreamsGroupsDescribed]{
		groups: q.Groups,
		find:   find,
		request: func(groups []string) any {
			return &message.DescribeStreamsGroups{Groups: groups, WithNodes: q.IncludeTopologyDescription}
		},
		timeout: coordinatorTimeout,
		count:   func(d *message.StreamsGroupsDescribed) int { return len(d.Groups) },
		set: func(place int, d *message.StreamsGroupsDescribed, i int) {
			resp.Groups[place] = describedStreamsGroup(r, q, d.Groups[i])
		},
		fail: func(place int, code message.Code) {
			resp.Groups[place] = streamsGroupError(q.Groups[place], code, off.Message)
		},
		done: func(c stage.Context) { r.Respond(c, resp) },
	}.send(c, r)
}

func streamsGroupError(group string, code message.Code, text string) kmsg.StreamsGroupDescribeResponseGroup {
	out := kmsg.NewStreamsGroupDescribeResponseGroup()
	out.Group = group
	out.ErrorCode = int16(code)
	out.ErrorMessage = stringOrNil(text)
	return out
}

// describedStreamsGroup returns a description, unless the topology has a topic that the client may
// not see.
func describedStreamsGroup(r *Request, q *kmsg.StreamsGroupDescribeRequest, d kmsg.StreamsGroupDescribeResponseGroup) kmsg.StreamsGroupDescribeResponseGroup {
	if d.ErrorCode != 0 {
		return d
	}
	topics := appendDescribedTopics(nil, d.TopologyDescription)
	for _, s := range d.Topology.Subtopologies {
		topics = appendTopologyTopics(topics, slices.Concat(s.SourceTopics, s.RepartitionSinkTopics), s.RepartitionSourceTopics, s.StateChangelogTopics)
	}
	if slices.ContainsFunc(topics, r.hidesTopic) {
		return streamsGroupError(d.Group, message.TopicAuthorizationFailed, hiddenTopicsText)
	}
	if q.IncludeAuthorizedOperations {
		d.AuthorizedOperations = r.authorizedOperations(kmsg.ACLResourceTypeGroup, d.Group)
	}
	return d
}
