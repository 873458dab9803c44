package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// endTxnAPI serves EndTxn, which commits or aborts a producer's transaction. It responds once the
// decision is written (S93). v2 has a code for a fenced producer, v3 is flexible. v5 is transaction
// version 2: the producer continues with the id and epoch in the response (S94, KIP-890).
var endTxnAPI = api{key: 26, min: 0, max: 5, handle: decoded(onEndTxn), schema: "s 8 2 1"}

func onEndTxn(c stage.Context, r *Request, q *kmsg.EndTxnRequest) {
	if r.respondIfRefused(c, r.checkTxn(c, kmsg.ACLOperationWrite, q.TransactionalID)) {
		return
	}
	ask := &message.EndTxn{TransactionalID: q.TransactionalID, ProducerID: q.ProducerID, ProducerEpoch: q.ProducerEpoch, Commit: q.Commit}
	if r.Version >= 5 {
		ask.TxnVersion = 2
	}
	askTxnCoordinator(c, r, q.TransactionalID, ask, func(c stage.Context, is *message.TxnEnded, code message.Code) {
		resp := kmsg.NewPtrEndTxnResponse()
		resp.ProducerID = -1
		resp.ProducerEpoch = -1
		resp.ErrorCode = int16(r.fencedCode(firstError(code, is.Code), 2))
		if resp.ErrorCode == 0 {
			resp.ProducerID = is.ProducerID
			resp.ProducerEpoch = is.ProducerEpoch
		}
		r.Respond(c, resp)
	})
}
