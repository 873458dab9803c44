package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// describeTopicPartitions lists topics and their partitions in pages (KIP-966, S109).
var describeTopicPartitions = api{key: 75, min: 0, max: 0, schema: "(s) 4 ?(s 4)", handle: decoded(onDescribeTopicPartitions)}

func onDescribeTopicPartitions(c stage.Context, r *Request, q *kmsg.DescribeTopicPartitionsRequest) {
	left := max(1, min(int(q.ResponsePartitionLimit), int(r.Layers().Number("max.request.partition.size.limit"))))
	resp := kmsg.NewPtrDescribeTopicPartitionsResponse()
	resp.Topics = []kmsg.DescribeTopicPartitionsResponseTopic{}
	page := &page{r: r, resp: resp, left: left}
	if q.Cursor != nil {
		page.from = q.Cursor.Topic
		page.first = q.Cursor.Partition
	}
	if len(q.Topics) == 0 {
		for t := range r.Image.TopicsFrom(page.from) {
			if r.maySee(kmsg.ACLResourceTypeTopic, t.Name) && !page.add(t.Name, t) {
				break
			}
		}
		r.Respond(c, resp)
		return
	}
	names := make([]string, 0, len(q.Topics))
	for _, t := range q.Topics {
		names = append(names, t.Topic)
	}
	slices.Sort(names)
	var refused []kmsg.DescribeTopicPartitionsResponseTopic
	for _, name := range slices.Compact(names) {
		if name < page.from {
			continue
		}
		if code := r.checkTopic(c, kmsg.ACLOperationDescribe, name); code != message.OK {
			refused = append(refused, refusedTopic(name, code))
		} else if !page.add(name, r.Image.Topic(name)) {
			break
		}
	}
	resp.Topics = append(resp.Topics, refused...)
	r.Respond(c, resp)
}

func refusedTopic(name string, code message.Code) kmsg.DescribeTopicPartitionsResponseTopic {
	out := kmsg.NewDescribeTopicPartitionsResponseTopic()
	out.Topic = &name
	out.ErrorCode = int16(code)
	out.Partitions = []kmsg.DescribeTopicPartitionsResponseTopicPartition{}
	return out
}

// page fills a response with a limited number of partitions, from the cursor on.
type page struct {
	r     *Request
	resp  *kmsg.DescribeTopicPartitionsResponse
	left  int
	from  string
	first int32
}

// add appends a topic. It returns false if the page is full, and sets the cursor for the next one.
func (p *page) add(name string, t *image.Topic) bool {
	first := int32(0)
	if name == p.from {
		first = max(p.first, 0)
	}
	if p.left <= 0 {
		p.cursor(name, first)
		return false
	}
	out := kmsg.NewDescribeTopicPartitionsResponseTopic()
	out.Topic = &name
	out.AuthorizedOperations = p.r.authorizedOperations(kmsg.ACLResourceTypeTopic, name)
	out.Partitions = []kmsg.DescribeTopicPartitionsResponseTopicPartition{}
	if t == nil {
		out.ErrorCode = int16(message.UnknownTopicOrPartition)
		if invalidTopicName(name) {
			out.ErrorCode = int16(message.InvalidTopicException)
		}
		p.resp.Topics = append(p.resp.Topics, out)
		return true
	}
	out.TopicID = t.PublicID()
	out.IsInternal = t.Internal
	index := first
	for ; int(index) < len(t.Partitions) && p.left > 0; index++ {
		out.Partitions = append(out.Partitions, p.partition(index, &t.Partitions[index]))
		p.left--
	}
	p.resp.Topics = append(p.resp.Topics, out)
	if int(index) < len(t.Partitions) {
		p.cursor(name, index)
		return false
	}
	return true
}

func (p *page) cursor(topic string, partition int32) {
	p.resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: topic, Partition: partition}
}

// partition has no null list, because clients do not check for it (L1). A leader that the client
// cannot reach is left out; that is no error here.
func (p *page) partition(index int32, at *image.Partition) kmsg.DescribeTopicPartitionsResponseTopicPartition {
	out := kmsg.DescribeTopicPartitionsResponseTopicPartition{Partition: index, LeaderID: int32(at.Leader), LeaderEpoch: at.LeaderEpoch,
		Replicas: int32IDs(at.Replicas), ISR: int32IDs(at.ISR), EligibleLeaderReplicas: int32IDs(at.ELR), LastKnownELR: int32IDs(at.LastKnownELR),
		OfflineReplicas: int32IDs(p.r.offlineReplicas(at.Replicas))}
	if p.r.leaderError(at.Leader) != message.OK {
		out.LeaderID = int32(message.NoNode)
	}
	return out
}
