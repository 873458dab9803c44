package registry

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"time"
)

const (
	// smallBytes is the size up to which bodies and responses are bounded by the number of requests.
	smallBytes = 16 << 10
	// bodyCopies is how often a body is in memory: as it was read, decoded, and encoded for the
	// leader.
	bodyCopies = 3
	// memoryBytesMin lets a client have the largest body.
	memoryBytesMin = 2 * bodyCopies * BodyBytesMax
)

// exchange is the response writer and the body of a request. It counts their bytes, and takes
// memory for large ones.
type exchange struct {
	http.ResponseWriter
	port    *Port
	request *http.Request
	// client is the name of the request's shares; empty before the login.
	client string

	body io.ReadCloser
	// bodyMemory is what the body holds of the port's memory. A response that repeats the body uses
	// it.
	bodyMemory int64
	// bodyWeight is what the body has taken of its share.
	bodyWeight int64
	// refusal replaces the response of the routes.
	refusal error

	// status is sent with the first bytes, so that a response without memory can still be refused.
	status     int
	statusSent bool
	used       Usage
}

var errReplaced = errors.New("the response was replaced")

// wrapBody has the routes read the body through the exchange.
func (x *exchange) wrapBody() {
	x.body = x.request.Body
	x.request.Body = io.NopCloser(x) // the server closes the body
}

// Read implements io.Reader. A body takes memory only once it has proven to be large.
func (x *exchange) Read(p []byte) (int, error) {
	defer pause(x.request.Context())()
	if x.used.BytesIn >= smallBytes && x.bodyMemory == 0 {
		size := x.request.ContentLength
		if size < 0 || size > BodyBytesMax {
			size = BodyBytesMax
		}
		weight := x.port.bodyWeight(bodyCopies * size)
		x.refusal = x.port.bodies.take(x.request.Context(), x.client, weight)
		if x.refusal != nil {
			return 0, x.refusal
		}
		x.bodyMemory = bodyCopies * size
		x.bodyWeight = weight
		x.extendReadTimeout()
	}
	n, err := x.body.Read(p)
	x.used.BytesIn += n
	return n, err
}

// extendReadTimeout gives the client its whole time for the body after the port has made it wait.
func (x *exchange) extendReadTimeout() {
	if x.request.ContentLength == 0 || x.request.ContentLength == int64(x.used.BytesIn) {
		return // a deadline would cancel the request
	}
	// It fails only on a closed connection.
	_ = http.NewResponseController(x.ResponseWriter).SetReadDeadline(time.Now().Add(ReadTimeout))
}

// WriteHeader implements http.ResponseWriter.
func (x *exchange) WriteHeader(status int) { x.status = status }

// Write implements http.ResponseWriter. A large response holds memory while its client reads it. It
// does not wait for memory, because it has its bytes already.
func (x *exchange) Write(p []byte) (int, error) {
	if x.refusal == nil && len(p) > smallBytes && int64(len(p)) > x.bodyMemory {
		size := min(int64(len(p)), BodyBytesMax)
		x.refusal = x.port.responses.tryTake(x.client, size)
		if x.refusal == nil {
			defer x.port.responses.release(x.client, size)
		}
	}
	if x.refusal != nil {
		return 0, errReplaced
	}
	defer pause(x.request.Context())()
	x.sendStatus()
	n, err := x.ResponseWriter.Write(p)
	x.used.BytesOut += n
	return n, err
}

func (x *exchange) sendStatus() {
	if x.statusSent {
		return
	}
	x.statusSent = true
	x.status = cmp.Or(x.status, http.StatusOK)
	switch h := x.Header(); x.status {
	case http.StatusUnauthorized:
		for _, challenge := range x.port.opts.Challenges {
			h.Add("WWW-Authenticate", challenge)
		}
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		h.Set("Retry-After", cmp.Or(h.Get("Retry-After"), "1"))
	}
	if x.status >= http.StatusInternalServerError && x.port.opts.Image().Isolated(time.Now()) {
		x.Header().Set("Connection", "close") // a load balancer then chooses another node
	}
	x.port.statuses[x.status].Add(1)
	x.ResponseWriter.WriteHeader(x.status)
}

// finish returns the body's memory and completes the response. If that was refused after it had
// begun, the connection is broken off, so that the client does not take a part for the whole.
func (x *exchange) finish() {
	if x.bodyMemory > 0 {
		x.port.bodies.release(x.client, x.bodyWeight)
	}
	refusal := x.refusal
	x.refusal = nil
	switch {
	case refusal == nil:
		x.sendStatus()
	case x.statusSent:
		panic(http.ErrAbortHandler)
	default:
		WriteError(x, x.request, refusal)
	}
}
