package rest

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/format/ssl"
)

const (
	prefix         = "schema.registry."
	defaultTimeout = 10 * time.Second
)

// obeyed are the registry's properties without their prefix. Those of logins may lack it.
var obeyed = slices.Concat(ssl.Properties, []string{
	"url", "http.read.timeout.ms", ssl.Verification, "basic.auth.credentials.source", "basic.auth.user.info",
	"bearer.auth.credentials.source", "bearer.auth.token", "bearer.auth.issuer.endpoint.url", "bearer.auth.client.id",
	"bearer.auth.client.secret", "bearer.auth.scope", "bearer.auth.logical.cluster", "bearer.auth.identity.pool.id",
})

// settings are a client's properties.
type settings struct {
	// own has those of the registry, without their prefix.
	own   map[string]string
	kafka map[string]string
}

func newSettings(config Config, all map[string]string) (settings, error) {
	s := settings{own: map[string]string{}, kafka: all}
	for _, full := range slices.Sorted(maps.Keys(all)) { // names with the prefix come last
		name, prefixed := strings.CutPrefix(full, prefix)
		if !prefixed && !strings.HasPrefix(name, "basic.auth.") && !strings.HasPrefix(name, "bearer.auth.") {
			continue
		}
		if err := ssl.Check(name, all[full]); err != nil {
			return s, fmt.Errorf("%s%w", prefix, err)
		}
		if !slices.Contains(obeyed, name) {
			slog.Warn("a client property has no effect", "name", full)
		}
		s.own[name] = all[full]
	}
	named := config.Properties[prefix+"url"]
	if config.Kafka != "" {
		named = s.own["url"]
	}
	s.own["url"] = cmp.Or(config.URL, named, os.Getenv(Variable), s.own["url"], config.Fallback)
	if s.own["url"] == "" {
		return s, ErrNoURL
	}
	return s, nil
}

// transport returns the transport for the registry's addresses.
func (s settings) transport() (*transport, error) {
	t := &transport{timeout: defaultTimeout}
	if text := s.own["http.read.timeout.ms"]; text != "" {
		n, err := strconv.ParseInt(text, 10, 32)
		if err != nil || n <= 0 {
			return nil, fmt.Errorf("%shttp.read.timeout.ms=%s: write a number of milliseconds", prefix, text)
		}
		t.timeout = time.Duration(n) * time.Millisecond
	}
	urls, err := s.urls()
	if err != nil {
		return nil, err
	}
	for _, u := range urls {
		e := endpoint{url: u}
		e.login, err = s.login(u)
		if err != nil {
			return nil, err
		}
		u.User = nil
		e.transports, err = s.encryption(u)
		if err != nil {
			return nil, err
		}
		t.endpoints = append(t.endpoints, e)
	}
	return t, nil
}

// urls parses the addresses. One without a scheme is encrypted if there are settings for that, or
// if it is on the host of an encrypted broker.
func (s settings) urls() (all []*url.URL, err error) {
	for _, text := range splitList(s.own["url"]) {
		bare := !strings.Contains(text, "://")
		if bare {
			text = "http://" + text
		}
		u, err := url.Parse(text)
		// The text can have a password, which the parser's error would repeat.
		if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" || u.RawQuery+u.Fragment != "" {
			return nil, fmt.Errorf("address %d of the schema registry is no URL: write http://HOST:PORT or https://HOST:PORT, "+
				"and a login in basic.auth.user.info", len(all)+1)
		}
		if bare && (s.ownTLS() != "" || s.kafkaTLS() && s.isBroker(u)) {
			u.Scheme = "https"
		}
		if name := s.ownTLS(); name != "" && u.Scheme == "http" {
			return nil, fmt.Errorf("%s%s has no effect with http://%s: write https://", prefix, name, u.Host)
		}
		all = append(all, u)
	}
	if len(all) == 0 {
		return nil, errors.New("the schema registry has no address: write http://HOST:PORT or https://HOST:PORT")
	}
	return all, nil
}

func splitList(list string) []string { return strings.Fields(strings.ReplaceAll(list, ",", " ")) }
