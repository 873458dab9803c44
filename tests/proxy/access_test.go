//go:build integration

package proxy

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// startSecured runs a broker with logins, whose administrator is root, and a topic "orders".
func startSecured(t *testing.T) (brokers, registry string, admin *kadm.Client) {
	t.Parallel()
	keys, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: issuerKey.Public()}}})
	must(t, err)
	brokers, registry = broker.ServeKafkaAndRegistry(t, map[string]string{
		"listener.security.protocol.map":     "PLAINTEXT:SASL_PLAINTEXT",
		"sasl.enabled.mechanisms":            "SCRAM-SHA-512,SCRAM-SHA-256,OAUTHBEARER",
		"sasl.jaas.config":                   `org.apache.kafka.common.security.scram.ScramLoginModule required username="root" password="secret";`,
		"sasl.oauthbearer.jwks.endpoint.url": "file://" + file(t, string(keys)),
		"authorizer.class.name":              "acl", "super.users": "User:root"})
	root := kgo.SASL(scram.Auth{User: "root", Pass: "secret"}.AsSha512Mechanism())
	admin = kadm.NewClient(newClient(t, brokers, root))
	_, err = admin.CreateTopic(t.Context(), 1, 1, nil, "orders")
	must(t, err)
	return brokers, registry, admin
}

// issuerKey signs the tokens.
var issuerKey, _ = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)

func (s server) withToken(user string, lifetime time.Duration) server {
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: issuerKey}, nil)
	must(s.t, err)
	signed, err := signer.Sign(fmt.Appendf(nil, `{"sub":%q,"exp":%d}`, user, time.Now().Add(lifetime).Unix()))
	must(s.t, err)
	token, err := signed.CompactSerialize()
	must(s.t, err)
	return s.with("Authorization", "Bearer "+token)
}

func file(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func TestCallersHaveTheirOwnRights(t *testing.T) {
	brokers, registry, admin := startSecured(t)
	const password = `p:"ä ${x}`
	for user, right := range map[string]kadm.ACLOperation{"ann": kadm.OpWrite, "bob": kadm.OpRead} {
		_, err := admin.AlterUserSCRAMs(t.Context(), nil,
			[]kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password}})
		must(t, err)
		_, err = admin.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:"+user).AllowHosts("*").Topics("orders").
			ResourcePatternType(kadm.ACLPatternLiteral).Operations(right))
		must(t, err)
	}
	s := startProxy(t, brokers, "--registry", registry, "--registry-login")
	ann, bob := s.as("ann", password), s.as("bob", password)
	ann.produce("orders", `{}`).want(200)
	ann.fetch("orders", "").want(403, "40301")
	ann.produce("other", `{}`).want(403, "right to write", "no record was written")
	bob.produce("orders", `{}`).want(403, "0 of 1")
	bob.fetch("orders", "").want(200, `"next_offset":1`)
	bob.get("/topics/orders").want(200, `"configs":{}`)
	s.get("/metrics").want(200, "troupe_proxy_clients{} 2\n")
	s.get("/topics").want(401, "40101")
	s.as("ann", "wrong").produce("orders", `{}`).want(401)
	s.withToken("ann", time.Hour).produce("orders", `{}`).want(200)
	s.withToken("eve", time.Hour).get("/topics").want(200, "[]")
	s.withToken("ann", -time.Hour).get("/topics").want(401)
	const typed = `{"value_schema":"\"int\"","records":[{"value":1}]}`
	s.withToken("root", time.Hour).in("avro").post("other", typed).want(200)
	s.as("root", "secret").in("avro").post("other", typed).want(200)
	ann.in("avro").post("other", typed).want(403, "no record was written")
	ann.in("avro").post("other", strings.Replace(typed, "int", "long", 1)).want(403)
	ann.in("avro").post("orders", strings.Replace(typed, "int", "double", 1)).want(200, `"value_schema_id":2`)

	_, err := admin.AlterUserSCRAMs(t.Context(), []kadm.DeleteSCRAM{{User: "bob", Mechanism: kadm.ScramSha256}}, nil)
	must(t, err)
	bob.fetch("orders", "offset=latest&timeout=20000").want(401)
	wait.Equal(t, patience, 429, func() int { return bob.get("/topics").status })
	ann.produce("orders", `{}`).want(200)
}

func TestOnlyGuessesLockAUserOut(t *testing.T) {
	brokers, _, _ := startSecured(t)
	repeated, guessed := startProxy(t, brokers), startProxy(t, brokers)
	wait.Equal(t, patience, 429, func() int { return repeated.as("root", "old").get("/topics").status })
	repeated.as("root", "secret").get("/topics").want(200)
	wait.Equal(t, patience, 429, func() int { return guessed.as("root", rand.Text()).get("/topics").status })
	guessed.as("root", "secret").get("/topics").want(429)
}

func TestOnlyThisMachineAndNoWebPageIsServed(t *testing.T) {
	b, s := start(t, "--hosts", "rest.example")
	for _, header := range []string{"Origin: https://shop.example", "Origin: null", "Sec-Fetch-Site: cross-site",
		"Host: rebound.example", "X-Forwarded-For: 192.0.2.1"} {
		name, value, _ := strings.Cut(header, ": ")
		s.with(name, value).produce("orders", `{}`).want(403, "no record was written")
		s.with(name, value).fetch("orders", "").want(403)
	}
	wantStored(t, b, "orders")
	s.with("Host", "rest.example:8082").produce("orders", `{}`).want(200)
}

func TestTLSAndOwnLogins(t *testing.T) {
	brokers, _, _ := startSecured(t)
	model := httptest.NewTLSServer(nil) // it supplies a certificate, and a client that trusts it
	model.Close()
	key, err := x509.MarshalPKCS8PrivateKey(model.TLS.Certificates[0].PrivateKey)
	must(t, err)
	certificate := file(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: model.Certificate().Raw}))+
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	encrypted := func(brokers string, args ...string) server {
		s := startProxy(t, brokers, append(args, "--https-cert", certificate)...)
		s.client = model.Client()
		return s
	}
	own := []string{"--user", "root", "--password-file", file(t, "secret")}
	public := encrypted(brokers).with("Host", "rest.example")
	public.get("/readyz").want(200)
	public.get("/topics").want(401)
	public.as("root", "secret").produce("orders", `{}`).want(200)
	for _, s := range []server{encrypted(broker.Serve(t, nil)), encrypted(brokers, own...)} {
		s.produce("orders", `{}`).want(200)
		s.with("Host", "rest.example").get("/topics").want(403)
	}
	for want, args := range map[string][]string{
		"this machine only": append(own, "--hosts", "rest.example"),
		"remove acks":       {"--command-config", file(t, "acks=1")},
		"--https-cert":      {"--https-key", certificate},
	} {
		c := broker.Command(t, append([]string{"proxy", "-b", brokers, "--listen", "127.0.0.1:0"}, args...)...)
		if out, _ := c.CombinedOutput(); c.ProcessState.ExitCode() != 2 || !strings.Contains(string(out), want) {
			t.Errorf("%v: %v: %s", args, c.ProcessState, out)
		}
	}
}
