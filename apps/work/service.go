package work

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk"
)

const (
	// idleTimeout is below that of common servers, so none closes a connection under a new request.
	idleTimeout = time.Second
	// gatewayPause is how long a slot rests after a gateway has got no response from the service.
	gatewayPause = time.Second
	// headerBytesMax limits the head of a response.
	headerBytesMax = 1 << 20
	// headerLineBytes is the lowest limit that common servers have for a header.
	headerLineBytes = 8 << 10
)

// Service posts each job to a URL. It uses no proxy and follows no redirect.
type Service struct {
	url *url.URL
	// health is nil if a connection is proof enough that the service is available.
	health    *url.URL
	header    http.Header
	transport *http.Transport
}

// NewService checks its arguments. health is empty, or relative to address. Each header is
// "Name: value". No error has a secret from them.
func NewService(address, health string, headers []string, parallel int) (s *Service, err error) {
	s = &Service{header: http.Header{}, transport: &http.Transport{MaxIdleConnsPerHost: parallel,
		IdleConnTimeout: idleTimeout, TLSHandshakeTimeout: checkTimeout, MaxResponseHeaderBytes: headerBytesMax,
		DialContext: (&net.Dialer{Timeout: checkTimeout}).DialContext}}
	s.url, err = url.Parse(address)
	if err != nil || !isHTTP(s.url) {
		return nil, errors.New("--url: write an address such as http://localhost:3000/jobs")
	}
	if health != "" {
		s.health, err = s.url.Parse(health)
		if err != nil || !isHTTP(s.health) {
			return nil, errors.New("--health: write a path such as /health, or a whole URL")
		}
	}
	for i, line := range headers {
		name, value, found := strings.Cut(strings.TrimSpace(line), ":")
		if !found || !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			return nil, fmt.Errorf("--header: header %d is not of the form 'Name: value'", i+1)
		}
		s.header.Add(name, strings.TrimSpace(value))
	}
	return s, nil
}

func isHTTP(u *url.URL) bool { return (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" }

// CanEndJobs implements Runner. A service may go on with a job whose connection has closed.
func (*Service) CanEndJobs() bool { return false }

// Check implements Runner.
func (s *Service) Check(ctx context.Context) error {
	dial, port := s.transport.DialContext, "80"
	if s.url.Scheme == "https" {
		dial, port = new(tls.Dialer).DialContext, "443"
	}
	conn, err := dial(ctx, "tcp", net.JoinHostPort(s.url.Hostname(), cmp.Or(s.url.Port(), port)))
	if err != nil {
		return err
	}
	conn.Close()
	if s.health == nil {
		return nil
	}
	response, _, err := s.exchange(ctx, &http.Request{Method: http.MethodGet, URL: s.health, Header: http.Header{}})
	if err == nil && response.StatusCode/100 != 2 {
		return fmt.Errorf("%s answers with %s", s.health.Path, response.Status)
	}
	return err
}

// Run implements Runner. The request has no GetBody, so the transport does not repeat it.
func (s *Service) Run(ctx context.Context, job Job) error {
	var isConnected, isSent atomic.Bool
	trace := &httptrace.ClientTrace{
		GotConn:      func(httptrace.GotConnInfo) { isConnected.Store(true) },
		WroteRequest: func(sent httptrace.WroteRequestInfo) { isSent.Store(sent.Err == nil) },
	}
	request := &http.Request{Method: http.MethodPost, URL: s.url, Header: headerOf(job)}
	if len(job.Value) > 0 {
		request.Body = io.NopCloser(bytes.NewReader(job.Value))
		request.ContentLength = int64(len(job.Value))
	}
	response, detail, err := s.exchange(httptrace.WithClientTrace(ctx, trace), request)
	switch {
	case err != nil && !isConnected.Load():
		return fmt.Errorf("%w: %v", errNotStarted, err)
	case err != nil && response == nil && ctx.Err() == nil && (!isSent.Load() || isReset(err)):
		return busyError{error: fmt.Errorf("%w: %v", errUnread, err), mayBeFailure: true}
	case err != nil:
		return cmp.Or(context.Cause(ctx), fmt.Errorf("%w: %v", errBroken, err))
	case response.StatusCode/100 == 2:
		return nil
	}
	err = errorOf(request, response, detail, time.Now())
	isOfGateway := response.StatusCode == http.StatusBadGateway || response.StatusCode == http.StatusGatewayTimeout
	if _, isBusy := errors.AsType[busyError](err); isOfGateway && !isBusy {
		delay.For(ctx, gatewayPause)
	}
	return err
}

// isReset reports whether the service has closed a connection on which it had not read everything.
func isReset(err error) bool {
	return errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// errorOf returns the meaning of a response that is no success.
func errorOf(request *http.Request, response *http.Response, detail []byte, now time.Time) error {
	code, status := response.StatusCode, "HTTP "+response.Status
	if to, err := url.Parse(response.Header.Get("Location")); err == nil && code/100 == 3 && to.String() != "" {
		// Its user and query can be secrets, which do not belong in a dead letter.
		status += fmt.Sprintf(" to %.200s", &url.URL{Scheme: to.Scheme, Host: to.Host, Path: to.Path})
	}
	if code == http.StatusRequestHeaderFieldsTooLarge {
		status += fmt.Sprintf(" (Job-Headers has %s: raise the service's limit for headers)",
			text.Bytes(len(request.Header.Get("Job-Headers"))))
	}
	err, retryAfter := failure(status, detail), delay.RetryAfter(response.Header, now)
	switch {
	case code == http.StatusBadRequest, code == http.StatusUnprocessableEntity:
		return sdk.Final(err)
	case code/100 == 3, code == http.StatusInternalServerError:
	case code == http.StatusTooManyRequests, code == http.StatusServiceUnavailable, retryAfter > 0:
		return busyError{err, retryAfter, code == http.StatusServiceUnavailable && retryAfter == 0}
	case code == http.StatusBadGateway:
		return fmt.Errorf("%w (%w)", err, errBroken)
	}
	return err
}

// exchange returns a complete response of success, or another with the beginning of its body.
func (s *Service) exchange(ctx context.Context, request *http.Request) (*http.Response, []byte, error) {
	if user := request.URL.User; user != nil {
		password, _ := user.Password()
		request.SetBasicAuth(user.Username(), password)
	}
	if request.URL.Host == s.url.Host && request.URL.Scheme == s.url.Scheme {
		maps.Copy(request.Header, s.header)
		request.Host = s.header.Get("Host")
	}
	response, err := s.transport.RoundTrip(request.WithContext(ctx))
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	detail, err := io.ReadAll(io.LimitReader(response.Body, detailBytesMax))
	if response.StatusCode/100 == 2 { // a service may send its status first, and then fail
		_, restErr := io.Copy(io.Discard, response.Body)
		return response, nil, cmp.Or(err, restErr)
	}
	return response, detail, nil
}

func headerOf(job Job) http.Header {
	h := http.Header{"User-Agent": {"troupe"}, "Content-Type": {"application/octet-stream"}}
	for name, value := range job.fields() {
		h["Job-"+name] = []string{value}
	}
	if len(h.Get("Job-Headers")) > headerLineBytes {
		h.Set("Job-Headers", job.headerQuery(escapeSparingly))
	}
	h["Idempotency-Key"] = h["Job-Id"]
	// Frameworks parse a body only with this type, and some refuse it for a bare number or string.
	if value := bytes.TrimSpace(job.Value); json.Valid(job.Value) && (value[0] == '{' || value[0] == '[') {
		h.Set("Content-Type", "application/json")
	}
	for _, name := range []string{"Content-Type", "Traceparent", "Tracestate"} {
		if value := job.header(name); value != "" && httpguts.ValidHeaderFieldValue(value) {
			h.Set(name, value)
		}
	}
	return h
}
