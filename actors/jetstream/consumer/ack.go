package consumer

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// Acked is the result of an acknowledgement.
type Acked struct {
	// Done are the stream sequences that the consumer needs no more, in order.
	Done []uint64
	// Changed is set if the state changed that survives a failover.
	Changed bool
	// Answer is set if the client is answered, if it asks for that.
	Answer bool
	// Deliver are statuses for the client.
	Deliver []Delivery
}

// Ack takes an acknowledgement: the subject that was the delivery's reply, and its payload. reply
// is the subject at which the client waits for an answer.
//
// An earlier leader may have delivered a message and not stored that any more. Its acknowledgement
// is not confirmed, because the message will be delivered again.
func (k *Consumer) Ack(now time.Time, at, reply string, data []byte, interest func(string) bool) (a Acked) {
	d, ok := parseAckSubject(at)
	if !ok {
		return a
	}
	k.activeAt = now
	a.Answer = d.Stream <= k.delivered.Stream
	switch verb := string(data); {
	case len(data) == 0, verb == "+ACK", verb == "+OK":
		k.acknowledge(now, d, &a)
	case bytes.HasPrefix(data, server.AckNext):
		k.acknowledge(now, d, &a)
		a.Answer = false
		a.Deliver = k.Request(now, reply, data[len(server.AckNext):], interest)
	case bytes.HasPrefix(data, server.AckNak):
		a.Changed = k.refuse(now, d.Stream, bytes.TrimSpace(data[len(server.AckNak):]))
	case verb == string(server.AckProgress):
		if u := k.unacked.get(d.Stream); u != nil {
			a.Changed = u.delayed
			k.unacked.setDue(u, now.Add(ackWait(&k.Config, u.times)))
		}
	case bytes.HasPrefix(data, server.AckTerm):
		k.acknowledge(now, d, &a)
	}
	return a
}

// parseAckSubject reads the position of a delivery from its reply subject.
func parseAckSubject(s string) (p Position, ok bool) {
	tokens := strings.Split(s, ".")
	if len(tokens) < 9 {
		return p, false
	}
	stream, err := strconv.ParseUint(tokens[5], 10, 64)
	consumer, err2 := strconv.ParseUint(tokens[6], 10, 64)
	return Position{consumer, stream}, err == nil && err2 == nil && stream > 0
}

func (k *Consumer) acknowledge(now time.Time, d Position, a *Acked) {
	switch k.Config.AckPolicy {
	case server.AckExplicit:
		if k.forget(d.Stream) {
			a.Done = []uint64{d.Stream}
		}
	case server.AckAll, server.AckFlowControl:
		if d.Stream <= k.ackFloor.Stream || d.Stream > k.delivered.Stream {
			return
		}
		for u := k.unacked.first(); u != nil && u.sequence <= d.Stream; u = k.unacked.first() {
			a.Done = append(a.Done, u.sequence)
			k.unacked.remove(u.sequence)
		}
		k.ackFloor = d
	}
	if len(a.Done) > 0 {
		k.ackedAt = now
		a.Changed = true
	}
}

// refuse has a message delivered again, at once or after the delay that the client asks for. It
// reports whether the stored state has changed.
func (k *Consumer) refuse(now time.Time, sequence uint64, delay []byte) (changed bool) {
	u := k.unacked.get(sequence)
	if u == nil {
		return false
	}
	after, err := parseDelay(delay)
	if err != nil || after <= 0 {
		changed = u.delayed
		k.unacked.setDue(u, now) // like one whose time is over, so that it counts against MaxDeliver
		return changed
	}
	k.unacked.delay(u, now.Add(after))
	return true
}

func parseDelay(b []byte) (time.Duration, error) {
	if len(b) == 0 {
		return 0, nil
	}
	if b[0] == '{' {
		var o server.ConsumerNakOptions
		err := json.Unmarshal(b, &o)
		return o.Delay, err
	}
	return time.ParseDuration(string(b))
}
