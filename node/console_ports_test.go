package node

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/transport/testcert"
)

// needs reports whether a port is closed for lack of something, or open if that is empty.
func needs(err error, what string) bool {
	closed, ok := errors.AsType[*ClosedPortError](err)
	return what == "" && err == nil || what != "" && ok && strings.HasPrefix(closed.Needs, what)
}

func expectPorts(t *testing.T, login *ConsoleLogin, from netip.AddrPort, registryNeeds, natsNeeds string) {
	t.Helper()
	conn, natsErr := login.DialNATS(from)
	if natsErr == nil {
		conn.Close()
	}
	if _, err := login.Registry(from); !needs(err, registryNeeds) || !needs(natsErr, natsNeeds) {
		t.Errorf("the registry gives %v and NATS %v, want %q and %q", err, natsErr, registryNeeds, natsNeeds)
	}
}

func TestTheConsoleAsksForTheCertificatesOfOtherPorts(t *testing.T) {
	store, _ := keyStore(t, t.TempDir(), time.Hour)
	sign := func(name string) (*http.Request, string) {
		c := testcert.Sign(t, x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true})
		authority, _ := testcert.PEM(t, c)
		r, chain := consoleRequest(), []*x509.Certificate{c.Leaf}
		r.TLS = &tls.ConnectionState{PeerCertificates: chain, VerifiedChains: [][]*x509.Certificate{chain}}
		return r, string(authority)
	}
	own, ownAuthority := sign("admin")
	anns, annsAuthority := sign("ann")
	untrusted, _ := sign("admin")
	trust := inFile(t, "ca.pem", ownAuthority+annsAuthority)
	p := startConsolePort(t, append([]string{"ssl.keystore.type=PEM", "ssl.keystore.location=" + store, "ssl.truststore.type=PEM",
		"ssl.truststore.location=" + trust, "ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/",
		"registry.listener=127.0.0.1:0", "registry.security.protocol=SSL", "listener.name.registry.ssl.client.auth=required",
		"nats.listener=127.0.0.1:0", "nats.security.protocol=SASL_SSL", "listener.name.nats.ssl.client.auth=required"}, consoleUsers...)...)
	expectPorts(t, consoleLogIn(t, p, "admin", "first"), allowedBrowser, "a client certificate, and", "a client certificate, and")
	expectPorts(t, p.CheckPassword(untrusted, "admin", "first"), allowedBrowser, "a client certificate that", "a client certificate that")
	expectPorts(t, p.CheckPassword(anns, "admin", "first"), allowedBrowser, "a client certificate of User:admin", "")
	login := p.CheckPassword(own, "admin", "first")
	expectPorts(t, login, allowedBrowser, "", "")
	if !login.Accepts(own) || login.Accepts(consoleRequest()) {
		t.Error("the session is not bound to its certificate")
	}
	overwrite(t, trust, []byte(annsAuthority))
	must[bool](t)(p.node.config.otherPorts.nats.tls.renew(time.Now()))
	if login.IsValid() {
		t.Error("the login outlasts the trust of a port")
	}
}

func TestTheConsoleAsksForThePasswordsOfOtherPorts(t *testing.T) {
	p := startConsolePort(t, "listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=SCRAM-SHA-512",
		"listener.name.sasl_plaintext.sasl.enabled.mechanisms=PLAIN", "listener.name.sasl_plaintext.plain.sasl.jaas.config="+
			`org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="secret";`,
		"registry.listener=127.0.0.1:0", "registry.security.protocol=SASL_PLAINTEXT",
		"nats.listener=127.0.0.1:0", "nats.security.protocol=SASL_PLAINTEXT")
	expectPorts(t, consoleLogIn(t, p, "ann", "secret"), allowedBrowser, "a password that", "a password that")
}

func TestTheConsoleKeepsPortsOnLocalhostFromOtherMachines(t *testing.T) {
	store, _ := keyStore(t, t.TempDir(), time.Hour)
	for hosts, want := range map[string]string{"": "a browser at localhost", "console.example": ""} {
		config := configured(t, t.TempDir(), "listeners=SASL_SSL://:9092", "sasl.enabled.mechanisms=SCRAM-SHA-512", "ssl.keystore.type=PEM",
			"ssl.keystore.location="+store, "http.listener=:9644", "http.security.protocol=SSL", "registry.listener=localhost:8081",
			"console.hosts="+hosts)
		login := &ConsoleLogin{node: &Node{config: config}}
		_, localErr := login.Registry(netip.MustParseAddrPort("127.0.0.1:1000"))
		if _, err := login.Registry(otherBrowser); !needs(err, want) || localErr != nil {
			t.Errorf("with the hosts %q, another machine gets %v and this one %v", hosts, err, localErr)
		}
	}
}
