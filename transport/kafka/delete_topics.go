package kafka

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// deleteTopics deletes topics by name, or from v6 on by name or id (S104).
var deleteTopics = api{key: 20, min: 0, max: 6, lease: changesMetadata,
	schema: "[s]@-5 (s 16)@6+ 4", handle: decoded(onDeleteTopics)}

func onDeleteTopics(c stage.Context, r *Request, q *kmsg.DeleteTopicsRequest) {
	named, refused := topicRefs(q)
	refs := slices.DeleteFunc(named, func(ref message.TopicRef) bool {
		p, ok := r.refuseDeletion(c, ref)
		if ok {
			p.Problem = r.useMutations(c, r.partitionCount(ref), r.Version >= 5)
			ok = p.Code == message.OK
		}
		if !ok {
			refused = append(refused, deleteTopicResponse(r, p))
		}
		return !ok
	})
	r.checkSchemasDeletion(c, refs, func(c stage.Context, p message.Problem) {
		refs = slices.DeleteFunc(refs, func(ref message.TopicRef) bool {
			stays := p.Code != message.OK && r.isSchemasTopic(ref)
			if stays {
				refused = append(refused, deleteTopicResponse(r, message.TopicDeleted{Problem: p, TopicRef: ref}))
			}
			return stays
		})
		forwardDeletion(c, r, q, refs, refused)
	})
}

// forwardDeletion has the controller delete topics, and responds with them and the refused ones.
func forwardDeletion(c stage.Context, r *Request, q *kmsg.DeleteTopicsRequest, refs []message.TopicRef,
	refused []kmsg.DeleteTopicsResponseTopic) {
	purge := message.NoPurge
	if _, isFinal := protocol.Field(&q.UnknownTags, protocol.PurgeTag); isFinal {
		purge = message.PurgeOnRequest
	}
	client := r.conn.currentAccess(r.Image).client
	ask := &message.DeleteTopics{Topics: refs, Purge: purge,
		By: fmt.Sprintf("%.200s at %s (%.100s)", client.Principal, client.Address, r.ClientID())}
	askController(c, r, ask, requestTimeout(q.TimeoutMillis), func(c stage.Context, deleted *message.TopicsDeleted, p message.Problem) {
		resp := kmsg.NewPtrDeleteTopicsResponse()
		for i, ref := range refs {
			result := message.TopicDeleted{Problem: p, TopicRef: ref}
			if i < len(deleted.Results) {
				result = deleted.Results[i]
			}
			resp.Topics = append(resp.Topics, deleteTopicResponse(r, result))
		}
		resp.Topics = append(resp.Topics, refused...)
		r.Respond(c, resp)
	})
}

// refuseDeletion returns the error for a topic that the client may not delete. ok is true for the
// others. The name of a topic that the client may not see stays hidden. A topic that this broker
// does not know may exist already, so that its deletion needs the right, too.
func (r *Request) refuseDeletion(c stage.Context, ref message.TopicRef) (refused message.TopicDeleted, ok bool) {
	refused = message.TopicDeleted{TopicRef: ref, Problem: refusal(message.TopicAuthorizationFailed)}
	if r.mayCluster(kmsg.ACLOperationDelete) {
		return refused, r.checkCluster(c, kmsg.ACLOperationDelete) == message.OK
	}
	name, _, isAlias := protocol.SplitAlias(ref.Name)
	if isAlias { // the controller purges only if the topic had this name
		return refused, r.checkTopic(c, kmsg.ACLOperationDelete, name) == message.OK
	}
	if t := r.Image.TopicByPublicID(ref.ID); name == "" && t != nil {
		name = t.Name
	}
	if name == "" {
		refused.Problem = message.Problem{Code: message.UnknownTopicID, Message: "This server does not host this topic ID."}
		return refused, false
	}
	if r.checkTopic(c, kmsg.ACLOperationDescribe, name) != message.OK {
		return refused, false
	}
	refused.Name = name
	if r.Image.Topic(name) == nil && !r.may(access.Action{Operation: kmsg.ACLOperationDelete, Type: kmsg.ACLResourceTypeTopic, Name: name}) {
		refused.Problem = message.Problem{Code: message.UnknownTopicOrPartition, Message: "This server does not host this topic-partition."}
		return refused, false
	}
	return refused, r.checkTopic(c, kmsg.ACLOperationDelete, name) == message.OK
}

// topicRefs returns the topics that a request names, and refuses those that it names by name and id
// at once.
func topicRefs(q *kmsg.DeleteTopicsRequest) (refs []message.TopicRef, refused []kmsg.DeleteTopicsResponseTopic) {
	for _, name := range q.TopicNames {
		refs = append(refs, message.TopicRef{Name: name})
	}
	for _, t := range q.Topics {
		switch {
		case t.Topic != nil && t.TopicID != [16]byte{}:
			refused = append(refused, kmsg.DeleteTopicsResponseTopic{Topic: t.Topic, TopicID: t.TopicID, ErrorCode: int16(message.InvalidRequest),
				ErrorMessage: stringOrNil("You may not specify both topic name and topic id.")})
		case t.Topic != nil:
			refs = append(refs, message.TopicRef{Name: *t.Topic})
		default:
			refs = append(refs, message.TopicRef{ID: t.TopicID})
		}
	}
	return refs, refused
}

func deleteTopicResponse(r *Request, t message.TopicDeleted) kmsg.DeleteTopicsResponseTopic {
	if t.Code == message.TopicDeletionDisabled && r.Version < 3 {
		t.Code = message.InvalidRequest
	}
	return kmsg.DeleteTopicsResponseTopic{Topic: stringOrNil(t.Name), TopicID: t.ID, ErrorCode: int16(t.Code), ErrorMessage: stringOrNil(t.Message)}
}
