package node

import (
	"bytes"
	"crypto/tls"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// TestOtherPortsAreSecured checks that the users of Kafka clients log in at the ports for NATS and
// HTTP, over TLS, and that nobody else does.
func TestOtherPortsAreSecured(t *testing.T) {
	store, authorities := keyStore(t, t.TempDir(), time.Hour)
	n := secureNode(t, store, "nats.listener=127.0.0.1:0", "nats.security.protocol=SASL_SSL", "http.listener=127.0.0.1:0", "http.security.protocol=SASL_SSL",
		"listener.name.nats.plain.sasl.jaas.config="+plainUsers, "listener.name.http.plain.sasl.jaas.config="+plainUsers, "listener.name.nats.scram-sha-256.sasl.jaas.config="+scramAdmin,
		"listener.name.http.sasl.enabled.mechanisms=PLAIN", "listener.name.nats.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256")
	trust := &tls.Config{RootCAs: authorities}
	for _, c := range []struct {
		user, password string
		right          bool
	}{{"alice", "secret", true}, {"admin", "first", true}, {"alice", "first", false}, {"", "", false}} {
		conn, err := nats.Connect("tls://"+n.NATS(), nats.Secure(trust), nats.UserInfo(c.user, c.password))
		if (err == nil) != c.right {
			t.Errorf("%s, %s: %v", c.user, c.password, err)
		}
		if err != nil {
			continue
		}
		js, err := jetstream.New(conn)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := js.AccountInfo(t.Context()); err != nil {
			t.Errorf("%s: %v", c.user, err)
		}
		conn.Close()
	}

	client := &http.Client{Transport: &http.Transport{TLSClientConfig: trust}}
	defer client.CloseIdleConnections()
	for _, c := range []struct {
		path, user, password string
		want                 int
	}{{"/healthz", "", "", 200}, {"/metrics", "", "", 401}, {"/metrics", "alice", "x", 401}, {"/metrics", "alice", "secret", 200}} {
		q, err := http.NewRequest(http.MethodGet, "https://"+n.http.Address()+c.path, nil)
		if err != nil {
			t.Fatal(err)
		}
		if c.user != "" {
			q.SetBasicAuth(c.user, c.password)
		}
		r, err := client.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, r.Body)
		r.Body.Close()
		if r.StatusCode != c.want {
			t.Errorf("%s as %q: status %d, want %d", c.path, c.user, r.StatusCode, c.want)
		}
	}
}

func TestLeafNodesNeedAnOpenPort(t *testing.T) {
	_, err := NewConfig(map[string]string{"nats.listener": "127.0.0.1:0", "nats.leaf.listener": "127.0.0.1:0", "nats.security.protocol": "SASL_PLAINTEXT",
		"sasl.enabled.mechanisms": "SCRAM-SHA-256", "log.dirs": t.TempDir()})
	if err == nil {
		t.Error("leaf nodes could do everything without a login")
	}
}

// TestOtherPortsTakePasswords checks that a port is refused if nobody could log in there, and that
// tokens of OAuth are no concern of it.
func TestOtherPortsTakePasswords(t *testing.T) {
	for _, port := range []string{"nats", "http"} {
		set := map[string]string{port + ".listener": "127.0.0.1:0", port + ".security.protocol": "SASL_PLAINTEXT", "log.dirs": t.TempDir(),
			"sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.jaas.config": "OAuthBearerLoginModule required;"}
		if _, err := NewConfig(set); err == nil || !strings.Contains(err.Error(), "add sasl.enabled.mechanisms=SCRAM-SHA-256 or PLAIN") {
			t.Errorf("%s: %v", port, err)
		}
		set["listener.name."+port+".sasl.enabled.mechanisms"] = "OAUTHBEARER,SCRAM-SHA-256"
		set["sasl.jaas.config"] = ""
		if _, err := NewConfig(set); err != nil {
			t.Errorf("%s: %v", port, err)
		}
	}
}

// TestFailedHandshakesAreLoggedOnce checks that clients without TLS cannot fill the log. A second
// line counts the repetitions.
func TestFailedHandshakesAreLoggedOnce(t *testing.T) {
	store, _ := keyStore(t, t.TempDir(), time.Hour)
	var log bytes.Buffer // the node writes to it until it is closed
	n, err := Start(configured(t, t.TempDir(), "listeners=PLAINTEXT://127.0.0.1:0", "ssl.keystore.type=PEM", "ssl.keystore.location="+store, "http.security.protocol=SSL"), &log)
	if err != nil {
		t.Fatal(err)
	}
	for range 5 {
		if r, err := http.Get("http://" + n.http.Address() + "/metrics"); err == nil {
			r.Body.Close()
		}
	}
	n.Close()
	if lines := strings.Count(log.String(), "TLS handshake"); lines < 1 || lines > 2 {
		t.Errorf("%d lines are about handshakes:\n%s", lines, log.String())
	}
}
