package blob

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/objstore"
)

const (
	defaultTimeout = 30 * time.Second
	// attempts is how often a request is sent. Callers retry with longer pauses.
	attempts   = 3
	firstPause = 100 * time.Millisecond
	// bytesPerSecond is the slowest transfer that does not time out.
	bytesPerSecond = 128 << 10
	// idleConnections keeps one for each request that a node can have in flight.
	idleConnections = 520
	// refusalMax is how much of the body of a failed request is read.
	refusalMax = 16 << 10
)

// Conn sends the requests of one Client. It follows no redirects, so credentials reach only its
// endpoint.
type Conn struct {
	// Sign completes each attempt, unless it is nil.
	Sign func(*http.Request)
	// Explain returns the error of a response that is no success.
	Explain func(r *http.Response, body []byte) error

	// service is the name that errors use.
	service   string
	endpoint  *url.URL
	timeout   time.Duration
	transport *http.Transport
	// tokens is nil unless requests have a bearer token.
	tokens *tokens
	open   context.Context
	close  context.CancelFunc
}

// ParseEndpoint removes a final slash. Its error never repeats the text, which may have a key.
func ParseEndpoint(text string) (*url.URL, error) {
	if strings.ContainsAny(text, "@?;#=") {
		return nil, Errorf(BadEndpoint, "the endpoint must have no keys and no options").
			Advise("put credentials into environment variables")
	}
	u, err := url.Parse(strings.TrimRight(strings.TrimSpace(text), "/"))
	if err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") {
		return nil, Errorf(BadEndpoint, "the endpoint is not valid").Advise("write https://HOST[:PORT]")
	}
	return u, nil
}

// Escape encodes a text for any part of a URL. Servers differ in how they read a plus.
func Escape(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }

// NewConn makes no connection yet.
func NewConn(service string, endpoint *url.URL, o Options) *Conn {
	c := &Conn{service: service, endpoint: endpoint, timeout: cmp.Or(o.Timeout, defaultTimeout)}
	// A dialer turns HTTP/2 off, where all requests would wait on one dead connection.
	c.transport = &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: c.timeout / 3}).DialContext,
		TLSHandshakeTimeout: c.timeout / 3, IdleConnTimeout: time.Minute, MaxIdleConnsPerHost: idleConnections,
	}
	if o.Transport != nil {
		c.transport = o.Transport.Clone()
	}
	c.transport.DisableCompression = true
	c.open, c.close = context.WithCancel(context.Background())
	return c
}

// Endpoint implements Client.
func (c *Conn) Endpoint() string { return c.endpoint.String() }

// Close implements Client.
func (c *Conn) Close() error {
	c.close()
	c.transport.CloseIdleConnections()
	return nil
}

// Foreign returns the error for a response that is not the service's, such as a proxy's page.
func (c *Conn) Foreign(r *http.Response) error {
	return Errorf(Unavailable, "%s does not answer as %s (status %d)", c.endpoint, c.service, r.StatusCode).
		Advise("check the endpoint and any proxy")
}

// Request is one that may be repeated.
type Request struct {
	Method string
	// Path follows the endpoint. It is escaped, and includes the query.
	Path   string
	Header http.Header
	// Body is sent as the concatenation of its parts.
	Body [][]byte
	// Expected is the size of a large response.
	Expected int
}

// attempt is the result of sending a request once.
type attempt struct {
	err error
	// retryAfter is the pause that the server asks for.
	retryAfter     time.Duration
	isTokenRefused bool
}

// Do sends a request, and passes a successful response to accept. It tries again after an error
// that is Unavailable, including one of accept, and with a new token after status 401.
func (c *Conn) Do(caller context.Context, q Request, accept func(*http.Response) error) error {
	if c.open.Err() != nil {
		return objstore.ErrClosed
	}
	transfer := time.Duration((logview.PartsBytes(q.Body)+q.Expected)/bytesPerSecond) * time.Second
	ctx, cancel := context.WithTimeout(caller, c.timeout+transfer)
	defer cancel()
	defer context.AfterFunc(c.open, cancel)()
	refusesAllTokens := true
	for try := 1; ; try++ {
		a := c.send(ctx, q, accept)
		failed, isFailure := errors.AsType[*Error](a.err)
		if !isFailure {
			return a.err
		}
		refusesAllTokens = refusesAllTokens && a.isTokenRefused
		if a.isTokenRefused && (try < attempts || !refusesAllTokens) { // it may only have expired
			failed.Cause = Unavailable
		}
		isRepeated := failed.Cause == Unavailable && try < attempts
		if isRepeated {
			pause := firstPause << (try - 1)
			select {
			case <-time.After(max(pause+rand.N(pause), min(a.retryAfter, c.timeout/3))):
			case <-ctx.Done():
			}
		}
		switch {
		case c.open.Err() != nil:
			return objstore.ErrClosed
		case caller.Err() != nil:
			return caller.Err()
		case !isRepeated || ctx.Err() != nil:
			return failed
		}
	}
}

// send ends an attempt in which no bytes move, long before the deadline of a large transfer.
func (c *Conn) send(ctx context.Context, q Request, accept func(*http.Response) error) attempt {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, q.Method, c.Endpoint()+q.Path, nil)
	if err != nil {
		return attempt{err: Errorf(Refused, "the request has no valid URL")}
	}
	maps.Copy(request.Header, q.Header)
	request.Header.Set("User-Agent", "troupe")
	request.ContentLength = int64(logview.PartsBytes(q.Body))
	token, err := c.authorize(request)
	if err != nil {
		return attempt{err: err}
	}
	silence := time.AfterFunc(c.timeout, cancel)
	defer silence.Stop()
	if request.ContentLength > 0 {
		body := borrow(q.Body)
		defer body.Close()
		request.Body = watchedBody{body, silence, c.timeout}
	}
	r, err := c.transport.RoundTrip(request)
	switch {
	case err != nil && ctx.Err() != nil:
		return attempt{err: Errorf(Unavailable, "%s does not answer in time", c.endpoint)}
	case err != nil:
		return attempt{err: unreachable(c.Endpoint(), err)}
	}
	defer r.Body.Close()
	r.Body = watchedBody{r.Body, silence, c.timeout / 3}
	if r.StatusCode/100 == 2 {
		return attempt{err: accept(r)}
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, refusalMax))
	if err != nil {
		return attempt{err: c.brokenOff()}
	}
	seconds, _ := strconv.ParseUint(r.Header.Get("Retry-After"), 10, 16)
	a := attempt{err: c.Explain(r, body), retryAfter: time.Duration(seconds) * time.Second}
	if token != "" && r.StatusCode == http.StatusUnauthorized {
		a.isTokenRefused = true
		c.tokens.discard(token)
	}
	return a
}

// authorize returns the token that it has added, if any.
func (c *Conn) authorize(q *http.Request) (token string, err error) {
	if c.tokens != nil {
		token, err = c.tokens.get(q.Context())
		q.Header.Set("Authorization", "Bearer "+token)
	}
	if c.Sign != nil {
		c.Sign(q)
	}
	return token, err
}
