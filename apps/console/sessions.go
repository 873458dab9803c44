package console

import (
	"cmp"
	"context"
	"crypto/sha256"
	"iter"
	"maps"
	"net/netip"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/apps/console/web"
)

const (
	// A session ends sessionIdle after its last use, and sessionLifetime after its login.
	sessionIdle     = time.Hour
	sessionLifetime = 12 * time.Hour
	sessionsMax     = 1024
	// clientsMax is how many users' clients are kept while no request has them, for clientsIdle.
	clientsMax  = 64
	clientsIdle = time.Minute
	// checkInterval is how often the logins of open clients are checked.
	checkInterval = 250 * time.Millisecond

	// Anonymous is the principal of somebody who needs no login.
	Anonymous = "User:ANONYMOUS"
)

// sessionKey is the hash of a cookie, or a principal with the hash of another proof.
type sessionKey struct {
	principal string
	secret    [sha256.Size]byte
	// isEncrypted is set for a cookie that was given over TLS.
	isEncrypted bool
}

// session is a login in use.
type session struct {
	key       sessionKey
	login     *Login
	hasCookie bool
	// open lasts until the session ends. Its requests end then.
	open    context.Context
	cancel  context.CancelFunc
	expires time.Time
	// used is guarded by the mutex of sessions.
	used time.Time
}

// shareOf returns the name under which a request takes a slot.
func (s *session) shareOf(remote netip.AddrPort) string {
	if s.login.Principal == Anonymous {
		return networkOf(remote.Addr())
	}
	return s.login.Principal
}

// openClients are the clients of a session at one address.
type openClients struct {
	*Clients
	// requests counts those that have the clients. used is when the last one has ended.
	requests int
	used     time.Time
}

type clientsKey struct {
	session *session
	address netip.Addr
}

// sessions has all sessions and their clients. A goroutine runs while there are clients.
type sessions struct {
	ctx context.Context

	mu       sync.Mutex
	all      map[sessionKey]*session
	clients  map[clientsKey]*openClients
	checking bool
}

func newSessions(ctx context.Context) *sessions {
	return &sessions{ctx: ctx, all: map[sessionKey]*session{}, clients: map[clientsKey]*openClients{}}
}

// add begins a session, unless another request has just begun that with the key.
func (t *sessions) add(key sessionKey, login *Login) *session {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s := t.all[key]; s != nil {
		return s
	}
	if len(t.all) >= sessionsMax {
		t.endLocked(leastNeeded(maps.Values(t.all), func(s *session) (string, time.Time) { return s.login.Principal, s.used }))
	}
	now := time.Now()
	s := &session{key: key, login: login, hasCookie: key.principal == "", used: now,
		expires: now.Add(min(cmp.Or(login.Lifetime, sessionLifetime), sessionLifetime))}
	s.open, s.cancel = context.WithCancel(t.ctx)
	t.all[key] = s
	return s
}

// leastNeeded returns the item that was used least recently among those of the principal who has
// most, so that a flood harms nobody else.
func leastNeeded[T any](all iter.Seq[T], describe func(T) (principal string, used time.Time)) (least T) {
	counts := map[string]int{}
	for one := range all {
		principal, _ := describe(one)
		counts[principal]++
	}
	most, oldest := 0, time.Time{}
	for one := range all {
		principal, used := describe(one)
		if n := counts[principal]; n > most || n == most && used.Before(oldest) {
			least = one
			most = n
			oldest = used
		}
	}
	return least
}

// find returns a session that still counts; nil if there is none.
func (t *sessions) find(key sessionKey, isUse bool) *session {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.all[key]
	if s == nil || !t.check(s) {
		return nil
	}
	if isUse {
		s.used = time.Now()
	}
	return s
}

// check ends a session that no longer counts, and reports whether it continues.
func (t *sessions) check(s *session) bool {
	isIdle := s.hasCookie && time.Since(s.used) > sessionIdle
	if s.open.Err() == nil && !isIdle && time.Now().Before(s.expires) && s.login.IsValid() {
		return true
	}
	t.endLocked(s)
	return false
}

// end ends a session, which may be nil.
func (t *sessions) end(s *session) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s != nil {
		t.endLocked(s)
	}
}

// endLocked leaves the session's clients to closeUnused. So a change that is under way ends whole,
// such as that of the user's own password, which takes a request for each mechanism.
func (t *sessions) endLocked(s *session) {
	s.cancel()
	if t.all[s.key] == s {
		delete(t.all, s.key)
	}
}

// clientsOf returns the user of a session at an address. The clients stay open until done is
// called.
func (t *sessions) clientsOf(s *session, remote netip.AddrPort) (user *web.User, done func(), err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := s.open.Err(); err != nil {
		return nil, nil, err
	}
	key := clientsKey{s, remote.Addr()}
	c := t.clients[key]
	if c == nil {
		opened, err := s.login.Open(remote)
		if err != nil {
			return nil, nil, err
		}
		opened.prepare(s)
		t.makeRoom()
		c = &openClients{Clients: opened}
		t.clients[key] = c
	}
	c.requests++
	if !t.checking {
		t.checking = true
		go t.checkClients()
	}
	return &c.User, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		c.requests--
		c.used = time.Now()
	}, nil
}

// makeRoom closes clients that no request has, if there are too many. Slots bound the others.
func (t *sessions) makeRoom() {
	if len(t.clients) < clientsMax {
		return
	}
	unused := maps.Clone(t.clients)
	maps.DeleteFunc(unused, func(_ clientsKey, c *openClients) bool { return c.requests > 0 })
	if len(unused) > 0 {
		t.closeClients(leastNeeded(maps.Keys(unused), func(k clientsKey) (string, time.Time) {
			return k.session.login.Principal, unused[k].used
		}))
	}
}

func (t *sessions) closeClients(key clientsKey) {
	go t.clients[key].close()
	delete(t.clients, key)
}

// checkClients runs until no clients are open.
func (t *sessions) checkClients() {
	for t.closeUnused() {
		time.Sleep(checkInterval)
	}
}

// closeUnused ends sessions with clients that no longer count, and closes the clients that no
// request will need. It reports whether any are left.
func (t *sessions) closeUnused() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for key, c := range t.clients {
		counts := t.check(key.session)
		if c.requests == 0 && (!counts || time.Since(c.used) > clientsIdle) {
			t.closeClients(key)
		}
	}
	t.checking = len(t.clients) > 0
	return t.checking
}
