package node

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"go.uber.org/goleak"

	"github.com/troupe-broker/troupe/transport/mesh"
)

// keyStore writes a PEM key store with a new certificate for 127.0.0.1, and returns its path and
// the authorities for clients.
func keyStore(t *testing.T, dir string, valid time.Duration) (path string, authorities *x509.CertPool) {
	t.Helper()
	certify(t, dir, valid)
	certificate, err := os.ReadFile(filepath.Join(dir, "certificate.pem"))
	key, missing := os.ReadFile(filepath.Join(dir, "key.pem"))
	path = filepath.Join(dir, "broker.pem")
	if err := errors.Join(err, missing, os.WriteFile(path, append(key, certificate...), 0o600)); err != nil {
		t.Fatal(err)
	}
	authorities = x509.NewCertPool()
	authorities.AppendCertsFromPEM(certificate)
	return path, authorities
}

const (
	plainUsers = `org.apache.kafka.common.security.plain.PlainLoginModule required username="broker" password="x" user_alice="secret";`
	scramAdmin = `org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="first";`
)

// secureNode starts a node with a listener for each protocol.
func secureNode(t *testing.T, store string, more ...string) *Node {
	t.Helper()
	n, err := Start(configured(t, t.TempDir(), append([]string{
		"listeners=PLAINTEXT://127.0.0.1:0,TLS://127.0.0.1:0,IN://127.0.0.1:0,OUT://127.0.0.1:0",
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,TLS:SSL,IN:SASL_PLAINTEXT,OUT:SASL_SSL",
		"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
		"listener.name.in.plain.sasl.jaas.config=" + plainUsers, "listener.name.out.plain.sasl.jaas.config=" + plainUsers,
		"listener.name.out.scram-sha-256.sasl.jaas.config=" + scramAdmin, "listener.name.out.scram-sha-512.sasl.jaas.config=" + scramAdmin,
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + store,
	}, more...)...), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	return n
}

// TestFranzGoAtEachProtocol checks that a client writes at each listener with its own credentials,
// and is refused with others.
func TestFranzGoAtEachProtocol(t *testing.T) {
	store, authorities := keyStore(t, t.TempDir(), time.Hour)
	n := secureNode(t, store)
	encrypted := kgo.DialTLSConfig(&tls.Config{RootCAs: authorities})
	login := func(m sasl.Mechanism) kgo.Opt { return kgo.SASL(m) }
	alice := login(plain.Auth{User: "alice", Pass: "secret"}.AsMechanism())
	admin := scram.Auth{User: "admin", Pass: "first"}
	for _, c := range []struct {
		name     string
		listener int
		opts     []kgo.Opt
		fails    string
	}{
		{"plaintext", 0, nil, ""},
		{"TLS", 1, []kgo.Opt{encrypted}, ""},
		{"PLAIN", 2, []kgo.Opt{alice}, ""},
		{"PLAIN over TLS", 3, []kgo.Opt{encrypted, alice}, ""},
		{"SCRAM-SHA-256 over TLS", 3, []kgo.Opt{encrypted, login(admin.AsSha256Mechanism())}, ""},
		{"SCRAM-SHA-512 over TLS", 3, []kgo.Opt{encrypted, login(admin.AsSha512Mechanism())}, ""},
		{"a wrong password", 2, []kgo.Opt{login(plain.Auth{User: "alice", Pass: "x"}.AsMechanism())}, "SASL_AUTHENTICATION_FAILED"},
		{"a wrong SCRAM password", 3, []kgo.Opt{encrypted, login(scram.Auth{User: "admin", Pass: "x"}.AsSha256Mechanism())}, "SASL_AUTHENTICATION_FAILED"},
		{"an unknown user", 3, []kgo.Opt{encrypted, login(scram.Auth{User: "bob", Pass: "x"}.AsSha256Mechanism())}, "SASL_AUTHENTICATION_FAILED"},
		{"no login", 3, []kgo.Opt{encrypted}, "is SASL missing"},
	} {
		client, err := kgo.NewClient(append(c.opts, kgo.SeedBrokers(n.listeners[c.listener].Addr().String()), kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic("t"))...)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		if c.fails == "" {
			err = client.ProduceSync(ctx, kgo.StringRecord("hello")).FirstErr()
		} else {
			err = client.Ping(ctx)
		}
		if c.fails == "" && err != nil || c.fails != "" && (err == nil || !strings.Contains(err.Error(), c.fails)) {
			t.Errorf("%s: %v, want %q", c.name, err, c.fails)
		}
		cancel()
		client.Close()
	}
}

// TestListenerCertificateIsRenewed checks that new connections get a new certificate, and that
// invalid files change nothing.
func TestListenerCertificateIsRenewed(t *testing.T) {
	defer goleak.VerifyNone(t)
	dir := t.TempDir()
	store, _ := keyStore(t, dir, time.Hour)
	n := secureNode(t, store)
	defer n.Close()
	own := n.config.Listeners[3].tls
	first := mesh.CertificateExpiry(own.Config())
	r := &renewable{credentials: own, name: "of the listener OUT"}
	if err := os.WriteFile(store, []byte("nonsense"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.renewOnce(r, time.Now())
	if !strings.Contains(r.problem, "ssl.keystore.location="+store) || mesh.CertificateExpiry(own.Config()) != first {
		t.Errorf("an invalid file: %s", r.problem)
	}
	_, authorities := keyStore(t, dir, 3*time.Hour)
	n.renewOnce(r, time.Now())
	conn, err := tls.Dial("tcp", n.listeners[3].Addr().String(), &tls.Config{RootCAs: authorities})
	if err != nil || r.problem != "" {
		t.Fatalf("the new certificate is not used: %v, %s", err, r.problem)
	}
	conn.Close()
}

// TestWrongSecuritySettings checks that wrong files, passwords and JAAS strings are refused at the
// start, with the setting and the remedy, and without any secret.
func TestWrongSecuritySettings(t *testing.T) {
	dir := t.TempDir()
	store, _ := keyStore(t, dir, time.Hour)
	expired, _ := keyStore(t, t.TempDir(), -time.Minute)
	certificate := filepath.Join(dir, "certificate.pem")
	secure, login := "listeners=SSL://127.0.0.1:0", "listeners=SASL_PLAINTEXT://127.0.0.1:0"
	const jaas = "listener.name.sasl_plaintext.plain.sasl.jaas.config"
	for _, c := range []struct {
		set  []string
		want string
	}{
		{[]string{secure}, "set ssl.keystore.location to a file"},
		{[]string{secure, "ssl.keystore.location=" + dir + "/none"}, "ssl.keystore.location: there is no file"},
		{[]string{secure, "ssl.keystore.location=" + certificate}, "there is no private key in it"},
		{[]string{secure, "ssl.keystore.location=" + expired}, "the certificate has expired at"},
		{[]string{secure, "ssl.keystore.location=" + store, "ssl.client.auth=required"}, "set ssl.truststore.location"},
		{[]string{secure, "ssl.keystore.location=" + store, "ssl.cipher.suites=RC4-MD5"}, "ssl.cipher.suites: Go has none of these"},
		{[]string{secure, "ssl.keystore.location=" + store, "ssl.enabled.protocols=SSLv3"}, "ssl.enabled.protocols: \"SSLv3\" is not one of"},
		{[]string{secure, "ssl.keystore.location=" + store, "ssl.principal.mapping.rules=RULE:x"}, "ssl.principal.mapping.rules: "},
		{[]string{login}, "add sasl.enabled.mechanisms=SCRAM-SHA-256 or PLAIN"},
		{[]string{login, "sasl.enabled.mechanisms=OAUTHBEARER"}, "set sasl.oauthbearer.jwks.endpoint.url"},
		{[]string{login, "sasl.enabled.mechanisms=OAUTHBEARER", "sasl.oauthbearer.jwks.endpoint.url=http://keys.example/"}, "a file:///PATH or an https:// address"},
		{[]string{login, "sasl.enabled.mechanisms=OAUTHBEARER", "sasl.oauthbearer.jwks.endpoint.url=https://u:secret@keys.example/"}, "public keys need none"},
		{[]string{login, "sasl.enabled.mechanisms=OAUTHBEARER", "sasl.oauthbearer.jwks.endpoint.url=file://" + certificate}, "it is no JWKS"},
		{[]string{login, "sasl.enabled.mechanisms=SCRAM-SHA-256", "sasl.server.callback.handler.class=com.example.Ldap"}, "Troupe runs no Java classes"},
		{[]string{"listener.name.plaintext.principal.builder.class=com.example.Builder"}, "clients would have other names"},
		{[]string{login, "sasl.enabled.mechanisms=SCRAM"}, "sasl.enabled.mechanisms: there is no mechanism SCRAM"},
		{[]string{login, "sasl.enabled.mechanisms=PLAIN"}, "add " + jaas},
		{[]string{login, "sasl.enabled.mechanisms=PLAIN", jaas + "=" + strings.TrimSuffix(plainUsers, ";")}, jaas + ": it does not end with a semicolon"},
		{[]string{login, "sasl.enabled.mechanisms=PLAIN", jaas + "=" + scramAdmin}, "the mechanism needs PlainLoginModule"},
	} {
		_, err := Load(Sources{Set: append(slices.Clone(c.set), "http.listener=")})
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), "first") {
			t.Errorf("%v:\ngot  %v\nwant %s", c.set, err, c.want)
		}
	}
}

// TestOpenListenersAreNoted checks the warning about listeners that everybody can use.
func TestOpenListenersAreNoted(t *testing.T) {
	for listeners, open := range map[string]bool{
		"": false, "PLAINTEXT://localhost:1": false, "PLAINTEXT://[::1]:1": false, "PLAINTEXT://:1": true, "PLAINTEXT://0.0.0.0:1": true, "PLAINTEXT://broker.example:1": true,
		"SASL_PLAINTEXT://:1": false, "SASL_PLAINTEXT://:1,PLAINTEXT://:2": true,
	} {
		set := []string{"sasl.enabled.mechanisms=SCRAM-SHA-256"}
		if listeners != "" {
			set = append(set, "listeners="+listeners)
		}
		c, err := Load(Sources{Set: set})
		if err != nil {
			t.Fatal(err)
		}
		if noted := strings.Contains(strings.Join(c.Notes, "\n"), "everybody who reaches"); noted != open {
			t.Errorf("%q: %q", listeners, c.Notes)
		}
	}
}

// TestDelegationTokenLogsIn has alice create a token, with which another client acts for her.
func TestDelegationTokenLogsIn(t *testing.T) {
	store, _ := keyStore(t, t.TempDir(), time.Hour)
	n := secureNode(t, store, "delegation.token.secret.key=shared")
	address := kgo.SeedBrokers(n.listeners[2].Addr().String())
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	alice, err := kgo.NewClient(address, kgo.SASL(plain.Auth{User: "alice", Pass: "secret"}.AsMechanism()))
	if err != nil {
		t.Fatal(err)
	}
	defer alice.Close()
	token, err := kmsg.NewPtrCreateDelegationTokenRequest().RequestWith(ctx, alice)
	if err != nil || token.ErrorCode != 0 {
		t.Fatalf("%+v, %v", token, err)
	}
	login := scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}
	other, err := kgo.NewClient(address, kgo.SASL(login.AsSha512Mechanism()))
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if err := other.Ping(ctx); err != nil {
		t.Fatalf("a login with the token: %v", err)
	}
	if again, err := kmsg.NewPtrCreateDelegationTokenRequest().RequestWith(ctx, other); err != nil || again.ErrorCode != 64 {
		t.Errorf("a token creates another: %+v, %v", again, err)
	}
}
