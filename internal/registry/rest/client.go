// Package rest is the client of a schema registry that package schema and the commands share. It is
// no stable API. It asks each of the registry's addresses once, and does not wait for the end of an
// outage.
package rest

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/internal/client/clientconfig"
	"github.com/troupe-broker/troupe/internal/registry/cache"
)

const (
	// Variable is the environment's variable for the URLs of a registry.
	Variable = "TROUPE_REGISTRY"
	// DefaultURL is where registries usually listen.
	DefaultURL = "localhost:8081"

	cacheBytes = 64 << 20
)

// ErrNoURL is the error of Open if nothing names a registry.
var ErrNoURL = errors.New("no schema registry is named: set " + Variable + ", or schema.registry.url in the client's properties")

// Config names a registry and the login there.
type Config struct {
	// URL has one or more URLs, separated by commas. If it is empty, the first of these counts:
	// schema.registry.url in Properties or in a file that Kafka names, Variable, schema.registry.url
	// in the environment's file, Fallback.
	URL, Fallback string
	// Kafka and Properties are the arguments of sdk.OptionsWith.
	Kafka      string
	Properties map[string]string
	// NoFile leaves out the file and the brokers of the environment if Kafka is empty.
	NoFile bool
	// Token replaces the login in the settings, unless it is nil.
	Token func(context.Context) (string, error)
	// CacheBytes limits the cached schemas; 0: 64 MiB.
	CacheBytes int
}

// Client is safe for concurrent use. It holds no connection and no goroutine between requests.
type Client struct {
	// API sends requests with the client's login, timeouts and limits. Pass its errors to Explain.
	API *sr.Client

	address   string
	endpoints []endpoint
	schemas   cache.Cache[schemaKey, *Schema]
}

// Open returns a client. It sends no request.
func Open(config Config) (*Client, error) {
	kafka := config.Kafka
	if kafka == "" && config.NoFile {
		kafka = "," // an address without a host
	}
	properties, err := clientconfig.Properties(kafka, config.Properties)
	if err != nil {
		return nil, err
	}
	s, err := newSettings(config, properties)
	if err != nil {
		return nil, err
	}
	t, err := s.transport()
	if err != nil {
		return nil, err
	}
	for i := 0; config.Token != nil && i < len(t.endpoints); i++ {
		t.endpoints[i].login.Login = clientconfig.Login{Token: config.Token}
	}
	c, err := newClient(t)
	c.schemas.Limit = cmp.Or(config.CacheBytes, cacheBytes)
	return c, err
}

func newClient(t *transport) (c *Client, err error) {
	c = &Client{address: strings.Join(t.addresses(), ","), endpoints: t.endpoints}
	c.schemas.Limit = cacheBytes
	c.schemas.Weight = (*Schema).Size
	c.schemas.ErrorAge = ErrorAge
	c.schemas.Removed = func(s *Schema) { s.retired.Store(true) }
	// A redirect would take the login elsewhere.
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	sender := sr.HTTPClient(&http.Client{Transport: t, CheckRedirect: stay})
	// The transport replaces the URL.
	c.API, err = sr.NewClient(sr.URLs("http://registry"), sr.UserAgent("troupe"), sender)
	return c, err
}

// Address returns the registry's URLs without passwords.
func (c *Client) Address() string { return c.address }
