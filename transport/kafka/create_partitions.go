package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// createPartitions increases the partition counts of topics (S105).
var createPartitions = api{key: 37, min: 0, max: 3, lease: changesMetadata,
	schema: "(s 4 ([4])) 4 1", handle: decoded(onCreatePartitions)}

func onCreatePartitions(c stage.Context, r *Request, q *kmsg.CreatePartitionsRequest) {
	var allowed []message.NewPartitions
	resp := kmsg.NewPtrCreatePartitionsResponse()
	for _, t := range q.Topics {
		if refused := r.checkTopic(c, kmsg.ACLOperationAlter, t.Topic); refused != message.OK {
			resp.Topics = append(resp.Topics, kmsg.CreatePartitionsResponseTopic{Topic: t.Topic, ErrorCode: int16(refused)})
			continue
		}
		more := message.NewPartitions{Name: t.Topic, Count: t.Count}
		for _, a := range t.Assignment {
			more.Assignment = append(more.Assignment, nodeIDs(a.Replicas))
		}
		if !q.ValidateOnly {
			added := max(int(t.Count)-r.partitionCount(message.TopicRef{Name: t.Topic}), 0)
			if exceeded := r.useMutations(c, added, r.Version >= 3); exceeded.Code != message.OK {
				resp.Topics = append(resp.Topics, kmsg.CreatePartitionsResponseTopic{Topic: t.Topic, ErrorCode: int16(exceeded.Code), ErrorMessage: stringOrNil(exceeded.Message)})
				continue
			}
		}
		allowed = append(allowed, more)
	}
	guardGrowth(c, r, allowed, func(c stage.Context, refusals map[string]string) {
		ask := &message.CreatePartitions{ValidateOnly: q.ValidateOnly}
		for _, more := range allowed {
			if why := refusals[more.Name]; why != "" {
				resp.Topics = append(resp.Topics, kmsg.CreatePartitionsResponseTopic{Topic: more.Name,
					ErrorCode: int16(message.PolicyViolation), ErrorMessage: &why})
			} else {
				ask.Topics = append(ask.Topics, more)
			}
		}
		askForPartitions(c, r, q, ask, resp)
	})
}

// askForPartitions adds the controller's results to a response, and sends it.
func askForPartitions(c stage.Context, r *Request, q *kmsg.CreatePartitionsRequest, ask *message.CreatePartitions,
	resp *kmsg.CreatePartitionsResponse) {
	askController(c, r, ask, requestTimeout(q.TimeoutMillis), func(c stage.Context, results *message.Results, p message.Problem) {
		for i, p := range problems(results, p, len(ask.Topics)) {
			resp.Topics = append(resp.Topics, kmsg.CreatePartitionsResponseTopic{Topic: ask.Topics[i].Name, ErrorCode: int16(p.Code), ErrorMessage: stringOrNil(p.Message)})
		}
		r.Respond(c, resp)
	})
}
