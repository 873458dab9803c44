package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

// createTopics creates topics (S100-S103). v4 has defaults, v5 returns the effective configuration,
// v7 the topic id.
var createTopics = api{key: 19, min: 0, max: 7, lease: changesMetadata,
	schema: "(s 4 2 (4 [4]) (s s)) 4 1@1+", handle: decoded(onCreateTopics)}

func onCreateTopics(c stage.Context, r *Request, q *kmsg.CreateTopicsRequest) {
	ask := &message.CreateTopics{ValidateOnly: q.ValidateOnly}
	resp := kmsg.NewPtrCreateTopicsResponse()
	forbidden := ""
	for _, t := range q.Topics {
		if refused := r.checkCreateTopic(c, t.Topic); refused != message.OK {
			if forbidden == "" {
				forbidden = creationRefusal(r)
			}
			p := message.Problem{Code: refused, Message: forbidden}
			resp.Topics = append(resp.Topics, createTopicResponse(r, message.TopicCreated{Name: t.Topic, Problem: p}))
			continue
		}
		n := newTopic(t)
		if refused := r.checkStreamSettings(c, t.Topic, settingsOf(&n)); refused.Code != message.OK {
			resp.Topics = append(resp.Topics, createTopicResponse(r, message.TopicCreated{Name: t.Topic, Problem: refused}))
			continue
		}
		if !q.ValidateOnly {
			if exceeded := r.useMutations(c, r.newPartitionCount(&n), r.Version >= 6); exceeded.Code != message.OK {
				resp.Topics = append(resp.Topics, createTopicResponse(r, message.TopicCreated{Name: t.Topic, Problem: exceeded}))
				continue
			}
		}
		ask.Topics = append(ask.Topics, n)
	}
	askController(c, r, ask, requestTimeout(q.TimeoutMillis), func(c stage.Context, created *message.TopicsCreated, p message.Problem) {
		for i, t := range ask.Topics {
			result := message.TopicCreated{Problem: p, Name: t.Name}
			if i < len(created.Results) {
				result = created.Results[i]
			}
			if result.Code != message.OK && !q.ValidateOnly {
				r.changeMutations(c, -r.newPartitionCount(&t))
			}
			resp.Topics = append(resp.Topics, createTopicResponse(r, result))
		}
		r.Respond(c, resp)
	})
}

// checkCreateTopic returns an error if the client may create neither all topics nor this one.
func (r *Request) checkCreateTopic(c stage.Context, name string) message.Code {
	if r.mayCluster(kmsg.ACLOperationCreate) {
		return r.checkCluster(c, kmsg.ACLOperationCreate)
	}
	return r.checkTopic(c, kmsg.ACLOperationCreate, name)
}

func newTopic(t kmsg.CreateTopicsRequestTopic) message.NewTopic {
	n := message.NewTopic{Name: t.Topic, Partitions: t.NumPartitions, ReplicationFactor: t.ReplicationFactor}
	for _, a := range t.ReplicaAssignment {
		n.Assignment = append(n.Assignment, message.Assignment{Partition: a.Partition, Replicas: nodeIDs(a.Replicas)})
	}
	for _, s := range t.Configs {
		n.Configs = append(n.Configs, message.ConfigEntry{Name: s.Name, Value: s.Value})
	}
	return n
}

// settingsOf returns a new topic's settings as changes.
func settingsOf(t *message.NewTopic) []message.ConfigOp {
	all := make([]message.ConfigOp, len(t.Configs))
	for i, s := range t.Configs {
		all[i] = message.ConfigOp{Name: s.Name, Value: s.Value}
	}
	return all
}

// createTopicResponse lists every effective setting of a new topic that the client may see (S102).
// By the schema the list may be null only beside an error, where it means nothing.
func createTopicResponse(r *Request, t message.TopicCreated) kmsg.CreateTopicsResponseTopic {
	out := kmsg.NewCreateTopicsResponseTopic()
	out.ErrorMessage = stringOrNil(t.Message)
	out.Topic = t.Name
	out.TopicID = t.ID
	out.ErrorCode = int16(t.Code)
	out.Configs = []kmsg.CreateTopicsResponseTopicConfig{}
	if t.Code != message.OK {
		return out
	}
	if !r.may(access.Action{Operation: kmsg.ACLOperationDescribeConfigs, Type: kmsg.ACLResourceTypeTopic, Name: t.Name}) {
		out.ConfigErrorCode = int16(message.TopicAuthorizationFailed)
		return out
	}
	out.NumPartitions = t.Partitions
	out.ReplicationFactor = t.ReplicationFactor
	own := map[string]string{}
	for _, s := range t.Configs {
		if s.Value != nil {
			own[s.Name] = *s.Value
		}
	}
	layers := r.Layers().ForReplicas(int(t.ReplicationFactor))
	for _, s := range setting.All(setting.OfTopic) {
		e := layers.Resolve(s, own)
		out.Configs = append(out.Configs, kmsg.CreateTopicsResponseTopicConfig{Name: s.Name, Value: visibleValue(e), ReadOnly: e.ReadOnly, Source: int8(e.Source), IsSensitive: s.Sensitive()})
	}
	return out
}

// visibleValue returns a value as clients may see it: secrets are null (S106).
func visibleValue(e setting.Resolved) *string {
	if e.Sensitive() {
		return nil
	}
	if e.Scope == setting.OfBroker && e.Value != nil {
		return new(setting.WithoutSecrets(*e.Value))
	}
	return e.Value
}
