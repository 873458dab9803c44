package node

import (
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	nethttp "net/http"
	"net/netip"
	"time"
)

// ClosedPortError is the error for a user whom the registry's port or that for NATS clients would
// not let in.
type ClosedPortError struct {
	// Needs names what the user lacks, as the object of "needs".
	Needs string
}

// Error implements error.
func (e *ClosedPortError) Error() string { return "the port needs " + e.Needs }

// credentials are what somebody has shown at a login; the others are empty.
type credentials struct {
	chain []*x509.Certificate
	token string
	// hasPasswordOf reports whether a port with passwords accepts the user's.
	hasPasswordOf func(Listener) bool
}

func certificatesOf(r *nethttp.Request) []*x509.Certificate {
	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 {
		return nil
	}
	return r.TLS.PeerCertificates
}

// trustProof returns the function that reports whether the listener trusts a chain at that time.
func (l Listener) trustProof(chain []*x509.Certificate) func() bool {
	return func() bool {
		_, err := remainingValidity(chain, l.tls.Config().ClientCAs)
		return err == nil
	}
}

// proveAtPorts notes what the login lacks at the registry's port and at that for NATS clients.
// The login and its connections end when a proof that they have accepted no longer counts.
func (l *ConsoleLogin) proveAtPorts(shown credentials) *ConsoleLogin {
	l.lacks = map[string]string{}
	for _, port := range []Listener{l.node.config.otherPorts.registry, l.node.config.otherPorts.nats} {
		if port.Address == "" {
			continue
		}
		lack := l.proveCertificate(port, shown.chain)
		if lack == "" {
			lack = l.proveSASL(port, shown)
		}
		l.lacks[port.Name] = lack
	}
	return l
}

// proveCertificate returns what is missing; empty if the port is content.
func (l *ConsoleLogin) proveCertificate(port Listener, chain []*x509.Certificate) string {
	if !port.tls.authenticates() {
		return ""
	}
	if len(chain) == 0 {
		return "a client certificate, and this session has none. Import yours into the browser and log in again; the node asks for it " +
			"with http.security.protocol=SSL and listener.name.http.ssl.client.auth=requested"
	}
	isTrusted := port.trustProof(chain)
	if !isTrusted() {
		return "a client certificate that it trusts, and yours is of another authority"
	}
	if principal, err := port.tls.principal(chain[0]); port.sasl == nil && (err != nil || principal != l.Principal) {
		return "a client certificate of " + l.Principal + ", and yours gives another user there"
	}
	if l.certificate == nil && l.Key != "" {
		l.Key += fmt.Sprintf(" %x", sha256.Sum256(chain[0].Raw))
	}
	l.certificate = chain[0]
	l.proofs = append(l.proofs, isTrusted)
	return ""
}

// proveSASL returns what is missing; empty if the port is content.
func (l *ConsoleLogin) proveSASL(port Listener, shown credentials) string {
	takesTokens := port.takesTokens() && !port.passwordsOnly
	switch {
	case port.sasl == nil:
		return ""
	case shown.hasPasswordOf != nil && port.takesPasswords():
		if !shown.hasPasswordOf(port) {
			return "a password that it accepts, and yours is that of another listener"
		}
		l.limitLifetime(port)
		return ""
	case shown.token != "" && takesTokens:
		rules := port.sasl.Tokens()
		isAccepted := func() bool {
			user, err := rules.User(time.Now(), shown.token)
			return err == nil && "User:"+user == l.Principal
		}
		if !isAccepted() {
			return "a token that it accepts for " + l.Principal + ", and yours is that of another listener"
		}
		l.proofs = append(l.proofs, isAccepted)
		return ""
	case len(l.proofs) == 0:
		return "a login, and this console has none. Give a Kafka listener or the HTTP port SASL"
	case port.takesPasswords():
		return "a password, and this session has begun without one"
	}
	return "an OAuth token, and this session has begun without one"
}

// checkPort refuses a user at a remote address whom a port would not let in. As with the listeners
// in consoleModels, only console.hosts opens a port on localhost to other machines.
func (l *ConsoleLogin) checkPort(port Listener, remote netip.AddrPort) error {
	switch c := l.node.config; {
	case l.lacks[port.Name] != "":
		return &ClosedPortError{l.lacks[port.Name]}
	case port.isLocal() && !remote.Addr().IsLoopback() && c.consoleIsPublic() && len(c.Layers().Strings("console.hosts")) == 0:
		return &ClosedPortError{"a browser at localhost, since it listens only there. The setting console.hosts opens it to others"}
	case !l.IsValid():
		return errLoginEnded
	}
	return nil
}
