package nats

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/audit"
	"github.com/troupe-broker/troupe/transport/nats/rights"
)

// loginTimeout is how long a client may take for the TLS handshake and its CONNECT.
const loginTimeout = 10 * time.Second

// identity is what a client has proven.
type identity struct {
	access.Client
	// user is the name that it has given with a password; empty: it has given none.
	user string
	// keys are what the metadata had of that user's password at the login.
	keys storedKeys
	// expires is when the session ends; zero: never.
	expires time.Time
}

// lapsed returns why the login no longer counts; empty: it does.
func (who *identity) lapsed(img *image.Image, now time.Time) string {
	switch {
	case !who.expires.IsZero() && now.After(who.expires):
		return "its session has lasted for connections.max.reauth.ms"
	case who.user != "" && img != nil && keysOf(img, who.user) != who.keys:
		return "its user is deleted or has a new password"
	case img.BlockOf(message.Person{Principal: who.Principal}) != nil:
		return "its user is blocked"
	}
	return ""
}

var (
	errHandshake = errors.New("TLS handshake")
	// errLogged ends a login whose refusal is in the audit log already.
	errLogged = errors.New("the login is refused")
)

// auditClient returns whom a line of the audit log is about.
func auditClient(principal, remote string) audit.Client {
	return audit.Client{Listener: "NATS", Principal: principal, Remote: remote}
}

// login finds out who the client is. It returns what it has read, which the server has yet to get.
func (g *gate) login() (who identity, read []byte, err error) {
	if g.direct != nil {
		return *g.direct, nil, nil
	}
	security := &g.door.security
	who.Client = access.Client{Principal: anonymous, Address: addressOf(g.RemoteAddr())}
	_ = g.socket.SetDeadline(time.Now().Add(loginTimeout)) // a closed socket fails below
	defer func() { _ = g.socket.SetDeadline(time.Time{}) }()
	if g.tls != nil {
		if err := g.tls.Handshake(); err != nil {
			return who, nil, fmt.Errorf("%w: %w", errHandshake, err)
		}
		if security.Watch != nil {
			context.AfterFunc(g.open, security.Watch(g.tls, func() { _ = g.Close() }))
		}
	}
	if security.Policy != nil && g.door.metadata.image() == nil {
		return who, nil, errors.New("the node has no metadata")
	}
	if security.Login == nil {
		if certificate := g.certificate(); certificate != nil && security.Principal != nil {
			who.Principal, err = g.principalOf(certificate)
		}
		if err == nil && g.door.mustHold(who.Principal) {
			read, err = g.holdForLease(nil)
		}
		return who, read, err
	}
	read, err = readLine(g.Conn)
	if err != nil {
		return who, nil, err
	}
	line, _, _ := bytes.Cut(read, []byte{'\n'})
	user, password, ok := rights.Credentials(line)
	if !ok {
		return who, nil, errors.New("the first line is no CONNECT")
	}
	who.Principal = "User:" + user
	who.user = user
	if g.door.mustHold(who.Principal) {
		if !security.Login(user, password, who.Address) {
			return who, nil, access.ErrNoLease // the password may be newer than this node's users
		}
		read, err = g.holdForLease(read)
		if err != nil {
			return who, nil, err
		}
	}
	if _, err := g.awaitLease(who.Principal); err != nil {
		return who, nil, err
	}
	// The keys are read first, so a change during the check ends the connection.
	if img := g.door.metadata.image(); img != nil {
		who.keys = keysOf(img, user)
	}
	if security.SessionMax > 0 {
		who.expires = time.Now().Add(security.SessionMax)
	}
	if !security.Login(user, password, who.Address) {
		return who, nil, errLogged
	}
	return who, read, nil
}

// principalOf returns the principal of a client's certificate, and records the login.
func (g *gate) principalOf(certificate *x509.Certificate) (string, error) {
	security := &g.door.security
	principal, err := security.Principal(certificate)
	if err != nil {
		return principal, err
	}
	who := auditClient(principal, g.RemoteAddr().String())
	if security.Audit.RefuseBlocked(g.door.metadata.image(), who) != nil {
		return principal, errLogged
	}
	security.Audit.LoggedIn(who)
	return principal, nil
}

// reject reports a failed login to the client, in the server's words, and to the log.
func (g *gate) reject(err error) {
	if errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) { // mostly a probe of the port
		return
	}
	if errors.Is(err, access.ErrNoLease) { // clients give up after an authorization error
		return
	}
	log, who := g.door.security.Audit, auditClient("", g.RemoteAddr().String())
	if errors.Is(err, errHandshake) {
		log.HandshakeFailed(who, err)
		return
	}
	if !errors.Is(err, errLogged) {
		log.LoginFailed(who, g.certificateName(), err.Error())
	}
	text := "Authorization Violation"
	if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
		text = "Authentication Timeout"
	}
	_ = g.socket.SetDeadline(time.Now().Add(farewellTimeout))
	_, _ = fmt.Fprintf(g.Conn, "-ERR '%s'\r\n", text) // the connection ends either way
	// A client that cannot send its PING reports a broken connection instead of the error.
	_, _ = io.CopyN(io.Discard, g.Conn, rights.LineMax)
}

// readLine reads at least one line.
func readLine(r io.Reader) (read []byte, err error) {
	for len(read) <= rights.LineMax {
		read = slices.Grow(read, 512)
		piece := read[len(read):cap(read)]
		n, err := r.Read(piece)
		read = read[:len(read)+n]
		if bytes.IndexByte(piece[:n], '\n') >= 0 {
			return read, nil
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, errors.New("the first line is too long")
}

// certificate returns that of the client; nil if it has shown none.
func (g *gate) certificate() *x509.Certificate {
	if g.tls == nil || len(g.tls.ConnectionState().PeerCertificates) == 0 {
		return nil
	}
	return g.tls.ConnectionState().PeerCertificates[0]
}

func (g *gate) certificateName() string {
	if c := g.certificate(); c != nil {
		return c.Subject.String()
	}
	return ""
}

// addressOf returns the IP address of a client.
func addressOf(remote net.Addr) netip.Addr {
	if tcp, ok := remote.(*net.TCPAddr); ok {
		return access.NormalAddress(tcp.AddrPort().Addr())
	}
	return netip.Addr{}
}
