package sso

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/troupe-broker/troupe/internal/format/claim"
)

// refreshDefault is how long a login counts until the provider has to confirm it.
const refreshDefault = 5 * time.Minute

var errNoRefreshToken = errors.New("the identity provider has issued no refresh token: " +
	"allow that grant for the console, and add offline_access to oidc.scopes if the provider needs it")

// Grant is a person's login for as long as the provider confirms it. Any goroutine may use it.
//
// Only one refresh runs at a time, and no browser can cancel it: a provider that rotates refresh
// tokens takes a second use of the same token for theft. The first failure ends the grant.
type Grant struct {
	provider *Provider
	// OnEnd is called once if a refresh fails. It is set before the grant is used.
	OnEnd func(error)

	// refreshing is held during a refresh.
	refreshing sync.Mutex
	state      atomic.Pointer[grantState]
}

// grantState is the result of the login or of a refresh.
type grantState struct {
	person *Person
	// identity has the claims of the last ID token.
	identity        claims
	access, refresh string
	// due is the time of the next refresh.
	due time.Time
	// err is why the grant has ended.
	err error
}

func (p *Provider) newGrant(person *Person, identity claims, tokens *oauth2.Token) (*Grant, error) {
	if p.config.RefreshInterval > 0 && tokens.RefreshToken == "" {
		return nil, fmt.Errorf("oidc.refresh-interval is set, but %w", errNoRefreshToken)
	}
	g := &Grant{provider: p}
	g.state.Store(p.stateOf(person, identity, tokens))
	return g, nil
}

// stateOf leaves half of a token's life for the brokers' connections to get the next one. A login
// without a refresh token ends when it is due, so only a chosen session-lifetime extends it.
func (p *Provider) stateOf(person *Person, identity claims, tokens *oauth2.Token) *grantState {
	expiry := expiryOf(tokens)
	wait, left := cmp.Or(p.config.RefreshInterval, refreshDefault), time.Until(expiry)
	switch isUsed := p.config.KeepsTokens && !expiry.IsZero(); {
	case tokens.RefreshToken == "":
		wait = cmp.Or(p.config.SessionLifetime, refreshDefault)
		if isUsed {
			wait = min(wait, left)
		}
	case isUsed:
		wait = min(wait, left/2)
	}
	return &grantState{person: person, identity: identity, access: tokens.AccessToken, refresh: tokens.RefreshToken,
		due: time.Now().Add(wait)}
}

// expiryOf returns when an access token expires, or the zero time. A provider need not send
// expires_in, and the token's own exp then counts. It only times the refresh, so it is not
// verified.
func expiryOf(tokens *oauth2.Token) time.Time {
	if !tokens.Expiry.IsZero() {
		return tokens.Expiry
	}
	if exp := claim.Unverified(tokens.AccessToken).Seconds("exp"); exp > 0 {
		return time.Unix(int64(exp), 0)
	}
	return time.Time{}
}

func (s *grantState) isDue() bool {
	return s.err == nil && !time.Now().Before(s.due)
}

// Person returns who has logged in. The pointer changes when a refresh finds other claims.
func (g *Grant) Person() *Person { return g.state.Load().person }

// IsValid reports the result of the last refresh, and begins another one if that is due.
func (g *Grant) IsValid() bool {
	s := g.state.Load()
	if s.isDue() && g.refreshing.TryLock() {
		go func() {
			defer g.refreshing.Unlock()
			g.refreshIfDue()
		}()
	}
	return s.err == nil
}

// Confirm waits for a refresh that is due, and returns an error if the grant has ended.
func (g *Grant) Confirm() error {
	if g.state.Load().isDue() {
		g.refreshing.Lock()
		defer g.refreshing.Unlock()
		g.refreshIfDue()
	}
	return g.state.Load().err
}

// Token returns the current access token.
func (g *Grant) Token(context.Context) (string, error) {
	err := g.Confirm()
	return g.state.Load().access, err
}

// refreshIfDue needs the lock.
func (g *Grant) refreshIfDue() {
	last := g.state.Load()
	if !last.isDue() {
		return
	}
	next, err := g.provider.refresh(last)
	if err != nil {
		next = &grantState{person: last.person, err: err}
	}
	g.state.Store(next)
	if err != nil && g.OnEnd != nil {
		g.OnEnd(err)
	}
}

// refresh gets new tokens, and reads the person's groups again.
func (p *Provider) refresh(last *grantState) (*grantState, error) {
	if last.refresh == "" {
		return nil, fmt.Errorf("the login cannot be confirmed, since %w", errNoRefreshToken)
	}
	ctx := oidc.ClientContext(context.Background(), p.http) // the client has a timeout
	tokens, err := p.discovered.Load().oauth.TokenSource(ctx, &oauth2.Token{RefreshToken: last.refresh}).Token()
	if err != nil {
		return nil, p.explainFailure(err, last.refresh)
	}
	// Without a new ID token, the groups must not come from the old one.
	identity := maps.Clone(last.identity)
	maps.DeleteFunc(identity, func(name string, _ any) bool {
		return strings.HasPrefix(p.config.GroupsClaim+".", name+".")
	})
	if raw, _ := tokens.Extra("id_token").(string); raw != "" {
		identity, err = p.verify(ctx, raw)
	}
	if err != nil {
		return nil, err
	}
	person, err := p.personOf(ctx, identity, tokens)
	if err != nil {
		return nil, err
	}
	person.idToken = last.person.idToken
	switch {
	case person.Subject != last.person.Subject:
		return nil, errors.New("the refreshed token describes another person")
	case reflect.DeepEqual(person, last.person):
		person = last.person
	}
	return p.stateOf(person, identity, tokens), nil
}
