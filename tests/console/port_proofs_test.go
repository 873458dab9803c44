//go:build integration

package console

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/transport/freeport"
	"github.com/troupe-broker/troupe/transport/testcert"
)

func TestASessionNeedsTheCertificateOfItsLogin(t *testing.T) {
	t.Parallel()
	sign := func(name string) (c tls.Certificate, public, private []byte) {
		c = testcert.Sign(t, x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true,
			IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}})
		public, private = testcert.PEM(t, c)
		return c, public, private
	}
	server, serverPEM, serverKey := sign("node")
	ann, annPEM, _ := sign("ann")
	bob, bobPEM, _ := sign("bob")
	keys, trust := filepath.Join(t.TempDir(), "keys.pem"), filepath.Join(t.TempDir(), "trust.pem")
	must(t, os.WriteFile(keys, slices.Concat(serverKey, serverPEM), 0o600))
	must(t, os.WriteFile(trust, slices.Concat(annPEM, bobPEM), 0o600))
	ports, err := freeport.Find(1)
	must(t, err)
	args := []string{"--http", ports[0]}
	for _, s := range append(securedSettings()[1:], "listener.security.protocol.map=PLAINTEXT:SASL_SSL", "ssl.keystore.location="+keys,
		"ssl.truststore.location="+trust, "listener.name.plaintext.ssl.client.auth=required", "http.security.protocol=SSL",
		"listener.name.http.ssl.client.auth=requested") {
		args = append(args, "--set", s)
	}
	broker.New(t, t.TempDir(), args...).Start()

	c, roots := newPortClient(t, "https://"+ports[0]), x509.NewCertPool()
	roots.AddCert(server.Leaf)
	show := func(certificates ...tls.Certificate) *portClient {
		c.http.Transport = &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots, Certificates: certificates}}
		return c
	}
	show(ann).logIn(administrator).expect(http.StatusOK, "Log out", "/topics", "")
	show().expect(http.StatusUnauthorized, "Log in", "/topics", "")
	show(bob).expect(http.StatusUnauthorized, "Log in", "/topics", "")
	show(ann).expect(http.StatusOK, "Log out", "/topics", "")
}

func TestAStrangerBehindTheProxyLocksNobodyOut(t *testing.T) {
	n := startSecuredWithoutBrowser(t, "connection.failed.authentication.delay.ms=0", "console.hosts=127.0.0.1")
	n.addUser(t, "ann")
	known, stranger := newPortClient(t, n.Console).logIn(administrator), newPortClient(t, n.Console).logIn("ann")
	for i := 0; ; i++ {
		r := stranger.begin("/login", "user=admin&password=guess", "X-Forwarded-For", "192.0.2.1")
		if r.StatusCode == http.StatusTooManyRequests && r.Header.Get("Retry-After") == "12" {
			break
		}
		if i == 10 {
			t.Fatalf("the status is %d, and the headers are %v", r.StatusCode, r.Header)
		}
	}
	known.expect(http.StatusSeeOther, "", "/login", loginForm(administrator), "X-Forwarded-For", "192.0.2.1")
	newPortClient(t, n.Console).expect(http.StatusSeeOther, "", "/login", loginForm(administrator), "X-Forwarded-For", "192.0.2.1, 192.0.2.2")
}
