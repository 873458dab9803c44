package mesh

import (
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/mesh/link"
)

// peer is another node, with the link to it.
type peer struct {
	mesh *Mesh
	node message.NodeID

	receiving sync.Mutex // held while a frame of the bulk lane is handled

	mu           sync.Mutex
	link         *link.Link
	bulk         bulkSender
	up           bool   // the last logged state
	downReported bool   // the peer is in Mesh.brokenPeers or PeerDown is being called
	route        uint64 // the server's id of the route; 0: none
}

// state returns the link's state.
func (p *peer) state() link.State {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.link.State()
}

// updateLink calls do with the link, and then handles the consequences: it reports a broken link
// and wakes the senders that have something to send.
func (p *peer) updateLink(do func(*link.Link)) {
	p.mu.Lock()
	do(p.link)
	p.handleStateChange()
	control, bulk := p.link.HasFrame(message.Control), p.link.HasFrame(message.Bulk)
	p.mu.Unlock()
	if control {
		wakeSender(p.mesh.control.wake)
	}
	if bulk {
		wakeSender(p.bulk.wake)
	}
}

// handleStateChange logs a link that came up or broke, and has PeerDown called for a broken one.
// Each peer is in the channel at most once, so the channel always has room.
func (p *peer) handleStateChange() {
	switch state := p.link.State(); {
	case state == link.Up && !p.up:
		p.up = true
		p.mesh.opts.Log.Info("mesh: node connected", "peer", p.node)
	case state == link.Broken && !p.downReported:
		if p.up {
			p.logBreak()
		}
		p.up = false
		p.downReported = true
		p.bulk.close()
		p.bulk.endpoint = bulkEndpoint{} // unknown until the next hello
		p.mesh.brokenPeers <- p
	}
}

// logBreak logs and counts the end of a link that was up.
func (p *peer) logBreak() {
	if p.mesh.peerStops(p.node) {
		p.mesh.opts.Log.Info("mesh: node has stopped", "peer", p.node)
		return
	}
	p.mesh.counts.resets.Add(1)
	p.mesh.opts.Log.Warn("mesh: link to node reset", "peer", p.node, "err", p.link.BreakReason())
}

func (m *Mesh) peerStops(n message.NodeID) bool {
	return m.opts.PeerStops != nil && m.opts.PeerStops(n)
}

// startNextSession starts the link's next session.
func (p *peer) startNextSession(now time.Time) {
	p.updateLink(func(k *link.Link) {
		p.downReported = false
		k.StartNextSession(now)
	})
}

// receiveControl passes a frame of the control lane to the link, and returns the messages that it
// completes. A hello carries the peer's bulk endpoint.
func (p *peer) receiveControl(f *link.Frame, now time.Time) (messages []link.Message) {
	p.updateLink(func(k *link.Link) {
		messages = k.Receive(f, now)
		if f.Kind == link.Hello && k.FromKnownSession(f) {
			if endpoint, ok := decodeBulkEndpoint(f.Payload); ok {
				endpoint.hasKey = k.PeerLevel() >= message.Level8
				p.bulk.endpoint = endpoint
			}
		}
	})
	return messages
}

// nextControlFrame fills in the next frame of the control lane; false if there is none.
func (p *peer) nextControlFrame(now time.Time, frame *link.FrameBuffers) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.link.NextFrame(message.Control, now, frame)
}

// closeBulk closes the stream to the peer.
func (p *peer) closeBulk() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bulk.close()
}
