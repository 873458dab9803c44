package kafka

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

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
	// Refused is called if either side has refused the other's certificate. It may be nil.
	Refused func(remote net.Addr, err error)
}

// slotConn is a TCP connection that gives up its handshake's slot while it reads or writes, since
// the client may be slow.
type slotConn struct {
	net.Conn
	// mu keeps the alert of another goroutine's Close from overlapping the end of the handshake.
	mu sync.Mutex
	// hasSlot is set during the handshake. The goroutine of the handshake sets it, and reads it
	// without the lock.
	hasSlot bool
}

// Read implements net.Conn.
func (c *slotConn) Read(b []byte) (int, error) { return c.withoutSlot(c.Conn.Read, b) }

// Write implements net.Conn.
func (c *slotConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.withoutSlot(c.Conn.Write, b)
}

func (c *slotConn) setHasSlot(has bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hasSlot = has
}

func (c *slotConn) withoutSlot(do func([]byte) (int, error), b []byte) (int, error) {
	if c.hasSlot {
		allHandshakes.end()
		defer allHandshakes.begin()
	}
	return do(b)
}

// encrypt puts TLS between the socket and its TCP connection.
func (s *socket) encrypt(plain *net.TCPConn) {
	s.records = sockets.NewRecordBuffer(&slotConn{Conn: plain}, s.raw)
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
	encrypted, below := s.conn.(*tls.Conn), s.records.Conn.(*slotConn)
	allHandshakes.begin()
	below.setHasSlot(true)
	err = encrypted.Handshake()
	below.setHasSlot(false)
	allHandshakes.end()
	if err != nil {
		if refused := s.listener.opts.TLS.Refused; refused != nil && isAboutCertificate(encrypted, err) {
			refused(encrypted.RemoteAddr(), err)
		}
		return "", handshakeError(err)
	}
	if err := s.conn.SetDeadline(time.Time{}); err != nil {
		return "", err
	}
	s.records.Collect()
	chain := encrypted.ConnectionState().PeerCertificates
	if len(chain) == 0 || s.listener.opts.TLS.Principal == nil {
		return "", nil
	}
	return s.listener.opts.TLS.Principal(chain[0])
}

// isAboutCertificate reports whether a handshake was refused after both sides had agreed on a
// cipher suite. Only the certificates are left to check then.
func isAboutCertificate(conn *tls.Conn, err error) bool {
	breaks := []error{io.EOF, io.ErrUnexpectedEOF, net.ErrClosed, syscall.ECONNRESET, syscall.EPIPE}
	hasBroken := isTimeout(err) || slices.ContainsFunc(breaks, func(cause error) bool { return errors.Is(err, cause) })
	return conn.ConnectionState().CipherSuite != 0 && !hasBroken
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
	if err := o.records.Encrypt(o.conn, b); err != nil {
		return false
	}
	o.sent = len(b)
	return o.records.TrySend()
}

// sendEncrypted writes responses. Bytes and slices pass through one buffer, so that the records are
// full.
func (o *output) sendEncrypted(batch []*Response) error {
	plain := o.takeCopyBuffer(sockets.EncryptBytes)
	defer o.returnCopyBuffer(plain)
	flush := func() error {
		if err := o.records.Encrypt(o.conn, plain); err != nil {
			return err
		}
		plain = plain[:0]
		if err := o.setWriteDeadline(); err != nil {
			return err
		}
		return o.records.Send()
	}
	// next returns room for up to n bytes.
	next := func(n int) ([]byte, error) {
		if len(plain) == cap(plain) {
			if err := flush(); err != nil {
				return nil, err
			}
		}
		from := len(plain)
		plain = plain[:min(from+n, cap(plain))]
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
