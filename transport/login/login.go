package login

import (
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
)

// Anonymous is the principal of a client without a login.
const Anonymous = "User:ANONYMOUS"

// Refusal is the error of a failed login. Its text is for the client.
type Refusal string

// Error implements error.
func (r Refusal) Error() string { return string(r) }

// The refusals.
const (
	ErrNoPassword  Refusal = "log in with a user and a password (basic.auth.user.info)"
	ErrNoToken     Refusal = "log in with a bearer token"
	ErrPassword    Refusal = "wrong user or password"
	ErrToken       Refusal = "invalid token"
	ErrCertificate Refusal = "the certificate gives no user: see ssl.principal.mapping.rules"
	// ErrEnded is for the use of a Login that is no longer valid.
	ErrEnded Refusal = "the login has ended"
)

// ErrKeysUnknown is no Refusal: the token may be right, and its client should try again. Ports
// use this name, since only Kafka's may import package auth.
var ErrKeysUnknown = auth.ErrKeysUnknown

// Credentials are what a client has sent. Only Chain has been checked, by the TLS handshake.
type Credentials struct {
	// Remote and Agent name the client in the audit log.
	Remote, Agent         string
	Chain                 []*x509.Certificate
	User, Password, Token string
	HasPassword, HasToken bool
}

// FromRequest returns the credentials of an HTTP request.
func FromRequest(r *http.Request) Credentials {
	c := Credentials{Remote: r.RemoteAddr, Agent: r.UserAgent()}
	if r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
		c.Chain = r.TLS.PeerCertificates
	}
	c.User, c.Password, c.HasPassword = r.BasicAuth()
	if scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") {
		c.Token = strings.TrimSpace(token)
		c.HasToken = true
	}
	return c
}

// Login is a principal that has been proven. It ends after its lifetime, or when it is not valid.
type Login struct {
	Principal string
	// Groups come from a token; nil for other proofs.
	Groups *access.Groups
	// Lifetime is connections.max.reauth.ms for a password; 0: there is no limit.
	Lifetime time.Duration
	// Password is what other nodes check the login by; nil for other proofs.
	Password *message.Login
	// Realm names the listener whose user a Gateway has let in; empty for an anonymous one.
	Realm string
	// Lacks has, by the name of a Gateway's port, what the user has not proven for it.
	Lacks map[string]string

	// token is empty and certificate is nil unless a realm has accepted them.
	token       string
	certificate *x509.Certificate
	// proofs report whether the credentials still count, and no block covers the principal.
	proofs []func() bool
}

// IsValid reports whether the login would succeed again.
func (l *Login) IsValid() bool {
	return !slices.ContainsFunc(l.proofs, func(counts func() bool) bool { return !counts() })
}

// Accepts reports whether a later request has the login's certificate, if there is one.
func (l *Login) Accepts(r *http.Request) bool {
	return l.certificate == nil || r.TLS != nil && len(r.TLS.PeerCertificates) > 0 && l.certificate.Equal(r.TLS.PeerCertificates[0])
}

// Key is the same for logins with the same token and certificate. It is empty for a password, and
// for an anonymous login.
func (l *Login) Key() (key string) {
	if l.token != "" {
		key = fmt.Sprintf("%x", sha256.Sum256([]byte(l.token)))
	}
	if l.certificate != nil && l.Password == nil {
		key += fmt.Sprintf(" %x", sha256.Sum256(l.certificate.Raw))
	}
	return key
}
