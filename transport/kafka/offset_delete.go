package kafka

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// offsetDeleteAPI serves OffsetDelete, which deletes a group's offsets for partitions that it does
// not subscribe to (KIP-496, S76).
var offsetDeleteAPI = api{key: 47, min: 0, max: 0, handle: decoded(onOffsetDelete), schema: "s (s (4))"}

func onOffsetDelete(c stage.Context, r *Request, q *kmsg.OffsetDeleteRequest) {
	resp := kmsg.NewPtrOffsetDeleteResponse()
	if r.respondIfRefused(c, r.checkGroup(c, kmsg.ACLOperationDelete, q.Group)) {
		return
	}
	ask := &message.DeleteOffsets{Group: q.Group}
	codes := addDeletedOffsets(c, r, q, resp, ask)
	askGroupCoordinator(c, r, q.Group, ask, coordinatorTimeout, message.CoordinatorNotAvailable, func(c stage.Context, done *message.OffsetsDeleted, code message.Code) {
		if code == message.OK {
			code = done.Code
		}
		resp.ErrorCode = int16(code)
		if code != message.OK {
			resp.Topics = nil
		}
		codes.set(done.Codes, code, code)
		r.Respond(c, resp)
	})
}

// addDeletedOffsets adds existing partitions to ask, and sets an error for the others.
func addDeletedOffsets(c stage.Context, r *Request, q *kmsg.OffsetDeleteRequest, resp *kmsg.OffsetDeleteResponse, ask *message.DeleteOffsets) (f errorCodes) {
	resp.Topics = make([]kmsg.OffsetDeleteResponseTopic, len(q.Topics))
	for i := range q.Topics {
		qt, rt := &q.Topics[i], &resp.Topics[i]
		rt.Topic = qt.Topic
		rt.Partitions = make([]kmsg.OffsetDeleteResponseTopicPartition, len(qt.Partitions))
		known := message.TopicPartitions{Topic: qt.Topic}
		t, code := r.findTopic(c, kmsg.ACLOperationRead, qt.Topic, message.TopicID{}, false)
		for j := range qt.Partitions {
			rp := &rt.Partitions[j]
			rp.Partition = qt.Partitions[j].Partition
			rp.ErrorCode = int16(code)
			if code == message.OK && t.Partition(rp.Partition) == nil {
				rp.ErrorCode = int16(message.UnknownTopicOrPartition)
			}
			if rp.ErrorCode != 0 {
				continue
			}
			text := fmt.Sprintf("delete the offset of partition %d of %s", rp.Partition, qt.Topic)
			r.auditChange(kmsg.ACLOperationDelete, kmsg.ACLResourceTypeGroup, q.Group, text, &rp.ErrorCode)
			known.Partitions, f = append(known.Partitions, rp.Partition), append(f, &rp.ErrorCode)
		}
		if len(known.Partitions) > 0 {
			ask.Topics = append(ask.Topics, known)
		}
	}
	return f
}
