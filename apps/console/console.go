package console

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"runtime/debug"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/apps/callers"
	"github.com/troupe-broker/troupe/apps/console/config"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/transport/audit"
)

// formTimeout is how long a user may take to send a form.
const formTimeout = 30 * time.Second

// Member is a cluster as a console shows it.
type Member struct {
	Cluster Cluster
	// Name is on every page. It may be empty for the only cluster.
	Name string
	config.Policy
}

// Options configure a console.
type Options struct {
	Member
	Hosts Hosts
	// Audit is nil in a node, whose own audit log names each user.
	Audit *audit.Log
	// Instance differs between consoles at one host, and so do their cookies.
	Instance string
	// Slots is how many requests of users are served at a time: half for pages, half for streams.
	Slots int
	// Hold keeps the connection of such a request open.
	Hold func(*http.Request) (release func())
}

// Console is a handler for the paths that it has.
type Console struct {
	Options
	resources
	sessions *sessions
	failures callers.Throttle
	browsers browserMarks
}

// resources are shared by the consoles of one process.
type resources struct {
	site func() *web.Site
	// logins is shared by addresses, the others by users.
	pages, streams, logins *callers.Slots
}

// New returns a console. It builds nothing before its first request. When ctx ends, so do its
// sessions and requests.
func New(ctx context.Context, o Options) *Console {
	return &Console{Options: o, sessions: newSessions(ctx), browsers: newBrowserMarks(), resources: resources{
		site:  sync.OnceValue(func() *web.Site { return web.NewSite(sections()...) }),
		pages: callers.NewSlots(o.Slots / 2), streams: callers.NewSlots(o.Slots / 2),
		logins: callers.NewSlots(loginSlots)}}
}

// ServeHTTP implements http.Handler.
func (c *Console) ServeHTTP(w http.ResponseWriter, raw *http.Request) {
	r := c.Hosts.withOwnPath(raw)
	if r == nil {
		http.NotFound(w, raw)
		return
	}
	if !c.site().ServeAsset(w, r) {
		c.serve(w, r, nil)
	}
}

// serve answers a request whose path has no prefix. others lead to the user's other clusters.
func (c *Console) serve(w http.ResponseWriter, r *http.Request, others []web.Link) {
	kind, known := Routes()[r.URL.Path]
	if !known {
		http.NotFound(w, r)
		return
	}
	r = r.WithContext(web.WithPlace(r.Context(), web.Place{Cluster: c.Name, IsReadOnly: c.ReadOnly, Others: others}))
	defer c.recoverPanic(w, r)
	entry, admitted := c.admit(w, r)
	switch {
	case !admitted:
	case r.URL.Path == loginPath:
		c.serveLogin(w, r, entry)
	case r.URL.Path == logoutPath:
		c.serveLogout(w, r)
	default:
		c.serveUser(w, r, entry, kind)
	}
}

// admit responds to a request that nobody may send from where it comes, or not now.
func (c *Console) admit(w http.ResponseWriter, r *http.Request) (entry Entry, admitted bool) {
	if !c.Hosts.isOwnOrigin(r) {
		c.refuse(w, r, http.StatusForbidden, "Not allowed", c.Hosts.originAdvice(r))
		return entry, false
	}
	entry, err := c.Cluster.Entry(r.Context())
	isKnown := c.Hosts.Admit(r)
	switch {
	case !isKnown && !entry.IsPublic:
		c.refuse(w, r.WithContext(web.WithPlace(r.Context(), web.Place{})), http.StatusForbidden, "For this machine only", c.Hosts.hostAdvice(r))
	case c.sessions.ctx.Err() != nil:
		c.writeUnready(w, r, stoppingText)
	case err != nil && isKnown:
		c.writeUnready(w, r, err.Error())
	case err != nil: // it can name brokers
		c.writeUnready(w, r, "")
	default:
		return entry, true
	}
	return entry, false
}

const stoppingText = "the process that serves it is stopping"

func (c *Console) writeUnready(w http.ResponseWriter, r *http.Request, why string) {
	if r.Method == http.MethodGet {
		w.Header().Set("Refresh", "3") // a page without navigation does not refresh by script
	}
	notice := web.Notice{Tone: web.Warning, Text: "The console is not available yet. This page reloads automatically.", Detail: why}
	c.site().WritePage(w, r, &web.Page{Title: "Not ready", Status: http.StatusServiceUnavailable, Blocks: []web.Block{notice}})
}

// serveUser serves a page, an action or a stream with the rights of the request's user.
func (c *Console) serveUser(w http.ResponseWriter, r *http.Request, entry Entry, kind Kind) {
	s, err := c.sessionOf(r)
	if errors.Is(err, ErrTokenUnchecked) {
		c.writeUnready(w, r, err.Error())
		return
	}
	if s == nil {
		c.askForLogin(w, r, entry, err)
		return
	}
	if reason := c.permitOf(s.login).refusal(r.URL.Path); reason != "" {
		c.deny(w, r, s.login.Principal, reason, web.Link{Text: "Back to the overview", URL: "./"})
		return
	}
	if c.refuseUnchecked(w, r, s.login) {
		return
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(s.open, cancel)()

	pool := c.pages
	if kind == Stream {
		pool = c.streams
	}
	release, ok := pool.Take(ctx, s.shareOf(remoteOf(r)))
	if !ok {
		w.Header().Set("Retry-After", "5")
		c.refuse(w, r, http.StatusServiceUnavailable, "Too many requests", "Too many requests are in progress. Close other tabs, or wait.")
		return
	}
	defer release()
	defer c.Hold(r)()
	if r.ContentLength != 0 {
		// Not every writer has a deadline.
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(formTimeout))
	}
	user, done, err := c.sessions.clientsOf(s, remoteOf(r))
	if err == nil {
		defer done()
		c.site().Serve(w, r.WithContext(ctx), c.restrict(*user, s.login))
	}
	switch {
	case hasResponded(w) || r.Context().Err() != nil:
	case c.sessions.ctx.Err() != nil:
		c.writeUnready(w, r, stoppingText)
	case s.open.Err() != nil:
		c.askForLogin(w, r, entry, errSessionEnded)
	case err != nil:
		c.refuse(w, r, http.StatusBadGateway, "That did not work", err.Error())
	}
}

// hasResponded reports whether a handler of the site has begun its response.
func hasResponded(w http.ResponseWriter) bool {
	return w.Header().Get("Content-Type") != "" || w.Header().Get("Location") != ""
}

func remoteOf(r *http.Request) netip.AddrPort {
	remote, _ := netip.ParseAddrPort(r.RemoteAddr) // an address that is invalid is not this machine's
	return netip.AddrPortFrom(remote.Addr().Unmap(), remote.Port())
}

// refuse sends a page with one message.
func (c *Console) refuse(w http.ResponseWriter, r *http.Request, status int, title, message string) {
	c.site().WritePage(w, r, &web.Page{Title: title, Status: status, Blocks: []web.Block{web.Notice{Tone: web.Warning, Text: message}}})
}

// recoverPanic ends a request whose handler has panicked. Records and schemas are the input of
// strangers to several libraries.
func (c *Console) recoverPanic(w http.ResponseWriter, r *http.Request) {
	cause := recover()
	if cause == nil {
		return
	}
	if cause != http.ErrAbortHandler {
		slog.Error("console: a request has failed", "err", cause, "path", r.URL.Path, "stack", string(debug.Stack()))
	}
	if hasResponded(w) {
		panic(http.ErrAbortHandler) // the browser must not take the response for a whole one
	}
	c.refuse(w, r, http.StatusInternalServerError, "That did not work", "The console hit an internal error. See its log for details.")
}
