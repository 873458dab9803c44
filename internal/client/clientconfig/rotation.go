package clientconfig

import (
	"context"
	"errors"
	"maps"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/troupe-broker/troupe/internal/format/ssl"
)

type secretError struct{ error }

// LacksSecret reports whether a login has failed because this machine lacks a secret or keys, or
// must not send them.
func LacksSecret(err error) bool {
	_, is := errors.AsType[secretError](err)
	return is
}

// rotating is a mechanism that reads its secrets at each login.
type rotating struct {
	name     string
	settings settings
	bounds   *Bounds

	mu sync.Mutex
	// mechanism is that of resolved. It stays while they do, since it caches tokens.
	mechanism sasl.Mechanism
	resolved  settings
}

func (m *rotating) Name() string { return m.name }

// Authenticate checks each host, since a source can advertise any.
func (m *rotating) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	if err := m.bounds.checkHost(host); err != nil {
		return nil, nil, secretError{err}
	}
	r := &resolver{of: m.settings, bounds: m.bounds}
	mechanism, err := m.current(r)
	if err != nil {
		return nil, nil, secretError{err}
	}
	session, first, err := mechanism.Authenticate(ctx, host)
	return session, first, r.hide(err)
}

func (m *rotating) current(r *resolver) (sasl.Mechanism, error) {
	s, err := r.resolve(loginSecrets)
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if maps.Equal(s, m.resolved) {
		return m.mechanism, nil
	}
	if m.bounds != nil { // a whole login module can come from a reference, and name files
		if err := s.checkPortableLogin(); err != nil {
			return nil, r.hide(err)
		}
	}
	mechanism, err := s.fixedSASL(m.bounds)
	if err == nil {
		m.mechanism = mechanism
		m.resolved = s
	}
	return mechanism, r.hide(err)
}

// rotatingTLS returns a dialer that reads the secrets of TLS for each connection.
func (s settings) rotatingTLS(b *Bounds) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if err := b.checkHost(address); err != nil {
			return nil, secretError{err}
		}
		r := &resolver{of: s, bounds: b}
		resolved, err := r.resolve(tlsSecrets)
		if err != nil {
			return nil, secretError{err}
		}
		config, err := ssl.Client(resolved)
		if err != nil {
			return nil, secretError{r.hide(err)}
		}
		return ssl.Dial(ctx, config, network, address)
	}
}
