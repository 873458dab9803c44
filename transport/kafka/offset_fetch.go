package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// offsetFetchAPI serves OffsetFetch, which returns the committed offsets of groups, -1 where there
// is none (S73, S74). v0 is like v1. v2 may ask for all offsets of a group and has an error code
// for it, v5 has leader epochs (KIP-320), v6 is flexible, v7 waits for transactions (KIP-447), v8
// has several groups (KIP-709), v9 is also for groups whose members have epochs (KIP-848), v10
// names topics by id.
var offsetFetchAPI = api{key: 9, min: 0, max: 10, handle: decoded(onOffsetFetch), schema: "s@-7 (s [4])@-7 (s s@9+ 4@9+ (s@-9 16@10+ [4]))@8+ 1@7+"}

func onOffsetFetch(c stage.Context, r *Request, q *kmsg.OffsetFetchRequest) {
	groups := q.Groups
	if r.Version < 8 {
		groups = []kmsg.OffsetFetchRequestGroup{singleGroupRequest(q)}
	}
	resp := kmsg.NewPtrOffsetFetchResponse()
	resp.Groups = make([]kmsg.OffsetFetchResponseGroup, len(groups))
	g := newFanIn(func(c stage.Context) {
		if r.Version < 8 {
			singleGroupResponse(resp)
		}
		r.Respond(c, resp)
	})
	for i := range groups {
		fetchGroup(c, r, &groups[i], q.RequireStable, &resp.Groups[i], g)
	}
	g.allAsked(c)
}

// singleGroupRequest converts a request below v8 to the form of v8. A null list stands for all
// topics.
func singleGroupRequest(q *kmsg.OffsetFetchRequest) kmsg.OffsetFetchRequestGroup {
	one := kmsg.NewOffsetFetchRequestGroup()
	one.Group = q.Group
	if q.Topics != nil {
		one.Topics = make([]kmsg.OffsetFetchRequestGroupTopic, len(q.Topics))
	}
	for i, t := range q.Topics {
		one.Topics[i] = kmsg.OffsetFetchRequestGroupTopic{Topic: t.Topic, Partitions: t.Partitions}
	}
	return one
}

// singleGroupResponse moves the one group of a response to where versions below v8 have it.
func singleGroupResponse(resp *kmsg.OffsetFetchResponse) {
	one := resp.Groups[0]
	resp.Groups = nil
	resp.ErrorCode = one.ErrorCode
	for _, t := range one.Topics {
		out := kmsg.OffsetFetchResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, kmsg.OffsetFetchResponseTopicPartition(p))
		}
		resp.Topics = append(resp.Topics, out)
	}
}

// fetchGroup fetches the offsets of one group, now or later, and then counts as arrived in g.
func fetchGroup(c stage.Context, r *Request, q *kmsg.OffsetFetchRequestGroup, stable bool, out *kmsg.OffsetFetchResponseGroup, g *fanIn) {
	g.pending++
	out.Group = q.Group
	topics := requestedTopics(c, r, q)
	finish := func(c stage.Context, got *message.OffsetsFetched, code message.Code) {
		if code == message.OK {
			code = got.Code
		}
		if code == message.OK && q.Topics != nil && len(got.Topics) != countFound(topics) {
			code = message.UnknownServerError
		}
		writeGroupOffsets(r, q, topics, got, code, out)
		g.arrived(c)
	}
	if refused := r.checkGroup(c, kmsg.ACLOperationDescribe, q.Group); refused != message.OK {
		finish(c, &message.OffsetsFetched{}, refused)
		return
	}
	ask := &message.FetchOffsets{Group: q.Group, Member: stringOrEmpty(q.MemberID), MemberEpoch: q.MemberEpoch, All: q.Topics == nil, RequireStable: stable}
	ask.Client = r.clientKey()
	_, ask.OnlyCopies = protocol.Field(&q.UnknownTags, protocol.OnlyCopiesTag)
	for i, t := range topics {
		if t.code == message.OK {
			ask.Topics = append(ask.Topics, message.TopicPartitions{Topic: t.name, Partitions: q.Topics[i].Partitions})
		}
	}
	r.offsetsCoordinator(c, q.Group, func(c stage.Context, at message.Address, code message.Code) {
		if code != message.OK {
			finish(c, &message.OffsetsFetched{}, code)
			return
		}
		askCoordinator(c, r, at, ask, coordinatorTimeout, message.CoordinatorNotAvailable, finish)
	})
}

// requestedTopicName is the name of a topic in a request, or an error: the id is unknown, or the
// client may not see the topic.
type requestedTopicName struct {
	name string
	code message.Code
}

// requestedTopics returns the names of a group's topics, in the order of the request. A topic need
// not exist if it is requested by name.
func requestedTopics(c stage.Context, r *Request, q *kmsg.OffsetFetchRequestGroup) []requestedTopicName {
	out := make([]requestedTopicName, len(q.Topics))
	for i := range q.Topics {
		out[i].name = q.Topics[i].Topic
		if r.Version >= 10 {
			t := r.Image.TopicByPublicID(q.Topics[i].TopicID)
			if t == nil {
				out[i].code = message.UnknownTopicID
				continue
			}
			out[i].name = t.Name
		}
		out[i].code = r.checkTopic(c, kmsg.ACLOperationDescribe, out[i].name)
	}
	return out
}

func countFound(topics []requestedTopicName) (n int) {
	for _, t := range topics {
		if t.code == message.OK {
			n++
		}
	}
	return n
}

// writeGroupOffsets writes a group's offsets in the order of the request. Versions 0 and 1 have no
// code for the group, so every partition gets it.
func writeGroupOffsets(r *Request, q *kmsg.OffsetFetchRequestGroup, topics []requestedTopicName, got *message.OffsetsFetched, code message.Code, out *kmsg.OffsetFetchResponseGroup) {
	out.ErrorCode = int16(code)
	switch {
	case code != message.OK && r.Version > 1:
		return
	case q.Topics == nil:
		writeAllOffsets(r, got, out)
		return
	}
	rest := got.Topics
	for i := range q.Topics {
		qt := &q.Topics[i]
		rt := kmsg.OffsetFetchResponseGroupTopic{Topic: qt.Topic, TopicID: qt.TopicID}
		if failed := firstError(code, topics[i].code); failed != message.OK {
			rt.Partitions = offsetErrors(qt.Partitions, failed)
		} else {
			rt.Partitions = fetchedOffsets(rest[0].Offsets)
			rest = rest[1:]
		}
		out.Topics = append(out.Topics, rt)
	}
}

// firstError returns the first code that is not OK.
func firstError(first, second message.Code) message.Code {
	if first != message.OK {
		return first
	}
	return second
}

// writeAllOffsets writes all committed offsets of a group that the client may see. From v10 on it
// leaves out deleted topics, which have no id.
func writeAllOffsets(r *Request, got *message.OffsetsFetched, out *kmsg.OffsetFetchResponseGroup) {
	for _, t := range got.Topics {
		rt := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic, Partitions: fetchedOffsets(t.Offsets)}
		known := r.Image.Topic(t.Topic)
		if r.Version >= 10 && known == nil || !r.maySee(kmsg.ACLResourceTypeTopic, t.Topic) {
			continue
		}
		if known != nil {
			rt.TopicID = known.PublicID()
		}
		out.Topics = append(out.Topics, rt)
	}
}

func fetchedOffsets(offsets []message.FetchedOffset) []kmsg.OffsetFetchResponseGroupTopicPartition {
	out := make([]kmsg.OffsetFetchResponseGroupTopicPartition, len(offsets))
	for i := range offsets {
		o := &offsets[i]
		out[i] = kmsg.OffsetFetchResponseGroupTopicPartition{Partition: o.Partition, Offset: o.Offset, LeaderEpoch: o.LeaderEpoch, Metadata: &o.Metadata, ErrorCode: int16(o.Code)}
	}
	return out
}

func offsetErrors(partitions []int32, code message.Code) []kmsg.OffsetFetchResponseGroupTopicPartition {
	none := make([]message.FetchedOffset, len(partitions))
	for i, p := range partitions {
		none[i] = message.FetchedOffset{Partition: p, Offset: -1, LeaderEpoch: -1, Code: code}
	}
	return fetchedOffsets(none)
}
