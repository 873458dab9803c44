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
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	backoffMax = 30 * time.Second
	// responseBytesMax is how much of a response is read.
	responseBytesMax = 64 << 10
)

type request struct {
	target
	body []byte
	key  string
}

// response has the status 0 if there was none.
type response struct {
	status int
	header http.Header
	body   []byte
	// isCut is set if body is only the start.
	isCut bool
}

// requestError is a request that has got no response, or one other than 2xx.
type requestError struct {
	response
	retryAfter time.Duration
	message    string
}

func (e *requestError) Error() string { return e.message }

func (e *requestError) isBadContent() bool {
	return e.status == http.StatusBadRequest || e.status == http.StatusRequestEntityTooLarge ||
		e.status == http.StatusRequestURITooLong || e.status == http.StatusUnprocessableEntity
}

// isTransient includes 409, with which a server answers while it works on the same Idempotency-Key.
func (e *requestError) isTransient() bool {
	return e.status >= 500 || e.status == http.StatusRequestTimeout || e.status == http.StatusConflict ||
		e.status == http.StatusTooEarly || e.status == http.StatusTooManyRequests || e.retryAfter > 0 && !e.isBadContent()
}

// statusRanges has the first and the last status of each.
type statusRanges [][2]int

func parseStatusRanges(items []string) (all statusRanges, err error) {
	for _, item := range items {
		from, to, isRange := strings.Cut(strings.ReplaceAll(item, " ", ""), "-")
		if !isRange {
			to = from
		}
		first, firstErr := strconv.Atoi(from)
		last, lastErr := strconv.Atoi(cmp.Or(to, "999"))
		if firstErr != nil || lastErr != nil || first > last {
			return nil, connect.Invalid("retry.on.status.codes", "%.40q is no status or range: write them as in 408,429,500-", item)
		}
		all = append(all, [2]int{first, last})
	}
	return all, nil
}

// retries reports whether a request is repeated after an error.
func (all statusRanges) retries(err error) bool {
	e, isRequest := errors.AsType[*requestError](err)
	switch {
	case !isRequest || e.status == 0:
		return err != nil
	case all == nil:
		return e.isTransient()
	}
	return slices.ContainsFunc(all, func(r [2]int) bool { return r[0] <= e.status && e.status <= r[1] })
}

// send repeats a request while its failure can pass. It obeys a Retry-After also before it gives
// up, since the task then restarts or sends the next request.
func (s *sink) send(ctx context.Context, r request) (response, error) {
	backoff := delay.Backoff{Min: max(s.Config.Duration("retry.backoff.ms"), time.Millisecond), Max: backoffMax}
	for retries := int64(0); ; retries++ {
		answer, err := s.try(ctx, r)
		if answer.status == http.StatusUnauthorized && s.oauth != nil { // the token can be revoked
			s.oauth.token = ""
			answer, err = s.try(ctx, r)
		}
		if !s.retried.retries(err) || ctx.Err() != nil {
			return answer, err
		}
		s.Report("retrying", err.Error())
		if retries == 0 {
			defer s.Report("retrying", "")
			s.Log.Warn("a request has failed, and is repeated", "err", err)
		}
		if err := s.commitProgress(ctx); err != nil {
			return answer, err
		}
		pause := backoff.After(int(retries) + 1)
		pause -= rand.N(pause/4 + 1)
		isLast := retries >= s.Config.Int("max.retries")
		if isLast {
			pause = 0
		}
		if !delay.For(ctx, max(pause, delay.RetryAfter(answer.header, time.Now()))) {
			return answer, ctx.Err()
		}
		if isLast {
			return answer, err
		}
	}
}

// exchange uses the transport without a client, so it follows no redirect.
func (s *sink) exchange(ctx context.Context, to target, header http.Header, body []byte) (response, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, s.timeout, errNoResponse)
	defer cancel()
	out, err := http.NewRequestWithContext(ctx, to.method, to.url, bytes.NewReader(body))
	if err != nil {
		return response{}, errors.New("http.api.url gives no valid URL")
	}
	out.Header = header
	out.Host = cmp.Or(header.Get("Host"), out.Host)
	in, err := s.transport.RoundTrip(out)
	if err != nil && strings.Contains(err.Error(), `"`) { // it quotes a malformed response
		err = errors.New(s.hide(err.Error()))
	}
	if err != nil {
		return response{}, fmt.Errorf("%s: %w", out.URL.Host, err)
	}
	defer in.Body.Close()
	body, err = io.ReadAll(http.MaxBytesReader(nil, in.Body, responseBytesMax)) // the status decides
	return response{in.StatusCode, in.Header, body, err != nil}, nil
}

// try sends a request once. A failure to get a token is no *requestError, so it skips no record.
func (s *sink) try(ctx context.Context, r request) (response, error) {
	header := s.header.Clone()
	header.Set("Idempotency-Key", r.key)
	if s.oauth != nil {
		if err := s.refreshToken(ctx); err != nil {
			return response{}, fmt.Errorf("getting an OAuth token: %w", err)
		}
		header.Set("Authorization", "Bearer "+s.oauth.token)
	}
	in, err := s.exchange(ctx, r.target, header, r.body)
	if err != nil {
		return in, &requestError{message: err.Error()}
	}
	isAbsent := r.method == http.MethodDelete && (in.status == http.StatusNotFound || in.status == http.StatusGone)
	if in.status/100 == 2 || isAbsent && s.Config.Text("delete.missing") == "ignore" {
		return in, nil
	}
	message := fmt.Sprintf("%s answers %s with %d %s%s", s.base.Host, r.method, in.status, http.StatusText(in.status),
		s.excerpt(in.body))
	switch {
	case isAbsent:
		message += ": check http.api.url, or set delete.missing=ignore"
	case in.status == http.StatusUnauthorized || in.status == http.StatusForbidden:
		message += ": check auth.type and the credentials"
	case in.status/100 == 3:
		message += ": redirects are not followed, so set http.api.url to their target"
	case in.status == http.StatusNotFound || in.status == http.StatusMethodNotAllowed:
		message += ": check http.api.url and request.method"
	}
	return in, &requestError{in, delay.RetryAfter(in.header, time.Now()), message}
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
