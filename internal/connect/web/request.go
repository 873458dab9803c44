package web

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
)

const (
	backoffMax    = 30 * time.Second
	retryAfterMax = 5 * time.Minute
	// responseBytesMax is how much of a response is read.
	responseBytesMax = 64 << 10
)

type request struct {
	target
	body []byte
	key  string
}

// responseError is a response other than 2xx.
type responseError struct {
	status     int
	retryAfter time.Duration
	message    string
}

func (e *responseError) Error() string { return e.message }

func (e *responseError) isBadContent() bool {
	return e.status == http.StatusBadRequest || e.status == http.StatusRequestEntityTooLarge ||
		e.status == http.StatusRequestURITooLong || e.status == http.StatusUnprocessableEntity
}

// isTransient includes 409, with which a server answers while it works on the same Idempotency-Key.
func (e *responseError) isTransient() bool {
	return e.status >= 500 || e.status == http.StatusRequestTimeout || e.status == http.StatusConflict ||
		e.status == http.StatusTooEarly || e.status == http.StatusTooManyRequests || e.retryAfter > 0 && !e.isBadContent()
}

// send repeats a request while its failure can pass. It obeys a Retry-After also before it gives
// up, since the task then restarts.
func (s *sink) send(ctx context.Context, r request) error {
	backoff := delay.Backoff{Min: s.Config.Duration("retry.backoff.ms"), Max: backoffMax}
	for retries := int64(0); ; retries++ {
		err := s.try(ctx, r)
		response, isResponse := errors.AsType[*responseError](err)
		if err == nil || isResponse && !response.isTransient() || ctx.Err() != nil {
			if retries > 0 {
				s.Report("retrying", "")
			}
			return err
		}
		s.Report("retrying", err.Error())
		if retries == 0 {
			s.Log.Warn("a request has failed, and is repeated", "err", err)
		}
		if err := s.commitProgress(ctx); err != nil {
			return err
		}
		pause := backoff.After(int(retries) + 1)
		pause -= rand.N(pause/4 + 1)
		if isResponse {
			pause = max(pause, response.retryAfter)
		}
		if !delay.For(ctx, pause) {
			return ctx.Err()
		}
		if retries >= s.Config.Int("max.retries") {
			return err
		}
	}
}

// try sends a request once. It uses the transport without a client, so it follows no redirect.
func (s *sink) try(ctx context.Context, r request) error {
	ctx, cancel := context.WithTimeoutCause(ctx, s.Config.Duration("http.request.timeout.ms"), errNoResponse)
	defer cancel()
	out, err := http.NewRequestWithContext(ctx, r.method, r.url, bytes.NewReader(r.body))
	if err != nil {
		return errors.New("http.api.url gives no valid URL")
	}
	out.Header = s.header.Clone()
	out.Header.Set("Idempotency-Key", r.key)
	out.Host = cmp.Or(s.header.Get("Host"), out.Host)
	in, err := s.transport.RoundTrip(out)
	if err != nil && strings.Contains(err.Error(), `"`) { // it quotes a malformed response
		err = errors.New(s.hide(err.Error()))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", s.base.Host, err)
	}
	defer in.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(in.Body, responseBytesMax)) // the status alone decides
	isAbsent := r.method == http.MethodDelete && (in.StatusCode == http.StatusNotFound || in.StatusCode == http.StatusGone)
	if in.StatusCode/100 == 2 || isAbsent && s.Config.Text("delete.missing") == "ignore" {
		return nil
	}
	message := fmt.Sprintf("%s answers %s with %d %s%s", s.base.Host, r.method, in.StatusCode, http.StatusText(in.StatusCode),
		s.excerpt(body))
	switch {
	case isAbsent:
		message += ": check http.api.url, or set delete.missing=ignore"
	case in.StatusCode == http.StatusUnauthorized || in.StatusCode == http.StatusForbidden:
		message += ": check auth.type and the credentials"
	case in.StatusCode/100 == 3:
		message += ": redirects are not followed, so set http.api.url to their target"
	case in.StatusCode == http.StatusNotFound || in.StatusCode == http.StatusMethodNotAllowed:
		message += ": check http.api.url and request.method"
	}
	return &responseError{in.StatusCode, retryAfter(in.Header, time.Now()), message}
}

var errNoResponse = errors.New("there is no response within http.request.timeout.ms")

// excerpt returns the start of a response for a message.
func (s *sink) excerpt(body []byte) string {
	shown := s.hide(strings.TrimSpace(string(body)))
	if shown == "" {
		return ""
	}
	return fmt.Sprintf(" (%q)", text.Clip(shown, 200))
}

// retryAfter reads seconds or a date. A date counts from the server's own, whose clock may differ.
func retryAfter(h http.Header, now time.Time) time.Duration {
	value := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(value, 10, 64); err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(min(seconds, uint64(retryAfterMax/time.Second))) * time.Second
	}
	date, err := http.ParseTime(value)
	if err != nil {
		return 0
	}
	if theirs, err := http.ParseTime(h.Get("Date")); err == nil {
		now = theirs
	}
	return min(max(date.Sub(now), 0), retryAfterMax)
}
