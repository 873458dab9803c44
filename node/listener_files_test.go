package node

import (
	"context"
	"crypto/ecdsa"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
)

// connectWith returns the result of connecting to a listener with a client.properties file.
func connectWith(t *testing.T, address string, properties ...string) error {
	t.Helper()
	file := inFile(t, "client.properties", "bootstrap.servers="+address+"\n"+strings.Join(properties, "\n"))
	client, err := sdk.Connect(context.Background(), file)
	if err == nil {
		client.Close()
	}
	return err
}

func jaasEnv(t *testing.T, content string) []string {
	return []string{"KAFKA_OPTS=-Xmx1g -Djava.security.auth.login.config=" + inFile(t, "jaas.conf", content)}
}

// TestUsersInJAASFile checks that a setting counts more than a listener's section, and that more
// than the section for all.
func TestUsersInJAASFile(t *testing.T) {
	const module = kafkaSecurity + ".plain.PlainLoginModule required "
	c, err := Load(Sources{
		Env: jaasEnv(t, `KafkaServer { `+module+`user_a="1"; `+scramAdmin+module+`user_a="2" user_d="1"; };
			b.KafkaServer { `+module+`user_b="1"; };`),
		Set: []string{"log.dirs=" + t.TempDir(), "http.listener=", "listeners=A://127.0.0.1:0,B://127.0.0.1:0,C://127.0.0.1:0",
			"listener.security.protocol.map=A:SASL_PLAINTEXT,B:SASL_PLAINTEXT,C:SASL_PLAINTEXT", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256",
			"listener.name.c.plain.sasl.jaas.config=" + module + `user_c="1";`},
	})
	if err != nil {
		t.Fatal(err)
	}
	n, err := Start(c, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	for i, users := range []string{"ad", "b", "c"} {
		for _, user := range strings.Split("abcd", "") {
			err := connectWith(t, n.listeners[i].Addr().String(),
				"security.protocol=SASL_PLAINTEXT", "sasl.mechanisms=PLAIN", "sasl.username="+user, "sasl.password=1")
			if (err == nil) != strings.Contains(users, user) || err != nil && !strings.Contains(err.Error(), "the login at") {
				t.Errorf("%s at listener %d: %v", user, i, err)
			}
		}
	}
}

// TestBothFormsOfPassword logs in with a no-break space in the password. Java stores it as it is,
// and tools that normalise passwords store a blank.
func TestBothFormsOfPassword(t *testing.T) {
	const typed = "two\u00a0words"
	n, err := Start(configured(t, t.TempDir(), "listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0",
		"sasl.enabled.mechanisms=SCRAM-SHA-512"), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(n.Kafka()))
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	for user, stored := range map[string]string{"typed": typed, "normal": "two words", "other": "twowords"} {
		add := kadm.UpsertSCRAM{User: user, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: stored}
		if added, err := admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{add}); err != nil || !added.Ok() {
			t.Fatal(added, err)
		}
		err := connectWith(t, n.listeners[1].Addr().String(), "security.protocol=SASL_PLAINTEXT", "sasl.username="+user, "sasl.password="+typed)
		if (err != nil) != (user == "other") {
			t.Errorf("%s: %v", user, err)
		}
	}
}

// TestWrongLoginModules checks that a module or an option that would protect is not ignored.
func TestWrongLoginModules(t *testing.T) {
	const oauth = "KafkaServer { " + kafkaSecurity + ".oauthbearer.OAuthBearerLoginModule required "
	for _, c := range []struct{ mechanism, file, set, want string }{
		{"PLAIN", "KafkaClient { " + plainUsers + " };", "", "no users for PLAIN: the section KafkaServer of the JAAS file"},
		{"PLAIN", `KafkaServer { com.acme.PlainLoginModule required user_a="secret"; };`, "", "no users for PLAIN"},
		{"PLAIN", "KafkaServer {\n" + plainUsers, "", "jaas.conf: line 2: the section KafkaServer does not end"},
		{"PLAIN", "", `sasl.jaas.config=com.acme.MyPlainLoginModule required user_a="secret";`, "needs PlainLoginModule of Kafka"},
		{"SCRAM-SHA-256", `KafkaServer { ScramLoginModule required username="a" password=""; };`, "", "the password of a is empty"},
		{"OAUTHBEARER", oauth + `oauth.check.audience="true"; };`, "", "does not have the option oauth.check.audience"},
		{"OAUTHBEARER", oauth + `enable.ssl.certificate.verification="false"; };`, "", "does not have the option enable.ssl"},
		{"OAUTHBEARER", oauth + "; };", "sasl.oauthbearer.expected.issuer=us", "set sasl.oauthbearer.jwks.endpoint.url"},
		{"OAUTHBEARER", oauth + "; };", "sasl.server.callback.handler.class=com.acme.OAuthBearerValidatorCallbackHandler", "no Java classes"},
		{"OAUTHBEARER", oauth + `ssl.truststore.location="none.pem"; };`, "sasl.oauthbearer.jwks.endpoint.url=https://keys.invalid/",
			"none.pem"},
	} {
		set := []string{"listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=" + c.mechanism}
		if c.set != "" {
			set = append(set, c.set)
		}
		_, err := Load(Sources{Env: jaasEnv(t, c.file), Set: set})
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// TestOneStoreForEverything uses a file with several keys and the authority as key store and as
// trust store, of the broker and of its client.
func TestOneStoreForEverything(t *testing.T) {
	const file = "../internal/format/keystore/testdata/chain/aliases.pkcs12"
	trust := []string{"ssl.truststore.location=" + file, "ssl.truststore.password=storepass"}
	both := append([]string{"ssl.keystore.location=" + file, "ssl.keystore.password=storepass"}, trust...)
	n, err := Start(configured(t, t.TempDir(), append(both, "listeners=SSL://127.0.0.1:0", "ssl.client.auth=required")...), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	client := []string{"security.protocol=SSL", "ssl.endpoint.identification.algorithm="}
	if err := connectWith(t, n.Kafka(), append(client, both...)...); err != nil {
		t.Error(err)
	}
	if err := connectWith(t, n.Kafka(), append(client, trust...)...); err == nil {
		t.Error("a client without a certificate was served")
	}
}

// TestKeysOfPrivateIssuer starts a node before its issuer is ready. The first login succeeds.
func TestKeysOfPrivateIssuer(t *testing.T) {
	key := newKey(t)
	var requests atomic.Int32
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		switch {
		case requests.Add(1) == 1:
			w.WriteHeader(http.StatusServiceUnavailable)
		case q.URL.Path != "/keys":
			http.Redirect(w, q, "/keys", http.StatusFound)
		default:
			w.Write(jwks(map[string]*ecdsa.PrivateKey{"a": key}))
		}
	}))
	defer server.Close()
	authority := inFile(t, "ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	n, err := Start(configured(t, t.TempDir(), "listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=OAUTHBEARER",
		"sasl.oauthbearer.jwks.endpoint.url="+server.URL,
		`sasl.jaas.config=OAuthBearerLoginModule required ssl.truststore.location="`+authority+`";`), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, valid := range []time.Duration{time.Hour, -time.Hour} {
		token, err := jwt.Signed(signer).Claims(jwt.Claims{Subject: "alice", Expiry: jwt.NewNumericDate(time.Now().Add(valid))}).Serialize()
		if err != nil {
			t.Fatal(err)
		}
		err = connectWith(t, n.Kafka(), "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=OAUTHBEARER",
			"sasl.oauthbearer.token.endpoint.url=file://"+inFile(t, "token", token))
		if (err == nil) != (valid > 0) || err != nil && !strings.Contains(err.Error(), "invalid_token") {
			t.Errorf("a token that is valid for %v: %v", valid, err)
		}
	}
}

func TestStartWithoutKeysIsRefused(t *testing.T) {
	file := inFile(t, "keys.json", string(jwks(map[string]*ecdsa.PrivateKey{"a": newKey(t)})))
	synctest.Test(t, func(t *testing.T) {
		k, err := newTokenKeys("x", "file://"+file, time.Hour)
		if err != nil || os.Remove(file) != nil {
			t.Fatal(err)
		}
		if err := k.loadFirst(t.Context(), slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), filepath.Base(file)) {
			t.Error(err)
		}
	})
}

// TestForeignKeysAreIgnored reads a key in standard base64 and with a wrong thumbprint, beside keys
// that check no signatures.
func TestForeignKeysAreIgnored(t *testing.T) {
	key := newKey(t)
	point, err := key.PublicKey.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	x, _ := json.Marshal(point[1:33])
	own := fmt.Sprintf(`"kty":"EC","crv":"P-256","x":%s,"y":%q`, x, base64.URLEncoding.EncodeToString(point[33:]))
	foreign := `{"kty":"OKP","crv":"Ed448","x":"AA"},{"kty":"oct","k":"AA"},{"kty":"AKP"},{` + own + `,"use":"enc"}`
	set, err := parseJWKS([]byte("\ufeff" + `{"keys":[` + foreign + `,{` + own + `,"kid":"a","x5t":"?","x5c":["AA"]}]}`))
	if err != nil || len(set.Keys) != 1 || !key.PublicKey.Equal(set.Key("a")[0].Key) {
		t.Errorf("%+v, %v", set, err)
	}
	for text, want := range map[string]string{
		`{"keys":[` + foreign + `]}`: "it has no key that",
		`{"jwks_uri":"https://a/b"}`: "https://a/b",
	} {
		if _, err := parseJWKS([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
}
