package sso

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
)

// AttemptLifetime is how long a person may take to log in at the provider.
const AttemptLifetime = 15 * time.Minute

var errState = errors.New("wrong state: this login was not started in this browser, has expired, or was started before the console restarted")

// Attempt is a login in progress. Only the browser stores it, so strangers cost no memory.
type Attempt struct {
	// Ticket is the secret for a cookie. State, nonce and PKCE verifier are derived from it with the
	// provider's key, so a changed ticket fits none of them.
	Ticket string
	State  string
	// URL is the provider's login page.
	URL string
}

func (p *Provider) derive(purpose, ticket string) string {
	mac := hmac.New(sha256.New, []byte(p.key))
	mac.Write([]byte(purpose + " " + ticket))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// Begin starts a login. Finish returns next again.
func (p *Provider) Begin(ctx context.Context, next string, now time.Time) (Attempt, error) {
	e, err := p.discover(ctx)
	if err != nil {
		return Attempt{}, err
	}
	ticket := url.Values{"id": {rand.Text()}, "began": {strconv.FormatInt(now.Unix(), 10)}, "next": {next}}.Encode()
	state := p.derive("state", ticket)
	options := []oauth2.AuthCodeOption{oidc.Nonce(p.derive("nonce", ticket)),
		oauth2.S256ChallengeOption(p.derive("verifier", ticket))}
	if p.config.Issuer == googleIssuer { // it has no scope offline_access
		options = append(options, oauth2.AccessTypeOffline, oauth2.ApprovalForce)
	}
	return Attempt{Ticket: ticket, State: state, URL: e.oauth.AuthCodeURL(state, options...)}, nil
}

// Finish checks the query with which the provider has sent a browser back, and returns the login.
func (p *Provider) Finish(ctx context.Context, ticket string, response url.Values) (
	grant *Grant, next string, err error,
) {
	attempt, _ := url.ParseQuery(ticket) // a damaged one fits no state
	began, _ := strconv.ParseInt(attempt.Get("began"), 10, 64)
	switch {
	case !hmac.Equal([]byte(response.Get("state")), []byte(p.derive("state", ticket))), time.Since(time.Unix(began, 0)) > AttemptLifetime:
		return nil, "", errState
	case response.Has("iss") && response.Get("iss") != p.config.Issuer:
		err = p.wrongIssuer("the response comes from", response.Get("iss"))
	case response.Has("error"):
		err = fmt.Errorf("the identity provider refused the login: %.100s %.300s", response.Get("error"), response.Get("error_description"))
	default:
		grant, err = p.redeem(oidc.ClientContext(ctx, p.http), ticket, response.Get("code"))
	}
	return grant, attempt.Get("next"), err
}

func (p *Provider) redeem(ctx context.Context, ticket, code string) (*Grant, error) {
	e := p.discovered.Load() // Begin has made the state
	tokens, err := e.oauth.Exchange(ctx, code, oauth2.VerifierOption(p.derive("verifier", ticket)))
	if err != nil {
		return nil, p.explainFailure(err, code)
	}
	raw, _ := tokens.Extra("id_token").(string)
	identity, err := p.verify(ctx, raw)
	if err != nil {
		return nil, err
	}
	if identity["nonce"] != p.derive("nonce", ticket) {
		return nil, errors.New("wrong nonce: the ID token belongs to another login")
	}
	person, err := p.personOf(ctx, identity, tokens)
	if err != nil {
		return nil, err
	}
	if !p.config.KeepsTokens { // a logout shows it to the browser, and brokers might accept it
		person.idToken = raw
	}
	return p.newGrant(person, identity, tokens)
}

// personOf returns whom the claims of a verified ID token and the other tokens describe.
func (p *Provider) personOf(ctx context.Context, identity claims, tokens *oauth2.Token) (*Person, error) {
	sources, problem := p.gatherClaims(ctx, identity, tokens)
	person, err := p.config.describe(sources)
	// Entra ID and Google never have groups in UserInfo.
	hasAll := sources.find(p.config.GroupsClaim) != nil || identity["tid"] != nil || p.config.Issuer == googleIssuer
	if problem != nil && (err != nil || !hasAll) {
		return nil, problem
	}
	return person, err
}

// explainFailure includes the provider's description, which alone reports an expired secret of
// Entra ID. Some providers repeat the request in it.
func (p *Provider) explainFailure(err error, code string) error {
	refusal, isRefused := errors.AsType[*oauth2.RetrieveError](err)
	if !isRefused {
		return fmt.Errorf("cannot get a token from the identity provider: %w", err)
	}
	description := refusal.ErrorDescription
	for _, secret := range []string{p.secret, url.QueryEscape(p.secret), code} {
		if secret != "" {
			description = strings.ReplaceAll(description, secret, "[hidden]")
		}
	}
	return fmt.Errorf("the identity provider issued no token (%s %.400s): if this happens again, check oidc.client-id and the client secret",
		refusal.Response.Status, strings.Join(strings.Fields(refusal.ErrorCode+" "+description), " "))
}

// verify returns the claims of an ID token. The library checks signature and times. Issuer and
// audience are compared here, since its errors for them have no type and name no setting.
func (p *Provider) verify(ctx context.Context, raw string) (all claims, err error) {
	token, err := p.discovered.Load().Verifier(&oidc.Config{SkipClientIDCheck: true, SkipIssuerCheck: true}).Verify(ctx, raw)
	if err == nil {
		err = token.Claims(&all)
	}
	if err == nil && "https://"+token.Issuer == googleIssuer { // Google documents both forms
		token.Issuer = googleIssuer
	}
	switch client := p.config.ClientID; {
	case err != nil:
		return nil, fmt.Errorf("the ID token is not valid: %w", err)
	case token.Issuer != p.config.Issuer:
		return nil, p.wrongIssuer("the ID token comes from", token.Issuer)
	case !slices.Contains(token.Audience, client):
		return nil, fmt.Errorf("wrong audience: the ID token is for %.200q, but oidc.client-id is %q", token.Audience, client)
	case all["azp"] != nil && all["azp"] != client:
		return nil, fmt.Errorf("wrong audience: the ID token was issued to %.200q, but oidc.client-id is %q", all["azp"], client)
	case token.Subject == "":
		return nil, errors.New("the ID token is not valid: it has no subject")
	}
	return all, nil
}

// gatherClaims returns the claims of the ID token, of UserInfo and of the access token. Okta leaves
// groups out of some ID tokens, and Keycloak puts roles only into the access token. With an error,
// UserInfo is missing from the result.
func (p *Provider) gatherClaims(ctx context.Context, identity claims, tokens *oauth2.Token) (sources claimSources, err error) {
	e := p.discovered.Load()
	var info, access claims
	if e.UserInfoEndpoint() != "" && !p.config.isComplete(identity) {
		info, err = e.userInfo(ctx, tokens, identity["sub"])
	}
	// Many access tokens are opaque, or signed for another service.
	if token, err := e.Verifier(&oidc.Config{SkipClientIDCheck: true}).Verify(ctx, tokens.AccessToken); err == nil {
		_ = token.Claims(&access) // Verify has parsed them
	}
	return claimSources{identity, info, access}, err
}

func (e *endpoints) userInfo(ctx context.Context, tokens *oauth2.Token, subject any) (all claims, err error) {
	info, err := e.UserInfo(ctx, oauth2.StaticTokenSource(tokens))
	if err != nil { // it can repeat the response, and that the token
		return nil, errors.New("the ID token lacks the groups or the name, and the request to the provider's UserInfo endpoint failed")
	}
	if info.Subject != subject {
		return nil, errors.New("the provider's UserInfo describes another person than the ID token")
	}
	err = info.Claims(&all)
	return all, err
}
