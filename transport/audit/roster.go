package audit

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// Limits of a Roster. Principals with open connections do not count as too many.
const (
	rosterMax    = 10_000
	listenersMax = 16
)

// Roster remembers who has logged in at a node since its start, with their readable names and open
// connections. Its methods may be called from any goroutine. Nil remembers nothing.
type Roster struct {
	// image returns the metadata, or nil.
	image func() *image.Image

	// mu guards the fields below.
	mu      sync.Mutex
	entries map[rosterKey]*rosterEntry
	// unstored has the principals whose names the controller may still need.
	unstored map[string]bool
}

// rosterKey keeps visitors apart, because only a token may give a principal a name.
type rosterKey struct {
	principal string
	isVisitor bool
}

type rosterEntry struct {
	names []string
	// logins are by listener.
	logins map[string]*listenerUse
	// connections is the sum over all listeners.
	connections int
}

type listenerUse struct {
	last        time.Time
	connections int
}

// NewRoster returns an empty roster. metadata returns nil while the node starts or stops.
func NewRoster(metadata func() *image.Image) *Roster {
	return &Roster{image: metadata, entries: map[rosterKey]*rosterEntry{}, unstored: map[string]bool{}}
}

// entry returns an entry with the given names, if there are any. It needs the lock.
func (r *Roster) entry(key rosterKey, names []string) *rosterEntry {
	e := r.entries[key]
	if e == nil {
		r.makeRoom()
		e = &rosterEntry{logins: map[string]*listenerUse{}}
		r.entries[key] = e
	}
	if len(names) > 0 {
		e.names = names
	}
	if len(names) > 0 && !key.isVisitor {
		r.unstored[key.principal] = true
	}
	return e
}

func (r *Roster) makeRoom() {
	if len(r.entries) < rosterMax {
		return
	}
	for key, e := range r.entries {
		if e.connections > 0 {
			continue
		}
		delete(r.entries, key)
		if !key.isVisitor {
			delete(r.unstored, key.principal)
		}
		return
	}
}

func (e *rosterEntry) at(listener string) *listenerUse {
	if e.logins[listener] == nil {
		e.logins[listener] = &listenerUse{}
	}
	return e.logins[listener]
}

// noteLogin remembers a client that has logged in.
func (r *Roster) noteLogin(who Client) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.entry(rosterKey{principal: who.Principal}, who.Names).at(who.Listener).last = time.Now()
}

// noteNames remembers the names of a client that is refused, so that its block gets its principal.
func (r *Roster) noteNames(who Client) {
	if r == nil || len(who.Names) == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.entry(rosterKey{principal: who.Principal}, who.Names)
}

// NoteVisitor remembers a login that another program reports. The caller bounds its texts.
func (r *Roster) NoteVisitor(v protocol.Visitor) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.entry(rosterKey{v.Principal, true}, v.Names); len(e.logins) < listenersMax {
		e.at(v.Port).last = time.Now()
	}
}

// Connected counts an open connection of a client that has logged in, until closed is called.
func (r *Roster) Connected(who Client) (closed func()) {
	if r == nil {
		return func() {}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.entry(rosterKey{principal: who.Principal}, nil)
	use := e.at(who.Listener)
	use.last = time.Now()
	use.connections++
	e.connections++
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		use.connections--
		e.connections--
	}
}

// nameOf returns the readable name of a principal; empty if it has none.
func (r *Roster) nameOf(principal string) string {
	if r == nil {
		return ""
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.entries[rosterKey{principal: principal}]; e != nil && len(e.names) > 0 {
		return e.names[0]
	}
	return r.image().NameOf(principal)
}

// Covered returns the logins that a block covers, in no order.
func (r *Roster) Covered(b *message.Block) (all []protocol.BlockMatch) {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for key, e := range r.entries {
		if !b.Covers(message.Person{Principal: key.principal, Names: e.names}) {
			continue
		}
		for listener, use := range e.logins {
			m := protocol.BlockMatch{Principal: key.principal, IsVisitor: key.isVisitor, Listener: listener,
				LastLogin: use.last.UTC().Truncate(time.Second), Connections: use.connections}
			if len(e.names) > 0 {
				m.Name = e.names[0]
			}
			all = append(all, m)
		}
	}
	return all
}

// StoreNames passes to store the names that the metadata lacks, or that a block has yet to link to
// their principal. If store returns false, the next call passes them again.
func (r *Roster) StoreNames(store func([]message.Person) bool) {
	people := r.takeUnstored()
	if len(people) == 0 || store(people) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range people {
		if r.entries[rosterKey{principal: p.Principal}] != nil {
			r.unstored[p.Principal] = true
		}
	}
}

// peoplePerRequest bounds a request to the controller.
const peoplePerRequest = 200

func (r *Roster) takeUnstored() (people []message.Person) {
	r.mu.Lock()
	defer r.mu.Unlock()
	img := r.image()
	for _, principal := range slices.Sorted(maps.Keys(r.unstored)) {
		delete(r.unstored, principal)
		p := message.Person{Principal: principal, Names: r.entries[rosterKey{principal: principal}].names}
		stored := img.Person(principal).Names
		hasNewName := slices.ContainsFunc(p.Names, func(name string) bool { return !slices.Contains(stored, name) })
		if hasNewName || (img.BlockOf(p) != nil && img.BlockOf(message.Person{Principal: principal}) == nil) {
			people = append(people, p)
		}
		if len(people) == peoplePerRequest {
			break
		}
	}
	return people
}
