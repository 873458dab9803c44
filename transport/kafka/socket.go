package kafka

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/transport/audit"
	"github.com/troupe-broker/troupe/transport/sockets"
)

// socket is a client's TCP connection: the goroutine that reads its frames, and the ClientConn of
// its actor. While it waits for the client it holds no buffer.
type socket struct {
	listener *Listener
	conn     net.Conn
	raw      syscall.RawConn // nil: not a plain TCP connection
	// records is between conn and the TCP connection; nil if that is not encrypted.
	records *sockets.RecordBuffer
	direct  *Direct // nil: the listener has accepted it
	address message.Address
	ip      string
	host    string
	port    int32

	// authenticated is set once the client may send any request.
	authenticated atomic.Bool
	// loginDeadline is when it must have been set.
	loginDeadline time.Time
	// workTime is how long the client may be silent because it has records of a share group.
	workTime atomic.Int64
	// writeFailed is set before the connection is closed because the client takes no responses.
	writeFailed atomic.Bool
	// readFailed is set before the connection is closed because a log's file cannot be read.
	readFailed atomic.Bool

	// ended is closed with the connection.
	ended chan struct{}

	input  input
	output output

	mu     sync.Mutex
	change sync.Cond // of the fields below
	// window belongs to mu, except for its frames, which only the reading goroutine uses.
	window  Window
	counted int // bytes of the requests in flight that have arrived and that the intake counts
	closed  bool
	// memoryReleased is set once the connection's memory is returned. Requests that finish later
	// return none.
	memoryReleased bool
}

func newSocket(l *Listener, conn net.Conn) *socket {
	s := &socket{listener: l, conn: conn, loginDeadline: time.Now().Add(loginTimeout), ended: make(chan struct{})}
	s.change.L = &s.mu
	if plain, ok := conn.(*net.TCPConn); ok {
		s.raw, _ = plain.SyscallConn()
		if l.opts.TLS != nil {
			s.encrypt(plain)
		}
	}
	s.ip, _, _ = net.SplitHostPort(conn.RemoteAddr().String())
	if local, ok := conn.LocalAddr().(*net.TCPAddr); ok {
		s.host = local.IP.String()
		s.port = int32(local.Port)
	}
	s.authenticated.Store(l.opts.SASL == nil)
	s.input.socket = s
	s.input.arrival = l.opts.Memory.NewArrival(s.ip)
	s.output.socket = s
	return s
}

// Local returns the address that the client connected to.
func (s *socket) Local() (host string, port int32) { return s.host, s.port }

// Remote returns the client's address.
func (s *socket) Remote() string { return s.conn.RemoteAddr().String() }

// run reads frames until the connection ends.
func (s *socket) run() {
	opts := s.listener.opts
	var err error
	if s.direct != nil {
		opts = opts.forDirect(s.direct)
	} else {
		opts.principal, err = s.shakeHands()
	}
	if err != nil {
		s.refuse(err)
		return
	}
	if encrypted, ok := s.conn.(*tls.Conn); ok && opts.TLS != nil && opts.TLS.Watch != nil {
		stop := opts.TLS.Watch(encrypted, s.closeNow)
		defer stop()
	}
	opts.Notify = func(msg any) { s.listener.stage.Send(s.address, msg) }
	opts.SetPermit = s.setPermit
	spawned := s.listener.stage.Spawn(s.address, NewConnection(s, opts))
	err = s.readFrames()
	s.input.releaseBuffer()
	byNode := errors.Is(err, errIdle) || (errors.Is(err, net.ErrClosed) && !s.writeFailed.Load())
	if errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) || errors.Is(err, syscall.ECONNRESET) {
		err = nil
	}
	s.listener.stage.Send(s.address, &Closed{Err: err, ByNode: byNode, ReadFailed: s.readFailed.Load()})
	if spawned {
		s.awaitActor()
	}
	s.releaseMemory()
	s.listener.removeSocket(s)
}

// refuse ends a connection that has no actor yet.
func (s *socket) refuse(err error) {
	opts := &s.listener.opts
	if !errors.Is(err, net.ErrClosed) {
		opts.Audit.HandshakeFailed(audit.Client{Listener: opts.Listener, Remote: s.Remote()}, err)
	}
	s.closeNow()
	s.listener.removeSocket(s)
}

// awaitActor waits until the actor has closed the connection. It may validate the last requests
// first, whose memory counts until then.
func (s *socket) awaitActor() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for !s.closed && !s.output.closing {
		s.change.Wait()
	}
}

// releaseMemory returns the memory of the requests in flight. The actor may have ended before it
// received the last frames, and never finishes those.
func (s *socket) releaseMemory() {
	s.mu.Lock()
	s.memoryReleased = true
	held := s.counted
	s.mu.Unlock()
	s.input.arrival.Release(held)
}

func (s *socket) readFrames() error {
	for {
		size, err := s.input.readSize()
		if err != nil {
			return err
		}
		if size < 0 || size > s.listener.limits.RequestBytes {
			return oversizedRequestError(size, s.listener.limits.RequestBytes)
		}
		loginDone, err := s.admitLogin(size)
		if err != nil {
			return err
		}
		body, counted, err := s.readRequest(size)
		if err != nil {
			loginDone()
			return err
		}
		s.window.NoteFrame(body)
		processors.noteRequest(size)
		pass := stage.Stage.Deliver
		if len(s.input.buffer) > 0 { // requests that have arrived together are handled together
			pass = stage.Stage.Send
		}
		pass(s.listener.stage, s.address, &Frame{Bytes: body, Done: func(reusable bool) {
			if reusable {
				bufpool.Put(body)
			}
			loginDone()
			s.requestDone(size, counted)
		}})
	}
}

// readRequest reads a request once the connection and the node have room for it. counted is what
// the intake counts for it until requestDone.
func (s *socket) readRequest(size int) (body []byte, counted int, err error) {
	isCounted, isOpen := s.admitRequest(size)
	if !isOpen {
		return nil, 0, net.ErrClosed
	}
	body, err = s.input.readBody(size, isCounted)
	if err != nil {
		s.requestDone(size, 0)
		return nil, 0, err
	}
	if !isCounted {
		return body, 0, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counted += size
	return body, size, nil
}

// admitRequest waits until the connection may have one more request. It reports whether the intake
// counts that request.
//
// It cannot see meanwhile whether the client has left. So a pause without a request in flight, as
// for a quota, counts as idle time.
func (s *socket) admitRequest(size int) (isCounted, isOpen bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var idle *time.Timer
	for !s.closed && !s.window.MayRead(size, &s.listener.limits) {
		if idle == nil && s.window.inFlight == 0 && s.window.permit.mode == readNothing {
			idle = time.AfterFunc(s.listener.limits.Idle, s.closeNow)
		}
		s.change.Wait()
	}
	if idle != nil {
		idle.Stop()
	}
	if s.closed {
		return false, false
	}
	return s.window.Admit(size), true
}

// requestDone ends what readRequest began.
func (s *socket) requestDone(size, counted int) {
	s.mu.Lock()
	s.window.Done(size)
	s.counted -= counted
	s.change.Signal()
	isReleased := s.memoryReleased
	s.mu.Unlock()
	if !isReleased {
		s.input.arrival.Release(counted)
	}
}

func (s *socket) busy() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.window.inFlight+s.window.unwritten > 0
}

// closeNow ends the connection at once.
func (s *socket) closeNow() {
	s.mu.Lock()
	if !s.closed {
		s.closed = true
		close(s.ended)
	}
	s.change.Broadcast()
	s.mu.Unlock()
	s.conn.Close()
}
