// Package sso logs people in at an OpenID Connect provider, by the authorization code flow with
// PKCE. It knows neither cookies nor roles. Its errors contain no token and no secret.
//
// A login is bound to its state and nonce. Claims are looked up in the ID token, then at the
// UserInfo endpoint, then in the access token if that is a JWT signed by the same issuer.
//
// Logout uses the provider's end_session_endpoint. If the ID token would make that URL longer than
// 2,000 characters, it is left out and the provider may ask for a confirmation. Okta always gets
// the token, and Cognito gets logout_uri. With Config.KeepsTokens, no browser gets the ID token.
package sso

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/troupe-broker/troupe/internal/format/ssl"
)

const (
	// CallbackPath follows the console's URL in the redirect URI.
	CallbackPath = "/oidc-callback"
	// requestTimeout limits one request to the provider.
	requestTimeout = 8 * time.Second
	// logoutBytesMax is the length of an address that providers and their proxies accept.
	logoutBytesMax = 2000
)

// ErrIssuer is wrapped by the errors about another issuer than the configured one.
var ErrIssuer = errors.New("wrong issuer")

// Provider is the console's client of an identity provider. Any goroutine may use it.
type Provider struct {
	// ConsoleURL has no final slash.
	ConsoleURL *url.URL

	config Config
	secret string
	http   *http.Client
	// key derives the secrets of login attempts.
	key string
	// discovered is nil until the provider has answered once.
	discovered atomic.Pointer[endpoints]
}

// endpoints are the result of discovery.
type endpoints struct {
	*oidc.Provider
	oauth oauth2.Config
	// logout is empty if the provider has no end_session_endpoint.
	logout string
}

// New returns the provider of a checked configuration. It makes no connection.
func New(c Config, consoleURL string) (*Provider, error) {
	own, urlErr := url.Parse(consoleURL)
	secret, err := c.secret()
	if err := cmp.Or(urlErr, err); err != nil {
		return nil, err
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, IdleConnTimeout: time.Minute}
	if c.CA != "" {
		transport.TLSClientConfig, err = ssl.Trusting(c.CA)
		if err != nil {
			return nil, fmt.Errorf("oidc.ca: %w", err)
		}
	}
	c.GroupsClaim = cmp.Or(c.GroupsClaim, "groups")
	c.hasDefaultScopes = len(c.Scopes) == 0
	if c.hasDefaultScopes {
		c.Scopes = []string{"profile", "email"}
	}
	if !slices.Contains(c.Scopes, oidc.ScopeOpenID) {
		c.Scopes = append([]string{oidc.ScopeOpenID}, c.Scopes...)
	}
	return &Provider{ConsoleURL: own, config: c, secret: secret, key: rand.Text(),
		http: &http.Client{Transport: ssl.Renewing(transport), Timeout: requestTimeout}}, nil
}

// SessionLifetime returns how long a login lasts.
func (p *Provider) SessionLifetime() time.Duration {
	return cmp.Or(p.config.SessionLifetime, lifetimeDefault)
}

// Check reads the provider's discovery document. After a failure, each login tries again.
func (p *Provider) Check(ctx context.Context) error {
	_, err := p.discover(ctx)
	return err
}

func (p *Provider) discover(ctx context.Context) (*endpoints, error) {
	if e := p.discovered.Load(); e != nil {
		return e, nil
	}
	found, err := oidc.NewProvider(oidc.ClientContext(ctx, p.http), p.config.Issuer)
	if mismatch, ok := errors.AsType[*oidc.IssuerMismatchError](err); ok {
		return nil, p.wrongIssuer("the identity provider calls itself", mismatch.Discovered)
	}
	var more struct {
		Logout string   `json:"end_session_endpoint"`
		Keys   string   `json:"jwks_uri"`
		Scopes []string `json:"scopes_supported"`
	}
	if err == nil {
		err = found.Claims(&more)
	}
	if err == nil {
		err = cmp.Or(p.config.checkURL("token_endpoint", found.Endpoint().TokenURL), p.config.checkURL("jwks_uri", more.Keys))
	}
	if err != nil {
		return nil, fmt.Errorf("cannot load the configuration of the identity provider at %s: %.300q", p.config.Issuer, err.Error())
	}
	e := &endpoints{Provider: found, logout: more.Logout, oauth: oauth2.Config{ClientID: p.config.ClientID, ClientSecret: p.secret,
		Endpoint: found.Endpoint(), RedirectURL: p.ConsoleURL.String() + CallbackPath, Scopes: p.config.Scopes}}
	// Most providers issue refresh tokens only for this scope. Keycloak always does, and refuses
	// the scope to people without a role for it.
	isKeycloak := strings.Contains(e.oauth.Endpoint.TokenURL, "/protocol/openid-connect/")
	if p.config.hasDefaultScopes && !isKeycloak && slices.Contains(more.Scopes, oidc.ScopeOfflineAccess) {
		e.oauth.Scopes = append(slices.Clone(e.oauth.Scopes), oidc.ScopeOfflineAccess)
	}
	if p.secret == "" {
		e.oauth.Endpoint.AuthStyle = oauth2.AuthStyleInParams
	}
	p.discovered.Store(e)
	return e, nil
}

func (p *Provider) wrongIssuer(source, issuer string) error {
	if strings.Contains(issuer, "{tenantid}") {
		return fmt.Errorf("%w: %q stands for every tenant of Entra ID: put your tenant ID into oidc.issuer",
			ErrIssuer, p.config.Issuer)
	}
	return fmt.Errorf("%w: %s %.200q, but oidc.issuer is %q", ErrIssuer, source, issuer, p.config.Issuer)
}

// LogoutURL returns the address that ends a person's session at the provider, or an empty string
// if the provider has none.
func (p *Provider) LogoutURL(person *Person) string {
	if p.config.LogoutURL != "" {
		return p.config.LogoutURL
	}
	u, err := url.Parse(p.discovered.Load().logout)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" {
		return ""
	}
	query := u.Query()
	query.Set("client_id", p.config.ClientID)
	with := func(name, value string) string {
		query.Set(name, value)
		u.RawQuery = query.Encode()
		return u.String()
	}
	if person.isFromCognito { // it announces the standard's endpoint, but has its own parameter
		return with("logout_uri", p.ConsoleURL.String()+"/")
	}
	short := with("post_logout_redirect_uri", p.ConsoleURL.String()+"/")
	if person.idToken == "" {
		return short
	}
	// The hint spares the person a question. Okta requires it, unlike the standard.
	isOkta := strings.Contains(u.Path, "/oauth2/") && strings.HasSuffix(u.Path, "/v1/logout")
	if hinted := with("id_token_hint", person.idToken); len(hinted) <= logoutBytesMax || isOkta {
		return hinted
	}
	return short
}
