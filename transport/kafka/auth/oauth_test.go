package auth

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// signer makes tokens with a key of its own.
type signer struct {
	t   testing.TB
	key *ecdsa.PrivateKey
	id  string
}

func newSigner(t testing.TB, id string) signer {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return signer{t, key, id}
}

func (s signer) token(claims map[string]any) string {
	s.t.Helper()
	with, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: jose.JSONWebKey{Key: s.key, KeyID: s.id}}, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	payload, _ := json.Marshal(claims)
	signed, err := with.Sign(payload)
	if err != nil {
		s.t.Fatal(err)
	}
	token, err := signed.CompactSerialize()
	if err != nil {
		s.t.Fatal(err)
	}
	return token
}

func (s signer) keys(id string) []jose.JSONWebKey {
	if id != s.id {
		return nil
	}
	return []jose.JSONWebKey{{Key: &s.key.PublicKey, KeyID: s.id}}
}

func unsecured(claims map[string]any) string {
	payload, _ := json.Marshal(claims)
	return base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + base64.RawURLEncoding.EncodeToString(payload) + "."
}

func bearer(token string) []byte { return []byte("n,,\x01auth=Bearer " + token + "\x01\x01") }

func TestTenantsWithTheSameKeysAreRefused(t *testing.T) {
	s := newSigner(t, "a")
	const realm = "https://login.example/realms/shop"
	for _, c := range []struct {
		rules   OAuth
		issuer  any
		isValid bool
	}{
		{OAuth{KeysURL: realm + "/certs"}, realm, true},
		{OAuth{KeysURL: realm + "/certs"}, realm + "/", true},
		{OAuth{KeysURL: realm + "/certs"}, nil, true},
		{OAuth{KeysURL: realm + "/certs"}, realm + "s", false},
		{OAuth{KeysURL: realm + "s/certs"}, realm, false},
		{OAuth{KeysURL: realm + "/certs"}, "https:", false},
		{OAuth{KeysURL: realm + "/certs"}, "https://", false},
		{OAuth{KeysURL: realm + "/certs"}, []string{realm}, false},
		{OAuth{}, realm, false},
		{OAuth{}, "", false},
		{OAuth{AnyIssuer: true}, realm, true},
		{OAuth{AnyIssuer: true, Issuer: "us"}, realm, false},
		{OAuth{KeysURL: realm + "/certs", Issuer: "us"}, realm, false},
		{OAuth{Issuer: "us"}, nil, false},
	} {
		c.rules.Keys = s.keys
		c.rules.SubClaim = "sub"
		_, err := c.rules.Bearer(noon, s.token(map[string]any{"sub": "a", "iss": c.issuer, "exp": noon.Unix() + 60}))
		if (err == nil) != c.isValid || (err != nil && !strings.Contains(err.Error(), "expected.issuer")) {
			t.Errorf("the issuer %v with %+v: %v", c.issuer, c.rules, err)
		}
	}
}

// TestOAuthBearer checks the claims and the signature of tokens.
func TestOAuthBearer(t *testing.T) {
	s := newSigner(t, "a")
	other := newSigner(t, "a")
	rules := OAuth{Keys: s.keys, Audience: []string{"kafka", "x"}, Issuer: "us", ClockSkew: 30 * time.Second, SubClaim: "sub", ScopeClaim: "scope", Scope: []string{"write"}}
	claims := func(change ...any) map[string]any {
		all := map[string]any{"sub": "alice", "aud": []string{"y", "kafka"}, "iss": "us", "exp": noon.Add(time.Minute).Unix(), "iat": noon.Unix(), "scope": "read write"}
		for i := 0; i < len(change); i += 2 {
			if change[i+1] == nil {
				delete(all, change[i].(string))
			} else {
				all[change[i].(string)] = change[i+1]
			}
		}
		return all
	}
	for _, c := range []struct{ token, fails string }{
		{s.token(claims()), ""},
		{s.token(claims("aud", "x", "scope", []string{"write"}, "exp", noon.Add(-29*time.Second).Unix())), ""},
		{s.token(claims("exp", noon.Add(-31*time.Second).Unix())), "has expired at"},
		{s.token(claims("exp", nil)), "no time at which it expires"},
		{s.token(claims("iat", noon.Add(time.Minute).Unix())), "valid only from"},
		{s.token(claims("aud", "kafka2")), `audience (aud) is "kafka2"`},
		{s.token(claims("iss", "them")), "another issuer"},
		{s.token(claims("scope", "read")), "lacks the scope write"},
		{s.token(claims("sub", " ")), "no user"},
		{other.token(claims()), "signature is wrong"},
		{newSigner(t, "b").token(claims()), "signed with the key \"b\""},
		{unsecured(claims()), "no JWT with a signature"},
		{"x", "no JWT with a signature"},
	} {
		a := login(t, &Settings{Mechanisms: []Mechanism{OAuthBearer(rules)}}, "OAUTHBEARER")
		answer, lifetime, failed := a.Step(environment(), bearer(c.token))
		if c.fails == "" {
			if failed != nil || a.Principal() != "User:alice" || lifetime <= 0 || lifetime > time.Minute {
				t.Errorf("a valid token: %s, %v, %v", answer, lifetime, failed)
			}
			continue
		}
		if string(answer) != invalidToken || failed != nil {
			t.Errorf("want %s: %s, %v", c.fails, answer, failed)
		}
		_, _, failed = a.Step(environment(), []byte{1})
		if failed == nil || !strings.Contains(failed.Reason, c.fails) || a.Authenticated() {
			t.Errorf("the failure is %v, want %s", failed, c.fails)
		}
	}
}

func TestAnAcceptedTokenGivesAUsableSession(t *testing.T) {
	s := newSigner(t, "a")
	for _, c := range []struct{ left, skew, want time.Duration }{
		{time.Minute, 30 * time.Second, time.Minute},
		{time.Second, 30 * time.Second, sessionMin},
		{-29 * time.Second, 30 * time.Second, sessionMin},
		{time.Second, 0, time.Second},
	} {
		rules := OAuth{Keys: s.keys, ClockSkew: c.skew, SubClaim: "sub"}
		a := login(t, &Settings{Mechanisms: []Mechanism{OAuthBearer(rules)}}, "OAUTHBEARER")
		token := s.token(map[string]any{"sub": "alice", "exp": noon.Add(c.left).Unix()})
		if _, lifetime, failed := a.Step(environment(), bearer(token)); lifetime != c.want || failed != nil {
			t.Errorf("%+v: the session lasts %v, %v", c, lifetime, failed)
		}
	}
}

// TestAudienceMustBeExpected checks that a broker without an audience of its own takes no token
// that is for another service.
func TestAudienceMustBeExpected(t *testing.T) {
	s := newSigner(t, "a")
	settings := &Settings{Mechanisms: []Mechanism{OAuthBearer(OAuth{Keys: s.keys, SubClaim: "sub"})}}
	for _, audience := range []any{nil, "payroll", []string{"payroll", "account"}, 7, defaultAudience} {
		a := login(t, settings, "OAUTHBEARER")
		a.Step(environment(), bearer(s.token(map[string]any{"sub": "alice", "aud": audience, "exp": noon.Unix() + 60})))
		if a.Authenticated() != (audience == nil || audience == defaultAudience) || a.Claimed() != "alice" {
			t.Errorf("audience %v: authenticated is %v, the user %q", audience, a.Authenticated(), a.Claimed())
		}
	}
}

func TestAnyAudienceYieldsToAnExpectedOne(t *testing.T) {
	s := newSigner(t, "a")
	for _, expected := range [][]string{nil, {"broker"}} {
		rules := OAuth{Keys: s.keys, SubClaim: "sub", Audience: expected, AnyAudience: true}
		a := login(t, &Settings{Mechanisms: []Mechanism{OAuthBearer(rules)}}, "OAUTHBEARER")
		claims := map[string]any{"sub": "alice", "aud": "payroll", "exp": noon.Unix() + 60}
		a.Step(environment(), bearer(s.token(claims)))
		if a.Authenticated() != (expected == nil) {
			t.Errorf("with the expected audience %q, authenticated is %v", expected, a.Authenticated())
		}
	}
}

// TestUnsecuredTokens checks Kafka's default, which takes tokens that anybody can make.
func TestUnsecuredTokens(t *testing.T) {
	s := &Settings{Mechanisms: []Mechanism{OAuthBearer(OAuth{SubClaim: "sub"})}}
	claims := map[string]any{"sub": "alice", "exp": noon.Add(time.Minute).Unix()}
	for token, fine := range map[string]bool{unsecured(claims): true, newSigner(t, "a").token(claims): false, "..": false, "": false} {
		a := login(t, s, "OAUTHBEARER")
		a.Step(environment(), bearer(token))
		if a.Authenticated() != fine {
			t.Errorf("%s: authenticated is %v", token, !fine)
		}
	}
	for _, message := range []string{"", "n,,", "n,,\x01\x01", "n,,\x01auth=Basic x\x01\x01", "y,,\x01auth=Bearer x\x01\x01", "n,a=bob,\x01auth=Bearer " + unsecured(claims) + "\x01\x01"} {
		a := login(t, s, "OAUTHBEARER")
		if _, _, failed := a.Step(environment(), []byte(message)); failed == nil {
			t.Errorf("%q was accepted", message)
		}
	}
}

// FuzzBearer sends arbitrary messages. No token is signed with the key.
func FuzzBearer(f *testing.F) {
	s := newSigner(f, "a")
	f.Add(bearer(newSigner(f, "a").token(map[string]any{"sub": "x", "exp": noon.Unix() + 9})))
	f.Add(bearer(unsecured(map[string]any{"sub": "x", "exp": noon.Unix() + 9})))
	settings := &Settings{Mechanisms: []Mechanism{OAuthBearer(OAuth{Keys: s.keys, SubClaim: "sub"})}}
	f.Fuzz(func(t *testing.T, message []byte) {
		a := New(settings)
		a.Handshake(1, "OAUTHBEARER", noon)
		a.Step(environment(), message)
		if a.Authenticated() {
			t.Errorf("authenticated by %q", message)
		}
	})
}
