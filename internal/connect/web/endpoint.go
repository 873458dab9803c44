package web

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/troupe-broker/troupe/internal/connect/dial"
	"github.com/troupe-broker/troupe/internal/format/ssl"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Sink returns the connector that sends records as HTTP requests.
func Sink() *connect.Connector {
	return &connect.Connector{Class: "io.confluent.connect.http.HttpSinkConnector", Settings: sinkSettings(), IsAtLeastOnce: true,
		OpenSink: openSink, Check: checkSink}
}

func sinkSettings() []connect.Setting {
	return []connect.Setting{
		{Name: "http.api.url", IsRequired: true, Doc: "Where requests go. Its path and query can have ${topic} and ${key}."},
		{Name: "request.method", Default: "POST", Choices: []string{"POST", "PUT", "PATCH"}, Doc: "The method of requests."},
		{Name: "headers", Kind: connect.Password, Doc: "Headers of each request, as NAME:VALUE|NAME:VALUE."},
		{Name: "header.separator", Default: "|", Doc: "The text between two headers."},
		{Name: "auth.type", Default: "NONE", Choices: []string{"NONE", "BASIC", "BEARER"}, Doc: "The kind of login."},
		{Name: "connection.user", Doc: "The user for BASIC."},
		{Name: "connection.password", Kind: connect.Password, Doc: "The password for BASIC."},
		{Name: "bearer.token", Kind: connect.Password, Doc: "The token for BEARER."},
		{Name: "request.body.format", Default: "string", Choices: []string{"string", "json"}, Doc: "With json, each value is JSON."},
		{Name: "batch.max.size", Kind: connect.Integer, Default: "1", Min: 1, Doc: "The most records in a request."},
		{Name: "batch.max.bytes", Kind: connect.Integer, Default: "1048576", Min: 1, Doc: "The most bytes of values in a request of several."},
		{Name: "batch.json.as.array", Kind: connect.Boolean, Default: "true", Doc: "With json, the body is an array, also of one value."},
		{Name: "batch.prefix", Doc: "The text before the values, unless they are an array."},
		{Name: "batch.separator", Default: ",", Doc: "The text between them."},
		{Name: "batch.suffix", Doc: "The text after them."},
		{Name: "behavior.on.null.values", Default: "ignore", Choices: []string{"ignore", "log", "delete", "fail"},
			Doc: "What a tombstone does. With delete it sends DELETE."},
		{Name: "delete.missing", Default: "fail", Choices: []string{"fail", "ignore"}, Doc: "With ignore, 404 and 410 complete a DELETE."},
		{Name: "behavior.on.error", Default: "fail", Choices: []string{"fail"}, Doc: "Only errors.tolerance skips records."},
		{Name: "max.retries", Kind: connect.Integer, Default: "10", Doc: "The retries of a request before the task fails and restarts."},
		{Name: "retry.backoff.ms", Kind: connect.Integer, Default: "500", Min: 1, Doc: "The first pause. It doubles up to 30 seconds."},
		{Name: "http.connect.timeout.ms", Kind: connect.Integer, Default: "30000", Min: 1, Doc: "The time for a connection."},
		{Name: "http.request.timeout.ms", Kind: connect.Integer, Default: "30000", Min: 1, Doc: "The time for a request with its response."},
		{Name: "https.ssl.truststore.location", Doc: "The authorities, as PEM, PKCS12 or JKS. The default is the system's."},
		{Name: "https.ssl.truststore.password", Kind: connect.Password, Doc: "The password of that store."},
		{Name: "https.ssl.keystore.location", Doc: "The client's certificate and key, as PEM, PKCS12 or JKS."},
		{Name: "https.ssl.keystore.password", Kind: connect.Password, Doc: "The password of that store."},
		{Name: "https.ssl.key.password", Kind: connect.Password, Doc: "The password of its key."},
		{Name: "https.ssl.truststore.type", IsIgnored: true},
		{Name: "https.ssl.keystore.type", IsIgnored: true},
		{Name: "confluent.*", IsIgnored: true},
		{Name: "reporter.bootstrap.servers", IsIgnored: true},
		{Name: "reporter.result.topic.replication.factor", IsIgnored: true},
		{Name: "reporter.error.topic.replication.factor", IsIgnored: true},
	}
}

// endpoint is where requests go. Messages name only its host, since a path can be a secret.
type endpoint struct {
	template string
	base     *url.URL
	header   http.Header
	tls      *tls.Config
	// secrets are removed from responses before they go into a message.
	secrets []string
}

func newEndpoint(t *connect.Task) (*endpoint, error) {
	e := &endpoint{template: strings.TrimSpace(t.Config.Text("http.api.url")), header: http.Header{}}
	err := errors.Join(e.readURL(), e.readHeaders(t.Config), e.readLogin(t.Config), e.readTLS(t))
	e.secrets = append(e.secrets, wordsOf(e.secrets)...)
	slices.SortFunc(e.secrets, func(a, b string) int { return len(b) - len(a) }) // longest first
	return e, err
}

func (e *endpoint) readURL() (err error) {
	const setting = "http.api.url"
	filled := fill(e.template, "a", "a")
	e.base, err = url.Parse(filled)
	other, otherErr := url.Parse(fill(e.template, "b", "b"))
	switch {
	case err != nil || otherErr != nil || e.base.Hostname() == "" || e.base.Scheme != "http" && e.base.Scheme != "https":
		return connect.Invalid(setting, "write a URL that begins with http:// or https://")
	case e.base.Host != other.Host || strings.Contains(filled, "${"):
		return connect.Invalid(setting, "only ${topic} and ${key} are replaced, and only in the path and the query")
	case e.base.User != nil:
		return connect.Invalid(setting, "move the login to auth.type=BASIC, connection.user and connection.password")
	}
	e.secrets = append(e.secrets, urlSecrets(e.base)...)
	return nil
}

// urlSecrets returns the path and the query.
func urlSecrets(u *url.URL) []string {
	query, _ := url.QueryUnescape(u.RawQuery)
	return slices.DeleteFunc([]string{u.RequestURI(), u.EscapedPath(), u.Path, u.RawQuery, query}, isShort)
}

// wordsOf returns the words of secrets, and their parts in ASCII, which no escaping changes.
func wordsOf(secrets []string) []string {
	isBreak := func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) }
	all := strings.Join(secrets, " ")
	ascii := strings.FieldsFunc(all, func(c rune) bool { return isBreak(c) || c > unicode.MaxASCII })
	return slices.DeleteFunc(append(ascii, strings.FieldsFunc(all, isBreak)...), isShort)
}

func isShort(secret string) bool { return len(secret) < 3 }

// escapedCharacter matches one beyond ASCII as JSON and URLs write it. It can be a secret's.
var escapedCharacter = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?i)(\\u[0-9a-f]{4}|%[89a-f][0-9a-f])+`) })

// hide removes the secrets from a server's text.
func (e *endpoint) hide(text string) string {
	for _, secret := range e.secrets {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "*")
		}
	}
	return escapedCharacter().ReplaceAllString(text, "*")
}

// fill replaces the placeholders, so that each stays within its part of a path or a query.
func fill(template, topic, key string) string {
	escape := func(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }
	return strings.ReplaceAll(strings.ReplaceAll(template, "${topic}", escape(topic)), "${key}", escape(key))
}

func isHeaderValue(value string) bool {
	return !strings.ContainsFunc(value, func(c rune) bool { return c < ' ' && c != '\t' || c == 0x7f })
}

func (e *endpoint) readHeaders(c connect.Config) error {
	for i, header := range strings.Split(c.Text("headers"), cmp.Or(c.Text("header.separator"), "|")) {
		name, value, ok := strings.Cut(header, ":")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if name == "" && !ok {
			continue
		}
		if !ok || !isHeaderName(name) || !isHeaderValue(value) {
			return connect.Invalid("headers", "header %d is not NAME:VALUE on one line", i+1)
		}
		e.header.Add(name, value)
		if !strings.EqualFold(name, "Content-Type") && !strings.EqualFold(name, "Accept") {
			e.secrets = append(e.secrets, value[strings.LastIndexByte(value, ' ')+1:])
		}
	}
	if e.header.Get("Content-Type") == "" {
		types := map[string]string{"json": "application/json", "string": "text/plain; charset=utf-8"}
		e.header.Set("Content-Type", types[c.Text("request.body.format")])
	}
	return nil
}

func (e *endpoint) readLogin(c connect.Config) error {
	kind, user, token := c.Text("auth.type"), c.Text("connection.user"), strings.TrimSpace(c.Text("bearer.token"))
	switch {
	case (kind == "BASIC") != (user != ""):
		return connect.Invalid("connection.user", "it and auth.type=BASIC are set together")
	case (kind == "BEARER") != (token != "") || !isHeaderValue(token):
		return connect.Invalid("bearer.token", "it and auth.type=BEARER are set together, and it has one line")
	case kind == "BASIC":
		token = base64.StdEncoding.EncodeToString([]byte(user + ":" + c.Text("connection.password")))
		e.header.Set("Authorization", "Basic "+token)
	case kind == "BEARER":
		e.header.Set("Authorization", "Bearer "+token)
	}
	e.secrets = append(e.secrets, token, c.Text("connection.password"))
	return nil
}

func (e *endpoint) readTLS(t *connect.Task) error {
	properties := map[string]string{}
	for _, name := range []string{"ssl.truststore.password", "ssl.keystore.password", "ssl.key.password"} {
		properties[name] = t.Config.Text("https." + name)
	}
	for _, store := range [][2]string{{"https.ssl.truststore.location", "ssl.truststore.certificates"},
		{"https.ssl.keystore.location", "ssl.keystore.key"}} {
		if t.Config.Text(store[0]) == "" {
			continue
		}
		content, err := t.Directories.ReadFile(t.Config.Text(store[0]))
		if err == nil {
			properties[store[1]] = string(content)
			e.tls, err = ssl.Client(properties)
		}
		if err != nil {
			return connect.Invalid(store[0], "%v", err)
		}
	}
	return nil
}

// checkSink connects, but sends no request, since any could have an effect.
func checkSink(ctx context.Context, t *connect.Task) error {
	e, err := newEndpoint(t)
	if t.Config.Text("behavior.on.null.values") == "delete" && !strings.Contains(e.template, "${key}") {
		err = errors.Join(err, connect.Invalid("behavior.on.null.values", "delete needs ${key} in http.api.url"))
	}
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, min(t.Config.Duration("http.connect.timeout.ms"), 10*time.Second))
	defer cancel()
	open := new(net.Dialer).DialContext
	if e.base.Scheme == "https" {
		open = (&tls.Dialer{Config: e.tls}).DialContext
	}
	conn, err := open(ctx, "tcp", net.JoinHostPort(e.base.Hostname(), cmp.Or(e.base.Port(), e.base.Scheme)))
	if err != nil {
		invalid := connect.Invalid("http.api.url", "%s cannot be reached: %v", e.base.Host, err)
		if dial.Failed(err) {
			return connect.Unavailable(invalid)
		}
		return invalid
	}
	conn.Close()
	return nil
}
