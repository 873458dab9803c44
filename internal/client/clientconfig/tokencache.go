package clientconfig

import (
	"context"
	"sync"
	"time"

	"golang.org/x/oauth2"

	"github.com/troupe-broker/troupe/internal/format/claim"
)

// tokenCache keeps an issuer's token for four fifths of its lifetime, as Kafka's clients do. A
// token with an unknown lifetime serves one login.
type tokenCache struct {
	request func(context.Context) (*oauth2.Token, error)

	// mu guards the fields below. It is held during a request, so that logins share the result.
	mu             sync.Mutex
	token          string
	renew, expires time.Time
}

// get returns a token. While the issuer fails, the last one serves until it expires.
func (c *tokenCache) get(ctx context.Context) (string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now().Round(0) // the monotonic clock stands still while a machine is suspended
	if now.Before(c.renew) {
		return c.token, nil
	}
	t, err := c.request(ctx)
	if err != nil && time.Now().Before(c.expires) {
		return c.token, nil
	}
	if err != nil {
		return "", err
	}
	left := lifetime(t, now)
	c.token = t.AccessToken
	c.renew = now.Add(left / 5 * 4)
	c.expires = now.Add(left)
	return c.token, nil
}

// lifetime returns the shortest time that the response (expires_in, which is optional) and the
// token's claims allow, or 0 if they name none.
func lifetime(t *oauth2.Token, now time.Time) time.Duration {
	claims := claim.Unverified(t.AccessToken)
	end := t.Expiry
	if exp := claims.Seconds("exp"); exp > 0 {
		// The issuer's clock can be ahead of this one.
		claimed := time.Unix(int64(min(exp, exp-claims.Seconds("iat")+float64(now.Unix()))), 0)
		if end.IsZero() || claimed.Before(end) {
			end = claimed
		}
	}
	return max(end.Sub(now), 0)
}
