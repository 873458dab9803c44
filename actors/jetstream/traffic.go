package jetstream

import (
	"github.com/troupe-broker/troupe/actors/message"
	ledger "github.com/troupe-broker/troupe/actors/message/usage"
)

// stepTraffic has the messages that one step has stored and sent, by direction.
type stepTraffic [2]struct{ bytes, messages int64 }

func (t *stepTraffic) add(d ledger.Direction, payload []byte) {
	t[d].bytes += int64(len(payload))
	t[d].messages++
}

// flush passes the counts to a ledger, which may be nil.
func (t *stepTraffic) flush(to *ledger.Traffic, of *message.Leadership) {
	for d, counted := range t {
		if counted.messages > 0 && to != nil && of != nil {
			to.Topics.Of(of.TopicName).Add(ledger.Direction(d), counted.bytes, counted.messages)
		}
	}
	*t = stepTraffic{}
}
