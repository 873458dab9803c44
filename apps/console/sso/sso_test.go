package sso

import (
	"crypto/ed25519"
	"encoding/json"
	"encoding/pem"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// scenario is what a provider sends, beyond a correct ID token for the subject 17. A real provider
// cannot be made to send most of it.
type scenario struct {
	id, info, access claims
	groupsClaim      string
	isForged         bool
	age              time.Duration
	query            url.Values
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func personIn(grant *Grant, _ string, err error) (*Person, error) {
	if err != nil {
		return nil, err
	}
	return grant.Person(), nil
}

func keyOf(seed string) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed([]byte(strings.Repeat(seed, ed25519.SeedSize)))
}

func (s scenario) sign(issuer, nonce string, more claims) string {
	all := claims{"iss": issuer, "aud": "troupe", "sub": "17", "nonce": nonce, "exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(all, more)
	key := keyOf("a")
	if s.isForged {
		key = keyOf("b")
	}
	signer := must(jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: key}, nil))
	return must(must(signer.Sign(must(json.Marshal(all)))).CompactSerialize())
}

// ServeHTTP takes the nonce as the code.
func (s scenario) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	issuer, response := "https://"+r.Host, claims{"sub": "17"}
	switch r.URL.Path {
	case "/keys":
		response = claims{"keys": []jose.JSONWebKey{{Key: keyOf("a").Public(), Algorithm: "EdDSA"}}}
	case "/token":
		response = claims{"id_token": s.sign(issuer, r.FormValue("code"), s.id), "access_token": s.sign(issuer, "", s.access)}
	case "/info":
		maps.Copy(response, s.info)
	default:
		response = claims{"issuer": issuer, "token_endpoint": issuer + "/token", "jwks_uri": issuer + "/keys", "userinfo_endpoint": issuer + "/info",
			"id_token_signing_alg_values_supported": []string{"EdDSA"}}
	}
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(response)
}

func (s scenario) start(t *testing.T) *Provider {
	server := httptest.NewTLSServer(s)
	t.Cleanup(server.Close)
	ca := filepath.Join(t.TempDir(), "ca.pem")
	must(0, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	return must(New(Config{Issuer: server.URL, ClientID: "troupe", CA: ca, GroupsClaim: s.groupsClaim}, "https://console.test"))
}

func (s scenario) logIn(t *testing.T) (*Person, error) {
	p := s.start(t)
	attempt := must(p.Begin(t.Context(), "/", time.Now().Add(-s.age)))
	query := url.Values{"state": {attempt.State}, "code": must(url.Parse(attempt.URL)).Query()["nonce"]}
	maps.Copy(query, s.query)
	person, err := personIn(p.Finish(t.Context(), attempt.Ticket, query))
	return person, err
}

func TestWrongResponsesAreRefusedByName(t *testing.T) {
	for want, all := range map[string][]scenario{
		"wrong issuer":   {{id: claims{"iss": "other"}}, {query: url.Values{"iss": {"other"}}}},
		"wrong audience": {{id: claims{"aud": "other"}}, {id: claims{"aud": []string{"troupe", "other"}, "azp": "other"}}},
		"wrong state":    {{query: url.Values{"state": nil}}, {age: AttemptLifetime + time.Minute}},
		"wrong nonce":    {{id: claims{"nonce": "other"}}, {id: claims{"nonce": nil}}},
		"expired":        {{id: claims{"exp": 1}}},
		"signature":      {{isForged: true}},
		"no subject":     {{id: claims{"sub": nil}}},
		"another person": {{info: claims{"sub": "18", "groups": "admins"}}},
		"access_denied":  {{query: url.Values{"error": {"access_denied"}}}},
	} {
		for _, s := range all {
			if person, err := s.logIn(t); person != nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%+v gives %v, want %q", s, err, want)
			}
		}
	}
	p := scenario{}.start(t)
	p.config.Issuer += "/"
	if err := p.Check(t.Context()); !errors.Is(err, ErrIssuer) {
		t.Errorf("discovery of another issuer gives %v", err)
	}
}

func TestMembersAreFoundWhereProvidersPutThem(t *testing.T) {
	members, admins := Members{Groups: []string{"admins"}, Users: []string{"ann@example.com", ""}}, []string{"other", "admins"}
	for want, all := range map[bool][]scenario{
		true: {{id: claims{"groups": admins}}, {id: claims{"groups": "/admins"}}, {info: claims{"groups": admins}},
			{access: claims{"aud": "account", "realm_access": claims{"roles": admins}}, groupsClaim: "realm_access.roles"},
			{id: claims{"https://example.com/roles": admins}, groupsClaim: "https://example.com/roles"},
			{info: claims{"email": "Ann@example.com", "email_verified": true}}},
		false: {{}, {id: claims{"groups": "/sales/admins"}}, {access: claims{"iss": "other", "groups": admins}},
			{id: claims{"email": "ann@example.com", "preferred_username": "ann@example.com"}}},
	} {
		for _, s := range all {
			if person, err := s.logIn(t); err != nil || members.Include(person) != want {
				t.Errorf("%+v gives %+v, %v", s, person, err)
			}
		}
	}
	overage := scenario{id: claims{"_claim_names": claims{"groups": "a"}, "_claim_sources": claims{"a": claims{}}}}
	if note := must(overage.logIn(t)).GroupsNote; !strings.Contains(note, "too many groups") {
		t.Error(note)
	}
}
