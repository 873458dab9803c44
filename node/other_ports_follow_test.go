package node

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe-broker/troupe/tests/issuer"
)

func TestPortsWithoutAProtocolFollowTheStrictestListener(t *testing.T) {
	store, _ := keyStore(t, t.TempDir(), time.Hour)
	shared := []string{"log.dirs=" + t.TempDir(), "nats.listener=localhost:4222", "http.listener=:9644",
		"registry.listener=localhost:8081", "ssl.keystore.location=" + store, "ssl.truststore.location=" + store,
		"sasl.enabled.mechanisms=SCRAM-SHA-512", "sasl.oauthbearer.jwks.endpoint.url=" + issuer.New(t).Keys}
	const both, tokens = "listeners=SASL_PLAINTEXT://:1,SASL_SSL://:2 ", "sasl.enabled.mechanisms=OAUTHBEARER"
	// want has the protocols of NATS and HTTP and whether they need a login, or a part of the error.
	for settings, want := range map[string]string{
		"listeners=PLAINTEXT://:1":                     "PLAINTEXT false, PLAINTEXT false",
		"listeners=SSL://:1":                           "SSL false, PLAINTEXT false",
		"listeners=SSL://:1 ssl.client.auth=required":  "SSL true, SSL true",
		"listeners=PLAINTEXT://:1,SASL_PLAINTEXT://:2": "SASL_PLAINTEXT true, SASL_PLAINTEXT true",
		both:                                  "SASL_SSL true, SASL_SSL true",
		both + "http.listener=localhost:9644": "SASL_SSL true, PLAINTEXT false",
		both + "nats.security.protocol=PLAINTEXT":            "PLAINTEXT false, SASL_SSL true",
		both + "http.security.protocol=PLAINTEXT":            "SASL_SSL true, PLAINTEXT false",
		both + "listener.name.sasl_ssl." + tokens:            "SASL_PLAINTEXT true, SASL_SSL true",
		both + tokens + " nats.listener=":                    " false, SASL_SSL true",
		both + tokens:                                        "set nats.security.protocol=SASL_SSL",
		"listeners=PLAINTEXT://:1,SASL_SSL://:2 " + tokens:   "set nats.security.protocol=SASL_SSL",
		both + "nats.leaf.listener=localhost:7422":           "leaf nodes do not log in",
		both + "listener.name.nats.ssl.client.auth=required": "set nats.security.protocol, too",
		both + "listener.name.http.ssl.client.auth=required": "set http.security.protocol, too",
	} {
		c, err := Load(Sources{Set: append(shared, strings.Fields(settings)...)})
		got := fmt.Sprint(err)
		if err == nil {
			streams, metrics := c.otherPorts.nats, c.otherPorts.http
			got = fmt.Sprintf("%s %v, %s %v", streams.Protocol, streams.authenticates(), metrics.Protocol,
				metrics.authenticates())
		}
		if got != want && (err == nil || !strings.Contains(got, want)) {
			t.Errorf("%s: %s, want %s", settings, got, want)
		}
	}
}

func TestSecuringKafkaSecuresNATSAndMetrics(t *testing.T) {
	store, authorities := keyStore(t, t.TempDir(), time.Hour)
	tokens := issuer.New(t)
	config := configured(t, t.TempDir(), "listeners=SASL_SSL://127.0.0.1:0", "ssl.keystore.location="+store,
		"sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER", "sasl.oauthbearer.jwks.endpoint.url="+tokens.Keys,
		"listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config="+scramAdmin, "authorizer.class.name=acl",
		"super.users=User:admin;User:monitor", "nats.listener=127.0.0.1:0", "http.listener=:9644")
	config.HTTP = "127.0.0.1:0" // protected like a public address
	n := must[*Node](t)(Start(config, io.Discard))
	defer n.Close()
	trust := &tls.Config{RootCAs: authorities}

	for password, isRight := range map[string]bool{"first": true, "second": false, "": false} {
		conn, err := nats.Connect("tls://"+n.NATS(), nats.Secure(trust), nats.UserInfo("admin", password))
		if (err == nil) != isRight {
			t.Errorf("NATS with the password %q: %v", password, err)
		}
		conn.Close()
	}

	client := &http.Client{Transport: &http.Transport{TLSClientConfig: trust}}
	defer client.CloseIdleConnections()
	for _, c := range []struct {
		url, token string
		want       int
	}{
		{"https://%s/metrics", "", http.StatusUnauthorized},
		{"https://%s/jsz", "", http.StatusUnauthorized},
		{"https://admin:first@%s/metrics", "", http.StatusOK},
		{"https://admin:second@%s/metrics", "", http.StatusUnauthorized},
		{"https://%s/metrics", tokens.Token("monitor"), http.StatusOK},
		{"https://%s/metrics", tokens.Token("guest"), http.StatusUnauthorized},
		{"https://%s/metrics", issuer.New(t).Token("monitor"), http.StatusUnauthorized},
		{"https://%s/readyz", "", http.StatusOK},
		{"http://%s/readyz?exclude=disk-space", "", http.StatusOK},
		{"http://%s/healthz", "", http.StatusOK},
		{"http://admin:first@%s/metrics", "", http.StatusBadRequest},
	} {
		q := must[*http.Request](t)(http.NewRequest(http.MethodGet, fmt.Sprintf(c.url, n.http.Address()), nil))
		if c.token != "" {
			q.Header.Set("Authorization", "Bearer "+c.token)
		}
		r := must[*http.Response](t)(client.Do(q))
		r.Body.Close()
		if r.StatusCode != c.want {
			t.Errorf("%s with the token %q: status %d, want %d", c.url, c.token, r.StatusCode, c.want)
		}
	}
}
