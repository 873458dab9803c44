package ssl

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// serve starts a server for TLS 1.2 with a certificate that signs itself. It returns the port, and
// the certificate in PEM.
func serve(t *testing.T, commonName string, c x509.Certificate) (port, certificate string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	c.Subject = pkix.Name{CommonName: commonName}
	c.NotAfter = time.Now().Add(time.Hour)
	der, err := x509.CreateCertificate(rand.Reader, &c, &c, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}, MaxVersion: tls.VersionTLS12}
	server.StartTLS()
	t.Cleanup(server.Close)
	_, port, _ = net.SplitHostPort(server.Listener.Addr().String())
	return port, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

// connect connects as to a broker and as to an issuer, and checks that both have the same result.
func connect(t *testing.T, address string, properties map[string]string) error {
	t.Helper()
	config, err := Client(properties)
	if err != nil {
		return err
	}
	client, err := kgo.NewClient(KafkaOptions([]kgo.Opt{kgo.SeedBrokers(address), kgo.DialTLSConfig(config)}, nil)...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	dial := client.OptValue(kgo.Dialer).(func(context.Context, string, string) (net.Conn, error))
	conn, err := dial(t.Context(), "tcp", address)
	if err == nil {
		conn.Close()
	}
	response, other := (&http.Client{Transport: Transport(config)}).Get("https://" + address)
	if other == nil {
		response.Body.Close()
	}
	if (err == nil) != (other == nil) {
		t.Errorf("a connection: %v; a request: %v", err, other)
	}
	return err
}

func TestHostNames(t *testing.T) {
	loopback := []net.IP{net.IPv4(127, 0, 0, 1)}
	for _, c := range []struct {
		host, commonName string
		certificate      x509.Certificate
		accepted         bool
	}{
		{"localhost", "localhost", x509.Certificate{}, true},
		{"localhost", "LocalHost", x509.Certificate{IPAddresses: loopback}, true},
		{"localhost", "other", x509.Certificate{DNSNames: []string{"localhost"}}, true},
		{"127.0.0.1", "other", x509.Certificate{IPAddresses: loopback}, true},
		{"localhost", "other", x509.Certificate{}, false},
		{"localhost", "", x509.Certificate{}, false},
		{"localhost", "localhost", x509.Certificate{DNSNames: []string{"other"}}, false},
		{"localhost", "localhost", x509.Certificate{PermittedDNSDomains: []string{"other"}}, false},
		{"127.0.0.1", "localhost", x509.Certificate{}, false},
		{"127.0.0.1", "127.0.0.1", x509.Certificate{}, false},
	} {
		port, certificate := serve(t, c.commonName, c.certificate)
		if err := connect(t, c.host+":"+port, map[string]string{"ssl.ca.pem": certificate}); (err == nil) != c.accepted {
			t.Errorf("%s with CN=%s, %v, %v: %v", c.host, c.commonName, c.certificate.DNSNames, c.certificate.IPAddresses, err)
		}
	}
}

// TestProperties connects to a server whose certificate is for another name.
func TestProperties(t *testing.T) {
	port, certificate := serve(t, "broker", x509.Certificate{})
	_, other := serve(t, "other", x509.Certificate{})
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "1.0"), []byte(certificate), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		properties map[string]string
		fails      string
	}{
		{map[string]string{"ssl.truststore.certificates": strings.ReplaceAll(certificate, "\n", " ")}, ""},
		{map[string]string{"ssl.truststore.certificates": other, "ssl.ca.location": dir}, ""},
		{map[string]string{"ssl.ca.pem": other}, "unknown authority"},
		{map[string]string{"ssl.ca.pem": other, "enable.ssl.certificate.verification": "false"}, ""},
		{map[string]string{"ssl.ca.pem": certificate, "ssl.endpoint.identification.algorithm": "https"}, "IP SANs"},
		{map[string]string{"ssl.ca.pem": certificate, "ssl.enabled.protocols": "TLSv1.2, TLSv1.1,TLSv1"}, ""},
		{map[string]string{"ssl.ca.pem": certificate, "ssl.enabled.protocols": "TLSv1.3"}, "protocol version"},
		{map[string]string{"ssl.enabled.protocols": "TLSv1.1"}, "are unsafe"},
		{map[string]string{"ssl.crl.location": "revoked.pem"}, "ssl.crl.location is not supported"},
		{map[string]string{"ssl.certificate.pem": certificate}, "ssl.certificate.pem has no private key"},
		{map[string]string{"ssl.keystore.location": "../keystore/testdata/key.jks", "ssl.keystore.password": "storepass"},
			"check ssl.key.password"},
	} {
		properties := map[string]string{"ssl.endpoint.identification.algorithm": ""}
		maps.Copy(properties, c.properties)
		err := connect(t, "127.0.0.1:"+port, properties)
		if (err == nil) != (c.fails == "") || err != nil && !strings.Contains(err.Error(), c.fails) {
			t.Errorf("%v: %v, want %q", c.properties, err, c.fails)
		}
	}
}

// TestFurtherOptions checks that a program's own TLS counts, and that its dialer does not turn the
// encryption off.
func TestFurtherOptions(t *testing.T) {
	configured := []kgo.Opt{kgo.SeedBrokers("broker.invalid:1"), kgo.DialTLSConfig(&tls.Config{})}
	if err := kgo.ValidateOpts(KafkaOptions(configured, []kgo.Opt{kgo.Dialer((&net.Dialer{}).DialContext)})...); err == nil {
		t.Error("a dialer has replaced TLS")
	}
	own := &tls.Config{}
	client, err := kgo.NewClient(KafkaOptions(configured, []kgo.Opt{kgo.DialTLSConfig(own), kgo.DisableClientMetrics()})...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if client.OptValue(kgo.DialTLSConfig) != own {
		t.Error("the program's TLS is not used")
	}
}
