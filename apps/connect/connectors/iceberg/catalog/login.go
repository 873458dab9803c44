package catalog

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/fileio"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// login sends requests with credentials. It renews a token of OAuth2 at half of its lifetime, and
// when the catalog refuses it.
type login struct {
	connection *connection
	// property is the one to check after a refusal.
	property string
	// sign is nil without SigV4, and grant without OAuth2.
	sign  func(*http.Request, []byte) error
	grant *request
	// current has the one token. Taking it is a lock that a context can end.
	current chan token
}

type token struct {
	// authorization is the header's value, or empty.
	authorization string
	// due and expiry are zero if only a refusal ends the token.
	due, expiry time.Time
}

func newLogin(c *connection, p fileio.Properties, base *url.URL, header http.Header) (l *login, err error) {
	l = &login{connection: c, property: "credential", current: make(chan token, 1)}
	kind := p["rest.auth.type"]
	if kind == "sigv4" || p.Is("rest.sigv4-enabled", "true") {
		kind = p["rest.auth.sigv4.delegate-auth-type"]
		l.property = "rest.access-key-id"
		l.sign, err = fileio.NewSigner(p, base)
	}
	var first token
	user, hasOAuth := p["rest.auth.basic.username"], p["token"]+p["credential"] != ""
	switch {
	case err != nil:
		return nil, err
	case hasOAuth && (user != "" || cmp.Or(kind, "oauth2") != "oauth2"), user != "" && cmp.Or(kind, "basic") != "basic":
		return nil, invalid("rest.auth.type", "the settings have credentials for another login: remove these")
	case user == "" && (kind == "basic" || p["rest.auth.basic.password"] != ""):
		return nil, invalid("rest.auth.basic.username", "it is required for basic authentication")
	case user != "":
		l.property = "rest.auth.basic.password"
		first.authorization = "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+p[l.property]))
	case !httpguts.ValidHeaderFieldValue(p["token"]):
		return nil, invalid("token", "it has a line break or another control character")
	case p["token"] != "":
		l.property = "token"
		first.authorization = "Bearer " + strings.TrimPrefix(p["token"], "Bearer ")
	}
	l.current <- first
	if p["credential"] != "" {
		l.property = "credential"
		l.grant, err = newGrant(p, base, header)
	}
	return l, err
}

// withToken returns a login that sends a fixed bearer token.
func (l *login) withToken(bearer string) *login {
	fixed := &login{connection: l.connection, sign: l.sign, current: make(chan token, 1)}
	fixed.current <- token{authorization: "Bearer " + bearer}
	return fixed
}

// newGrant returns the request for a token. Only the catalog's own server gets its headers.
func newGrant(p fileio.Properties, base *url.URL, header http.Header) (*request, error) {
	const property = "oauth2-server-uri"
	q := &request{method: http.MethodPost, url: cmp.Or(p[property], "v1/oauth/tokens"), property: property,
		header: http.Header{}, bytesMax: smallBytesMax}
	if !strings.Contains(q.url, ":") {
		q.url = base.String() + "/" + strings.TrimLeft(q.url, "/")
		q.property = "uri"
	}
	issuer, err := parseURL(property, q.url)
	if err != nil {
		return nil, err
	}
	if issuer.Scheme == base.Scheme && issuer.Host == base.Host {
		q.header = header.Clone()
	}
	q.header.Set("Content-Type", "application/x-www-form-urlencoded")
	form := url.Values{"grant_type": {"client_credentials"}, "client_secret": {p["credential"]}, "scope": {"catalog"}}
	if id, secret, hasID := strings.Cut(p["credential"], ":"); hasID {
		form.Set("client_id", id)
		form.Set("client_secret", secret)
	}
	for _, name := range [...]string{"scope", "audience", "resource"} {
		if p[name] != "" {
			form.Set(name, p[name])
		}
	}
	q.body = []byte(form.Encode())
	return q, nil
}

// send repeats a request once with a new token, if the catalog has not admitted it.
func (l *login) send(ctx context.Context, q request) (response, error) {
	name := "Authorization"
	q.header = q.header.Clone()
	if l.sign != nil {
		q.sign = l.sign
		name = "Original-Authorization"
	}
	for refused := ""; ; refused = q.header.Get(name) {
		authorization, err := l.authorization(ctx, refused)
		if err != nil {
			return response{}, err
		}
		if authorization != "" {
			q.header.Set(name, authorization)
		}
		r, err := l.connection.send(ctx, q)
		// Some gateways answer an expired token with 403.
		isRefused := r.isUnauthorized() || (r.status == http.StatusForbidden && q.method == http.MethodGet)
		if err != nil || !isRefused || l.grant == nil || refused != "" {
			return r, err
		}
	}
}

func (l *login) authorization(ctx context.Context, refused string) (string, error) {
	var t token
	select {
	case t = <-l.current:
	case <-ctx.Done():
		return "", connect.Unavailable(ctx.Err())
	}
	defer func() { l.current <- t }()
	if t.authorization == refused {
		t = token{}
	}
	if l.grant == nil || (t.authorization != "" && (t.due.IsZero() || time.Now().Before(t.due))) {
		return t.authorization, nil
	}
	switch next, err := l.fetchToken(ctx); {
	case err == nil:
		t = next
	case time.Now().Before(t.expiry): // the old one may outlast the issuer's outage
		t.due = time.Now().Add(time.Until(t.expiry) / 4)
	default:
		return "", err
	}
	return t.authorization, nil
}

func (l *login) fetchToken(ctx context.Context) (token, error) {
	start := time.Now()
	r, err := l.connection.send(ctx, *l.grant)
	if lost, is := errors.AsType[unanswered](err); is {
		err = lost.error // the request that needs the token was not sent
	}
	var body struct {
		Token   string      `json:"access_token"`
		Seconds json.Number `json:"expires_in"`
	}
	switch {
	case err != nil:
		return token{}, err
	case r.isOutage():
		return token{}, connect.Unavailable(invalid(l.grant.property, "the request for a token gets %s", r))
	case r.status >= http.StatusBadRequest && r.status <= http.StatusForbidden:
		return token{}, invalid("credential", "the request for a token gets %s: check ID:SECRET and %sscope", r, prefix)
	case json.Unmarshal(r.body, &body) != nil || body.Token == "" || !httpguts.ValidHeaderFieldValue(body.Token):
		return token{}, invalid("oauth2-server-uri", "the response has %s and no token: name the token endpoint", r)
	}
	t := token{authorization: "Bearer " + body.Token}
	if lifetime, _ := time.ParseDuration(body.Seconds.String() + "s"); lifetime > 0 {
		t.due = start.Add(lifetime / 2)
		t.expiry = start.Add(lifetime)
	}
	return t, nil
}
