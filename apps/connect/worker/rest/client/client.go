// Package client calls the REST API of Kafka Connect, at Troupe's workers or at Java's, and has the
// types of its messages. It has no stable API.
package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/shared/dial"
	"github.com/troupe-broker/troupe/internal/format/ssl"
	"github.com/troupe-broker/troupe/internal/format/text"
)

const (
	// DefaultPort is that of an address that has neither a port nor a scheme.
	DefaultPort = "8083"

	defaultTimeout   = 100 * time.Second
	dialTimeout      = 5 * time.Second
	responseBytesMax = 32 << 20
)

// Options are those of a Client.
type Options struct {
	// URLs are workers of one group: http://HOST:PORT/PATH, HOST:PORT or HOST. Each can be a list
	// with commas, and can have USER:PASSWORD@ before its host.
	URLs []string
	// TLS may be nil. If it is set, an address without a scheme gets https. A result of ssl.Client
	// follows its files.
	TLS *tls.Config
	// User and Password are sent by HTTP Basic, also without TLS. They replace those of a URL.
	User, Password string
	// Timeout bounds a call. The default is 100 seconds, since a worker works on one for up to 90.
	Timeout time.Duration
}

// Client calls one worker, and the next one if that cannot be reached. Any goroutine can use it. A
// refusal is an *[Error], whose message is the worker's: escape it for a terminal.
type Client struct {
	urls    []*url.URL
	login   *url.Userinfo
	timeout time.Duration
	http    *http.Client
	// current is the index of the URL that is tried first.
	current *atomic.Int64
}

// New returns a client. It makes no connection.
func New(o Options) (*Client, error) {
	transport := &http.Transport{TLSClientConfig: o.TLS.Clone(), Proxy: http.ProxyFromEnvironment, IdleConnTimeout: 20 * time.Second,
		DialContext: (&net.Dialer{Timeout: dialTimeout}).DialContext, TLSHandshakeTimeout: 2 * dialTimeout}
	c := &Client{timeout: cmp.Or(o.Timeout, defaultTimeout), current: &atomic.Int64{}, http: &http.Client{
		Transport:     ssl.Renewing(transport),
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}
	for address := range strings.SplitSeq(strings.Join(o.URLs, ","), ",") {
		if strings.TrimSpace(address) == "" {
			continue
		}
		u, err := parseURL(strings.TrimSpace(address), o.TLS != nil)
		if err != nil {
			return nil, err
		}
		c.urls = append(c.urls, u)
	}
	if len(c.urls) == 0 {
		return nil, errors.New("the URL of a worker is missing: write http://HOST:8083")
	}
	return c.As(o.User, o.Password), nil
}

func parseURL(address string, hasTLS bool) (*url.URL, error) {
	hasScheme := strings.Contains(address, "://")
	switch {
	case !hasScheme && hasTLS:
		address = "https://" + address
	case !hasScheme:
		address = "http://" + address
	}
	u, err := url.Parse(address)
	// The text can have a password, which the parser's error would repeat.
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || u.RawQuery != "" || u.Fragment != "" {
		return nil, errors.New("the address of a worker is no URL: write http://HOST:PORT or https://HOST:PORT")
	}
	if !hasScheme && u.Port() == "" || u.Hostname() == "" {
		u.Host = net.JoinHostPort(cmp.Or(u.Hostname(), "localhost"), cmp.Or(u.Port(), DefaultPort))
	}
	u.Path = strings.TrimSuffix(strings.TrimRight(u.Path, "/"), "/connectors")
	u.RawPath = ""
	return u, nil
}

// As returns a client with another login, or with that of the URLs if user is empty. Both clients
// share their connections.
func (c *Client) As(user, password string) *Client {
	other := *c
	other.login = nil
	if user != "" {
		other.login = url.UserPassword(user, password)
	}
	return &other
}

// URLs returns those of the workers, without logins.
func (c *Client) URLs() (all []string) {
	for _, u := range c.urls {
		all = append(all, withoutLogin(u))
	}
	return all
}

func withoutLogin(u *url.URL) string { return u.Scheme + "://" + u.Host + u.EscapedPath() }

// Close closes the idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// HasStatus reports whether err is a response with a status code, such as 404.
func HasStatus(err error, code int) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Code == code
}

// call sends a request. A change goes to another worker only if it has not reached the first.
func call[T any](ctx context.Context, c *Client, method, path string, request any) (result T, err error) {
	var body []byte
	if request != nil {
		body, err = json.Marshal(request)
		if err != nil {
			return result, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	first := int(c.current.Load())
	var errs []error
	for i := range c.urls {
		index := (first + i) % len(c.urls)
		status, content, err := c.send(ctx, c.urls[index], method, path, body, c.patience(ctx, method, len(c.urls)-i))
		if err == nil {
			c.current.Store(int64(index))
			return decode[T](status, content)
		}
		c.current.Store(int64((index + 1) % len(c.urls)))
		errs = append(errs, fmt.Errorf("the worker at %s does not answer: %w", withoutLogin(c.urls[index]), err))
		if ctx.Err() != nil || method != http.MethodGet && !dial.Failed(err) {
			break
		}
	}
	return result, errors.Join(errs...)
}

// patience shares the time of a reading among the workers that are left, so that a frozen one does
// not use it up.
func (c *Client) patience(ctx context.Context, method string, workers int) time.Duration {
	if deadline, _ := ctx.Deadline(); method == http.MethodGet && workers > 1 {
		return min(time.Until(deadline)/time.Duration(workers), 2*dialTimeout)
	}
	return c.timeout
}

func (c *Client) send(ctx context.Context, to *url.URL, method, path string, body []byte, patience time.Duration) (int, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, withoutLogin(to)+path, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	request.Header.Set("Accept", "application/json")
	request.Header.Set("Content-Type", "application/json")
	if login := cmp.Or(c.login, to.User); login != nil {
		password, _ := login.Password()
		request.SetBasicAuth(login.Username(), password)
	}
	response, err := c.http.Do(request)
	if err != nil {
		return 0, nil, cmp.Or(errors.Unwrap(err), err)
	}
	defer response.Body.Close()
	content, err := io.ReadAll(io.LimitReader(response.Body, responseBytesMax+1))
	if len(content) > responseBytesMax {
		err = fmt.Errorf("its response is larger than %s", text.Bytes(responseBytesMax))
	}
	return response.StatusCode, content, err
}

// none is the result of a call whose response is not read.
type none struct{}

func decode[T any](status int, content []byte) (result T, err error) {
	if status >= http.StatusMultipleChoices {
		e := &Error{}
		if json.Unmarshal(content, e) != nil || e.Message == "" {
			e.Message = strings.TrimSpace(fmt.Sprintf("HTTP %d %s %s", status, http.StatusText(status), excerpt(content)))
		}
		e.Code = status
		return result, e
	}
	if _, isNone := any(result).(none); isNone && (len(content) == 0 || json.Valid(content)) {
		return result, nil
	}
	decoder := json.NewDecoder(bytes.NewReader(content))
	decoder.UseNumber()
	if decoder.Decode(&result) != nil {
		return result, fmt.Errorf("the response is not one of Kafka Connect, so check the URL: %s", excerpt(content))
	}
	return result, nil
}

func excerpt(content []byte) string {
	return text.Escape(strings.Join(strings.Fields(text.Clip(string(content), 200)), " "))
}
