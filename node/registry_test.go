package node

import (
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/goleak"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/transport/testcert"
)

// registryClient sends requests to a node's schema registry, on connections that it keeps.
type registryClient struct {
	t    *testing.T
	url  string
	http *http.Client
}

func newRegistryClient(t *testing.T, n *Node, encryption *tls.Config) registryClient {
	c := registryClient{t, "http://" + n.Registry(), &http.Client{Transport: &http.Transport{TLSClientConfig: encryption}}}
	if encryption != nil {
		c.url = "https://" + n.Registry()
	}
	t.Cleanup(c.http.CloseIdleConnections)
	return c
}

// expect sends a line "METHOD PATH [BODY]", and returns the header of the response.
func (c registryClient) expect(status int, authorization, line string) http.Header {
	c.t.Helper()
	fields := strings.SplitN(line+" ", " ", 3)
	q := must[*http.Request](c.t)(http.NewRequest(fields[0], c.url+fields[1], strings.NewReader(fields[2])))
	q.Header.Set("Authorization", authorization)
	r := must[*http.Response](c.t)(c.http.Do(q))
	defer r.Body.Close()
	if body, _ := io.ReadAll(r.Body); r.StatusCode != status || status != 200 && !strings.Contains(string(body), "error_code") {
		c.t.Errorf("%.100s with %.30q: want %d, got %d %s", line, authorization, status, r.StatusCode, body)
	}
	return r.Header
}

func basic(login string) string { return "Basic " + base64.StdEncoding.EncodeToString([]byte(login)) }

func startRegistry(t *testing.T, settings ...string) *Node {
	t.Helper()
	settings = append(settings, "registry.listener=127.0.0.1:0", "connection.failed.authentication.delay.ms=0")
	n := must[*Node](t)(Start(configured(t, t.TempDir(), settings...), io.Discard))
	t.Cleanup(func() { n.Close() })
	return n
}

const registerString = `POST /subjects/orders-value/versions {"schema":"\"string\""}`

func TestRegistryServesAndLeavesNothingBehind(t *testing.T) {
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	data := t.TempDir()
	for _, line := range []string{registerString, "GET /schemas/ids/1"} {
		n := must[*Node](t)(Start(configured(t, data, "registry.listener=127.0.0.1:0"), io.Discard))
		for end := time.Now().Add(time.Minute); gauge(t, n, "troupe_registry_versions") < 0; time.Sleep(5 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatal("the catalog is not loaded without a request")
			}
		}
		c := newRegistryClient(t, n, nil)
		c.expect(200, "", line)
		_, metrics := get(t, "http://"+n.http.Address()+"/metrics")
		for _, want := range []string{`troupe_registry_requests_total{status="200"} 1`, "troupe_registry_connections 1"} {
			if !strings.Contains(metrics, want) {
				t.Errorf("the metrics lack %s", want)
			}
		}
		if !strings.Contains(n.Ready(), " registry="+n.Registry()+" pid=") {
			t.Error(n.Ready())
		}
		_, err := Start(configured(t, t.TempDir(), "registry.listener="+n.Registry()), io.Discard)
		if err == nil || !strings.Contains(err.Error(), "another address with --registry") {
			t.Errorf("a second node at the address: %v", err)
		}
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		c.http.CloseIdleConnections()
	}
}

func TestRegistryIsProtectedLikeAListener(t *testing.T) {
	store, authorities := keyStore(t, t.TempDir(), time.Hour)
	n := secureNode(t, store, "registry.listener=127.0.0.1:0", "authorizer.class.name=acl", "super.users=User:admin",
		"connection.failed.authentication.delay.ms=0")
	c := newRegistryClient(t, n, &tls.Config{RootCAs: authorities})
	for _, wrong := range []string{"", basic("admin:secret"), basic("admin:"), "Basic ?", "Bearer a.b.c"} {
		if h := c.expect(401, wrong, "GET /schemas/types"); !strings.HasPrefix(h.Get("WWW-Authenticate"), "Basic ") {
			t.Error(h)
		}
	}
	c.expect(403, basic("alice:secret"), registerString)
	c.expect(200, basic("admin:first"), registerString)
}

func TestRegistryTakesCertificates(t *testing.T) {
	store, authorities := keyStore(t, t.TempDir(), time.Hour)
	clients, trusted := map[string]tls.Certificate{}, ""
	for _, name := range []string{"anna", "bob"} {
		clients[name] = testcert.Sign(t, x509.Certificate{Subject: pkix.Name{CommonName: name}})
		text, _ := testcert.PEM(t, clients[name])
		trusted += string(text)
	}
	n := startRegistry(t, "registry.security.protocol=SSL", "listener.name.registry.ssl.client.auth=required", "ssl.keystore.location="+store,
		"ssl.truststore.location="+inFile(t, "trust.pem", trusted), "authorizer.class.name=acl", "super.users=User:CN=anna")
	for name, status := range map[string]int{"anna": 200, "bob": 403} {
		encryption := &tls.Config{RootCAs: authorities, Certificates: []tls.Certificate{clients[name]}}
		newRegistryClient(t, n, encryption).expect(status, basic("CN=anna:x"), registerString)
	}
	c := newRegistryClient(t, n, &tls.Config{RootCAs: authorities})
	if r, err := c.http.Get(c.url); err == nil {
		t.Errorf("a client without a certificate gets %s", r.Status)
	}
	if len(n.renewables()) != 1 {
		t.Error("the port's certificate is not renewed")
	}
}

func TestRegistryTakesTokens(t *testing.T) {
	long.Skip(t)
	key := newKey(t)
	keys := inFile(t, "keys.json", string(jwks(map[string]*ecdsa.PrivateKey{"a": key})))
	n := startRegistry(t, "registry.security.protocol=SASL_PLAINTEXT", "sasl.enabled.mechanisms=OAUTHBEARER",
		"sasl.oauthbearer.jwks.endpoint.url=file://"+keys, "authorizer.class.name=acl", "super.users=User:anna")
	signer := must[jose.Signer](t)(jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: jose.JSONWebKey{Key: key, KeyID: "a"}}, nil))
	bearer := func(user, audience string, valid time.Duration) string {
		claims := jwt.Claims{Subject: user, Audience: jwt.Audience{audience}, Expiry: jwt.NewNumericDate(time.Now().Add(valid))}
		return "Bearer " + must[string](t)(jwt.Signed(signer).Claims(claims).Serialize())
	}
	c := newRegistryClient(t, n, nil)
	c.expect(200, bearer("anna", "kafka", time.Hour), registerString)
	c.expect(403, bearer("bob", "kafka", time.Hour), registerString)
	for _, wrong := range []string{bearer("anna", "other", time.Hour), bearer("anna", "kafka", -time.Hour), "Bearer ", basic("anna:x")} {
		if h := c.expect(401, wrong, "GET /"); !slices.Equal(h.Values("WWW-Authenticate"), []string{`Bearer realm="troupe"`}) {
			t.Error(h)
		}
	}
	overwrite(t, keys, []byte(`{"keys":[]}`))
	if err := n.config.otherPorts.registry.keys.load(t.Context()); !errors.Is(err, errNoKeys) {
		t.Fatal(err)
	}
	c.expect(401, bearer("anna", "kafka", time.Hour), "GET /")
}

func TestRegistryAppliesQuotas(t *testing.T) {
	for key, second := range map[string]string{"producer_byte_rate": registerString, "consumer_byte_rate": "GET /",
		"request_percentage": "GET /"} {
		n := startRegistry(t)
		q := kmsg.NewPtrAlterClientQuotasRequest()
		q.Entries = []kmsg.AlterClientQuotasRequestEntry{{Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user"}},
			Ops: []kmsg.AlterClientQuotasRequestEntryOp{{Key: key, Value: 1}}}}
		if key == "request_percentage" {
			q.Entries[0].Ops[0].Value = 1e-9
		}
		administer(t, n, q, func(img *image.Image) bool { return img.QuotaCount() > 0 })
		c := newRegistryClient(t, n, nil)
		c.expect(200, "", `POST /subjects/a/versions {"schema":"{\"type\":\"fixed\",\"size\":1,\"name\":\"`+strings.Repeat("a", 1000)+`\"}"}`)
		c.expect(429, "", second)
	}
}

func TestRegistrySettings(t *testing.T) {
	dir := t.TempDir()
	store, _ := keyStore(t, dir, time.Hour)
	base := []string{"registry.listener=localhost:1", "sasl.enabled.mechanisms=SCRAM-SHA-256", "ssl.keystore.location=" + store,
		"ssl.truststore.location=" + filepath.Join(dir, "certificate.pem")}
	for lines, want := range map[string]string{
		"listeners=PLAINTEXT://:2,SSL://:3":                                    "protocol PLAINTEXT",
		"listeners=SSL://:2":                                                   "protocol SSL",
		"listeners=PLAINTEXT://:2,SSL://:3 ssl.client.auth=required":           "protocol SSL",
		"listeners=PLAINTEXT://:2,SASL_PLAINTEXT://:3":                         "protocol SASL_PLAINTEXT",
		"listeners=SASL_PLAINTEXT://:2,SASL_SSL://:3":                          "protocol SASL_SSL",
		"listeners=SASL_SSL://:2 registry.security.protocol=PLAINTEXT":         "protocol PLAINTEXT",
		"registry.listener=:1":                                                 "everybody who reaches this address can change all schemas",
		"registry.listener=8081":                                               "write HOST:PORT",
		"registry.listener=https://localhost:8081":                             "without a scheme",
		"listeners=SSL://:2 listener.name.registry.ssl.client.auth=required":   "set registry.security.protocol, too",
		"listener.security.protocol.map=REGISTRY:SASL_SSL":                     "set registry.security.protocol=SASL_SSL",
		"registry.security.protocl=SASL_SSL":                                   "is registry.security.protocol meant",
		"authentication.method=BASIC":                                          "would have no effect",
		"registry.ssl.client.auth=true":                                        "would have no effect",
		"confluent.schema.registry.authorizer.class=a.B":                       "would have no effect",
		"schema.registry.resource.extension.class=a.B":                         "would have no effect",
		"mode.mutability=false":                                                "would have no effect",
		"SCHEMA_REGISTRY_AUTHENTICATION_METHOD=BASIC":                          "would have no effect",
		"SCHEMA_REGISTRY_SSL_CLIENT_AUTHENTICATION=REQUIRED":                   "would have no effect",
		"SCHEMA_REGISTRY_URL=http://localhost:1 authentication.method=NONE":    "protocol PLAINTEXT",
		"registry.listener= authentication.method=BASIC mode.mutability=false": "protocol ",
	} {
		isVariable := func(line string) bool { return strings.HasPrefix(line, "SCHEMA_") }
		sources := sourcesOf(t, slices.DeleteFunc(slices.Concat(base, strings.Fields(lines)), isVariable)...)
		sources.Env = strings.Fields(lines)
		got := ""
		if c, err := Load(sources); err != nil {
			got = err.Error()
		} else {
			got = strings.Join(c.Notes, "\n") + "\nprotocol " + c.otherPorts.registry.Protocol
		}
		if !strings.Contains(got, want) || strings.HasPrefix(want, "protocol") && !strings.HasSuffix(got, want) {
			t.Errorf("%s: %s", lines, got)
		}
	}
}
