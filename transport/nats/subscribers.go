package nats

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/troupe-broker/troupe/persistence/subject"
	"github.com/troupe-broker/troupe/transport/nats/rights"
)

// subscribers are the subscriptions that the server reports to the bridge: those of clients at all
// nodes, and those of other nodes' bridges.
type subscribers struct {
	// slowPrefix begins the subjects by which bridges announce the filters of their slow readers.
	slowPrefix string

	mu    sync.RWMutex
	exact map[subscription]struct{}
	// queues are the queue groups.
	queues subject.Routes[string]
	// slow are the filters of slow readers, once for this node and once for all others.
	slow subject.Routes[struct{}]
	// signatures tell whose the subscriptions are. There are none without access control.
	signatures subject.Routes[rights.Signature]
}

// note takes over that a subscription has its first subscriber, or has lost its last one.
func (s *subscribers) note(one subscription, added bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.exact[one]; known == added {
		return
	}
	if added {
		s.exact[one] = struct{}{}
	} else {
		delete(s.exact, one)
	}
	if signature, ok := rights.ParseSignature(one.subject, one.queue); ok {
		setRoute(&s.signatures, signature.Filter, signature, added)
	} else if one.queue != "" {
		setRoute(&s.queues, one.subject, one.queue, added)
	} else if filter, ok := strings.CutPrefix(one.subject, s.slowPrefix); ok && s.slowPrefix != "" {
		setRoute(&s.slow, filter, struct{}{}, added)
	}
}

func setRoute[T comparable](r *subject.Routes[T], filter string, owner T, added bool) {
	if added {
		r.Add(filter, owner)
	} else {
		r.Remove(filter, owner)
	}
}

// noteSlow takes over that a filter belongs to a slow reader of this node, or does so no more.
func (s *subscribers) noteSlow(filter string, slow bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	setRoute(&s.slow, filter, struct{}{}, slow)
}

// forget removes what the server has reported. It reports everything again on a new connection.
func (s *subscribers) forget() {
	s.mu.Lock()
	all := slices.Collect(maps.Keys(s.exact))
	s.mu.Unlock()
	for _, one := range all {
		s.note(one, false)
	}
}

func (s *subscribers) has(one subscription) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	_, ok := s.exact[one]
	return ok
}

// queuesOf returns the queue groups that get the messages of a subject.
func (s *subscribers) queuesOf(to string) []string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.queues.Match(nil, to)
}

// signaturesOf returns those of the subscriptions that get the messages of a subject.
func (s *subscribers) signaturesOf(to string) []rights.Signature {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.signatures.Match(nil, to)
}

// isSlow reports whether a slow reader gets the messages of a subject.
func (s *subscribers) isSlow(to string) (slow bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	s.slow.Visit(to, func(struct{}) { slow = true })
	return slow
}
