package consumer

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/index"
)

// headerOverhead is what a stream may count for a message with headers, besides its overhead.
const headerOverhead = 4

// TooLarge reports whether NATS clients cannot get a message. Only a Kafka client can write one.
// overhead is what its stream counts for a message besides its bytes.
func TooLarge(m index.Message, overhead int) bool {
	return len(m.Subject) > message.NATSSubjectMax || int(m.Size)-overhead-len(m.Subject) > message.NATSMessageMax+headerOverhead
}

// skips reports whether the consumer cannot deliver a message, and then counts it. It must not
// become a delivery: that would wait for its acknowledgement, use up a client's request, and be a
// gap at which an ordered consumer begins again.
func (k *Consumer) skips(m index.Message) bool {
	if k.Config.HeadersOnly {
		m.Size = 0
	}
	if !TooLarge(m, k.Overhead) {
		return false
	}
	k.skipped++
	return true
}

// TakeSkipped returns how many messages were too large to be delivered since the last call.
func (k *Consumer) TakeSkipped() (n int) {
	n = k.skipped
	k.skipped = 0
	return n
}
