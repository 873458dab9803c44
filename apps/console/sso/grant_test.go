package sso

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/oauth2"
)

func TestATokenWithoutExpiresInIsRefreshedBeforeItsExp(t *testing.T) {
	exp := time.Now().Add(time.Minute)
	jwt := "e30." + base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"exp":%d}`, exp.Unix())) + ".c2ln"
	p := &Provider{config: Config{KeepsTokens: true}}
	for access, isEarly := range map[string]bool{jwt: true, "opaque": false} {
		due := p.stateOf(nil, nil, &oauth2.Token{AccessToken: access, RefreshToken: "r"}).due
		if due.Before(exp) != isEarly {
			t.Errorf("%s is refreshed in %v", access, time.Until(due))
		}
	}
}

func TestALoginIsConfirmedWithinFiveMinutesByDefault(t *testing.T) {
	for _, c := range []struct {
		config  Config
		refresh string
		want    time.Duration
	}{
		{Config{}, "r", 5 * time.Minute},
		{Config{}, "", 5 * time.Minute},
		{Config{KeepsTokens: true}, "", 5 * time.Minute},
		{Config{SessionLifetime: 2 * time.Hour}, "r", 5 * time.Minute},
		{Config{SessionLifetime: 2 * time.Hour}, "", 2 * time.Hour},
		{Config{SessionLifetime: 2 * time.Hour, KeepsTokens: true}, "", time.Hour},
		{Config{RefreshInterval: 20 * time.Minute}, "r", 20 * time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			tokens := &oauth2.Token{RefreshToken: c.refresh, Expiry: time.Now().Add(time.Hour)}
			g := must((&Provider{config: c.config}).newGrant(&Person{}, nil, tokens))
			if got := time.Until(g.state.Load().due); got != c.want {
				t.Errorf("%+v is due in %v", c, got)
			}
			time.Sleep(c.want)
			if c.refresh == "" && !errors.Is(g.Confirm(), errNoRefreshToken) {
				t.Errorf("%+v continues without a refresh token", c)
			}
		})
	}
}

func TestRefreshTokensAreRequestedWhereThatNeedsAScope(t *testing.T) {
	for _, c := range []struct {
		tokenPath, offered string
		configured         []string
		want               string
	}{
		{"/token", "offline_access", nil, "openid profile email offline_access"},
		{"/token", "email", nil, "openid profile email"},
		{"/token", "offline_access", []string{"groups"}, "openid groups"},
		{"/protocol/openid-connect/token", "offline_access", nil, "openid profile email"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			issuer := "http://" + r.Host
			json.NewEncoder(w).Encode(claims{"issuer": issuer, "token_endpoint": issuer + c.tokenPath,
				"jwks_uri": issuer + "/keys", "scopes_supported": []string{c.offered}})
		}))
		t.Cleanup(server.Close)
		p := must(New(Config{Issuer: server.URL, ClientID: "troupe", Scopes: c.configured}, "https://console.test"))
		attempt := must(p.Begin(t.Context(), "/", time.Now()))
		if got := must(url.Parse(attempt.URL)).Query().Get("scope"); got != c.want {
			t.Errorf("%+v asks for %s", c, got)
		}
	}
}
