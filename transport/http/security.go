package http

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/transport/audit"
	"github.com/troupe-broker/troupe/transport/login"
)

// Security protects the server. The zero value lets everybody read everything, without encryption.
// /healthz and /readyz need no login, certificate or TLS, since probes often have none.
type Security struct {
	TLS *tls.Config // nil: connections are not encrypted
	// Login returns the operator who has sent a request with a password or a token. nil: clients
	// need neither.
	Login func(*http.Request) (access.Client, error)
	// RefuseBlocked returns an error if a certificate is the login, and its user is blocked. It may
	// be nil.
	RefuseBlocked func(*http.Request) error
	// Watch has end called once the certificate of a connection no longer counts, unless stop was
	// called. nil: certificates count for ever.
	Watch func(c *tls.Conn, end func()) (stop func())
	// Audit records failed handshakes and missing certificates; nil: nothing does.
	Audit *audit.Log
	// Connections is how many may be open at a time; at least connectionsMin for operators.
	Connections int
}

// withOptionalCertificate returns a configuration whose handshake succeeds without a client
// certificate. One that is given is still verified.
func withOptionalCertificate(c *tls.Config) *tls.Config {
	if c == nil || c.ClientAuth != tls.RequireAndVerifyClientCert {
		return c
	}
	optional := c.Clone()
	optional.ClientAuth = tls.VerifyClientCertIfGiven
	if c.GetConfigForClient != nil {
		optional.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			current, err := c.GetConfigForClient(hello)
			return withOptionalCertificate(current), err
		}
	}
	return optional
}

// checkCertificate reports whether the client has the certificate that it needs, and else responds.
func (s *Security) checkCertificate(w http.ResponseWriter, r *http.Request) bool {
	if s.TLS == nil || s.TLS.ClientAuth != tls.RequireAndVerifyClientCert || len(r.TLS.VerifiedChains) > 0 {
		return true
	}
	s.Audit.LoginFailed(connectionOf(r).auditClient(), "", "the client has no certificate")
	writeText(w, http.StatusForbidden, "present a client certificate: ssl.client.auth is required")
	return false
}

type operatorKey struct{}

// OperatorOf returns the result of Security.Login for a request that is served.
func OperatorOf(r *http.Request) (who access.Client, hasLogin bool) {
	who, hasLogin = r.Context().Value(operatorKey{}).(access.Client)
	return who, hasLogin
}

// logIn returns the request with its operator. It returns nil after it has responded.
func (s *Security) logIn(w http.ResponseWriter, r *http.Request) *http.Request {
	if s.Login == nil {
		return r
	}
	switch who, err := s.Login(r); {
	case err == nil:
		return r.WithContext(context.WithValue(r.Context(), operatorKey{}, who))
	case errors.Is(err, login.ErrKeysUnknown):
		writeText(w, http.StatusServiceUnavailable, err.Error())
	default:
		w.Header().Set("WWW-Authenticate", `Basic realm="troupe", charset="UTF-8"`)
		writeText(w, http.StatusUnauthorized, "log in with a user who may describe the cluster")
	}
	return nil
}

// protect asks for the certificate and the login that clients need before it serves.
func (s *Security) protect(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !s.checkCertificate(w, r) {
			return
		}
		r = s.logIn(w, r)
		if r == nil {
			return
		}
		if s.RefuseBlocked != nil {
			if err := s.RefuseBlocked(r); err != nil {
				writeText(w, http.StatusForbidden, err.Error())
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}
