package rest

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
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/internal/format/ssl"
)

// responseBytesMax limits a response. The largest are lists of all schemas.
const responseBytesMax = 64 << 20

// transport sends a request to one address after the other, until one serves it. It begins with the
// one that has served last.
type transport struct {
	endpoints []endpoint
	timeout   time.Duration // for each address
	current   atomic.Int32
}

type endpoint struct {
	url        *url.URL
	login      login
	transports []http.RoundTripper
}

func (t *transport) addresses() (all []string) {
	for _, e := range t.endpoints {
		all = append(all, e.url.String())
	}
	return all
}

// RoundTrip implements http.RoundTripper. It fails with an *AccessError, or that of the context.
func (t *transport) RoundTrip(q *http.Request) (*http.Response, error) {
	if q.Body != nil {
		defer q.Body.Close()
	}
	failure := &AccessError{Refused: true}
	first := int(t.current.Load())
	for i := range t.endpoints {
		at := (first + i) % len(t.endpoints)
		e := t.endpoints[at]
		ctx, cancel := context.WithTimeout(q.Context(), t.timeout)
		response, err := e.exchange(q.WithContext(ctx))
		cancel()
		switch {
		case err == nil:
			t.current.Store(int32(at))
			return response, nil
		case q.Context().Err() != nil:
			// A caller with a short deadline must not meet the same silent address each time.
			t.current.CompareAndSwap(int32(at), int32((at+1)%len(t.endpoints)))
			return nil, q.Context().Err()
		case errors.Is(err, context.DeadlineExceeded):
			err = fmt.Errorf("no answer within %v", t.timeout)
		}
		if response != nil {
			// A date in the header counts as no pause.
			seconds, _ := strconv.ParseUint(response.Header.Get("Retry-After"), 10, 16)
			failure.Status = response.StatusCode
			failure.RetryAfter = time.Duration(seconds) * time.Second
		}
		cause, refused := errors.AsType[refusal](err)
		failure.Refused = failure.Refused && refused
		failure.NeedsLogin = failure.NeedsLogin || cause.ofLogin
		failure.NeedsCertificate = failure.NeedsCertificate || cause.ofCertificate
		failure.causes = append(failure.causes, fmt.Sprintf("%s: %v", e.url, err))
	}
	return nil, failure
}

// refusal is a failure that needs a change of settings.
type refusal struct {
	error
	ofLogin, ofCertificate bool
}

// exchange returns a response with its whole body in memory.
func (e endpoint) exchange(q *http.Request) (*http.Response, error) {
	q = q.Clone(q.Context())
	to, err := url.Parse(strings.TrimRight(e.url.String(), "/") + "/" + strings.TrimPrefix(q.URL.RequestURI(), "/"))
	if err != nil {
		return nil, err
	}
	q.URL = to
	q.Host = ""
	if err := e.login.addTo(q); err != nil {
		return nil, err
	}
	response, err := e.send(q)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, responseBytesMax+1))
	switch {
	case err != nil:
		return nil, err
	case len(body) > responseBytesMax:
		return nil, refusal{error: fmt.Errorf("the response has more than %d bytes", responseBytesMax)}
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, e.checkStatus(response.StatusCode, body)
}

func (e endpoint) send(q *http.Request) (*http.Response, error) {
	var distrust error
	for _, t := range e.transports {
		if q.GetBody != nil {
			q.Body, _ = q.GetBody() // it is in memory
		}
		response, err := t.RoundTrip(q)
		_, distrusted := errors.AsType[*tls.CertificateVerificationError](err)
		_, plain := errors.AsType[tls.RecordHeaderError](err)
		switch {
		case distrusted:
			distrust = cmp.Or(distrust, err)
		case plain:
			return nil, refusal{error: errors.New("the port does not speak TLS: write http://")}
		case ssl.IsAlert(err):
			return nil, refusal{ofCertificate: true, error: fmt.Errorf("%w: check the client's certificate in %sssl.keystore.location", err, prefix)}
		default:
			return response, err
		}
	}
	return nil, refusal{ofCertificate: true, error: fmt.Errorf("%w: name its authority in %sssl.truststore.location", distrust, prefix)}
}

// checkStatus returns an error unless the status is a registry's answer to the request itself.
func (e endpoint) checkStatus(status int, body []byte) error {
	if status < http.StatusMultipleChoices {
		return nil
	}
	var answer struct {
		Code    int `json:"error_code"`
		Message string
	}
	_ = json.Unmarshal(body, &answer) // a proxy answers with any text
	text := fmt.Sprintf("status %d, %.300q", status, cmp.Or(answer.Message, string(bytes.TrimSpace(body))))
	switch {
	case status == http.StatusUnauthorized && e.login.withheld:
		return refusal{ofLogin: true, error: fmt.Errorf("a login is needed (%s): set basic.auth.user.info, "+
			"or basic.auth.credentials.source=SASL_INHERIT to send the Kafka client's login to this address", text)}
	case status == http.StatusUnauthorized:
		return refusal{ofLogin: true, error: fmt.Errorf("the login fails (%s): check the user and the password, as in basic.auth.user.info, or the token", text)}
	case status >= http.StatusInternalServerError, status == http.StatusRequestTimeout, status == http.StatusTooManyRequests:
		return errors.New(text)
	case answer.Code == 0:
		return refusal{error: fmt.Errorf("the answer is not that of a schema registry (%s): check the URL and its scheme", text)}
	}
	return nil
}
