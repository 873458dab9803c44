package node

import (
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	nethttp "net/http"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/audit"
	"github.com/troupe-broker/troupe/transport/kafka"
	"github.com/troupe-broker/troupe/transport/registry"
)

// ConsoleLogin is somebody who has proven who they are.
type ConsoleLogin struct {
	Principal string
	// Key is the same for requests with the same certificate and token.
	Key string
	// Lifetime is connections.max.reauth.ms for a password; 0: there is no limit.
	Lifetime time.Duration

	node *Node
	// model is the listener that would have let the user in.
	model Listener
	// certificate is nil if neither the listener nor another port has taken one.
	certificate *x509.Certificate
	// password is nil for other proofs.
	password *message.Login
	// proofs report whether the password, the token and the certificate still count.
	proofs []func() bool
	// lacks has, by the name of a port, what the user has not proven for it.
	lacks map[string]string
}

// IsValid reports whether the login would succeed again.
func (l *ConsoleLogin) IsValid() bool {
	return !slices.ContainsFunc(l.proofs, func(counts func() bool) bool { return !counts() })
}

// CutOff returns the node, and whether its access rules are too old to be applied to the user.
func (l *ConsoleLogin) CutOff() (node int32, isCutOff bool) {
	img, policy := l.node.currentImage(), access.NewPolicy(l.node.config.Layers())
	return int32(l.node.config.ID), img != nil && policy != nil && img.Outdated(time.Now()) && !policy.IsSuperUser(l.Principal)
}

// Accepts reports whether a later request has the login's certificate, if there is one. A cookie
// stands for the password alone.
func (l *ConsoleLogin) Accepts(r *nethttp.Request) bool {
	return l.certificate == nil || r.TLS != nil && len(r.TLS.PeerCertificates) > 0 && l.certificate.Equal(r.TLS.PeerCertificates[0])
}

// TakesPasswords reports whether somebody can log in with a password.
func (p *ConsolePort) TakesPasswords() bool {
	return slices.ContainsFunc(p.models, Listener.takesPasswords)
}

func (l Listener) takesPasswords() bool { return l.sasl != nil && l.sasl.TakesPasswords() }
func (l Listener) takesTokens() bool    { return l.sasl != nil && l.sasl.Tokens() != nil }

// Advice returns sentences about the proofs other than passwords; empty if none is needed.
func (p *ConsolePort) Advice() string {
	var all []string
	if slices.ContainsFunc(p.models, func(one Listener) bool { return one.tls.authenticates() }) {
		all = append(all, "Clients of this cluster show a certificate. Import yours into the browser; the node asks for it with "+
			"http.security.protocol=SSL and listener.name.http.ssl.client.auth=requested.")
	}
	if slices.ContainsFunc(p.models, Listener.takesTokens) {
		all = append(all, "Clients of this cluster show an OAuth token. Use a proxy that sends yours as Authorization: Bearer, "+
			"and add its name to console.hosts.")
	}
	return strings.Join(all, " ")
}

// Identify returns the login that a request proves by a token or a certificate, or the anonymous
// one if none is needed. It returns nil if the user has to log in.
func (p *ConsolePort) Identify(r *nethttp.Request) (*ConsoleLogin, error) {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	token = strings.TrimSpace(token)
	var refusal error
	for _, model := range p.models {
		var err error
		given := credentials{chain: certificatesOf(r)}
		login, shown := p.beginLogin(r, model)
		switch {
		case login == nil:
			continue
		case model.sasl == nil && shown:
			err = p.byCertificate(r, login)
		case model.takesTokens() && strings.EqualFold(scheme, "Bearer"):
			given.token = token
			err = p.byToken(r, login, token)
		default:
			continue
		}
		if err == nil {
			return login.proveAtPorts(given), nil
		}
		refusal = err
	}
	if refusal != nil || slices.ContainsFunc(p.models, Listener.authenticates) {
		return nil, refusal
	}
	anybody := &ConsoleLogin{Principal: registry.Anonymous, node: p.node, model: p.node.config.Listeners[0]}
	return anybody.proveAtPorts(credentials{}), nil
}

// beginLogin checks the request's certificate as a listener would. It returns nil if the listener
// would refuse the connection, and whether there is a certificate that it trusts.
func (p *ConsolePort) beginLogin(r *nethttp.Request, model Listener) (login *ConsoleLogin, shown bool) {
	login = &ConsoleLogin{node: p.node, model: model}
	if chain := certificatesOf(r); model.tls.takesCertificates() && len(chain) > 0 {
		isTrusted := model.trustProof(chain)
		if isTrusted() {
			login.certificate = chain[0]
			login.proofs = append(login.proofs, isTrusted)
			return login, true
		}
	}
	if model.tls.authenticates() {
		return nil, false
	}
	return login, false
}

func (p *ConsolePort) byCertificate(r *nethttp.Request, login *ConsoleLogin) error {
	principal, err := p.checker(login.model).byCertificate(r)
	if err != nil {
		return errors.New("the certificate gives no user: see ssl.principal.mapping.rules")
	}
	login.Principal = principal
	login.Key = fmt.Sprintf("%x", sha256.Sum256(login.certificate.Raw))
	return nil
}

func (p *ConsolePort) byToken(r *nethttp.Request, login *ConsoleLogin, token string) error {
	principal, err := p.checker(login.model).byToken(r, token, func() error { return nil })
	if err != nil {
		return errors.New("the token is not valid: the node's log has the cause")
	}
	login.Principal = principal
	login.Key = fmt.Sprintf("%x", sha256.Sum256([]byte(token)))
	if login.certificate != nil {
		login.Key += fmt.Sprintf(" %x", sha256.Sum256(login.certificate.Raw))
	}
	rules := login.model.sasl.Tokens()
	login.proofs = append(login.proofs, func() bool {
		_, err := rules.User(time.Now(), token)
		return err == nil
	})
	return nil
}

// checker returns the checks of the registry's port, for the users of another listener.
func (p *ConsolePort) checker(model Listener) *registryLogin {
	model.Name = kafka.DirectListener
	return &registryLogin{port: model, audit: p.node.audit}
}

// CheckPassword returns nil if the password is wrong, after
// connection.failed.authentication.delay.ms. The caller limits how often it asks.
func (p *ConsolePort) CheckPassword(r *nethttp.Request, user, password string) *ConsoleLogin {
	who := audit.Client{Listener: kafka.DirectListener, Remote: r.RemoteAddr, ID: r.UserAgent()}
	img, delay, why := p.node.currentImage(), time.Duration(0), "the client has no certificate"
	hasPasswordOf := func(port Listener) bool {
		p.hashing.Lock()
		defer p.hashing.Unlock()
		return port.sasl.CheckPassword(img, user, password)
	}
	for _, model := range p.models {
		login, _ := p.beginLogin(r, model)
		if login == nil || img == nil || !model.takesPasswords() {
			continue
		}
		if hasPasswordOf(model) {
			login.setPassword(img, user)
			who.Principal = login.Principal
			p.node.audit.LoggedIn(who)
			return login.proveAtPorts(credentials{chain: certificatesOf(r), hasPasswordOf: hasPasswordOf})
		}
		delay, why = max(delay, model.sasl.FailureDelay), "wrong user or password"
	}
	p.node.audit.LoginFailed(who, user, why)
	sleepIn(r.Context(), delay)
	return nil
}

// setPassword makes the login that of a user, for as long as the passwords are those in img.
func (l *ConsoleLogin) setPassword(img *image.Image, user string) {
	l.Principal = "User:" + user
	l.password = &message.Login{SCRAMUser: message.SCRAMUser{User: user, Mechanism: message.SCRAMSHA512}}
	for _, mechanism := range []message.SCRAMMechanism{message.SCRAMSHA256, message.SCRAMSHA512} {
		key := storedKey(img, user, mechanism)
		if key != "" {
			l.password.Mechanism = mechanism
			l.password.StoredKey = key
		}
		l.proofs = append(l.proofs, func() bool {
			now := l.node.currentImage()
			return now != nil && storedKey(now, user, mechanism) == key
		})
	}
	l.limitLifetime(l.model)
}

// limitLifetime applies connections.max.reauth.ms of a port with SASL.
func (l *ConsoleLogin) limitLifetime(port Listener) {
	for _, m := range port.sasl.Mechanisms { // the user names none, so the shortest limit counts
		if m.MaxReauth > 0 && (l.Lifetime == 0 || m.MaxReauth < l.Lifetime) {
			l.Lifetime = m.MaxReauth
		}
	}
}

func storedKey(img *image.Image, user string, mechanism message.SCRAMMechanism) string {
	if c := img.Credential(user, mechanism); c != nil {
		return c.StoredKey
	}
	return ""
}
