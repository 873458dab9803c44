package mesh

import (
	"bufio"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/mesh/link"
	"github.com/troupe-broker/troupe/transport/sockets"
)

// bulkListener accepts the bulk lane's streams from other nodes, one from each node that sends.
// Through NATS, these bytes would pass four more sockets and pipes, and two more goroutines.
type bulkListener struct {
	mesh            *Mesh
	listener        net.Listener
	endpoint        *bulkEndpoint
	derivedTLS      *tls.Config   // for senders that encrypt without certificates
	unauthenticated chan struct{} // one element for each stream before its handshake

	mu     sync.Mutex
	conns  map[net.Conn]bool
	closed bool
}

const (
	unauthenticatedMax = 64
	receiveBufferBytes = 64 << 10             // larger reads go directly to their destination
	acceptPause        = 5 * time.Millisecond // after an error, such as too many open files
)

func openBulkListener(m *Mesh) (*bulkListener, error) {
	listener, endpoint, err := listenBulk(&m.opts)
	if err != nil {
		return nil, err
	}
	derived, err := endpoint.serverConfig(m.opts.Secret)
	if err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	return &bulkListener{mesh: m, listener: listener, endpoint: endpoint, derivedTLS: derived,
		unauthenticated: make(chan struct{}, unauthenticatedMax), conns: map[net.Conn]bool{}}, nil
}

// accept accepts streams until the mesh is closed.
func (s *bulkListener) accept() {
	for {
		conn, err := s.listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			time.Sleep(acceptPause)
			continue
		}
		select {
		case s.unauthenticated <- struct{}{}:
			s.serveNew(sockets.Wrap(conn))
		default:
			conn.Close()
		}
	}
}

// serveNew serves a new stream on a goroutine of its own.
func (s *bulkListener) serveNew(conn net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		conn.Close()
		return
	}
	s.conns[conn] = true
	s.mesh.running.Go(func() {
		s.serve(conn)
		conn.Close()
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.conns, conn)
	})
}

func (s *bulkListener) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.listener.Close()
	for conn := range s.conns {
		conn.Close()
	}
}

// serve reads a stream to its end.
func (s *bulkListener) serve(from net.Conn) {
	conn, isTunnel, err := s.authenticate(from)
	<-s.unauthenticated
	if isTunnel && err == nil {
		s.mesh.serveTunnel(conn)
		return
	}
	in := &bulkReceiver{mesh: s.mesh, reader: bufio.NewReaderSize(conn, receiveBufferBytes)}
	admitted := err == nil
	if admitted {
		err = in.readFrames()
	}
	switch {
	case s.mesh.ctx.Err() != nil: // the mesh is closed
	case admitted:
		in.streamEnded(from, err)
	default:
		s.mesh.logDropped(err, handshakeSize, time.Now())
	}
}

// authenticate returns the stream of a connection after its handshake.
func (s *bulkListener) authenticate(conn net.Conn) (stream net.Conn, isTunnel bool, err error) {
	if err := conn.SetDeadline(time.Now().Add(s.mesh.opts.Limits.SilenceTimeout)); err != nil {
		return nil, false, err
	}
	stream, handshake, err := s.negotiate(conn)
	if err == nil {
		isTunnel, err = s.endpoint.checkHandshake(handshake)
	}
	if err != nil {
		return nil, false, err
	}
	return stream, isTunnel, conn.SetDeadline(time.Time{})
}

// bulkReceiver reads one stream.
type bulkReceiver struct {
	mesh    *Mesh
	reader  *bufio.Reader
	peer    *peer  // nil: no frame has arrived
	session uint64 // of the link, when the last frame arrived; 0: none
}

// readFrames receives frames until the stream ends. An invalid frame ends it too, because the start
// of the next one is then unknown.
func (in *bulkReceiver) readFrames() error {
	limits := &in.mesh.opts.Limits
	for {
		header, err := in.reader.Peek(link.HeaderMin)
		if err != nil {
			return err
		}
		size, err := link.FrameSize(header)
		if err == nil && size > limits.FrameBytes[message.Bulk]+link.HeaderMax {
			err = errTooLarge
		}
		if err != nil {
			in.mesh.logDropped(err, len(header), time.Now())
			return err
		}
		buf := limits.GetBuffer(size)[:size]
		if _, err := io.ReadFull(in.reader, buf); err != nil {
			return err
		}
		if err := in.receiveFrame(buf); err != nil {
			in.mesh.logDropped(err, size, time.Now())
			return err
		}
	}
}

// receiveFrame handles a frame once all of the peer's earlier ones are delivered. This stream may
// be new while a frame of the previous one is still being delivered.
func (in *bulkReceiver) receiveFrame(buf []byte) error {
	f, err := in.mesh.decodeFrame(buf, message.Bulk)
	switch {
	case err != nil:
		return err
	case in.peer == nil:
		in.peer = in.mesh.peer(f.Node)
		if in.peer == nil {
			return errTooManyPeers
		}
	case in.peer.node != f.Node:
		return errSender
	}
	in.peer.receiving.Lock()
	defer in.peer.receiving.Unlock()
	var messages []link.Message
	in.peer.updateLink(func(k *link.Link) {
		messages = k.Receive(&f, time.Now())
		if k.InSession(&f) {
			in.session = k.Session()
		}
	})
	in.mesh.deliverFrame(in.peer, messages, &f, buf)
	return nil
}

// streamEnded resets the link if the stream belonged to its current session.
func (in *bulkReceiver) streamEnded(conn net.Conn, err error) {
	if in.peer == nil {
		return
	}
	in.peer.updateLink(func(k *link.Link) {
		if in.session == k.Session() {
			k.Reset("the bulk stream from " + conn.RemoteAddr().String() + " has ended: " + err.Error())
		}
	})
}
