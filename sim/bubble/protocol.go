package bubble

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

// kafkaAction returns the action of the Kafka request that begins with p.
func kafkaAction(p []byte) Action {
	if len(p) < 6 {
		return Other
	}
	switch kmsg.Key(binary.BigEndian.Uint16(p[4:])) {
	case kmsg.Produce:
		return Produce
	case kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.EndTxn:
		return Commit
	}
	return Other
}

// underLock has the requests that some clients send while they hold a lock.
var underLock = []kmsg.Key{kmsg.ApiVersions, kmsg.InitProducerID, kmsg.FindCoordinator, kmsg.SASLHandshake, kmsg.SASLAuthenticate}

// flushKafka is flush for frames with a length prefix.
func (c *Conn) flushKafka() (locked bool) {
	for len(c.unsent) >= 4 {
		end := 4 + int(binary.BigEndian.Uint32(c.unsent))
		if len(c.unsent) < end {
			break
		}
		frame := bytes.Clone(c.unsent[4:end])
		c.unsent = c.unsent[end:]
		locked = locked || len(frame) >= 2 && slices.Contains(underLock, kmsg.Key(binary.BigEndian.Uint16(frame)))
		c.send(frame)
	}
	return locked
}

// natsAction returns the action of NATS operations. It is a guess, since a payload may look like
// one.
func natsAction(p []byte) Action {
	switch {
	case bytes.Contains(p, []byte("PUB $JS.ACK.")):
		return Commit
	case bytes.Count(p, []byte("PUB ")) > bytes.Count(p, []byte("PUB $JS.")):
		return Produce
	}
	return Other
}

// natsInfo returns the line with which a node greets a NATS client.
func natsInfo(node message.NodeID) []byte {
	const line = `INFO {"server_id":"troupe-%d","server_name":"troupe-%[1]d","version":%q,"proto":1,"headers":true,` +
		`"jetstream":true,"max_payload":%d}` + "\r\n"
	return fmt.Appendf(nil, line, node, server.VERSION, message.NATSPayloadMax)
}

// flushNATS is flush for the NATS protocol. The first PING ends the handshake, during which nats.go
// holds its lock. So the answer takes no time.
func (c *Conn) flushNATS() {
	if !c.greeted {
		before, after, found := bytes.Cut(c.unsent, []byte("PING\r\n"))
		if !found {
			return
		}
		c.greeted = true
		c.unsent = slices.Concat(before, after)
		c.received = append(c.received, "PONG\r\n"...)
		c.signal()
	}
	if len(c.unsent) > 0 {
		c.send(c.unsent)
		c.unsent = nil
	}
}
