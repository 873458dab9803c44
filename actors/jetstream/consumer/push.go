package consumer

import (
	"fmt"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// push is what only push consumers have.
type push struct {
	// window is how many bytes may be on their way to the client; 0: no limit. It grows up to
	// flowControlMax while the client keeps up.
	window int
	sent   int
	// asked is the subject at which the client's answer to flow control is expected, and askedBytes
	// how many bytes it confirms. Empty: nothing was asked.
	asked        string
	askedBytes   int
	asks         int
	heartbeatDue time.Time
	active       bool
}

const flowControlMax = server.JsFlowControlMaxPending

func (p *push) setConfig(c *server.ConsumerConfig) {
	if c.FlowControl && p.window == 0 {
		p.window = flowControlMax / 16
	}
}

// deliverPush sends all messages to the consumer's subject while it has a client there.
func (k *Consumer) deliverPush(t *turn, now time.Time, interest func(string) bool) {
	to, p := k.Config.DeliverSubject, &k.push
	p.active = interest(to)
	if !p.active {
		return
	}
	k.activeAt = now
	if p.heartbeatDue.IsZero() && k.Config.Heartbeat > 0 {
		p.heartbeatDue = now.Add(k.Config.Heartbeat)
	}
	for !now.Before(k.notBefore) && (p.window == 0 || p.sent <= p.window) && !t.isFull() {
		m, times, ok := k.nextMessage(now)
		if !ok || !t.hasRoom(to) || !k.canRead(m) {
			break
		}
		reply, size := t.ackSubject(k, m, times)
		k.take(m, times)
		t.add(k.deliver(now, to, reply, size, m, times), k.undelivered)
		if k.Config.Heartbeat > 0 {
			p.heartbeatDue = now.Add(k.Config.Heartbeat)
		}
		if p.window > 0 {
			p.sent += size
			t.addStatuses(k.askFlowControl())
		}
	}
}

// askFlowControl asks the client to answer once it has received everything before, when half of the
// window is used, or if it may not get more messages without an acknowledgement.
func (k *Consumer) askFlowControl() []Delivery {
	p := &k.push
	isDue := p.sent > p.window/2 || (k.acksAsked() && k.awaitsAcks())
	if p.asked != "" || !isDue {
		return nil
	}
	return k.flowControl()
}

// acksAsked reports whether the answers to flow control are the acknowledgements.
func (k *Consumer) acksAsked() bool { return k.Config.AckPolicy == server.AckFlowControl }

func (k *Consumer) flowControl() []Delivery {
	p := &k.push
	p.asks++
	p.asked = fmt.Sprintf("$JS.FC.%s.%s.%d", k.Stream, k.Name, p.asks)
	p.askedBytes = p.sent
	return []Delivery{{To: k.Config.DeliverSubject, Reply: p.asked, Header: "NATS/1.0 100 FlowControl Request\r\n\r\n"}}
}

// FlowControl takes the client's answer at a subject. If answers are acknowledgements, received is
// the position up to which the client has everything.
func (k *Consumer) FlowControl(now time.Time, at string, received Position) (a Acked) {
	p := &k.push
	if at != p.asked {
		return a
	}
	p.window = min(2*p.window, flowControlMax)
	p.sent = max(p.sent-p.askedBytes, 0)
	p.asked = ""
	if k.acksAsked() && received.Stream > 0 {
		k.acknowledge(now, received, &a)
	}
	return a
}

// pushHeartbeat sends a heartbeat to the consumer's subject if it was silent for long enough.
func (k *Consumer) pushHeartbeat(now time.Time, interest func(string) bool) []Delivery {
	p := &k.push
	if !k.IsPush() || p.heartbeatDue.IsZero() || now.Before(p.heartbeatDue) {
		return nil
	}
	p.heartbeatDue = now.Add(k.Config.Heartbeat)
	if !interest(k.Config.DeliverSubject) {
		return nil
	}
	out := []Delivery{k.idleHeartbeat(k.Config.DeliverSubject)}
	if k.acksAsked() && k.unacked.len() > 0 && p.asked == "" {
		out = append(out, k.flowControl()...)
	}
	return out
}

func (k *Consumer) idleHeartbeat(to string) Delivery {
	stalled := ""
	if k.push.asked != "" {
		stalled = fmt.Sprintf("\r\n%s: %s", server.JSConsumerStalled, k.push.asked)
	}
	return status(to, "100 Idle Heartbeat\r\n%s: %d\r\n%s: %d%s", server.JSLastConsumerSeq, k.delivered.Consumer, server.JSLastStreamSeq, k.next-1, stalled)
}
