package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// consumerGroupDescribeAPI serves ConsumerGroupDescribe, which describes KIP-848 groups with their
// members, their current and their target assignments. v1 has the protocol that a member uses
// (KIP-1099).
var consumerGroupDescribeAPI = api{key: 69, min: 0, max: 1, handle: decoded(onConsumerGroupDescribe), schema: "[s] 1"}

func onConsumerGroupDescribe(c stage.Context, r *Request, q *kmsg.ConsumerGroupDescribeRequest) {
	resp := kmsg.NewPtrConsumerGroupDescribeResponse()
	resp.Groups = make([]kmsg.ConsumerGroupDescribeResponseGroup, len(q.Groups))
	_, progress := protocol.Field(&q.UnknownTags, protocol.ProgressTag)
	groupFanOut[message.ConsumerGroupsDescribed]{
		groups:  q.Groups,
		find:    r.authorizedCoordinator(c, kmsg.ACLOperationDescribe, r.namedGroupCoordinator),
		request: func(groups []string) any { return &message.DescribeConsumerGroups{Groups: groups, Progress: progress} },
		timeout: coordinatorTimeout,
		count:   func(d *message.ConsumerGroupsDescribed) int { return len(d.Groups) },
		set: func(place int, d *message.ConsumerGroupsDescribed, i int) {
			resp.Groups[place] = describedConsumers(r, q, &d.Groups[i])
		},
		fail: func(place int, code message.Code) {
			resp.Groups[place] = consumerGroupError(q.Groups[place], code, "")
		},
		done: func(c stage.Context) { r.Respond(c, resp) },
	}.send(c, r)
}

func consumerGroupError(group string, code message.Code, text string) kmsg.ConsumerGroupDescribeResponseGroup {
	out := kmsg.NewConsumerGroupDescribeResponseGroup()
	out.ErrorMessage = stringOrNil(text)
	out.Group = group
	out.ErrorCode = int16(code)
	return out
}

const hiddenTopicsText = "The group has described topic(s) that the client is not authorized to describe."

// describedConsumers describes a group, unless a member has partitions of a topic that the client
// may not see.
func describedConsumers(r *Request, q *kmsg.ConsumerGroupDescribeRequest, d *message.DescribedConsumerGroup) kmsg.ConsumerGroupDescribeResponseGroup {
	if !r.maySeeTopicsOf(d) {
		return consumerGroupError(d.Group, message.TopicAuthorizationFailed, hiddenTopicsText)
	}
	out := consumerGroupError(d.Group, d.Code, d.Message)
	out.State = d.State
	out.Epoch = d.GroupEpoch
	out.AssignmentEpoch = d.AssignmentEpoch
	out.AssignorName = d.Assignor
	if q.IncludeAuthorizedOperations && d.Code == message.OK {
		out.AuthorizedOperations = r.authorizedOperations(kmsg.ACLResourceTypeGroup, d.Group)
	}
	r.setProgress(&out.UnknownTags, d.Progress)
	for i := range d.Members {
		out.Members = append(out.Members, describedConsumer(r, &d.Members[i]))
	}
	return out
}

// maySeeTopicsOf reports whether the client may see all topics whose partitions are assigned in a
// group.
func (r *Request) maySeeTopicsOf(d *message.DescribedConsumerGroup) bool {
	for i := range d.Members {
		for topic := range byTopic(slices.Concat(d.Members[i].Assignment, d.Members[i].TargetAssignment)) {
			if t := r.Image.TopicByID(topic); t != nil && !r.maySee(kmsg.ACLResourceTypeTopic, t.Name) {
				return false
			}
		}
	}
	return true
}

func describedConsumer(r *Request, d *message.DescribedConsumerMember) kmsg.ConsumerGroupDescribeResponseGroupMember {
	out := kmsg.NewConsumerGroupDescribeResponseGroupMember()
	out.MemberID = d.Member
	out.InstanceID = stringOrNil(d.Instance)
	out.RackID = stringOrNil(d.Rack)
	out.MemberEpoch = d.MemberEpoch
	out.SubscribedTopicRegex = stringOrNil(d.Pattern)
	out.ClientID = d.ClientID
	out.ClientHost = d.Host
	out.SubscribedTopics = d.Topics
	out.Assignment = assignmentOf(r, d.Assignment)
	out.TargetAssignment = assignmentOf(r, d.TargetAssignment)
	out.MemberType = 1
	if d.Classic {
		out.MemberType = 0
	}
	return out
}

// assignmentOf groups an assignment by topic. A topic that was deleted has no name, and is left
// out.
func assignmentOf(r *Request, all []message.PartitionID) (out kmsg.Assignment) {
	for topic, partitions := range byTopic(all) {
		if t := r.Image.TopicByID(topic); t != nil {
			out.TopicPartitions = append(out.TopicPartitions, kmsg.AssignmentTopicPartition{
				TopicID: t.PublicID(), Topic: t.Name, Partitions: partitions})
		}
	}
	return out
}
