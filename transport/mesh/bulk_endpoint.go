package mesh

import (
	"cmp"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"net"
)

// bulkEndpoint is the address of a node's bulk listener, with the token that it requires. Every
// hello on the control lane carries it, so only authenticated nodes get it:
//
//	token (16), "host:port"
type bulkEndpoint struct {
	token   [16]byte // new in every process
	address string
	// hasKey is set if the listener accepts TLS with a derived key. The hello's level shows that.
	hasKey bool
}

// A stream begins with the handshake, and frames follow:
//
//	0      4       5        21
//	├──────┼───────┼─────────┤
//	│"TRPB"│version│  token  │
//	│      │   1   │         │
//	└──────┴───────┴─────────┘
const (
	handshakeMagic = "TRPB\x01"
	handshakeSize  = len(handshakeMagic) + len(bulkEndpoint{}.token)
)

var errHandshake = errors.New("the stream does not begin with the bulk token of this node")

func (e *bulkEndpoint) encode() []byte { return append(e.token[:], e.address...) }

// decodeBulkEndpoint decodes the endpoint in another node's hello.
func decodeBulkEndpoint(b []byte) (e bulkEndpoint, ok bool) {
	if len(b) <= len(e.token) {
		return e, false
	}
	e.address = string(b[copy(e.token[:], b):])
	_, _, err := net.SplitHostPort(e.address)
	return e, err == nil
}

// handshake returns the bytes that a stream or a tunnel begins with.
func (e *bulkEndpoint) handshake(magic string) []byte { return append([]byte(magic), e.token[:]...) }

// sendHandshake writes the handshake.
func (e *bulkEndpoint) sendHandshake(w io.Writer) error {
	_, err := w.Write(e.handshake(handshakeMagic))
	return err
}

// checkHandshake reads the handshake and compares it in constant time.
func (e *bulkEndpoint) checkHandshake(r io.Reader) (isTunnel bool, err error) {
	var b [handshakeSize]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return false, err
	}
	isTunnel = subtle.ConstantTimeCompare(b[:], e.handshake(tunnelMagic)) == 1
	if !isTunnel && subtle.ConstantTimeCompare(b[:], e.handshake(handshakeMagic)) != 1 {
		return false, errHandshake
	}
	return isTunnel, nil
}

// listenBulk opens the listener of the bulk lane.
func listenBulk(o *Options) (net.Listener, *bulkEndpoint, error) {
	at := o.Bulk.Listen
	if at == "" {
		at = net.JoinHostPort(hostOf(o.Listen), "0")
	}
	listener, err := net.Listen("tcp", at)
	if err != nil {
		return nil, nil, fmt.Errorf("bulk listener %s: %w: another process listens there, or it is no address of this machine", at, err)
	}
	e := &bulkEndpoint{address: o.Bulk.Advertise}
	if e.address == "" {
		_, port, _ := net.SplitHostPort(listener.Addr().String()) // always valid
		e.address = net.JoinHostPort(hostOf(cmp.Or(o.Advertise, o.Bulk.Listen, o.Listen)), port)
	}
	if host := hostOf(e.address); host == "" || net.ParseIP(host).IsUnspecified() {
		return nil, nil, errors.Join(fmt.Errorf("bulk listener %s is every address of this machine: set Advertise to the one that other nodes use", at), listener.Close())
	}
	_, _ = rand.Read(e.token[:]) // it never fails (crypto/rand)
	return listener, e, nil
}

// hostOf returns the host of "host:port"; empty if the address is invalid.
func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}
