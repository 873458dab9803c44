package sim

import (
	"encoding/binary"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sim/check"
	"github.com/troupe-broker/troupe/sim/workload"
)

// timedConn is an ordinary client's connection beside a greedy client. It checks how long each
// request waits. These clients send no request without a response.
type timedConn struct {
	workload.Conn
	handler workload.Handler
	trial   *trial
	client  string
	// sent and received count requests and responses.
	sent, received int
	isClosed       bool
}

// dialTimed is Dial in a world whose only fault is a greedy client.
func (t *trial) dialTimed(client string, node message.NodeID, h workload.Handler) workload.Conn {
	c := &timedConn{handler: h, trial: t, client: client}
	c.Conn = t.World.Dial(client, node, c)
	return c
}

// isTimed reports whether a client's waits are bounded. The setup and the audits are not clients of
// the scenario.
func (t *trial) isTimed(client string) bool {
	g := t.scenario.Greed
	return g != nil && g.IsOnlyFault && client != greedyName && len(t.clients) > 0 && !t.nemesis.over
}

// Send is part of workload.Conn.
func (c *timedConn) Send(frame []byte) {
	c.sent++
	t, number, bytes := c.trial, c.sent, len(frame)
	api, bound := kmsg.NameForKey(int16(binary.BigEndian.Uint16(frame))), t.scenario.waitBound(c.client)
	t.After(bound, func() {
		if c.received < number && !c.isClosed {
			t.fail(check.OthersAreServed, "%s has waited %v for %s with %d bytes. The greedy client: %s.",
				c.client, bound, api, bytes, t.scenario.Greed.Kind)
		}
	})
	c.Conn.Send(frame)
}

// Close is part of workload.Conn.
func (c *timedConn) Close() {
	c.isClosed = true
	c.Conn.Close()
}

// Received is part of workload.Handler.
func (c *timedConn) Received(frame []byte) {
	c.received++
	c.handler.Received(frame)
}

// Closed is part of workload.Handler.
func (c *timedConn) Closed() {
	c.trial.fail(check.OthersAreServed, "%s was disconnected. The greedy client: %s.",
		c.client, c.trial.scenario.Greed.Kind)
	c.handler.Closed()
}

// checkShares requires that the shares of memory empty once the clients have left.
func (t *trial) checkShares() {
	for _, h := range t.members() {
		if h.Memory == nil {
			continue
		}
		for i := range h.Memory.Uses() {
			if !t.runUntil(2*time.Second, func() bool { return h.Memory.Uses()[i].Bytes == 0 }) {
				use := h.Memory.Uses()[i]
				t.fail(check.SharesAreReturned, "Node %d has %d bytes in %s.", h.ID, use.Bytes, use.Share.Name)
			}
		}
	}
}
