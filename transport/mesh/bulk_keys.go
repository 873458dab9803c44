package mesh

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"

	"github.com/troupe-broker/troupe/transport/sockets"
)

// Nodes without certificates can still encrypt their bulk streams (Options.EncryptBulk). The
// listener's key is derived from the cluster's secret and the endpoint's token, so the other end
// knows which key to expect. It then proves itself with the token, as on every stream.
//
// The sending node decides whether a stream is encrypted. The listener accepts both kinds, and
// recognizes TLS by the first byte. So a node can still connect to one that has another setting or
// runs the previous release.

// tlsHandshakeRecord is the first byte of a TLS connection. No handshakeMagic begins with it.
const tlsHandshakeRecord = 0x16

var errBulkKey = errors.New("the bulk listener has another key than the cluster's secret gives")

// key returns the key of the endpoint's listener. Everybody who connects gets its public part, and
// the random token keeps them from testing guesses of the secret with it.
func (e *bulkEndpoint) key(secret string) (ed25519.PrivateKey, error) {
	seed, err := hkdf.Key(sha256.New, []byte(secret), e.token[:], "troupe bulk listener", ed25519.SeedSize)
	if err != nil {
		return nil, err
	}
	return ed25519.NewKeyFromSeed(seed), nil
}

// serverConfig returns the configuration of the endpoint's listener. Its certificate only carries
// the key, and has neither names nor dates.
func (e *bulkEndpoint) serverConfig(secret string) (*tls.Config, error) {
	key, err := e.key(secret)
	if err != nil {
		return nil, err
	}
	blank := &x509.Certificate{}
	certificate, err := x509.CreateCertificate(rand.Reader, blank, blank, key.Public(), key)
	return &tls.Config{MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true,
		Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}}}, err
}

// clientConfig returns a configuration that accepts only the key of the endpoint's listener.
func (e *bulkEndpoint) clientConfig(secret string) (*tls.Config, error) {
	key, err := e.key(secret)
	verify := func(c tls.ConnectionState) error {
		if !key.Public().(ed25519.PublicKey).Equal(c.PeerCertificates[0].PublicKey) {
			return errBulkKey
		}
		return nil
	}
	// VerifyConnection takes the place of the check of authorities and names.
	return &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, VerifyConnection: verify,
		DynamicRecordSizingDisabled: true}, err
}

// dialEndpoint connects to the bulk listener of another node.
func (m *Mesh) dialEndpoint(ctx context.Context, at bulkEndpoint) (net.Conn, error) {
	if m.opts.TLS != nil || !m.opts.EncryptBulk || !at.hasKey {
		return m.dial(ctx, at.address)
	}
	config, err := at.clientConfig(m.opts.Secret)
	if err != nil {
		return nil, err
	}
	return sockets.DialTLS(ctx, at.address, config)
}

// negotiate returns an accepted connection with the encryption that its sender uses, and the reader
// of its handshake.
func (s *bulkListener) negotiate(conn net.Conn) (stream net.Conn, handshake io.Reader, err error) {
	if secure := s.mesh.tls.Load(); secure != nil {
		stream = tls.Server(conn, secure)
		return stream, stream, nil
	}
	var first [1]byte
	if _, err := io.ReadFull(conn, first[:]); err != nil {
		return nil, nil, err
	}
	whole := io.MultiReader(bytes.NewReader(first[:]), conn)
	if first[0] != tlsHandshakeRecord {
		return conn, whole, nil
	}
	stream = tls.Server(rewound{conn, whole}, s.derivedTLS)
	return stream, stream, nil
}

// rewound is a connection that is read from its first byte again.
type rewound struct {
	net.Conn
	whole io.Reader
}

// Read implements net.Conn.
func (r rewound) Read(p []byte) (int, error) { return r.whole.Read(p) }
