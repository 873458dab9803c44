package login

import (
	"crypto/tls"
	"crypto/x509"
	"time"

	"github.com/troupe-broker/troupe/transport/kafka/auth"
)

// Realm is what a listener asks its clients to prove.
type Realm struct {
	Name string
	// SASL is nil if clients need no password and no token.
	SASL *auth.Settings
	// ClientAuth is whether clients present certificates. Trust and Principal are set if they do.
	ClientAuth tls.ClientAuthType
	Trust      *Trust
	Principal  func(*x509.Certificate) (string, error)
}

// TakesPasswords reports whether a client can log in with a password.
func (r Realm) TakesPasswords() bool { return r.SASL != nil && r.SASL.TakesPasswords() }

// TakesTokens reports whether a client can log in with an OAuth token.
func (r Realm) TakesTokens() bool { return r.SASL != nil && r.SASL.Tokens() != nil }

// TakesCertificates reports whether a client can present a certificate.
func (r Realm) TakesCertificates() bool { return r.ClientAuth != tls.NoClientCert }

// Authenticates reports whether every client needs a password, a token or a certificate.
func (r Realm) Authenticates() bool { return r.SASL != nil || r.NeedsCertificate() }

// NeedsCertificate reports whether every client needs a certificate.
func (r Realm) NeedsCertificate() bool { return r.ClientAuth == tls.RequireAndVerifyClientCert }

// Lifetime returns how long a login by password counts; 0: there is no limit. The client names no
// mechanism, so the shortest connections.max.reauth.ms counts.
func (r Realm) Lifetime() (limit time.Duration) {
	for _, m := range r.SASL.Mechanisms {
		limit = shorter(limit, m.MaxReauth)
	}
	return limit
}

// shorter returns the shorter of two lifetimes, of which 0 is the longest.
func shorter(a, b time.Duration) time.Duration {
	if b > 0 && (a == 0 || b < a) {
		return b
	}
	return a
}

// Challenges returns the ways to log in, as WWW-Authenticate names them.
func (r Realm) Challenges() (all []string) {
	if r.TakesPasswords() {
		all = append(all, `Basic realm="troupe", charset="UTF-8"`)
	}
	if r.TakesTokens() {
		all = append(all, `Bearer realm="troupe"`)
	}
	return all
}
