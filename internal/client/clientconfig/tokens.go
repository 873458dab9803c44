package clientconfig

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/format/ssl"
)

// unsignedClaim begins the options for the claims of an unsigned token.
const unsignedClaim = "unsecuredLoginStringClaim_"

// tokenEndpoint is the property with the issuer or the file of tokens.
const tokenEndpoint = "sasl.oauthbearer.token.endpoint.url"

// tokenTimeout limits a request for a token.
const tokenTimeout = 10 * time.Second

// tokenSource returns a token for the next login.
type tokenSource func(context.Context) (string, error)

// bearer returns the mechanism OAUTHBEARER.
func (s settings) bearer(login map[string]string, b *Bounds) (sasl.Mechanism, error) {
	m := bearer{extensions: map[string]string{}}
	for pair := range strings.SplitSeq(s["sasl.oauthbearer.extensions"], ",") { // librdkafka's
		if name, value, ok := strings.Cut(strings.TrimSpace(pair), "="); ok {
			m.extensions[name] = value
		}
	}
	claims := map[string]any{}
	for name, value := range login {
		if extension, ok := strings.CutPrefix(name, "extension_"); ok {
			m.extensions[extension] = value
		}
		if claim, ok := strings.CutPrefix(name, unsignedClaim); ok {
			claims[claim] = value
		}
		if claim, ok := strings.CutPrefix(name, "unsecuredLoginListClaim_"); ok && value != "" {
			claims[claim] = strings.Split(value[1:], value[:1]) // it begins with its separator
		}
	}
	var err error
	m.token, err = s.tokens(login, claims, b)
	return m, err
}

// Bearer returns the mechanism OAUTHBEARER, which calls token for each login.
func Bearer(token func(context.Context) (string, error)) sasl.Mechanism { return bearer{token: token} }

// bearer is the mechanism OAUTHBEARER. That of franz-go hides the broker's refusal of a token.
type bearer struct {
	token      tokenSource
	extensions map[string]string
}

func (bearer) Name() string { return "OAUTHBEARER" }

func (b bearer) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	token, err := b.token(ctx)
	if err == nil && token == "" {
		err = errors.New("it is empty")
	}
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %w", fault.ErrNoToken, err)
	}
	_, first, err := oauth.Auth{Token: token, Extensions: b.extensions}.AsMechanism().Authenticate(ctx, host)
	return b, first, err
}

// Challenge confirms a refusal with one byte (RFC 7628, 3.2.3). The broker then ends the login with
// SASL_AUTHENTICATION_FAILED and the cause.
func (bearer) Challenge(refusal []byte) (done bool, answer []byte, err error) {
	if len(refusal) == 0 {
		return true, nil, nil
	}
	return false, []byte{1}, nil
}

// tokens returns a function that gets a token for the next login: from the file or the address in
// sasl.oauthbearer.token.endpoint.url, or, for tests, an unsigned one with the claims of
// sasl.jaas.config.
func (s settings) tokens(login map[string]string, claims map[string]any, b *Bounds) (tokenSource, error) {
	if s.usesStrimzi() {
		return s.strimziTokens(login, b)
	}
	const setting = tokenEndpoint
	endpoint, err := url.Parse(s[setting])
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", setting, errors.Unwrap(err)) // without the address
	case endpoint.Scheme == "file":
		return tokenFile(endpoint.Opaque+endpoint.Path, b), nil
	case endpoint.Scheme == "https", endpoint.Scheme == "http":
		return s.requestTokens(endpoint, login, b)
	case endpoint.Scheme != "":
		return nil, fmt.Errorf("%s=%s is not supported: write https://HOST/PATH or file:///PATH", setting, endpoint.Redacted())
	case len(claims) == 0:
		return nil, fmt.Errorf(`OAUTHBEARER has no token: write %s=https://HOST/PATH or file:///PATH, or for tests %ssub="NAME" in sasl.jaas.config`, setting, unsignedClaim)
	}
	return func(context.Context) (string, error) { return unsignedToken(claims, time.Now()), nil }, nil
}

// tokenFile returns a function that reads a token which another program renews.
func tokenFile(path string, b *Bounds) tokenSource {
	return func(context.Context) (string, error) {
		token, err := b.source().Text(path)
		return strings.TrimSpace(token), err
	}
}

// readsTokenFiles reports whether portable settings name a file with a token.
func (s settings) readsTokenFiles() bool {
	module, _ := parseModule(s["sasl.jaas.config"]) // the login reports an error
	return strings.HasPrefix(strings.ToLower(s[tokenEndpoint]), "file:") ||
		(s.usesStrimzi() && strimzi(module.Options).readsFiles())
}

// requestTokens returns a function that requests a token with the client's id and secret (KIP-768).
// Java's clients and librdkafka have different names for the settings.
func (s settings) requestTokens(endpoint *url.URL, login map[string]string, b *Bounds) (tokenSource, error) {
	config := clientcredentials.Config{
		TokenURL:     endpoint.String(),
		ClientID:     cmp.Or(s[tokenClient], s["sasl.oauthbearer.client.id"], login["clientId"]),
		ClientSecret: cmp.Or(s[tokenSecret], s["sasl.oauthbearer.client.secret"], login["clientSecret"]),
		Scopes:       strings.Fields(cmp.Or(s[tokenScope], login["scope"])),
	}
	if config.ClientID == "" || config.ClientSecret == "" {
		return nil, errors.New(`OAUTHBEARER has no client for the token's address: write clientId="ID" clientSecret="SECRET" in sasl.jaas.config`)
	}
	return s.cachedTokens(endpoint, login, b, s.inEitherForm(&config))
}

// boundTransport checks the host of each request, since an issuer can redirect one.
type boundTransport struct {
	next   http.RoundTripper
	bounds *Bounds
}

func (t boundTransport) RoundTrip(q *http.Request) (*http.Response, error) {
	if err := t.bounds.checkHost(q.URL.Host); err != nil {
		return nil, err
	}
	return t.next.RoundTrip(q)
}

// cachedTokens gives a request its connection to the issuer, and keeps its tokens.
func (s settings) cachedTokens(endpoint *url.URL, login map[string]string, b *Bounds,
	request func(context.Context) (*oauth2.Token, error)) (tokenSource, error) {
	// The broker's authorities do not count for this address.
	trust := s.issuerTrust()
	maps.Copy(trust, login)
	encryption, err := ssl.Client(trust)
	if err != nil {
		return nil, fmt.Errorf("the connection to %s: %w", endpoint.Redacted(), err)
	}
	client := &http.Client{Transport: boundTransport{ssl.Transport(encryption), b}, Timeout: tokenTimeout}
	cache := &tokenCache{request: func(ctx context.Context) (*oauth2.Token, error) {
		t, err := request(context.WithValue(ctx, oauth2.HTTPClient, client))
		if err != nil {
			return nil, fmt.Errorf("%s gives no token: %w", endpoint.Redacted(), err)
		}
		return t, nil
	}}
	return cache.get, nil
}

// unsignedToken returns a token that is valid for an hour.
func unsignedToken(claims map[string]any, now time.Time) string {
	claims = maps.Clone(claims)
	claims["iat"] = now.Unix()
	claims["exp"] = now.Add(time.Hour).Unix()
	body, _ := json.Marshal(claims) // texts and numbers only
	return base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + base64.RawURLEncoding.EncodeToString(body) + "."
}

// issuerTrust returns the properties https.ca.*, which name the authorities of the token's issuer,
// as the ssl.ca.* that package ssl reads.
func (s settings) issuerTrust() map[string]string {
	trust := map[string]string{}
	for name, value := range s {
		if rest, ok := strings.CutPrefix(name, "https.ca."); ok {
			trust["ssl.ca."+rest] = value
		}
	}
	return trust
}
