package web

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// answer is the response to a request.
type answer struct {
	status int
	text   string
}

func unavailable(cause string) answer {
	return answer{http.StatusServiceUnavailable, cause + ": send it again"}
}

// delivery is a request on its way to the topic.
type delivery struct {
	record connect.Record
	body   []byte
	receipt
	// answer is set when done is closed.
	answer answer
	done   chan struct{}
}

func (w *webhook) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	a := w.handle(out, r)
	switch a.status {
	case http.StatusOK:
		return
	case http.StatusServiceUnavailable, http.StatusRequestTimeout:
		out.Header().Set("Retry-After", "1")
	case http.StatusMethodNotAllowed:
		out.Header().Set("Allow", "POST, PUT")
	case http.StatusUnauthorized:
		out.Header().Set("WWW-Authenticate", w.guard.challenge())
	}
	http.Error(out, a.text, a.status)
}

func (w *webhook) handle(out http.ResponseWriter, r *http.Request) answer {
	if a := w.admit(r); a.status != 0 {
		return a
	}
	select {
	case w.slots <- struct{}{}:
		defer func() { <-w.slots }()
	default:
		return unavailable("too many requests are waiting")
	}
	body, err := io.ReadAll(http.MaxBytesReader(out, r.Body, w.Config.Int("request.max.bytes")))
	if _, isLarge := errors.AsType[*http.MaxBytesError](err); isLarge {
		return w.tooLarge()
	}
	if err != nil {
		return answer{http.StatusRequestTimeout, "the body has not arrived whole and in time"}
	}
	if !w.guard.isSigned(r, body) {
		return answer{http.StatusUnauthorized, "the signature in " + w.guard.signatureHeader + " is missing or wrong"}
	}
	http.NewResponseController(out).SetReadDeadline(time.Time{})
	return w.deliver(w.newDelivery(r, body))
}

// admit checks all that needs no body. It returns a status of 0 for a request that can go on.
func (w *webhook) admit(r *http.Request) answer {
	encoding, keyHeader := r.Header.Get("Content-Encoding"), w.Config.Text("key.header")
	switch {
	case strings.TrimSuffix(r.URL.Path, "/") != strings.TrimSuffix(w.Config.Text("path"), "/"):
		return answer{http.StatusNotFound, "there is no webhook at this path"}
	case r.Method != http.MethodPost && r.Method != http.MethodPut:
		return answer{http.StatusMethodNotAllowed, "send POST or PUT"}
	case !w.guard.isLoggedIn(r):
		return answer{http.StatusUnauthorized, "the login is missing or wrong"}
	case w.guard.isOpen() && r.Header.Get("Origin") != "":
		return answer{http.StatusForbidden, "web pages cannot send to a webhook without a login"}
	case encoding != "" && encoding != "identity":
		return answer{http.StatusUnsupportedMediaType, "send the body without a Content-Encoding"}
	case r.ContentLength > w.Config.Int("request.max.bytes"):
		return w.tooLarge()
	case keyHeader != "" && r.Header.Get(keyHeader) == "":
		return answer{http.StatusBadRequest, "the header " + keyHeader + " is required for the key"}
	}
	return answer{}
}

func (w *webhook) tooLarge() answer {
	return answer{http.StatusRequestEntityTooLarge, fmt.Sprintf("the body is above request.max.bytes, %d", w.Config.Int("request.max.bytes"))}
}

func (w *webhook) newDelivery(r *http.Request, body []byte) *delivery {
	d := &delivery{record: connect.Record{Topic: w.Config.Text("topic")}, body: body, done: make(chan struct{})}
	if name := w.Config.Text("key.header"); name != "" {
		d.record.Key = connect.String(r.Header.Get(name))
	}
	for _, name := range w.Config.List("headers") {
		for _, value := range r.Header.Values(name) {
			d.record.Headers = append(d.record.Headers, connect.Header{Key: name, Value: []byte(value)})
		}
	}
	for _, name := range w.Config.List("idempotency.headers") {
		if id := r.Header.Get(name); id != "" && w.window.size > 0 {
			d.receipt = receipt{id: digest([]byte(id)), content: digest(body)}
			break
		}
	}
	return d
}

// deliver waits until a record is durable. A repeated request shares the answer of the first.
func (w *webhook) deliver(d *delivery) answer {
	timeout := time.NewTimer(w.Config.Duration("request.timeout.ms"))
	defer timeout.Stop()
	first := w.window.begin(d)
	if first.content != d.content {
		return answer{http.StatusUnprocessableEntity, "this delivery ID was used with another body"}
	}
	if first == d {
		select {
		case w.requests <- d:
		case <-timeout.C:
			w.window.finish(d, unavailable("the brokers are not answering"))
		case <-w.closed:
			w.window.finish(d, unavailable("the connector is stopping"))
		}
	}
	select {
	case <-first.done:
		return first.answer
	case <-timeout.C:
		return unavailable("the record is not durable yet")
	}
}
