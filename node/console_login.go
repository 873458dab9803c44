package node

import (
	"errors"
	nethttp "net/http"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/transport/login"
)

// ConsoleLogin is somebody who has proven who they are.
type ConsoleLogin struct {
	Principal string
	// Key is the same for requests with the same certificate and token.
	Key string
	// Lifetime is connections.max.reauth.ms for a password; 0: there is no limit.
	Lifetime time.Duration

	node   *Node
	proven login.Login
}

// IsValid reports whether the login would succeed again.
func (l *ConsoleLogin) IsValid() bool { return l.proven.IsValid() }

// CutOff returns the node, and whether its access rules are too old to be applied to the user.
func (l *ConsoleLogin) CutOff() (node int32, isCutOff bool) {
	img, policy := l.node.currentImage(), access.NewPolicy(l.node.config.Layers())
	return int32(l.node.config.ID), img != nil && policy != nil && img.Outdated(time.Now()) && !policy.IsSuperUser(l.Principal)
}

// Accepts reports whether a later request has the login's certificate, if there is one. A cookie
// stands for the password alone.
func (l *ConsoleLogin) Accepts(r *nethttp.Request) bool { return l.proven.Accepts(r) }

// TakesPasswords reports whether somebody can log in with a password.
func (p *ConsolePort) TakesPasswords() bool { return p.logins.Any(login.Realm.TakesPasswords) }

// Advice returns sentences about the proofs other than passwords; empty if none is needed.
func (p *ConsolePort) Advice() string {
	var all []string
	if p.logins.Any(login.Realm.NeedsCertificate) {
		all = append(all, "Clients of this cluster show a certificate. Import yours into the browser; the node asks for it with "+
			"http.security.protocol=SSL and listener.name.http.ssl.client.auth=requested.")
	}
	if p.logins.Any(login.Realm.TakesTokens) {
		all = append(all, "Clients of this cluster show an OAuth token. Use a proxy that sends yours as Authorization: Bearer, "+
			"and add its name to console.hosts.")
	}
	return strings.Join(all, " ")
}

// Identify returns the login that a request proves by a token or a certificate, or the anonymous
// one if none is needed. It returns nil if the user has to log in.
func (p *ConsolePort) Identify(r *nethttp.Request) (*ConsoleLogin, error) {
	proven, err := p.logins.Identify(r.Context(), login.FromRequest(r))
	if errors.Is(err, login.ErrToken) {
		err = errors.New("the token is not valid: the node's log has the cause")
	}
	return p.consoleLogin(proven), err
}

// CheckPassword returns nil if the password is wrong, after
// connection.failed.authentication.delay.ms. The caller limits how often it asks.
func (p *ConsolePort) CheckPassword(r *nethttp.Request, user, password string) *ConsoleLogin {
	given := login.FromRequest(r)
	given.User = user
	given.Password = password
	return p.consoleLogin(p.logins.CheckPassword(r.Context(), given))
}

func (p *ConsolePort) consoleLogin(l *login.Login) *ConsoleLogin {
	if l == nil {
		return nil
	}
	return &ConsoleLogin{Principal: l.Principal, Key: l.Key(), Lifetime: l.Lifetime, node: p.node, proven: *l}
}
