package records

import (
	"sync"
	"time"

	"github.com/troupe-broker/troupe/apps/console/web"
)

const (
	// streamLifetime ends a stream of events. The browser opens the next one, which checks its login.
	streamLifetime = 5 * time.Minute
	// Over HTTP/1 a browser has six connections to a host, and further requests wait for one. So a
	// user's streams take turns of turnLifetime while there are more than lastingMax.
	turnLifetime = time.Second
	lastingMax   = 3
)

// turns counts the open streams of events of each user.
type turns struct {
	mu   sync.Mutex
	open map[string]int
}

// add changes a user's count, and returns it.
func (t *turns) add(user string, change int) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	count := t.open[user] + change
	t.open[user] = count
	if count == 0 {
		delete(t.open, user)
	}
	return count
}

// begin counts a stream until end is called. isOver reports whether it must make room.
func (t *turns) begin(r *web.Request) (isOver func() bool, end func()) {
	began, user := time.Now(), r.User.Principal
	t.add(user, 1)
	isOver = func() bool {
		age := time.Since(began)
		return age > streamLifetime || age > turnLifetime && r.HTTP.ProtoMajor < 2 && t.add(user, 0) > lastingMax
	}
	return isOver, func() { t.add(user, -1) }
}
