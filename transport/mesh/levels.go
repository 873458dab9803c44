package mesh

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// refuseUnreadable keeps an envelope from a node that cannot read its addresses, and reports
// whether it did. That node would reset the link, with all other messages in it. The sender gets
// the answer for an address without an actor.
func (m *Mesh) refuseUnreadable(env *stage.Envelope) bool {
	need := max(env.To.Kind.Level(), env.From.Kind.Level())
	if need == message.FloorLevel || !m.Link(env.To.Node).MayBeOlder {
		return false
	}
	if m.counts.unreadable.add(time.Now()) {
		m.opts.Log.Warn("mesh: message not sent: the node's release is too old for it; upgrade that node",
			"peer", env.To.Node, "to", env.To.String(), "level", need)
	}
	reply := stage.Envelope{From: env.To, To: env.From, Request: env.Request}
	switch {
	case env.Kind == stage.EnvelopeMessage && env.Request != 0:
		reply.Kind = stage.EnvelopeDown
	case env.Kind == stage.EnvelopeWatch:
		reply.Kind = stage.EnvelopeTerminated
	default:
		return true
	}
	m.opts.Receive(reply)
	return true
}
