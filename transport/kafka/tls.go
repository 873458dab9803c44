package kafka

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/transport/sockets"
)

// TLS is how a listener encrypts connections.
type TLS struct {
	// Config returns the configuration for a new connection.
	Config func() *tls.Config
	// Principal returns the principal of a client's certificate. nil: it has none.
	Principal func(*x509.Certificate) (string, error)
	// Watch has end called once the certificate of a connection no longer counts, unless stop was
	// called. nil: certificates count for ever.
	Watch func(c *tls.Conn, end func()) (stop func())
}

// recordBuffer is the TCP connection below a TLS connection.
//
// After the handshake it collects what is written, so that many TLS records need one system call,
// and so that a write never waits for the client. The output of the socket sends it.
type recordBuffer struct {
	*net.TCPConn
	raw syscall.RawConn

	mu sync.Mutex
	// hasSlot is set during the handshake. The goroutine of the handshake sets it, and reads it
	// without the lock.
	hasSlot bool
	// collecting is set after the handshake.
	collecting bool
	// unsent is a pooled buffer, nil if it is empty.
	unsent []byte
	// sending is set while a goroutine sends what was in unsent before.
	sending bool
}

// unsentBytesMax is how many bytes of records may be waiting. The output writes less at a time. The
// rest are answers to the client's own TLS messages, which it could request without end.
const unsentBytesMax = 2 * vectoredWriteBytes

var errUnsentRecords = errors.New("the client reads no answers to its TLS messages")

// Read implements net.Conn.
func (r *recordBuffer) Read(b []byte) (int, error) { return r.withoutSlot(r.TCPConn.Read, b) }

func (r *recordBuffer) setHasSlot(has bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hasSlot = has
}

// withoutSlot reads or writes. A handshake has no slot meanwhile, since its client may be slow.
func (r *recordBuffer) withoutSlot(do func([]byte) (int, error), b []byte) (int, error) {
	if r.hasSlot {
		allHandshakes.end()
		defer allHandshakes.begin()
	}
	return do(b)
}

func (r *recordBuffer) Write(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.collecting {
		return r.withoutSlot(r.TCPConn.Write, b)
	}
	if len(r.unsent)+len(b) > unsentBytesMax {
		return 0, errUnsentRecords
	}
	if cap(r.unsent)-len(r.unsent) < len(b) {
		more := append(bufpool.Get(len(r.unsent)+len(b)), r.unsent...)
		r.recycle()
		r.unsent = more
	}
	r.unsent = append(r.unsent, b...)
	return len(b), nil
}

func (r *recordBuffer) recycle() {
	if r.unsent != nil {
		bufpool.Put(r.unsent)
		r.unsent = nil
	}
}

// trySend sends what the socket takes at once. It reports whether that was everything.
func (r *recordBuffer) trySend() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.sending {
		return false
	}
	sent := 0
	if len(r.unsent) > 0 {
		// After an error, send meets it again.
		_ = r.raw.Write(func(fd uintptr) bool {
			sent = sockets.WriteNow(fd, r.unsent)
			return true
		})
	}
	if sent == len(r.unsent) {
		r.recycle()
		return true
	}
	r.unsent = r.unsent[:copy(r.unsent, r.unsent[sent:])]
	return false
}

// send sends everything. Only one goroutine may call it.
func (r *recordBuffer) send() error {
	r.mu.Lock()
	b := r.unsent
	r.unsent = nil
	r.sending = true
	r.mu.Unlock()
	_, err := r.TCPConn.Write(b)
	if b != nil {
		bufpool.Put(b)
	}
	r.mu.Lock()
	r.sending = false
	r.mu.Unlock()
	return err
}

// Close closes the connection. A last TLS alert is sent if the client takes it at once.
func (r *recordBuffer) Close() error {
	_ = r.SetWriteDeadline(time.Time{}) // tls.Conn lets no write follow the alert
	r.trySend()
	return r.TCPConn.Close()
}

// encrypt puts TLS between the socket and its TCP connection.
func (s *socket) encrypt(plain *net.TCPConn) {
	s.records = &recordBuffer{TCPConn: plain, raw: s.raw}
	s.raw = nil
	s.conn = tls.Server(s.records, s.listener.opts.TLS.Config())
}

// shakeHands ends the TLS handshake and returns the principal of the client's certificate, empty if
// it has none.
func (s *socket) shakeHands() (principal string, err error) {
	if s.listener.opts.TLS == nil {
		return "", nil
	}
	if err := s.conn.SetDeadline(s.loginDeadline); err != nil {
		return "", err
	}
	encrypted := s.conn.(*tls.Conn)
	allHandshakes.begin()
	s.records.setHasSlot(true)
	err = encrypted.Handshake()
	s.records.setHasSlot(false)
	allHandshakes.end()
	if err != nil {
		return "", handshakeError(err)
	}
	if err := s.conn.SetDeadline(time.Time{}); err != nil {
		return "", err
	}
	s.records.mu.Lock()
	s.records.collecting = true
	s.records.mu.Unlock()
	chain := encrypted.ConnectionState().PeerCertificates
	if len(chain) == 0 || s.listener.opts.TLS.Principal == nil {
		return "", nil
	}
	return s.listener.opts.TLS.Principal(chain[0])
}

// handshakeError adds the remedy to the usual causes of a failed handshake.
func handshakeError(err error) error {
	var notTLS tls.RecordHeaderError
	switch {
	case errors.As(err, &notTLS):
		return errors.New("the client does not speak TLS: set security.protocol to SSL or SASL_SSL in the client")
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET):
		return errors.New("the client ended the TLS handshake: it may not trust the broker's certificate, or miss its own host name there")
	case strings.Contains(err.Error(), "remote error: tls: "):
		return fmt.Errorf("the client ended the TLS handshake: %w: check its truststore, and the host names in the broker's certificate", err)
	case isTimeout(err):
		return errLoginTimeout
	}
	return fmt.Errorf("TLS handshake: %w", err)
}

// writeRecords is writeAtOnce for an encrypted connection.
func (o *output) writeRecords(b []byte) bool {
	if _, err := o.conn.Write(b); err != nil {
		return false
	}
	o.sent = len(b)
	return o.records.trySend()
}

// sendEncrypted writes responses. Bytes and slices pass through one buffer, so that the records are
// full.
func (o *output) sendEncrypted(batch []*Response) error {
	plain := bufpool.Get(encryptedWriteBytes)[:0]
	defer bufpool.Put(plain)
	flush := func() error {
		if _, err := o.conn.Write(plain); err != nil {
			return err
		}
		plain = plain[:0]
		if err := o.setWriteDeadline(); err != nil {
			return err
		}
		return o.records.send()
	}
	// next returns room for up to n bytes.
	next := func(n int) ([]byte, error) {
		if len(plain) == encryptedWriteBytes {
			if err := flush(); err != nil {
				return nil, err
			}
		}
		from := len(plain)
		plain = plain[:min(from+n, encryptedWriteBytes)]
		return plain[from:], nil
	}
	add := func(b []byte) error {
		for len(b) > 0 {
			room, err := next(len(b))
			if err != nil {
				return err
			}
			b = b[copy(room, b):]
		}
		return nil
	}
	for _, a := range batch {
		at := o.sent
		o.sent = 0
		for i := range a.Slices {
			cut := &a.Slices[i]
			if err := add(a.Bytes[at:cut.At]); err != nil {
				return err
			}
			at = cut.At
			for done := 0; done < cut.Slice.Bytes; {
				room, err := next(cut.Slice.Bytes - done)
				if err != nil {
					return err
				}
				if _, err := readFull(cut.Slice.File, room, cut.Slice.Position+int64(done)); err != nil {
					return err
				}
				done += len(room)
			}
		}
		if err := add(a.Bytes[at:]); err != nil {
			return err
		}
	}
	return flush()
}

// encryptedWriteBytes is how many bytes are encrypted and sent at a time: whole TLS records.
const encryptedWriteBytes = 8 * 16 << 10
