package mysql

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	protocol "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// packetBytesMax is the largest max_allowed_packet, with room for the header of an event.
	packetBytesMax = 1<<30 + 1<<20
	loginBytesMax  = 1 << 18
)

var errOtherProtocol = errors.New("the server does not speak MySQL's classic protocol")

// login connects and authenticates. It never offers LOAD DATA LOCAL or several statements in a
// query.
func (s *Server) login(ctx context.Context, address string) (*Conn, error) {
	host, _, _ := net.SplitHostPort(address)
	config, isRequired, err := s.tlsConfig(host)
	if err != nil {
		return nil, err
	}
	timeout := cmp.Or(s.Timeout, defaultTimeout)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	k, err := dial(ctx, address, timeout)
	if err != nil {
		return nil, err
	}
	database := s.Database.Text
	if s.createsDatabase() {
		database = ""
	}
	c := &Conn{socket: k}
	defer context.AfterFunc(ctx, k.abort)()
	err = withoutPanic(func() error {
		offersTLS, err := k.peekGreeting()
		switch {
		case err != nil:
			return err
		case !offersTLS && isRequired:
			return connect.Invalid(cmp.Or(s.SSLMode.Setting, s.Host.Setting), "the server offers no TLS")
		case !offersTLS:
			config = nil
		}
		k.inspect = s.loginGuard(config != nil)
		dialed := func(context.Context, string, string) (net.Conn, error) { return k, nil }
		c.client, err = client.ConnectWithDialer(ctx, "tcp", address, s.User.Text, s.Password.Text, database, dialed,
			func(c *client.Conn) error {
				c.SetTLSConfig(config)
				c.SetAttributes(map[string]string{"program_name": "troupe connect"})
				c.UnsetCapability(protocol.CLIENT_QUERY_ATTRIBUTES)
				return c.SetCollation("utf8mb4_general_ci")
			})
		return err
	})
	if err != nil {
		k.abort()
		return nil, cmp.Or(k.refusal, ctx.Err(), err)
	}
	k.inspect = nil
	c.client.MaxAllowedPacket = packetBytesMax
	return c, nil
}

// loginGuard returns a check of the bytes that arrive during a login. The library would send the
// password in any form that a server asks for.
func (s *Server) loginGuard(hasTLS bool) func([]byte) error {
	var received []byte
	return func(next []byte) error {
		received = append(received, next...)
		switch {
		case len(received) > loginBytesMax:
			return errOtherProtocol
		case hasTLS:
		case bytes.Contains(received, []byte(protocol.AUTH_CLEAR_PASSWORD)):
			return connect.Invalid(cmp.Or(s.SSLMode.Setting, s.Host.Setting),
				"the server asks for the password in clear text, which is only sent with TLS")
		case s.isOff("allowPublicKeyRetrieval") && bytes.Contains(received, []byte("-----BEGIN")):
			return connect.Invalid(s.property("allowPublicKeyRetrieval").Setting,
				"the user's password needs TLS, or allowPublicKeyRetrieval=true")
		}
		return nil
	}
}

// trimSalt removes the zero after the salt of a switch to SHA-256. The library takes it for a part
// of the salt, and then encrypts a password of 20 bytes or more wrongly.
func trimSalt(packet []byte) []byte {
	const headerBytes, saltBytes = 4, 20
	for _, plugin := range []string{protocol.AUTH_SHA256_PASSWORD, protocol.AUTH_CACHING_SHA2_PASSWORD} {
		start := "\xfe" + plugin + "\x00"
		if len(packet) == headerBytes+len(start)+saltBytes+1 && bytes.HasPrefix(packet[headerBytes:], []byte(start)) {
			packet[0]--
			return packet[:len(packet)-1]
		}
	}
	return packet
}

// socket is a connection that waits for a silent server only while that is alive.
type socket struct {
	net.Conn
	// lifetime ends when the socket is closed.
	lifetime context.Context
	end      context.CancelFunc
	patience time.Duration
	// isAlive is nil during the login.
	isAlive func() bool
	// unread is returned before further bytes.
	unread []byte
	// inspect, unless it is nil, can refuse the bytes that arrive. refusal is its error.
	inspect func([]byte) error
	refusal error
	// hasDeadline is set while a caller's read deadline replaces patience.
	hasDeadline bool
}

func dial(ctx context.Context, address string, patience time.Duration) (*socket, error) {
	keepAlive := net.KeepAliveConfig{Enable: true, Idle: 15 * time.Second, Interval: 5 * time.Second, Count: 4}
	conn, err := (&net.Dialer{KeepAliveConfig: keepAlive}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	lifetime, end := context.WithCancel(context.Background())
	return &socket{Conn: conn, lifetime: lifetime, end: end, patience: patience}, nil
}

// peekGreeting reads the server's first packet, and leaves it for the next Read.
func (k *socket) peekGreeting() (offersTLS bool, err error) {
	header := make([]byte, 4)
	if _, err := io.ReadFull(k, header); err != nil {
		return false, err
	}
	size := binary.LittleEndian.Uint32(header)
	if size < 3 || size > loginBytesMax {
		return false, errOtherProtocol
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(k, body); err != nil {
		return false, err
	}
	if body[0] == protocol.ERR_HEADER {
		return false, &protocol.MyError{Code: binary.LittleEndian.Uint16(body[1:]), Message: string(body[3:])}
	}
	const capabilitiesAt = 13 // after the version
	_, rest, _ := bytes.Cut(body, []byte{0})
	if body[0] != protocol.ClassicProtocolVersion || len(rest) < capabilitiesAt+2 {
		return false, errOtherProtocol
	}
	k.unread = append(header, body...)
	return uint32(binary.LittleEndian.Uint16(rest[capabilitiesAt:]))&protocol.CLIENT_SSL != 0, nil
}

func (k *socket) SetReadDeadline(t time.Time) error {
	k.hasDeadline = !t.IsZero()
	return k.Conn.SetReadDeadline(t)
}

func (k *socket) Read(p []byte) (int, error) {
	if len(k.unread) > 0 {
		n := copy(p, k.unread)
		k.unread = k.unread[n:]
		return n, nil
	}
	if k.hasDeadline {
		return k.Conn.Read(p)
	}
	for {
		_ = k.Conn.SetReadDeadline(time.Now().Add(k.patience)) // Read reports a closed socket
		n, err := k.Conn.Read(p)
		if k.inspect != nil {
			k.refusal = k.inspect(p[:n])
			if k.refusal != nil {
				return 0, k.refusal
			}
			n = len(trimSalt(p[:n]))
		}
		if !k.isOnlySlow(err) {
			return n, err
		}
	}
}

func (k *socket) Write(p []byte) (written int, err error) {
	for {
		_ = k.SetWriteDeadline(time.Now().Add(k.patience)) // Write reports a closed socket
		n, err := k.Conn.Write(p[written:])
		written += n
		if !k.isOnlySlow(err) {
			return written, err
		}
	}
}

func (k *socket) isOnlySlow(err error) bool {
	return errors.Is(err, os.ErrDeadlineExceeded) && k.isAlive != nil && k.isAlive()
}

// abort closes the socket. Any goroutine can call it.
func (k *socket) abort() {
	k.end()
	_ = k.Close() // nothing is buffered
}
