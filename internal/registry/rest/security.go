package rest

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/client/clientconfig"
	"github.com/troupe-broker/troupe/internal/format/ssl"
)

// login is how a client identifies itself at one address.
type login struct {
	clientconfig.Login
	// cluster and pool are the headers that Confluent's cloud needs beside a token.
	cluster, pool string
	// withheld is set if the Kafka client has a login that this address does not get.
	withheld bool
}

func (l login) addTo(q *http.Request) error {
	switch {
	case l.Token != nil:
		token, err := l.Token(q.Context())
		if err != nil {
			return err
		}
		q.Header.Set("Authorization", "Bearer "+token)
	case l.User != "":
		q.SetBasicAuth(l.User, l.Password)
	}
	if l.cluster != "" {
		q.Header.Set("target-sr-cluster", l.cluster)
	}
	if l.pool != "" {
		q.Header.Set("Confluent-Identity-Pool-Id", l.pool)
	}
	return nil
}

// login returns the login for an address: the registry's own, or else that of the Kafka client.
func (s settings) login(u *url.URL) (l login, err error) {
	l = login{cluster: s.own["bearer.auth.logical.cluster"], pool: s.own["bearer.auth.identity.pool.id"]}
	basic, bearer := strings.ToUpper(s.own["basic.auth.credentials.source"]), strings.ToUpper(s.own["bearer.auth.credentials.source"])
	hasBasic := basic+s.own["basic.auth.user.info"] != "" || u.User != nil
	hasBearer := bearer+s.own["bearer.auth.token"]+s.own["bearer.auth.issuer.endpoint.url"] != ""
	switch {
	case hasBasic && hasBearer:
		err = errors.New("the schema registry has both a password and a token: keep either basic.auth.* or bearer.auth.*")
	case basic == "SASL_INHERIT", bearer == "SASL_OAUTHBEARER_INHERIT":
		l.Login, err = clientconfig.LoginOf(s.kafka)
	case hasBasic:
		l.Login, err = s.password(basic, u)
	case hasBearer:
		l.Login, err = s.token(bearer)
	case !strings.HasPrefix(s.protocol(), "SASL_"):
	case s.mayInherit(u):
		l.Login, err = clientconfig.LoginOf(s.kafka)
	default:
		l.withheld = true
	}
	return l, err
}

func (s settings) password(source string, u *url.URL) (clientconfig.Login, error) {
	if !slices.Contains([]string{"", "URL", "USER_INFO"}, source) {
		return clientconfig.Login{}, fmt.Errorf("basic.auth.credentials.source=%s is not supported: write URL, USER_INFO or SASL_INHERIT", source)
	}
	info := s.own["basic.auth.user.info"]
	if u.User != nil && source != "USER_INFO" {
		password, _ := u.User.Password()
		return clientconfig.Login{User: u.User.Username(), Password: password}, nil
	}
	if info == "" && source == "URL" { // Confluent's default
		return clientconfig.Login{}, nil
	}
	user, password, ok := strings.Cut(info, ":")
	if !ok || user == "" {
		return clientconfig.Login{}, errors.New("basic.auth.user.info has no login: write USER:PASSWORD")
	}
	return clientconfig.Login{User: user, Password: password}, nil
}

func (s settings) token(source string) (clientconfig.Login, error) {
	token, issuer := s.own["bearer.auth.token"], s.own["bearer.auth.issuer.endpoint.url"]
	id, secret := s.own["bearer.auth.client.id"], s.own["bearer.auth.client.secret"]
	switch {
	case !slices.Contains([]string{"", "STATIC_TOKEN", "OAUTHBEARER"}, source):
		return clientconfig.Login{}, fmt.Errorf("bearer.auth.credentials.source=%s is not supported: "+
			"write STATIC_TOKEN, OAUTHBEARER or SASL_OAUTHBEARER_INHERIT", source)
	case token != "" && source != "OAUTHBEARER":
		return clientconfig.Login{Token: func(context.Context) (string, error) { return token, nil }}, nil
	case source == "STATIC_TOKEN":
		return clientconfig.Login{}, errors.New("bearer.auth.token is missing or empty")
	case issuer == "" || !strings.HasPrefix(issuer, "file:") && (id == "" || secret == ""):
		return clientconfig.Login{}, errors.New("a token for the schema registry needs bearer.auth.issuer.endpoint.url, " +
			"bearer.auth.client.id and bearer.auth.client.secret")
	}
	const endpoint = "sasl.oauthbearer.token.endpoint.url"
	l, err := clientconfig.LoginOf(map[string]string{
		"sasl.mechanism": "OAUTHBEARER", "sasl.jaas.config": "OAuthBearerLoginModule required;", endpoint: issuer,
		"sasl.oauthbearer.client.id": id, "sasl.oauthbearer.client.secret": secret, "sasl.oauthbearer.scope": s.own["bearer.auth.scope"],
		"https.ca.location": s.kafka["https.ca.location"], "https.ca.pem": s.kafka["https.ca.pem"],
	})
	if err != nil {
		err = errors.New(strings.ReplaceAll(err.Error(), endpoint, "bearer.auth.issuer.endpoint.url"))
	}
	return l, err
}

// mayInherit reports whether an address may get the Kafka client's login unasked. It must be on the
// host of a broker, and the network must learn no secret that Kafka's protocol hides.
func (s settings) mayInherit(u *url.URL) bool {
	if !s.isBroker(u) {
		return false
	}
	if u.Scheme == "https" || isLoopback(u.Hostname()) {
		return true
	}
	proxy, err := http.ProxyFromEnvironment(&http.Request{URL: u})
	mechanism := strings.ToUpper(s.kafka["sasl.mechanism"])
	return proxy == nil && err == nil && !s.kafkaTLS() && (mechanism == "PLAIN" || mechanism == "OAUTHBEARER")
}

// isBroker reports whether an address is on a host of bootstrap.servers.
func (s settings) isBroker(u *url.URL) bool {
	return slices.ContainsFunc(splitList(s.kafka["bootstrap.servers"]), func(address string) bool {
		if _, rest, named := strings.Cut(address, "://"); named {
			address = rest
		}
		host := (&url.URL{Host: address}).Hostname()
		return strings.EqualFold(host, u.Hostname()) || isLoopback(host) && isLoopback(u.Hostname())
	})
}

func isLoopback(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}

func (s settings) protocol() string {
	return strings.ToUpper(cmp.Or(s.kafka["security.protocol"], "PLAINTEXT"))
}

func (s settings) kafkaTLS() bool { return strings.HasSuffix(s.protocol(), "SSL") }

// hostCheck is the property that waives the check of a host's name.
const hostCheck = "ssl.endpoint.identification.algorithm"

// ownTLS returns the name of a property that asks for the registry's TLS, or an empty string.
func (s settings) ownTLS() string {
	for _, name := range slices.Sorted(maps.Keys(s.own)) {
		if strings.HasPrefix(name, "ssl.") && s.own[name] != "" && name != hostCheck && !strings.HasSuffix(name, "store.type") {
			return name
		}
	}
	return ""
}

// encryption returns the transports for an address, to be tried until one trusts its certificate.
// Without settings of its own, the registry has those of the brokers. Its certificate can then also
// be from an authority of the system, as is usual with hosted clusters.
func (s settings) encryption(u *url.URL) ([]http.RoundTripper, error) {
	if u.Scheme == "http" {
		return []http.RoundTripper{ssl.Transport(&tls.Config{})}, nil
	}
	if s.ownTLS() != "" || !s.kafkaTLS() {
		config, err := ssl.Client(s.own)
		if err != nil {
			return nil, errors.New(strings.ReplaceAll(" "+err.Error(), " ssl.", " "+prefix+"ssl.")[1:])
		}
		return []http.RoundTripper{ssl.Transport(config)}, nil
	}
	inherited := maps.Clone(s.kafka)
	if !s.isBroker(u) { // checks were waived for the brokers only
		delete(inherited, hostCheck)
		delete(inherited, ssl.Verification)
	}
	maps.Copy(inherited, s.own)
	config, err := ssl.Client(inherited)
	if err != nil {
		return nil, err
	}
	all := []http.RoundTripper{ssl.Transport(config)}
	if config.RootCAs != nil && !config.InsecureSkipVerify {
		system, err := ssl.Client(ssl.WithoutAuthorities(inherited))
		if err != nil {
			return nil, err
		}
		all = append(all, ssl.Transport(system))
	}
	return all, nil
}
