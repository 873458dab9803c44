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

	"github.com/troupe-broker/troupe/apps/connect/shared/dial"
	"github.com/troupe-broker/troupe/internal/format/ssl"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// endpoint is where requests go. Messages name only its host, since a path can be a secret.
type endpoint struct {
	template string
	base     *url.URL
	header   http.Header
	tls      *tls.Config
	// proxy and oauth are nil unless they are used.
	proxy *url.URL
	oauth *oauth
	// secrets are removed from responses before they go into a message.
	secrets []string
	// credentials are those of them that are also removed from reports.
	credentials []string
}

func newEndpoint(t *connect.Task) (*endpoint, error) {
	e := &endpoint{template: strings.TrimSpace(t.Config.Text("http.api.url")), header: http.Header{}}
	err := errors.Join(e.readURL(t.Config), e.readHeaders(t.Config), e.readLogin(t.Config), e.readProxy(t.Config), e.readTLS(t))
	e.secrets = append(e.secrets, e.credentials...)
	e.secrets = append(e.secrets, wordsOf(e.secrets)...)
	slices.SortFunc(e.secrets, func(a, b string) int { return len(b) - len(a) }) // longest first
	return e, err
}

func (e *endpoint) readURL(c connect.Config) (err error) {
	setting := nameIn(c, "http.api.url")
	filled := fill(e.template, func(string) string { return "a" })
	e.base, err = url.Parse(filled)
	other, otherErr := url.Parse(fill(e.template, func(string) string { return "b" }))
	switch {
	case err != nil || otherErr != nil || e.base.Hostname() == "" || e.base.Scheme != "http" && e.base.Scheme != "https":
		return connect.Invalid(setting, "write a URL that begins with http:// or https://")
	case e.base.Host != other.Host || strings.Contains(filled, "${"):
		return connect.Invalid(setting, "only ${topic}, ${key} and ${FIELD} are replaced, and only in the path and the query")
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
	text = e.oauth.hide(text)
	for _, secret := range e.secrets {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "*")
		}
	}
	return escapedCharacter().ReplaceAllString(text, "*")
}

// hideCredentials leaves a response as it is, but for an echo of the login or a header.
func (e *endpoint) hideCredentials(text string) string {
	for _, secret := range e.credentials {
		if !isShort(secret) {
			text = strings.ReplaceAll(text, secret, "*")
		}
	}
	return e.oauth.hide(text)
}

var placeholder = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\$\{[\w.-]+\}`) })

// fill replaces the placeholders, so that each stays within its part of a path or a query.
func fill(template string, valueOf func(name string) string) string {
	return placeholder().ReplaceAllStringFunc(template, func(found string) string {
		return strings.ReplaceAll(url.QueryEscape(valueOf(strings.Trim(found, "${}"))), "+", "%20")
	})
}

func isHeaderValue(value string) bool {
	return !strings.ContainsFunc(value, func(c rune) bool { return c < ' ' && c != '\t' || c == 0x7f })
}

// addHeaders adds those of a setting.
func (e *endpoint) addHeaders(to http.Header, c connect.Config, setting, separator string) error {
	for i, header := range strings.Split(c.Text(setting), cmp.Or(separator, "|")) {
		name, value, ok := strings.Cut(header, ":")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if name == "" && !ok {
			continue
		}
		if !ok || !isHeaderName(name) || !isHeaderValue(value) {
			return connect.Invalid(nameIn(c, setting), "header %d is not NAME:VALUE on one line", i+1)
		}
		to.Add(name, value)
		if !strings.EqualFold(name, "Content-Type") && !strings.EqualFold(name, "Accept") {
			e.credentials = append(e.credentials, value[strings.LastIndexByte(value, ' ')+1:])
		}
	}
	return nil
}

func (e *endpoint) readHeaders(c connect.Config) error {
	for _, setting := range [...]string{"headers", "sensitive.headers"} {
		if err := e.addHeaders(e.header, c, setting, c.Text("header.separator")); err != nil {
			return err
		}
	}
	if behaviorOf(c).readsHeaderSettings {
		return e.readAivenHeaders(c)
	}
	if e.header.Get("Content-Type") == "" {
		types := map[string]string{"json": "application/json", "string": "text/plain; charset=utf-8"}
		e.header.Set("Content-Type", types[c.Text("request.body.format")])
	}
	return nil
}

func (e *endpoint) readLogin(c connect.Config) error {
	kind, user, token := c.Text("auth.type"), c.Text("connection.user"), strings.TrimSpace(c.Text("bearer.token"))
	if behaviorOf(c).ignoresUnusedLogin && kind != "BASIC" {
		user = ""
	}
	switch {
	case (kind == "BASIC") != (user != ""):
		return connect.Invalid("connection.user", "it and auth.type=BASIC are set together")
	case (kind == "BEARER") != (token != "") || !isHeaderValue(token):
		return connect.Invalid("bearer.token", "it and auth.type=BEARER are set together, and it has one line")
	case kind == "OAUTH2":
		return e.readOAuth(c)
	case c.Text("oauth2.token.url") != "" && !behaviorOf(c).ignoresUnusedLogin:
		return connect.Invalid("oauth2.token.url", "it needs auth.type=OAUTH2")
	case kind == "BASIC":
		token = basicLogin(user, c.Text("connection.password"))
		e.header.Set("Authorization", "Basic "+token)
	case kind == "BEARER":
		e.header.Set("Authorization", "Bearer "+token)
	}
	e.credentials = append(e.credentials, token, c.Text("connection.password"))
	return nil
}

func (e *endpoint) readProxy(c connect.Config) error {
	host := strings.TrimPrefix(strings.TrimSpace(c.Text("http.proxy.host")), "http://")
	switch {
	case host == "":
		return nil
	case strings.ContainsAny(host, "/@ "):
		return connect.Invalid("http.proxy.host", "write only the name or the address of the host")
	case c.Int("http.proxy.port") <= 0:
		return connect.Invalid("http.proxy.port", "it is required with http.proxy.host")
	}
	e.proxy = &url.URL{Scheme: "http", Host: net.JoinHostPort(host, c.Text("http.proxy.port"))}
	if user, password := c.Text("http.proxy.user"), c.Text("http.proxy.password"); user != "" {
		e.proxy.User = url.UserPassword(user, password)
		e.credentials = append(e.credentials, basicLogin(user, password), password)
	}
	return nil
}

func basicLogin(user, password string) string {
	return base64.StdEncoding.EncodeToString([]byte(user + ":" + password))
}

// readTLS adds one setting after the other, so that an error names its cause.
func (e *endpoint) readTLS(t *connect.Task) (err error) {
	properties := map[string]string{}
	for _, name := range [...]string{"truststore.password", "keystore.password", "key.password", "protocol", "endpoint.identification.algorithm"} {
		properties["ssl."+name] = t.Config.Text("https.ssl." + name)
	}
	for _, step := range [...]struct{ property, file, companion string }{{property: "enabled.protocols"},
		{"truststore.certificates", "truststore.location", ""}, {"keystore.key", "keystore.location", "keystore.certificate.chain"}} {
		setting := "https.ssl." + step.property
		content := []byte(t.Config.Text(setting))
		if file := t.Config.Text("https.ssl." + step.file); file != "" {
			if len(content) > 0 {
				return connect.Invalid(setting, "set either it or https.ssl.%s", step.file)
			}
			setting = "https.ssl." + step.file
			content, err = t.Directories.ReadFile(file)
		}
		if err == nil {
			properties["ssl."+step.property] = string(content)
			properties["ssl."+step.companion] = t.Config.Text("https.ssl." + step.companion)
			e.tls, err = ssl.Client(properties)
		}
		if err != nil {
			return connect.Invalid(nameIn(t.Config, setting), "%v", err)
		}
	}
	return nil
}

// checkSink connects, but sends no request, since any could have an effect.
func checkSink(ctx context.Context, t *connect.Task) error {
	s, err := newSink(&connect.SinkTask{Task: *t})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, min(t.Config.Duration("http.connect.timeout.ms"), 10*time.Second))
	defer cancel()
	setting, first := nameIn(t.Config, "http.api.url"), s.base
	if s.proxy != nil {
		setting = "http.proxy.host"
		first = s.proxy
	}
	open := new(net.Dialer).DialContext
	if first.Scheme == "https" {
		open = (&tls.Dialer{Config: s.tls}).DialContext
	}
	conn, err := open(ctx, "tcp", net.JoinHostPort(first.Hostname(), cmp.Or(first.Port(), first.Scheme)))
	if err != nil {
		invalid := connect.Invalid(setting, "%s cannot be reached: %v", first.Host, err)
		if dial.Failed(err) {
			return connect.Unavailable(invalid)
		}
		return invalid
	}
	conn.Close()
	return nil
}
