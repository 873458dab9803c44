package txn

import (
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
)

// noProducerID is the value of a producer id that is not set.
const noProducerID int64 = -1

// producerIDTimeout is how long a new producer id may take. The broker may have to request a block
// of ids from the controller.
const producerIDTimeout = 10 * time.Second

// producerIDRequest numbers a request for a new producer id.
type producerIDRequest uint64

// producerIDRequests holds requests that wait for a producer id. They are decided again when it
// arrives, because the state may have changed.
type producerIDRequests struct {
	waiting map[producerIDRequest]waitingRequest
	last    producerIDRequest
}

type waitingRequest struct {
	from    brain.Caller
	request any
	// until is when it is not held any more for the end of a transaction.
	until time.Time
}

// requestProducerID requests an unused producer id from the broker.
func (t *Transactions) requestProducerID(q waitingRequest) {
	w := &t.producerIDs
	if w.waiting == nil {
		w.waiting = map[producerIDRequest]waitingRequest{}
	}
	w.last++
	w.waiting[w.last] = q
	t.effects.Asks = append(t.effects.Asks, brain.Ask{Ref: w.last, To: message.BrokerAt(t.env.Node), Message: &message.AssignProducerID{}, Timeout: producerIDTimeout})
}

func (t *Transactions) producerIDReceived(now time.Time, ref producerIDRequest, answer any) {
	q, waits := t.producerIDs.waiting[ref]
	if !waits {
		return
	}
	delete(t.producerIDs.waiting, ref)
	if id, _ := answer.(*message.ProducerIDAssigned); id != nil && id.Code == message.OK {
		t.decide(now, q, id.ID)
		return
	}
	t.reply(q.from, &message.CoordinatorInactive{Code: message.CoordinatorNotAvailable})
}
