package consumer

import "time"

// Exceeded is a message that was delivered as often as allowed and not acknowledged.
type Exceeded struct {
	Sequence uint64
	Times    int
}

// DeliveredAt returns when an unacknowledged message was delivered last; ok is false if it is not
// one.
func (k *Consumer) DeliveredAt(sequence uint64) (at time.Time, ok bool) {
	u := k.unacked.get(sequence)
	if u == nil {
		return at, false
	}
	return u.due.Add(-ackWait(&k.Config, u.times)), true
}

// Pinned returns the id of the client that alone gets messages; empty: there is none.
func (k *Consumer) Pinned() string { return k.pin.id }
