package login

import (
	"context"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/transport/audit"
)

// Gateway lets in the users of other listeners, as the console does. Somebody who gets in has
// proven all that one of their realms asks for.
type Gateway struct {
	checker
	realms []Realm
	// ports are those that the users go on to. Each asks for its own proofs: see Login.Lacks.
	ports []Realm
}

// NewGateway returns a gateway with a name for the audit log. metadata is as for NewPort.
func NewGateway(name string, realms, ports []Realm, metadata func() *image.Image, log *audit.Log) *Gateway {
	return &Gateway{checker: checker{name: name, image: metadata, audit: log}, realms: realms, ports: ports}
}

// Any reports whether one of the realms has a property.
func (g *Gateway) Any(has func(Realm) bool) bool { return slices.ContainsFunc(g.realms, has) }

// Identify returns the login that a token or a certificate proves, or the anonymous one if none is
// needed. It returns nil if the user has to log in.
func (g *Gateway) Identify(ctx context.Context, given Credentials) (*Login, error) {
	var refusal error
	for _, realm := range g.realms {
		l := connect(realm, given)
		switch {
		case l == nil:
			continue
		case realm.SASL == nil && l.certificate != nil:
			refusal = g.byCertificate(l, realm, given)
		case given.HasToken && realm.TakesTokens():
			refusal = g.byToken(ctx, l, realm, given, admitAll)
		default:
			continue
		}
		if refusal == nil {
			return g.proveAtPorts(l, given, nil), nil
		}
	}
	if refusal != nil || g.Any(Realm.Authenticates) {
		return nil, refusal
	}
	return g.proveAtPorts(&Login{Principal: Anonymous}, Credentials{}, nil), nil
}

// CheckPassword returns nil if the user is blocked, and if the password is wrong, after
// connection.failed.authentication.delay.ms. The caller limits how often it asks.
func (g *Gateway) CheckPassword(ctx context.Context, given Credentials) *Login {
	img, delay, why := g.image(), time.Duration(0), "the client has no certificate"
	hasPassword := func(realm Realm) bool {
		g.hashing.Lock()
		defer g.hashing.Unlock()
		return realm.SASL.CheckPassword(img, given.User, given.Password)
	}
	for _, realm := range g.realms {
		l := connect(realm, given)
		if l == nil || img == nil || !realm.TakesPasswords() {
			continue
		}
		if hasPassword(realm) {
			g.setUser(l, realm, img, given.User)
			if g.accept(l, g.client(given, l.Principal)) != nil {
				return nil
			}
			return g.proveAtPorts(l, given, hasPassword)
		}
		delay, why = max(delay, realm.SASL.FailureDelay), string(ErrPassword)
	}
	g.audit.LoginFailed(g.client(given, ""), given.User, why)
	sleep(ctx, delay)
	return nil
}

// connect checks the certificate as a listener would, since the gateway's own handshake may trust
// more authorities. It returns a login without a principal; nil if the listener would refuse the
// connection.
func connect(realm Realm, given Credentials) *Login {
	l := &Login{Realm: realm.Name}
	if realm.TakesCertificates() && len(given.Chain) > 0 && realm.Trust.accepts(given.Chain) {
		l.bindCertificate(realm, given.Chain)
	} else if realm.NeedsCertificate() {
		return nil
	}
	return l
}

// proveAtPorts notes what the login lacks at each port. The login ends when a proof that a port has
// accepted no longer counts. hasPassword is nil for a login without a password.
func (g *Gateway) proveAtPorts(l *Login, given Credentials, hasPassword func(Realm) bool) *Login {
	l.Lacks = map[string]string{}
	for _, port := range g.ports {
		lack := l.proveCertificate(port, given)
		if lack == "" {
			lack = l.proveSASL(port, hasPassword)
		}
		l.Lacks[port.Name] = lack
	}
	return l
}

// proveCertificate returns what is missing; empty if the port is content.
func (l *Login) proveCertificate(port Realm, given Credentials) string {
	switch {
	case !port.NeedsCertificate():
		return ""
	case len(given.Chain) == 0:
		return "a client certificate, and this session has none. Import yours into the browser and log in again; the node asks for it " +
			"with http.security.protocol=SSL and listener.name.http.ssl.client.auth=requested"
	case !port.Trust.accepts(given.Chain):
		return "a client certificate that it trusts, and yours is of another authority"
	}
	if principal, err := port.Principal(given.Chain[0]); port.SASL == nil && (err != nil || principal != l.Principal) {
		return "a client certificate of " + l.Principal + ", and yours gives another user there"
	}
	l.bindCertificate(port, given.Chain)
	return ""
}

// proveSASL returns what is missing; empty if the port is content.
func (l *Login) proveSASL(port Realm, hasPassword func(Realm) bool) string {
	switch {
	case port.SASL == nil:
		return ""
	case hasPassword != nil && port.TakesPasswords():
		if !hasPassword(port) {
			return "a password that it accepts, and yours is that of another listener"
		}
		l.Lifetime = shorter(l.Lifetime, port.Lifetime())
		return ""
	case l.token != "" && port.TakesTokens():
		isAccepted := l.tokenProof(port)
		if !isAccepted() {
			return "a token that it accepts for " + l.Principal + ", and yours is that of another listener"
		}
		l.proofs = append(l.proofs, isAccepted)
		return ""
	case len(l.proofs) == 0:
		return "a login, and this console has none. Give a Kafka listener or the HTTP port SASL"
	case port.TakesPasswords():
		return "a password, and this session has begun without one"
	}
	return "an OAuth token, and this session has begun without one"
}
