package registry

import (
	"context"
	"log/slog"
	"net/http"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/registry/subjects"
	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/transport/audit"
	"github.com/troupe-broker/troupe/transport/login"
)

// ListenerName is the name of the port in settings and in the audit log.
const ListenerName = "REGISTRY"

const (
	// ReadTimeout limits the time in which a client sends a request.
	ReadTimeout = 15 * time.Second
	// requestTimeout limits all waits of a request: for its quota, its turn and the leader.
	requestTimeout = 30 * time.Second
	// WriteTimeout limits the time from a request to the end of its response.
	WriteTimeout = 2 * requestTimeout
)

// The codes of refusals that precede the routes.
const (
	// Unauthorized is for a request without a valid login.
	Unauthorized subjects.Code = 401
	// Throttled is for a client that has used up a quota or its share of the port.
	Throttled subjects.Code = 42901
)

// PortOptions configure what precedes the routes.
type PortOptions struct {
	Routes Options
	// Login returns the login of a request, or a login.Refusal. Before it does something slow it
	// calls admit, and gives up with its error.
	Login func(r *http.Request, admit func() error) (*login.Login, error)
	// Challenges are the ways to log in, for WWW-Authenticate.
	Challenges []string
	// LocalNames refuses requests for names that a website can own. A port without logins needs it if
	// only its address protects it.
	LocalNames bool
	// Policy is nil if everybody may do everything.
	Policy *access.Policy
	// Image returns the metadata; nil while the node stops.
	Image  func() *image.Image
	Audit  *audit.Log
	Quotas Quotas
	// Hold keeps the connection of an admitted request open.
	Hold func(r *http.Request) (release func())
	// RequestsMax limits the requests in progress, and likewise slow logins. MemoryBytes limits large
	// bodies, and likewise large responses. One client gets half of each.
	RequestsMax int
	MemoryBytes int64
	Log         *slog.Logger
}

// Port admits requests to the routes: it checks logins, applies quotas and bounds what clients can
// make the node hold.
type Port struct {
	opts   PortOptions
	routes *Routes
	sites  http.CrossOriginProtection
	// logins is shared by addresses, the others by users.
	logins, requests, bodies, responses *shares
	// isExceeded reports whether the node has more than its memory limit.
	isExceeded func() bool
	// statuses counts the responses.
	statuses [600]atomic.Int64
}

// NewPort returns a port. Its owner has the sockets.
func NewPort(o PortOptions) *Port {
	o.Routes.Store = untimedStore{o.Routes.Store}
	count, bytes := int64(o.RequestsMax), max(o.MemoryBytes, memoryBytesMin)
	return &Port{opts: o, routes: NewRoutes(o.Routes), isExceeded: memory.IsExceeded,
		logins: newShares(count), requests: newShares(count), bodies: newShares(bytes), responses: newShares(bytes)}
}

// Responses returns the number of responses for each status that there has been.
func (p *Port) Responses() map[int]int64 {
	counts := map[int]int64{}
	for status := range p.statuses {
		if n := p.statuses[status].Load(); n > 0 {
			counts[status] = n
		}
	}
	return counts
}

// ServeHTTP implements http.Handler.
func (p *Port) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx := &lazyDeadline{Context: r.Context(), deadline: time.Now().Add(requestTimeout)}
	defer ctx.stop()
	x := &exchange{ResponseWriter: w, port: p, request: r.WithContext(ctx)}
	defer x.finish()
	defer p.recoverPanic(x)
	if err := p.serve(x); err != nil {
		WriteError(x, r, err)
	}
}

// serve returns an error if the request does not reach the routes.
func (p *Port) serve(x *exchange) error {
	r := x.request
	if err := p.checkSite(r); err != nil {
		return err
	}
	u := &user{port: p, request: r, client: access.Client{Address: access.RemoteAddress(r.RemoteAddr)}}
	if err := u.logIn(); err != nil {
		return err
	}
	x.client = u.shareName()
	if err := p.requests.tryTake(x.client, 1); err != nil {
		return err
	}
	defer p.requests.release(x.client, 1)
	defer p.opts.Hold(r)()
	isLimited := p.opts.Quotas.Limits(u.client.Principal)
	if isLimited {
		if err := x.awaitQuotas(u.client.Principal); err != nil {
			return err
		}
	}
	if err := u.refresh(); err != nil {
		return err
	}
	if isLimited {
		defer x.measure(u.client.Principal)()
	}
	x.wrapBody()
	p.routes.Serve(x, x.request, u)
	return nil
}

// recoverPanic ends a request whose handler has panicked. Schemas are the input of strangers to
// several libraries.
func (p *Port) recoverPanic(x *exchange) {
	cause := recover()
	if cause == nil {
		return
	}
	p.opts.Log.Error("schema registry: a request has failed", "err", cause,
		"method", x.request.Method, "stack", string(debug.Stack()))
	x.refusal = subjects.Errorf(http.StatusInternalServerError, "The request has failed: the node's log has the cause")
}

// sleep waits for a time, or returns an error if the request ends earlier.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return subjects.Errorf(subjects.Unavailable, "The request has ended while it waited: %v", ctx.Err())
	}
}
