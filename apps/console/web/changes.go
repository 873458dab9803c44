package web

import (
	"crypto/rand"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Limits of the changes that wait for a confirmation.
const (
	changeLifetime = 15 * time.Minute
	// changesBytesMax bounds all of them by the sizes of their forms. Each counts changeBytesMin more,
	// for what its plan has loaded.
	changesBytesMax = 32 << 20
	changeBytesMin  = 128 << 10
)

// changes are the changes that users were asked about, the oldest first.
type changes struct {
	mu  sync.Mutex
	all []*pendingChange
}

// pendingChange is a change with the user who may confirm it, and later its result.
type pendingChange struct {
	token, principal string
	// cluster and path are where it was planned. It cannot be confirmed elsewhere.
	cluster, path string
	size          int64
	expires       time.Time

	once   sync.Once
	change func(*Request) (Done, error)
	err    error
	done   atomic.Pointer[Done]
}

// add keeps a change, and returns the token that confirms it.
func (c *changes) add(r *Request, change *Change) string {
	p := &pendingChange{token: rand.Text(), principal: r.User.Principal, size: changeBytesMin, change: change.Do,
		cluster: r.place().Cluster, path: r.HTTP.URL.Path, expires: time.Now().Add(changeLifetime)}
	for _, values := range r.HTTP.Form {
		for _, v := range values {
			p.size += int64(len(v))
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removeExpired()
	c.all = append(c.all, p)
	c.makeRoom()
	return p.token
}

func (c *changes) removeExpired() {
	now := time.Now()
	c.all = slices.DeleteFunc(c.all, func(p *pendingChange) bool { return now.After(p.expires) })
}

// makeRoom removes the oldest changes of the user who has most, so that a flood harms nobody else.
func (c *changes) makeRoom() {
	for {
		total, most, sizes := int64(0), "", map[string]int64{}
		for _, p := range c.all {
			total += p.size
			sizes[p.principal] += p.size
			if sizes[p.principal] >= sizes[most] {
				most = p.principal
			}
		}
		if total <= changesBytesMax {
			return
		}
		i := slices.IndexFunc(c.all, func(p *pendingChange) bool { return p.principal == most })
		c.all = slices.Delete(c.all, i, i+1)
	}
}

// find returns a change of the request's user; nil if there is none with the token.
func (c *changes) find(r *Request, token string) *pendingChange {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removeExpired()
	i := slices.IndexFunc(c.all, func(p *pendingChange) bool { return p.token == token && p.principal == r.User.Principal })
	if i < 0 || c.all[i].cluster != r.place().Cluster {
		return nil
	}
	return c.all[i]
}

// do makes the change unless it has been made, and returns its result.
func (p *pendingChange) do(r *Request) (Done, error) {
	p.once.Do(func() {
		change := p.change
		p.change = nil // it may hold a password
		p.err = errors.New("the change was interrupted")
		done, err := change(r)
		p.err = err
		if err == nil {
			p.done.Store(&done)
		}
	})
	if p.err != nil {
		return Done{}, p.err
	}
	return *p.done.Load(), nil
}

// resultFor returns the message of the change that has led to a page; empty if there is none.
func (c *changes) resultFor(r *Request) string {
	if r.User == nil || r.Value(doneKey) == "" {
		return ""
	}
	if p := c.find(r, r.Value(doneKey)); p != nil && p.done.Load() != nil {
		return p.done.Load().Message
	}
	return ""
}
