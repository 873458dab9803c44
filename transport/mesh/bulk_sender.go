package mesh

import (
	"context"
	"net"
	"runtime"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/mesh/link"
	"github.com/troupe-broker/troupe/transport/sockets"
)

// bulkSender is the bulk lane's stream to a peer. It is opened when there is something to send, and
// closed with the session, because after a network failure TCP retries at growing intervals. The
// peer's lock guards its fields.
type bulkSender struct {
	wake     chan struct{} // buffered, for one signal
	endpoint bulkEndpoint  // the peer's; no address: unknown
	conn     net.Conn      // nil: not open
	dialed   string        // the address of the last attempt; it outlasts the session
	dialErr  error         // why that attempt failed
}

// close closes the stream, which also ends a blocked write. The caller holds the peer's lock.
func (o *bulkSender) close() {
	if o.conn != nil {
		o.conn.Close()
		o.conn = nil
	}
}

// sendBulk sends what is ready until the mesh is closed.
func (p *peer) sendBulk() {
	var frame link.FrameBuffers
	for {
		select {
		case <-p.mesh.ctx.Done():
			return
		case <-p.bulk.wake:
		}
		runtime.Gosched() // actors that are ready add their messages to the frame
		for p.sendBulkFrame(&frame) {
		}
	}
}

// sendBulkFrame sends the next frame; false if there is none, or no stream to send it on.
func (p *peer) sendBulkFrame(frame *link.FrameBuffers) bool {
	conn := p.nextBulkFrame(frame)
	if conn == nil {
		return p.connectBulk()
	}
	size := frame.Size()
	err := sockets.WritePieces(conn, frame.Buffers)
	frame.Release()
	if err == nil {
		p.mesh.counts.sent(size)
		p.mesh.counts.sentBulk(p.node, size)
		return true
	}
	p.updateLink(func(k *link.Link) {
		if p.bulk.conn == conn { // else the link was reset, which has closed it
			k.Reset("a frame could not be sent: " + err.Error())
			p.bulk.close()
		}
	})
	return true
}

// nextBulkFrame fills in the next frame, and returns the stream to send it on; nil if there is
// none.
func (p *peer) nextBulkFrame(frame *link.FrameBuffers) net.Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.bulk.conn == nil || !p.link.NextFrame(message.Bulk, time.Now(), frame) {
		return nil
	}
	return p.bulk.conn
}

// connectBulk opens the stream if something waits for it and the endpoint is known. It returns true
// if the stream is open, or if the endpoint has changed and should be tried.
func (p *peer) connectBulk() bool {
	p.mu.Lock()
	at, waits := p.bulk.endpoint, p.bulk.conn == nil && p.link.HasFrame(message.Bulk)
	p.mu.Unlock()
	return waits && at.address != "" && p.dialBulk(at)
}

// dialBulk opens the stream.
func (p *peer) dialBulk(at bulkEndpoint) bool {
	ctx, cancel := context.WithTimeout(p.mesh.ctx, p.mesh.opts.Limits.SilenceTimeout)
	defer cancel()
	conn, err := p.mesh.dialEndpoint(ctx, at)
	if err == nil {
		err = at.sendHandshake(conn)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bulk.dialed = at.address
	p.bulk.dialErr = err
	switch {
	case p.mesh.ctx.Err() != nil || err != nil:
		if conn != nil {
			conn.Close()
		}
		p.mesh.logUnreachable(p.node, at.address, err)
		return false
	case p.bulk.endpoint != at: // the peer has another endpoint by now
		conn.Close()
		return true
	}
	p.bulk.conn = sockets.Wrap(conn)
	return true
}

func (m *Mesh) dial(ctx context.Context, address string) (net.Conn, error) {
	if secure := m.tls.Load(); secure != nil {
		return sockets.DialTLS(ctx, address, secure)
	}
	return (&net.Dialer{}).DialContext(ctx, "tcp", address)
}

// logUnreachable logs, once a minute, that a connected node's bulk listener cannot be reached.
func (m *Mesh) logUnreachable(n message.NodeID, address string, err error) {
	if m.ctx.Err() == nil && !m.peerStops(n) && m.counts.unreachable.add(time.Now()) {
		m.opts.Log.Warn("mesh: cannot connect to a node's bulk listener: if the node has just restarted, DNS may still have its old address; "+
			"otherwise open it to this node (cluster.bulk.listen)", "peer", n, "address", address, "err", err)
	}
}
