package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// addOffsetsToTxnAPI serves AddOffsetsToTxn, which adds the partition with a group's offsets to a
// producer's transaction (KIP-98). v2 has a code for a fenced producer, v3 is flexible. Producers
// of transaction version 2 do not need it.
var addOffsetsToTxnAPI = api{key: 25, min: 0, max: 4, handle: decoded(onAddOffsetsToTxn), schema: "s 8 2 s"}

func onAddOffsetsToTxn(c stage.Context, r *Request, q *kmsg.AddOffsetsToTxnRequest) {
	resp := kmsg.NewPtrAddOffsetsToTxnResponse()
	answer := func(c stage.Context) { r.Respond(c, resp) }
	if r.respondIfRefused(c, r.checkTxn(c, kmsg.ACLOperationWrite, q.TransactionalID)) ||
		r.respondIfRefused(c, r.checkGroup(c, kmsg.ACLOperationRead, q.Group)) {
		return
	}
	r.awaitCoordinators(c, coordinatorOfGroup, func(c stage.Context) {
		id, _, code := coordinatorPartition(r.Image, groupTopic, q.Group)
		if q.Group == "" || len(q.Group) > idBytesMax {
			code = message.InvalidGroupID
		}
		if code != message.OK {
			resp.ErrorCode = int16(code)
			answer(c)
			return
		}
		e := &txnPartitions{request: message.VerifyTxn{TransactionalID: q.TransactionalID, ProducerID: q.ProducerID, ProducerEpoch: q.ProducerEpoch}}
		e.add(r, groupTopic, id.Index, &resp.ErrorCode)
		e.send(c, r, answer)
	})
}
