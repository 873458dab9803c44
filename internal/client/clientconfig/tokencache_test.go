package clientconfig

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/oauth2"
)

// TestTokensAreRenewed checks when a token is requested again, whatever names its lifetime.
func TestTokensAreRenewed(t *testing.T) {
	// The token is valid for an hour.
	jwt := func(issued time.Duration) string { return unsignedToken(map[string]any{}, time.Now().Add(issued)) }
	for name, issue := range map[string]func() *oauth2.Token{
		"expires_in":          func() *oauth2.Token { return &oauth2.Token{AccessToken: "a", Expiry: time.Now().Add(time.Hour)} },
		"exp":                 func() *oauth2.Token { return &oauth2.Token{AccessToken: jwt(0)} },
		"exp of a fast clock": func() *oauth2.Token { return &oauth2.Token{AccessToken: jwt(time.Hour)} },
		"exp comes earlier":   func() *oauth2.Token { return &oauth2.Token{AccessToken: jwt(0), Expiry: time.Now().Add(9 * time.Hour)} },
	} {
		synctest.Test(t, func(t *testing.T) {
			requests := 0
			cache := &tokenCache{request: func(context.Context) (*oauth2.Token, error) {
				requests++
				if requests > 1 {
					return nil, errors.New("the issuer is down")
				}
				return issue(), nil
			}}
			for _, step := range []struct {
				after    time.Duration
				requests int
				fails    bool
			}{{0, 1, false}, {47 * time.Minute, 1, false}, {2 * time.Minute, 2, false}, {11 * time.Minute, 3, true}} {
				time.Sleep(step.after)
				if _, err := cache.get(t.Context()); requests != step.requests || (err != nil) != step.fails {
					t.Errorf("%s, at %+v: %d requests, %v", name, step, requests, err)
				}
			}
		})
	}
	if left := lifetime(&oauth2.Token{AccessToken: "opaque"}, time.Now()); left != 0 {
		t.Errorf("a token with an unknown lifetime is kept for %v", left)
	}
}
