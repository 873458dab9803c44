package sdk_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"math/big"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/troupe-broker/troupe/sdk"
)

// value returns an option's value for an address in the environment that the test has set up.
func value(t *testing.T, address string, option any) any {
	t.Helper()
	options, err := sdk.Options(address)
	if err != nil {
		t.Fatal(err)
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	return client.OptValue(option)
}

func TestAddress(t *testing.T) {
	for _, c := range []struct {
		name, variable, file, address string
		want                          []string
	}{
		{name: "default", want: []string{"localhost:9092"}},
		{name: "variable", variable: "a:1, b:2", want: []string{"a:1", "b:2"}},
		{name: "file", file: "bootstrap.servers=c:3", want: []string{"c:3"}},
		{name: "variable and file", variable: "a:1", file: "bootstrap.servers=c:3", want: []string{"a:1"}},
		{name: "argument", variable: "a:1", file: "bootstrap.servers=c:3", address: "d:4", want: []string{"d:4"}},
		{name: "file as argument", variable: "a:1", file: "bootstrap.servers=c:3", address: "client.properties", want: []string{"c:3"}},
		{name: "file in variable", variable: "client.properties", file: "bootstrap.servers=c:3", want: []string{"c:3"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv("TROUPE_BOOTSTRAP", c.variable)
			t.Chdir(t.TempDir())
			if c.file != "" {
				write(t, "client.properties", c.file)
			}
			if got := value(t, c.address, kgo.SeedBrokers); !reflect.DeepEqual(got, c.want) {
				t.Errorf("the addresses are %v, want %v", got, c.want)
			}
		})
	}
}

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestPropertiesOfWindows reads a file with a byte order mark, CRLF, a line that continues, and
// escapes.
func TestPropertiesOfWindows(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "w.properties", "\ufeff# comment\r\nbootstrap.servers = a:1,\\\r\n    b:2\r\n\r\nclient.id: caf\\u00e9 \\\\ bar\r\nlinger.ms 7\r\n")
	if got := value(t, "w.properties", kgo.SeedBrokers); !reflect.DeepEqual(got, []string{"a:1", "b:2"}) {
		t.Errorf("the addresses are %v", got)
	}
	if got := value(t, "w.properties", kgo.ClientID); got != `café \ bar` {
		t.Errorf("the client ID is %v", got)
	}
	if got := value(t, "w.properties", kgo.ProducerLinger); got != 7*time.Millisecond {
		t.Errorf("the linger is %v", got)
	}
}

// TestRefusedProperties checks that an error names the file, the property and the remedy.
func TestRefusedProperties(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "store.jks", "\xfe\xed\xfe\xed")
	for content, want := range map[string]string{
		"acks=2":                                       "acks=2: write -1, 0, 1 or all",
		"\nssl.cipher.suites=x":                        "p.properties:2: ssl.cipher.suites is not supported: Go chooses the cipher suites",
		"linger.ms=soon":                               "linger.ms=soon: write a number of milliseconds",
		"security.protocol=TLS":                        "security.protocol=TLS: write PLAINTEXT, SASL_PLAINTEXT, SASL_SSL or SSL",
		"ssl.truststore.location=store.pem":            "ssl.truststore.location has no effect with security.protocol=PLAINTEXT",
		"security.protocol=SASL_PLAINTEXT":             "sasl.jaas.config has no user",
		"client.id=\xff":                               "it is not UTF-8",
		"\xff\xfea\x00":                                "it is UTF-16: save it as UTF-8",
		`client.id=\u12`:                               `line 1: \u needs four hexadecimal digits`,
		"security.protocl=SSL":                         "p.properties:1: there is no property security.protocl: is security.protocol meant?",
		"SSL_CA_LOCATION=ca.pem":                       "is ssl.ca.location meant?",
		"ssl.crl.location=x":                           "ssl.crl.location is not supported",
		"bootstrap.servers=SASL_SSL://a:1":             "write security.protocol=SASL_SSL",
		"config.providers=ssm\nsasl.password=${ssm:A}": "sasl.password comes from a config provider",
		"bootstrap.servers=,":                          "has no address: write HOST:PORT",
		"security.protocol=SSL\nssl.truststore.location=store.jks":                                     "ssl.truststore.location=store.jks: the JKS store cannot be read",
		"security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER":                                       "OAUTHBEARER has no token: write sasl.oauthbearer.token.endpoint.url=https://HOST/PATH or file:///PATH",
		"security.protocol=SASL_SSL\nsasl.login.callback.handler.class=My":                             "sasl.login.callback.handler.class is not supported",
		"security.protocol=SSL\nssl.truststore.location=none.pem":                                      "ssl.truststore.location: open none.pem",
		"security.protocol=SASL_SSL\nsasl.mechanism=GSSAPI\nsasl.jaas.config=X username=a password=b;": "sasl.mechanism=GSSAPI is not supported: write PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER",
	} {
		write(t, "p.properties", content)
		_, err := sdk.Options("p.properties")
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "p.properties") {
			t.Errorf("%q: the error is %v, want %q", content, err, want)
		}
	}
	if _, err := sdk.Options("none.properties"); err == nil || !strings.Contains(err.Error(), "none.properties") {
		t.Errorf("a file that does not exist: the error is %v", err)
	}
}

func TestSecurity(t *testing.T) {
	t.Chdir(t.TempDir())
	certificate := writeCertificate(t)
	write(t, "p.properties", "security.protocol=SASL_SSL\nssl.truststore.location="+certificate+"\nssl.keystore.location="+certificate+
		"\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \\\n  username=\"anna\" password=\"a \\\\\"b\\\\\" c\";\n")
	config, ok := value(t, "p.properties", kgo.DialTLSConfig).(*tls.Config)
	if !ok || config.RootCAs == nil || len(config.Certificates) != 1 || config.InsecureSkipVerify {
		t.Errorf("the configuration of TLS is %+v", config)
	}
	mechanisms, ok := value(t, "p.properties", kgo.SASL).([]sasl.Mechanism)
	if !ok || len(mechanisms) != 1 || mechanisms[0].Name() != "SCRAM-SHA-512" {
		t.Fatalf("the mechanisms are %v", mechanisms)
	}
	_, first, err := mechanisms[0].Authenticate(t.Context(), "broker")
	if err != nil || !strings.Contains(string(first), "n=anna,") {
		t.Errorf("the first message is %q, %v", first, err)
	}
}

// TestJavaStores reads the stores of a Java client.
func TestJavaStores(t *testing.T) {
	stores, err := filepath.Abs("../internal/format/keystore/testdata")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	write(t, "p.properties", "security.protocol=SSL\nssl.truststore.location="+stores+"/trust.p12\nssl.truststore.password=storepass\n"+
		"ssl.keystore.location="+stores+"/key.jks\nssl.keystore.password=storepass\nssl.key.password=keypass\nssl.keystore.type=JKS\n")
	config, ok := value(t, "p.properties", kgo.DialTLSConfig).(*tls.Config)
	if !ok || config.RootCAs == nil || len(config.Certificates) != 1 {
		t.Errorf("the configuration of TLS is %+v", config)
	}
}

// login returns the mechanism of a connection, and whether the connection uses TLS.
func login(t *testing.T, address string, properties map[string]string) (mechanism sasl.Mechanism, encrypted bool) {
	t.Helper()
	options, err := sdk.OptionsWith(address, properties)
	if err != nil {
		t.Fatal(err)
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	config, _ := client.OptValue(kgo.DialTLSConfig).(*tls.Config)
	return client.OptValue(kgo.SASL).([]sasl.Mechanism)[0], config != nil
}

// TestFurtherProperties checks that they replace those of a file, and turn on TLS and SASL.
func TestFurtherProperties(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "admin.conf", "security.protocol=SASL_PLAINTEXT\nsasl.jaas.config=X required username=ben password=b;\nsasl.mechanism=SCRAM-SHA-256\n")
	user := map[string]string{"sasl.username": "anna", "sasl.password": "a"}
	for _, c := range []struct {
		address    string
		properties map[string]string
		mechanism  string
		encrypted  bool
		user       string
	}{
		{"a:1", user, "SCRAM-SHA-512", false, "n=anna,"},
		{"a:1", map[string]string{"sasl.username": "anna", "sasl.password": "a", "ssl.endpoint.identification.algorithm": "https"}, "SCRAM-SHA-512", true, "n=anna,"},
		{"admin.conf", nil, "SCRAM-SHA-256", false, "n=ben,"},
		{"admin.conf", user, "SCRAM-SHA-256", false, "n=anna,"},
	} {
		m, encrypted := login(t, c.address, c.properties)
		_, first, err := m.Authenticate(t.Context(), "broker")
		if m.Name() != c.mechanism || encrypted != c.encrypted || err != nil || !strings.Contains(string(first), c.user) {
			t.Errorf("%s with %v: %s, encrypted: %v, the first message is %q, %v", c.address, c.properties, m.Name(), encrypted, first, err)
		}
	}
}

// TestBearerTokens checks the tokens of both sources. The file is read at each login.
func TestBearerTokens(t *testing.T) {
	path := filepath.Join(t.TempDir(), "token")
	write(t, path, "first")
	m, _ := login(t, "a:1", map[string]string{"sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url": "file://" + path})
	write(t, path, "second\r\n")
	if _, first, err := m.Authenticate(t.Context(), "broker"); err != nil || !strings.Contains(string(first), "auth=Bearer second\x01") {
		t.Errorf("with a file: the first message is %q, %v", first, err)
	}
	m, _ = login(t, "a:1", map[string]string{"sasl.mechanism": "OAUTHBEARER", "sasl.jaas.config": `X required unsecuredLoginStringClaim_sub="anna" extension_team="blue";`})
	_, first, err := m.Authenticate(t.Context(), "broker")
	if err != nil || !strings.Contains(string(first), "team=blue") {
		t.Fatalf("unsigned: the first message is %q, %v", first, err)
	}
	body, err := base64.RawURLEncoding.DecodeString(strings.Split(string(first), ".")[1])
	if err != nil || !strings.Contains(string(body), `"sub":"anna"`) {
		t.Errorf("the claims are %q, %v", body, err)
	}
}

// TestTokenEndpoint checks that a token is requested with the names of Java's clients and those of
// librdkafka, and used until it expires.
func TestTokenEndpoint(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		secret, _ = url.QueryUnescape(secret) // RFC 6749, 2.3.1
		if id != "anna" || secret != "a=b" || r.FormValue("grant_type") != "client_credentials" || r.FormValue("scope") != "kafka" {
			http.Error(w, `{"error":"invalid_client"}`, http.StatusUnauthorized)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token":"token%d","token_type":"Bearer","expires_in":3600}`, requests.Add(1))
	}))
	defer server.Close()
	trusted := filepath.Join(t.TempDir(), "ca.pem")
	write(t, trusted, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	trust := ` ssl.truststore.type=PEM ssl.truststore.location="` + trusted + `";`
	for _, c := range []struct {
		properties map[string]string
		want       string
	}{
		{map[string]string{"sasl.jaas.config": `X required clientId="anna" clientSecret="a=b" scope="kafka"` + trust}, "auth=Bearer token1\x01"},
		{map[string]string{"sasl.jaas.config": "X required" + trust, "sasl.oauthbearer.method": "oidc",
			"sasl.oauthbearer.client.id": "anna", "sasl.oauthbearer.client.secret": "a=b", "sasl.oauthbearer.scope": "kafka"}, "auth=Bearer token1\x01"},
		{map[string]string{"sasl.jaas.config": `X required clientId="anna" clientSecret="wrong"` + trust}, server.URL + "/token gives no token"},
	} {
		c.properties["sasl.mechanism"] = "OAUTHBEARER"
		c.properties["sasl.oauthbearer.token.endpoint.url"] = server.URL + "/token"
		requests.Store(0)
		m, _ := login(t, "a:1", c.properties)
		for range 2 {
			_, first, err := m.Authenticate(t.Context(), "broker")
			if got := fmt.Sprint(string(first), err); !strings.Contains(got, c.want) {
				t.Errorf("%v: %q", c.properties, got)
			}
		}
	}
}

// writeCertificate writes a certificate and its key to a PEM file.
func writeCertificate(t *testing.T) string {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "own.pem")
	write(t, path, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}))+
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})))
	return path
}
