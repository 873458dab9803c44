package sso

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"go.yaml.in/yaml/v3"
)

// fixture imitates a provider. It replaces the client's transport, so nothing reaches the network.
type fixture struct {
	OIDC                            Config
	Discovery, ID, Access, UserInfo map[string]any
	// Logout and LargeLogout list the parameters of the logout address.
	Logout      string
	LargeLogout string `yaml:"logout-of-large-token"`
	Logins      []struct {
		Members     Members
		ID          map[string]any
		GroupsClaim string `yaml:"groups-claim"`
		// Miss is a part of the refusal; empty: the person is a member.
		Miss string
	}

	refusal claims
}

var rsaKey = sync.OnceValue(func() *rsa.PrivateKey { return must(rsa.GenerateKey(rand.Reader, 2048)) })

func loadFixture(name string) (f fixture) {
	decoder := yaml.NewDecoder(bytes.NewReader(must(os.ReadFile("testdata/" + name + ".yaml"))))
	decoder.KnownFields(true)
	must(0, decoder.Decode(&f))
	f.OIDC.ClientID = "troupe"
	return f
}

func merged(base, more map[string]any) claims {
	all := maps.Clone(base)
	maps.Copy(all, more)
	return all
}

func (f fixture) sign(nonce string, more claims) string {
	all := claims{"iss": f.OIDC.Issuer, "aud": "troupe", "nonce": nonce, "exp": time.Now().Add(time.Hour).Unix()}
	signer := must(jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: rsaKey()}, nil))
	return must(must(signer.Sign(must(json.Marshal(merged(all, more))))).CompactSerialize())
}

// RoundTrip takes the nonce as the code.
func (f fixture) RoundTrip(r *http.Request) (*http.Response, error) {
	w, response := httptest.NewRecorder(), claims{}
	w.Header().Set("Content-Type", "application/json")
	switch any(r.URL.String()) {
	case f.OIDC.Issuer + "/.well-known/openid-configuration":
		response = merged(claims{"issuer": f.OIDC.Issuer}, f.Discovery)
	case f.Discovery["jwks_uri"]:
		response["keys"] = []jose.JSONWebKey{{Key: rsaKey().Public(), Use: "sig"}}
	case f.Discovery["userinfo_endpoint"]:
		response = merged(claims{"sub": f.ID["sub"]}, f.UserInfo)
	case f.Discovery["token_endpoint"]:
		response = claims{"id_token": f.sign(r.FormValue("code"), f.ID), "access_token": "opaque"}
		if f.Access != nil {
			response["access_token"] = f.sign("", f.Access)
		}
		if f.refusal != nil {
			w.WriteHeader(http.StatusUnauthorized)
			response = f.refusal
		}
	default:
		return nil, fmt.Errorf("the fixture has no %s", r.URL)
	}
	err := json.NewEncoder(w).Encode(response)
	return w.Result(), err
}

func (f fixture) logIn(t *testing.T, more claims) (person *Person, logout string, err error) {
	f.ID = merged(f.ID, more)
	p := must(New(f.OIDC, "https://console.test"))
	p.http.Transport = f
	p.secret = "pri/vate"
	attempt, err := p.Begin(t.Context(), "/", time.Now())
	if err == nil {
		query := url.Values{"state": {attempt.State}, "code": must(url.Parse(attempt.URL)).Query()["nonce"]}
		person, err = personIn(p.Finish(t.Context(), attempt.Ticket, query))
	}
	if err != nil {
		return nil, "", err
	}
	return person, p.LogoutURL(person), nil
}

func TestTheTokensOfEachProvider(t *testing.T) {
	for name := range strings.FieldsSeq("entra okta google cognito keycloak dex") {
		f := loadFixture(name)
		for _, login := range f.Logins {
			f.OIDC.GroupsClaim = login.GroupsClaim
			person, _, err := f.logIn(t, login.ID)
			if err == nil && !login.Members.Include(person) {
				err = fmt.Errorf("%v", login.Members.Misses(person))
			}
			if (err == nil) != (login.Miss == "") || !strings.Contains(fmt.Sprint(err), login.Miss) {
				t.Errorf("%s: %+v gives %v", name, login, err)
			}
		}
		for groups, want := range map[int]string{1: f.Logout, 200: f.LargeLogout} {
			_, logout, err := f.logIn(t, claims{"groups": slices.Repeat([]string{consumerTenant}, groups)})
			got := slices.Sorted(maps.Keys(must(url.Parse(logout)).Query()))
			if err != nil || strings.Join(got, " ") != want {
				t.Errorf("%s: the logout with %d groups has %v, %v", name, groups, got, err)
			}
		}
	}
}

func TestTheLogoutAddressCanBeConfigured(t *testing.T) {
	f := loadFixture("dex")
	f.OIDC.LogoutURL = "https://login.example/out?to=console"
	if _, got, err := f.logIn(t, nil); got != f.OIDC.LogoutURL {
		t.Error(got, err)
	}
}

func TestRefusalsOfEntraNameTheCause(t *testing.T) {
	f := loadFixture("entra")
	f.refusal = claims{"error": "invalid_client",
		"error_description": "AADSTS7000222: pri/vate pri%2Fvate is expired.\r\nTrace ID: 1"}
	_, _, err := f.logIn(t, nil)
	if !strings.Contains(fmt.Sprint(err), "AADSTS7000222: [hidden] [hidden] is expired. Trace") {
		t.Error(err)
	}
	f.OIDC.Issuer = "https://login.microsoftonline.com/common/v2.0"
	f.Discovery["issuer"] = "https://login.microsoftonline.com/{tenantid}/v2.0"
	if _, _, err := f.logIn(t, nil); !strings.Contains(fmt.Sprint(err), "your tenant ID") {
		t.Error(err)
	}
}
