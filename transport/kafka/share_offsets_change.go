package kafka

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// alterShareGroupOffsetsAPI serves AlterShareGroupOffsets, which sets the start offsets of a share
// group without members. It creates the group if there is none (KIP-932).
var alterShareGroupOffsetsAPI = api{key: 91, min: 0, max: 0, handle: decoded(onAlterShareGroupOffsets), schema: "s (s (4 8))"}

// deleteShareGroupOffsetsAPI serves DeleteShareGroupOffsets, which deletes the state that a share
// group without members has in topics.
var deleteShareGroupOffsetsAPI = api{key: 92, min: 0, max: 0, handle: decoded(onDeleteShareGroupOffsets), schema: "s (s)"}

func onAlterShareGroupOffsets(c stage.Context, r *Request, q *kmsg.AlterShareGroupOffsetsRequest) {
	resp := kmsg.NewPtrAlterShareGroupOffsetsResponse()
	fail := func(c stage.Context, p message.Problem) {
		setProblem(&resp.ErrorCode, &resp.ErrorMessage, p)
		resp.Topics = nil
		r.changes = nil
		r.Respond(c, resp)
	}
	if p := r.checkShareGroup(c, kmsg.ACLOperationRead, q.GroupID); p.Code != message.OK {
		fail(c, p)
		return
	}
	calls, ask := &shareCalls{r: r}, &message.FindShareTopics{Group: q.GroupID, Purpose: message.ToResetShare}
	if startsIfNew(q) {
		ask.Purpose = message.ToStartShare
	}
	for _, t := range q.Topics {
		before := len(calls.waiting)
		out := addShareResets(c, calls, ask, t)
		if len(calls.waiting) > before {
			ask.Add = append(ask.Add, storedID(r.Image, out.TopicID))
		}
		resp.Topics = append(resp.Topics, out)
	}
	if ask.Purpose == message.ToStartShare && len(ask.Add) == 0 { // a dry run names no valid partition
		r.Respond(c, resp)
		return
	}
	r.findShareTopics(c, ask, func(c stage.Context, found *message.ShareTopicsFound) {
		if found.Code != message.OK {
			fail(c, found.Problem)
			return
		}
		calls.run(c, func(c stage.Context) { r.Respond(c, resp) })
	})
}

// startsIfNew reports whether a request has partitions, and protocol.QueueStartIfNew in all.
func startsIfNew(q *kmsg.AlterShareGroupOffsetsRequest) (starts bool) {
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			if p.StartOffset != protocol.QueueStartIfNew {
				return false
			}
			starts = true
		}
	}
	return starts
}

// addShareResets queues a call for each partition of a topic that the client may reset, and sets an
// error for the others.
func addShareResets(c stage.Context, calls *shareCalls, ask *message.FindShareTopics,
	q kmsg.AlterShareGroupOffsetsRequestTopic) kmsg.AlterShareGroupOffsetsResponseTopic {
	r, group := calls.r, ask.Group
	out := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: q.Topic, Partitions: make([]kmsg.AlterShareGroupOffsetsResponseTopicPartition, len(q.Partitions))}
	t, code := r.findTopic(c, kmsg.ACLOperationRead, q.Topic, message.TopicID{}, false)
	if known := r.Image.Topic(q.Topic); known != nil && !r.hidesTopic(q.Topic) {
		out.TopicID = known.PublicID()
	}
	for i, p := range q.Partitions {
		to := &out.Partitions[i]
		to.Partition = p.Partition
		set := func(_ stage.Context, _ any, p message.Problem) { setProblem(&to.ErrorCode, &to.ErrorMessage, p) }
		switch {
		case code != message.OK:
			set(c, nil, refusal(code))
		case t.Partition(p.Partition) == nil:
			set(c, nil, message.Problem{Code: message.UnknownTopicOrPartition})
		case ask.Purpose == message.ToStartShare: // the description begins a missing state
			text := fmt.Sprintf("subscribe to partition %d of %s", p.Partition, q.Topic)
			r.auditChange(kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, group, text, &to.ErrorCode)
			calls.add(c, &message.DescribeShare{Partition: t.PartitionID(p.Partition), Group: group}, set)
		case p.StartOffset < -1:
			set(c, nil, invalidShareRequest("A start offset must be at least 0, or -1 for none."))
		default:
			text := fmt.Sprintf("set the start offset of partition %d of %s to %d", p.Partition, q.Topic, p.StartOffset)
			r.auditChange(kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, group, text, &to.ErrorCode)
			calls.add(c, &message.ResetShare{Partition: t.PartitionID(p.Partition), Group: group, Offset: p.StartOffset, Delete: p.StartOffset < 0}, set)
		}
	}
	return out
}

func onDeleteShareGroupOffsets(c stage.Context, r *Request, q *kmsg.DeleteShareGroupOffsetsRequest) {
	resp := kmsg.NewPtrDeleteShareGroupOffsetsResponse()
	if p := r.checkShareGroup(c, kmsg.ACLOperationDelete, q.GroupID); p.Code != message.OK {
		setProblem(&resp.ErrorCode, &resp.ErrorMessage, p)
		r.Respond(c, resp)
		return
	}
	r.findShareTopics(c, &message.FindShareTopics{Group: q.GroupID, Purpose: message.ToDeleteShare}, func(c stage.Context, found *message.ShareTopicsFound) {
		if found.Code != message.OK {
			setProblem(&resp.ErrorCode, &resp.ErrorMessage, found.Problem)
			r.Respond(c, resp)
			return
		}
		ids := addDeletedShareTopics(c, r, q, resp, found.Topics)
		img := r.Image
		r.deleteShareState(c, q.GroupID, found.Deletion, ids, func(c stage.Context, problems []message.Problem) {
			for i := range resp.Topics {
				if to := &resp.Topics[i]; to.ErrorCode == 0 {
					setProblem(&to.ErrorCode, &to.ErrorMessage, problems[slices.Index(ids, img.Topic(to.Topic).ID)])
				}
			}
			r.Respond(c, resp)
		})
	})
}

// addDeletedShareTopics lists the request's topics in the response, with an error unless their
// state is to be deleted. It returns those without an error, each once.
func addDeletedShareTopics(c stage.Context, r *Request, q *kmsg.DeleteShareGroupOffsetsRequest, resp *kmsg.DeleteShareGroupOffsetsResponse,
	withState []message.TopicID) (ids []message.TopicID) {
	resp.Topics = make([]kmsg.DeleteShareGroupOffsetsResponseTopic, len(q.Topics))
	for i, one := range q.Topics {
		to := &resp.Topics[i]
		to.Topic = one.Topic
		t, code := r.findTopic(c, kmsg.ACLOperationRead, one.Topic, message.TopicID{}, false)
		if code != message.OK {
			setProblem(&to.ErrorCode, &to.ErrorMessage, refusal(code))
			continue
		}
		to.TopicID = t.PublicID()
		if !slices.Contains(withState, t.ID) {
			setProblem(&to.ErrorCode, &to.ErrorMessage, message.Problem{Code: message.UnknownTopicOrPartition, Message: "There is no offset information to delete."})
		} else if !slices.Contains(ids, t.ID) {
			ids = append(ids, t.ID)
			r.auditChange(kmsg.ACLOperationDelete, kmsg.ACLResourceTypeGroup, q.GroupID, "delete the offsets of "+one.Topic, &to.ErrorCode)
		}
	}
	return ids
}

// deleteShareState deletes a group's state in all partitions of some topics. The coordinator then
// forgets the topics for which that has succeeded. then gets a problem for each topic.
func (r *Request) deleteShareState(c stage.Context, group string, deletion message.TopicID, ids []message.TopicID,
	then func(c stage.Context, problems []message.Problem)) {
	markFinishedJobs(c, r, group, ids, func(c stage.Context, p message.Problem) {
		if p.Code != message.OK {
			then(c, slices.Repeat([]message.Problem{p}, len(ids)))
			return
		}
		deleteMarkedState(c, r, group, deletion, ids, then)
	})
}

func deleteMarkedState(c stage.Context, r *Request, group string, deletion message.TopicID, ids []message.TopicID,
	then func(c stage.Context, problems []message.Problem)) {
	calls, problems := &shareCalls{r: r}, make([]message.Problem, len(ids))
	for i, id := range ids {
		t := r.Image.TopicByID(id)
		for index := 0; t != nil && index < len(t.Partitions); index++ {
			calls.add(c, &message.ResetShare{Partition: t.PartitionID(int32(index)), Group: group, Delete: true}, func(_ stage.Context, _ any, p message.Problem) {
				if p.Code != message.OK {
					problems[i] = p
				}
			})
		}
	}
	calls.run(c, func(c stage.Context) {
		ask := &message.ForgetShareTopics{Group: group, Deletion: deletion}
		for i, id := range ids {
			if problems[i].Code == message.OK {
				ask.Topics = append(ask.Topics, id)
			}
		}
		askGroupCoordinator(c, r, group, ask, commitTimeout(r), message.CoordinatorNotAvailable, func(c stage.Context, m *message.ShareResult, code message.Code) {
			for i := range problems {
				if problems[i].Code == message.OK {
					problems[i] = message.Problem{Code: firstError(code, m.Code), Message: m.Message}
				}
			}
			then(c, problems)
		})
	})
}

// deleteShareGroup deletes a share group's state, and then the group.
func (r *Request) deleteShareGroup(c stage.Context, group string, then func(c stage.Context, code message.Code)) {
	r.findShareTopics(c, &message.FindShareTopics{Group: group, Purpose: message.ToDeleteShare}, func(c stage.Context, found *message.ShareTopicsFound) {
		if found.Code != message.OK {
			then(c, found.Code)
			return
		}
		r.deleteShareState(c, group, found.Deletion, found.Topics, func(c stage.Context, problems []message.Problem) {
			if i := slices.IndexFunc(problems, func(p message.Problem) bool { return p.Code != message.OK }); i >= 0 {
				then(c, groupDeletionCode(problems[i].Code))
				return
			}
			ask := &message.DeleteGroups{Groups: []string{group}}
			askGroupCoordinator(c, r, group, ask, commitTimeout(r), message.CoordinatorNotAvailable, func(c stage.Context, m *message.GroupsDeleted, code message.Code) {
				if code == message.OK {
					code = groupDeletionCode(m.Codes[0])
				}
				then(c, code)
			})
		})
	})
}

// groupDeletionCode translates the error of a step for the client of DeleteGroups, which tries
// again only after the errors of a coordinator.
func groupDeletionCode(code message.Code) message.Code {
	switch {
	case code == message.OperationNotAttempted: // the group has new state
		return message.NonEmptyGroup
	case isTransientShareError(code), code == message.RequestTimedOut:
		return message.CoordinatorNotAvailable
	}
	return code
}
