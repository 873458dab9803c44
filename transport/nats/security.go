package nats

import (
	"crypto/tls"
	"crypto/x509"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/audit"
	"github.com/troupe-broker/troupe/transport/nats/rights"
)

// Security protects the listener. The zero value lets everybody in without encryption.
type Security struct {
	// TLS is the configuration for clients; nil: connections are not encrypted.
	TLS *tls.Config
	// Login checks a client's user and password. nil: clients need none.
	Login func(user, password string, from netip.Addr) bool
	// SessionMax is how long a login with a password counts; 0: without limit. NATS clients cannot log
	// in again on a connection, so they are disconnected.
	SessionMax time.Duration
	// Principal returns the principal of a client's certificate. nil: certificates do not count.
	Principal func(*x509.Certificate) (string, error)
	// Watch has end called once the certificate of a connection no longer counts, unless stop was
	// called. nil: certificates count for ever.
	Watch func(c *tls.Conn, end func()) (stop func())
	// Policy decides what clients may do. nil: everything.
	Policy *access.Policy
	// Traffic counts the messages of each user; nil: they are not counted.
	Traffic *usage.Traffic
	// PrivateInboxes lets a client subscribe only to the inboxes that begin with _INBOX. and its user
	// name.
	PrivateInboxes bool
	// Quotas limit the bytes of users; nil: nothing does.
	Quotas Quotas
	// Audit gets refusals and changes; nil: nobody does. Login records its own results.
	Audit *audit.Log
}

// isOpen reports whether the listener has no protection.
func (s *Security) isOpen() bool { return s.TLS == nil && s.Login == nil && s.Policy == nil }

// info returns what clients have to learn with the server's information, for rights.NewSession.
func (s *Security) info() (members string) {
	if s.Login != nil {
		members += `"auth_required":true,`
	}
	if s.TLS != nil {
		members += `"tls_required":true,`
	}
	if s.TLS != nil && s.TLS.ClientAuth == tls.RequireAndVerifyClientCert {
		members += `"tls_verify":true,`
	}
	return members
}

// metadata has the node's image and the rules of that image.
type metadata struct {
	stage stage.Stage
	node  message.NodeID
	// last is nil without a policy. mu is held while it is replaced.
	last atomic.Pointer[indexedRules]
	mu   sync.Mutex
}

// indexedRules are the rules at an index of the metadata log.
type indexedRules struct {
	index int64
	rules *rights.Rules
}

func newMetadata(s *Security, node message.NodeID, st stage.Stage) *metadata {
	m := &metadata{stage: st, node: node}
	if s.Policy != nil {
		m.last.Store(&indexedRules{-1, rights.NewRules(s.Policy, s.PrivateInboxes)})
	}
	return m
}

// image returns nil while the node has none.
func (m *metadata) image() *image.Image {
	img, _ := m.stage.Published(message.BrokerAt(m.node)).(*image.Image)
	return img
}

// rules returns those of the newest image; nil without a policy.
func (m *metadata) rules() *rights.Rules {
	last := m.last.Load()
	if last == nil {
		return nil
	}
	img := m.image()
	if img == nil || img.Index <= last.index {
		return last.rules
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	last = m.last.Load()
	if img.Index > last.index {
		last = &indexedRules{img.Index, last.rules.For(img)}
		m.last.Store(last)
	}
	return last.rules
}

// mayReceive reports whether a response or delivery may go to a subject that a client has chosen.
func (m *metadata) mayReceive(to string) bool {
	r := m.rules()
	return r == nil || r.MayRespond(to)
}

// storedKeys identify a user's password for each SCRAM mechanism. They are salted, so they also
// differ if a user is added again with the same password. A user of the configuration has none.
type storedKeys [2]string

func keysOf(img *image.Image, user string) (keys storedKeys) {
	for i, mechanism := range [...]message.SCRAMMechanism{message.SCRAMSHA256, message.SCRAMSHA512} {
		if c := img.Credential(user, mechanism); c != nil {
			keys[i] = c.StoredKey
		}
	}
	return keys
}
