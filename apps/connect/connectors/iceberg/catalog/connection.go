package catalog

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/fileio"
	"github.com/troupe-broker/troupe/internal/format/ssl"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// smallBytesMax bounds the responses without metadata.
const smallBytesMax = 1 << 20

// connection sends single requests. Each has a new socket, since one that the server closes as idle
// would leave a commit's outcome unknown. No redirect is followed, so credentials stay with their
// server.
type connection struct {
	transport http.RoundTripper
	timeout   time.Duration
	// secrets are hidden in the texts of servers.
	secrets []string
}

type request struct {
	method, url string
	// property is the one that names the server.
	property string
	header   http.Header
	body     []byte
	bytesMax int64
	// sign can be nil.
	sign func(*http.Request, []byte) error
}

type response struct {
	status int
	body   []byte
	// reason is that of a failure. It is empty unless the body has one in JSON.
	reason string
}

// unanswered is the failure of a request that the server may have received.
type unanswered struct{ error }

func (u unanswered) Unwrap() error { return u.error }

func newConnection(t *connect.Task, p fileio.Properties) (*connection, error) {
	c := &connection{timeout: t.Config.Duration(prefix + "rest.client.socket-timeout-ms")}
	settings := Settings()
	for name, value := range p {
		if s := connect.FindSetting(settings, prefix+name); s != nil && s.Kind == connect.Password {
			c.secrets = append(c.secrets, value, value[strings.IndexAny(value, ": ")+1:])
		}
	}
	config, properties := &tls.Config{}, map[string]string{}
	for _, name := range [...]string{"ssl.truststore.password", "ssl.keystore.password", "ssl.key.password"} {
		properties[name] = t.Config.Text(prefix + name)
	}
	for _, store := range [...]struct{ file, content string }{
		{"ssl.truststore.location", "ssl.truststore.certificates"}, {"ssl.keystore.location", "ssl.keystore.key"}} {
		if p[store.file] == "" {
			continue
		}
		if !strings.HasPrefix(p["uri"], "https:") && !strings.HasPrefix(p["oauth2-server-uri"], "https:") {
			return nil, invalid(store.file, "it needs a uri that begins with https://")
		}
		content, err := t.Directories.ReadFile(p[store.file])
		if err == nil && len(content) == 0 {
			err = errors.New("the file is empty")
		}
		if err == nil {
			properties[store.content] = string(content)
			config, err = ssl.Client(properties)
		}
		if err != nil {
			return nil, invalid(store.file, "%v", err)
		}
	}
	c.transport = ssl.Transport(config)
	return c, nil
}

// parseURL never repeats the text, which may have a password.
func parseURL(property, text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" || u.User != nil {
		return nil, invalid(property, "write https://HOST:PORT/PATH or http://HOST:PORT/PATH, without a login")
	}
	return u, nil
}

func (c *connection) send(ctx context.Context, q request) (response, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	out, err := http.NewRequestWithContext(ctx, q.method, q.url, bytes.NewReader(q.body))
	if err != nil {
		return response{}, invalid(q.property, "it gives no valid URL with the catalog's prefix")
	}
	out.Header = q.header.Clone()
	if q.sign != nil {
		if err := q.sign(out, q.body); err != nil {
			return response{}, err
		}
	}
	var isConnected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { isConnected.Store(true) }}
	r, err := c.exchange(out.WithContext(httptrace.WithClientTrace(ctx, trace)), q.bytesMax)
	if err == nil {
		return r, nil
	}
	failed := invalid(q.property, "the request to %s fails: %s", out.URL.Host, c.quote(err.Error(), out.Header))
	_, isPlain := errors.AsType[tls.RecordHeaderError](err)
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, isLarge := errors.AsType[*http.MaxBytesError](err)
	switch {
	case isUntrusted:
		failed = invalid("ssl.truststore.location", "%s is not trusted: %s", out.URL.Host, c.quote(err.Error(), nil))
	case ssl.IsAlert(err) && strings.Contains(err.Error(), "certificate"):
		return r, invalid("ssl.keystore.location", "%s requires a certificate that it trusts: %v", out.URL.Host, err)
	case isPlain:
		failed = invalid(q.property, "%s has no TLS: begin the URL with http://", out.URL.Host)
	case isLarge:
		failed = invalid(q.property, "the response of %s exceeds %d MiB", out.URL.Host, q.bytesMax>>20)
	default:
		failed = connect.Unavailable(failed)
	}
	if isConnected.Load() {
		failed = unanswered{failed}
	}
	return r, failed
}

func (c *connection) exchange(q *http.Request, bytesMax int64) (response, error) {
	in, err := c.transport.RoundTrip(q)
	if err != nil {
		return response{}, err
	}
	defer in.Body.Close()
	r := response{status: in.StatusCode}
	if r.isSuccess() {
		r.body, err = io.ReadAll(http.MaxBytesReader(nil, in.Body, bytesMax))
		return r, err
	}
	body, err := io.ReadAll(io.LimitReader(in.Body, smallBytesMax))
	r.reason = c.quote(reasonIn(body), q.Header)
	return r, err
}

// reasonIn reads an error of Iceberg, OAuth2 or Amazon.
func reasonIn(body []byte) string {
	var flat struct {
		Error, Message string
		Description    string `json:"error_description"`
	}
	var nested struct {
		Error struct{ Message, Type string }
	}
	_ = json.Unmarshal(body, &flat) // only one of the forms fits
	_ = json.Unmarshal(body, &nested)
	return cmp.Or(nested.Error.Message, nested.Error.Type, flat.Message,
		strings.TrimSpace(flat.Error+" "+flat.Description))
}

// quote returns a server's text without the secrets of the settings and of a request.
func (c *connection) quote(message string, sent http.Header) string {
	var secrets []string
	for _, name := range [...]string{"Authorization", "Original-Authorization", "X-Amz-Security-Token"} {
		value := sent.Get(name)
		secrets = append(secrets, value[strings.LastIndex(value, " ")+1:])
	}
	for _, secret := range append(secrets, c.secrets...) {
		if secret != "" {
			message = strings.NewReplacer(secret, "*", url.QueryEscape(secret), "*").Replace(message)
		}
	}
	return text.Escape(text.Clip(message, 500))
}

func (r response) isSuccess() bool { return r.status/100 == 2 }

// isOutage reports whether the same request can succeed later.
func (r response) isOutage() bool {
	return (r.status >= 500 && r.status != http.StatusNotImplemented) || r.status == http.StatusRequestTimeout ||
		r.status == http.StatusTooManyRequests
}

func (r response) isUnauthorized() bool {
	const authenticationTimeout = 419
	return r.status == http.StatusUnauthorized || r.status == authenticationTimeout
}

func (r response) String() string {
	return fmt.Sprintf("status %d (%s)", r.status, cmp.Or(r.reason, http.StatusText(r.status)))
}
