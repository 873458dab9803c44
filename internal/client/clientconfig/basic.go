package clientconfig

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

// encodeHeader is the property that chooses the form of a client's secret in the Basic header. RFC
// 6749 has it URL-encoded, Java's clients send it as it is by default, and issuers differ.
const encodeHeader = "sasl.oauthbearer.header.urlencode"

type tokenRequest func(context.Context) (*oauth2.Token, error)

// inEitherForm returns a request that tries the other form if the issuer refuses one, and keeps
// that which has worked. Its calls must not overlap.
func (s settings) inEitherForm(c *clientcredentials.Config) tokenRequest {
	both := c.ClientID + c.ClientSecret
	if c.ClientSecret == "" || url.QueryEscape(both) == both || strings.EqualFold(s[encodeHeader], "true") {
		return c.Token
	}
	first, second := tokenRequest(c.Token), unencoded(c)
	if strings.EqualFold(s[encodeHeader], "false") {
		first, second = second, first
	}
	return func(ctx context.Context) (*oauth2.Token, error) {
		t, err := first(ctx)
		if _, isRefused := errors.AsType[*oauth2.RetrieveError](err); !isRefused {
			return t, err
		}
		t, err = second(ctx)
		if err == nil {
			first, second = second, first
		}
		return t, err
	}
}

// unencoded returns Java's request. Its context must have the client from cachedTokens.
func unencoded(c *clientcredentials.Config) tokenRequest {
	config := &clientcredentials.Config{TokenURL: c.TokenURL, Scopes: c.Scopes, EndpointParams: c.EndpointParams,
		AuthStyle: oauth2.AuthStyleInHeader}
	return func(ctx context.Context) (*oauth2.Token, error) {
		client := *ctx.Value(oauth2.HTTPClient).(*http.Client)
		client.Transport = plainBasic{client.Transport, c.ClientID, c.ClientSecret}
		return config.Token(context.WithValue(ctx, oauth2.HTTPClient, &client))
	}
}

// plainBasic replaces the Basic header. A request that is redirected to another host gets none.
type plainBasic struct {
	next       http.RoundTripper
	id, secret string
}

func (t plainBasic) RoundTrip(q *http.Request) (*http.Response, error) {
	if id, secret, has := q.BasicAuth(); has && id+secret == "" && (q.Response == nil || q.URL.User == nil) {
		q = q.Clone(q.Context())
		q.SetBasicAuth(t.id, t.secret)
	}
	return t.next.RoundTrip(q)
}
