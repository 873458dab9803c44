package clientconfig

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

const strimziHandler = "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler"

// strimziVariables are the options that can come from variables such as OAUTH_CLIENT_ID.
var strimziVariables = []string{
	"token.endpoint.uri", "client.id", "client.secret", "scope", "audience", "client.credentials.grant.type",
	"access.token", "access.token.location", "refresh.token", "refresh.token.location",
	"client.assertion", "client.assertion.location", "client.assertion.type",
	"password.grant.username", "password.grant.password", "max.token.expiry.seconds",
	"ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.certificates",
	"ssl.endpoint.identification.algorithm",
}

func (s settings) usesStrimzi() bool { return strings.HasSuffix(s[loginHandler], strimziHandler) }

// strimzi has the options of Strimzi's login handler.
type strimzi map[string]string

// newStrimzi gives the options for TLS and extensions the names that Kafka's handler has for them.
// A node takes none from its variables.
func newStrimzi(login map[string]string, b *Bounds) strimzi {
	given, o := map[string]string{}, strimzi{}
	for _, name := range strimziVariables {
		value, isSet := os.LookupEnv("OAUTH_" + strings.ToUpper(strings.ReplaceAll(name, ".", "_")))
		if isSet && b == nil {
			given["oauth."+name] = value
		}
	}
	maps.Copy(given, login)
	for _, name := range slices.Sorted(maps.Keys(given)) { // a check and the login must see the same
		value := given[name]
		if rest, ok := strings.CutPrefix(name, "oauth.ssl."); ok {
			name = "ssl." + rest
		} else if rest, ok := strings.CutPrefix(name, "oauth.sasl.extension."); ok {
			name = "extension_" + rest
		}
		o[name] = value
	}
	return o
}

func (o strimzi) readsFiles() bool {
	return o["oauth.access.token.location"]+o["oauth.refresh.token.location"]+o["oauth.client.assertion.location"] != ""
}

// token returns the source of a token that is in an option or in a file; nil if there is none.
func (o strimzi) token(name string, b *Bounds) tokenSource {
	switch {
	case o[name+".location"] != "":
		return tokenFile(o[name+".location"], b)
	case o[name] != "":
		return func(context.Context) (string, error) { return o[name], nil }
	}
	return nil
}

// grant returns the parameters of a request for a token, and those that are read for each request.
func (o strimzi) grant(b *Bounds) (fixed url.Values, fresh map[string]tokenSource, err error) {
	fixed, fresh = url.Values{}, map[string]tokenSource{}
	if audience := o["oauth.audience"]; audience != "" {
		fixed.Set("audience", audience)
	}
	refresh, assertion := o.token("oauth.refresh.token", b), o.token("oauth.client.assertion", b)
	fixed.Set("grant_type", cmp.Or(o["oauth.client.credentials.grant.type"], "client_credentials"))
	switch {
	case o["oauth.client.id"] == "":
		err = errors.New("sasl.jaas.config has no oauth.client.id")
	case refresh != nil:
		fixed.Set("grant_type", "refresh_token")
		fresh["refresh_token"] = refresh
	case o["oauth.password.grant.username"] != "":
		fixed.Set("grant_type", "password")
		fixed.Set("username", o["oauth.password.grant.username"])
		fixed.Set("password", o["oauth.password.grant.password"])
	case o["oauth.client.secret"] != "":
	case assertion != nil:
		const jwt = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"
		fixed.Set("client_assertion_type", cmp.Or(o["oauth.client.assertion.type"], jwt))
		fresh["client_assertion"] = assertion
	default:
		err = errors.New("sasl.jaas.config needs oauth.client.secret, oauth.client.assertion, " +
			"oauth.refresh.token or oauth.password.grant.username")
	}
	return fixed, fresh, err
}

func (s settings) strimziTokens(o strimzi, b *Bounds) (tokenSource, error) {
	if given := o.token("oauth.access.token", b); given != nil {
		return given, nil
	}
	endpoint, err := url.Parse(o["oauth.token.endpoint.uri"])
	if err != nil || (endpoint.Scheme != "https" && endpoint.Scheme != "http") {
		return nil, errors.New(`OAUTHBEARER has no token: write oauth.token.endpoint.uri="https://HOST/PATH" ` +
			`or oauth.access.token.location="PATH" in sasl.jaas.config`)
	}
	seconds, err := strconv.ParseInt(cmp.Or(o["oauth.max.token.expiry.seconds"], "0"), 10, 32)
	if err != nil {
		return nil, errors.New("oauth.max.token.expiry.seconds: write a number of seconds")
	}
	fixed, fresh, err := o.grant(b)
	if err != nil {
		return nil, err
	}
	config := &clientcredentials.Config{TokenURL: endpoint.String(), ClientID: o["oauth.client.id"],
		ClientSecret: o["oauth.client.secret"], Scopes: strings.Fields(o["oauth.scope"]), EndpointParams: fixed}
	if config.ClientSecret == "" {
		config.AuthStyle = oauth2.AuthStyleInParams
	}
	request := s.inEitherForm(config)
	return s.cachedTokens(endpoint, o, b, func(ctx context.Context) (*oauth2.Token, error) {
		for name, read := range fresh {
			value, err := read(ctx)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			fixed.Set(name, value) // the cache sends one request at a time
		}
		t, err := request(ctx)
		limit := time.Now().Add(time.Duration(seconds) * time.Second)
		if err == nil && seconds > 0 && (t.Expiry.IsZero() || t.Expiry.After(limit)) {
			t.Expiry = limit
		}
		return t, err
	})
}
