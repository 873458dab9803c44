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
	// pausedPrefix does the same for the subjects of streams whose publishers have to pause.
	pausedPrefix string
	// paused has those subjects, also the ones of this node.
	paused *pausedFilters

	mu    sync.RWMutex
	exact map[subscription]struct{}
	// filters has those of exact, each with itself as its subscriber.
	filters filterSet[subscription]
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
	s.filters.set(one.subject, one, added)
	if signature, ok := rights.ParseSignature(one.subject, one.queue); ok {
		setRoute(&s.signatures, signature.Filter, signature, added)
	} else if one.queue != "" {
		setRoute(&s.queues, one.subject, one.queue, added)
	} else if filter, ok := strings.CutPrefix(one.subject, s.slowPrefix); ok && s.slowPrefix != "" {
		setRoute(&s.slow, filter, struct{}{}, added)
	} else if filter, ok := strings.CutPrefix(one.subject, s.pausedPrefix); ok && s.pausedPrefix != "" {
		s.paused.set(filter, added)
	}
}

func setRoute[T comparable](r *subject.Routes[T], filter string, owner T, added bool) {
	if added {
		r.Add(filter, owner)
	} else {
		r.Remove(filter, owner)
	}
}

// filterSet finds the subscribers of a subject, and knows how their filters end.
type filterSet[T comparable] struct {
	subject.Routes[T]
	// endings counts the last tokens of the filters.
	endings map[string]int
}

// set adds a subscriber, or removes one that was added.
func (f *filterSet[T]) set(filter string, owner T, added bool) {
	setRoute(&f.Routes, filter, owner, added)
	last := lastToken(filter)
	switch {
	case added && f.endings == nil:
		f.endings = map[string]int{last: 1}
	case added:
		f.endings[last]++
	case f.endings[last] > 1:
		f.endings[last]--
	default:
		delete(f.endings, last)
	}
}

func (f *filterSet[T]) endsWith(token string) bool { return f.endings[token] > 0 }

func lastToken(s string) string { return s[strings.LastIndexByte(s, '.')+1:] }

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

// hasOther reports whether a subject has a subscriber in a queue group, or one with another filter
// than this. The filter may be empty.
func (s *subscribers) hasOther(to, filter string) (found bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	s.filters.Visit(to, func(one subscription) { found = found || one != subscription{subject: filter} })
	return found
}

// endsWith reports whether a filter ends with a token.
func (s *subscribers) endsWith(token string) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.filters.endsWith(token)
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
