package consumer

import "github.com/nats-io/nats-server/v2/server"

const (
	// unackedBytes is about the memory of an unacknowledged message, and startBytes that of one in
	// starts.
	unackedBytes, startBytes = 160, 8
	// unackedMin is how many messages a consumer may have unacknowledged however short memory is. So
	// its own acknowledgements always wake a consumer that waits for room.
	unackedMin = 32
)

// Bytes returns about how much memory the consumer's lists of messages take.
func (k *Consumer) Bytes() int64 {
	return unackedBytes*int64(k.unacked.len()) + startBytes*int64(len(k.starts))
}

// SetAllowance limits the unacknowledged messages to so much memory. That acts like a lower
// max_ack_pending.
func (k *Consumer) SetAllowance(bytes int64) { k.unackedMax = max(bytes/unackedBytes, unackedMin) }

// AwaitsMemory reports whether only its allowance keeps the consumer from a new message.
func (k *Consumer) AwaitsMemory() bool {
	return k.undelivered > 0 && k.awaitsAcks() && !k.hasMaxAckPending()
}

// awaitsAcks reports whether no new message may be delivered before an acknowledgement.
func (k *Consumer) awaitsAcks() bool {
	isFull := k.unackedMax > 0 && int64(k.unacked.len()) >= k.unackedMax
	return k.Config.AckPolicy != server.AckNone && (isFull || k.hasMaxAckPending())
}

func (k *Consumer) hasMaxAckPending() bool {
	return k.Config.MaxAckPending > 0 && k.unacked.len() >= k.Config.MaxAckPending
}
