package node

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/troupe-broker/troupe/transport/kafka/auth"
)

func newKey(t *testing.T) *ecdsa.PrivateKey {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func jwks(keys map[string]*ecdsa.PrivateKey) []byte {
	var set jose.JSONWebKeySet
	for id, key := range keys {
		set.Keys = append(set.Keys, jose.JSONWebKey{Key: &key.PublicKey, KeyID: id})
	}
	content, _ := json.Marshal(set)
	return content
}

// TestOAuthClient logs in with a token whose key is at a server.
func TestOAuthClient(t *testing.T) {
	key := newKey(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write(jwks(map[string]*ecdsa.PrivateKey{"a": key})) }))
	defer server.Close()
	n, err := Start(configured(t, t.TempDir(), "listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=OAUTHBEARER",
		"sasl.oauthbearer.jwks.endpoint.url="+server.URL, "sasl.oauthbearer.expected.audience=kafka"), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: jose.JSONWebKey{Key: key, KeyID: "a"}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for audience, fine := range map[string]bool{"kafka": true, "other": false} {
		token, err := jwt.Signed(signer).Claims(jwt.Claims{Subject: "alice", Audience: jwt.Audience{audience}, Expiry: jwt.NewNumericDate(time.Now().Add(time.Hour))}).Serialize()
		if err != nil {
			t.Fatal(err)
		}
		client, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka()), kgo.SASL(oauth.Auth{Token: token}.AsMechanism()))
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		if err := client.Ping(ctx); (err == nil) != fine || ctx.Err() != nil {
			t.Errorf("a token for %s: %v", audience, err)
		}
		cancel()
		client.Close()
	}
}

func TestUnverifiedClaimsOfTokens(t *testing.T) {
	keys := filepath.Join(t.TempDir(), "keys.json")
	if err := os.WriteFile(keys, jwks(map[string]*ecdsa.PrivateKey{"a": newKey(t)}), 0o600); err != nil {
		t.Fatal(err)
	}
	const allow = "sasl.oauthbearer.allow.unverified."
	load := func(more ...string) (*Config, error) {
		return Load(Sources{Set: append(more, "listeners=SASL_PLAINTEXT://127.0.0.1:0",
			"sasl.enabled.mechanisms=OAUTHBEARER", "sasl.oauthbearer.jwks.endpoint.url=file://"+keys)})
	}
	tokens := func(more ...string) *auth.OAuth { return must[*Config](t)(load(more...)).Listeners[0].sasl.Tokens() }
	if o := tokens(); o.AnyIssuer || o.AnyAudience {
		t.Errorf("by default, any issuer counts: %v, and any audience: %v", o.AnyIssuer, o.AnyAudience)
	}
	if !tokens(allow + "issuer=true").AnyIssuer {
		t.Error("the setting allows no other issuers")
	}
	c, err := load("sasl.oauthbearer.expected.issuer=us", "listener.name.sasl_plaintext."+allow+"audience=true")
	if err != nil || !strings.Contains(strings.Join(c.Notes, "\n"), "issued for other services can log in") {
		t.Errorf("any audience gives %v and no warning", err)
	}
}

// TestKeysAreReadAgain checks that a token with an unknown key has the keys read again, but not
// more often than allowed, and that invalid keys change nothing.
func TestKeysAreReadAgain(t *testing.T) {
	file := filepath.Join(t.TempDir(), "keys.json")
	write := func(content []byte) {
		if err := os.WriteFile(file, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	first, second := newKey(t), newKey(t)
	write(jwks(map[string]*ecdsa.PrivateKey{"a": first}))
	synctest.Test(t, func(t *testing.T) {
		k, err := newTokenKeys("x", "file://"+file, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go k.run(ctx, slog.New(slog.DiscardHandler))
		synctest.Wait()
		write(jwks(map[string]*ecdsa.PrivateKey{"b": second}))
		if len(k.find("a")) != 1 || len(k.find("b")) != 0 {
			t.Fatal("the first keys are not in use")
		}
		ended := k.request()
		time.Sleep(keysPause - 1)
		synctest.Wait()
		if len(k.find("b")) != 0 || ended() {
			t.Error("the keys were read again too early")
		}
		time.Sleep(time.Nanosecond)
		synctest.Wait()
		if len(k.find("b")) != 1 || !ended() {
			t.Error("the keys were not read again")
		}
		write([]byte("{}"))
		time.Sleep(2 * time.Hour)
		synctest.Wait()
		if len(k.find("b")) != 1 {
			t.Error("invalid keys replace valid ones")
		}
		write([]byte(`{"keys":[]}`))
		time.Sleep(2 * time.Hour)
		synctest.Wait()
		if len(k.find("")) != 0 {
			t.Error("an empty set withdraws no keys")
		}
	})
}
