package subject

import (
	"slices"
	"strings"
)

// Routes finds the subscribers whose filters match a subject. It is a tree of tokens.
type Routes[T comparable] struct{ root route[T] }

type route[T comparable] struct {
	next map[string]*route[T]
	// here are the subscribers of the filter that ends here, once for each time.
	here []T
}

// Add adds a subscriber. It counts once for each time.
func (r *Routes[T]) Add(filter string, owner T) {
	at := &r.root
	for more := true; more; {
		var token string
		token, filter, more = strings.Cut(filter, ".")
		child := at.next[token]
		if child == nil {
			if at.next == nil {
				at.next = map[string]*route[T]{}
			}
			child = &route[T]{}
			at.next[token] = child
		}
		at = child
	}
	at.here = append(at.here, owner)
}

// Remove undoes one Add.
func (r *Routes[T]) Remove(filter string, owner T) { r.root.remove(filter, owner) }

// remove removes a subscriber below this node, and nodes that are empty then.
func (n *route[T]) remove(filter string, owner T) {
	token, rest, more := strings.Cut(filter, ".")
	child := n.next[token]
	if child == nil {
		return
	}
	if more {
		child.remove(rest, owner)
	} else if i := slices.Index(child.here, owner); i >= 0 {
		child.here = slices.Delete(child.here, i, i+1)
	}
	if len(child.here) == 0 && len(child.next) == 0 {
		delete(n.next, token)
	}
}

// Match adds the subscribers for a subject to an empty slice, each once.
func (r *Routes[T]) Match(found []T, subject string) []T {
	r.Visit(subject, func(owner T) {
		if !slices.Contains(found, owner) {
			found = append(found, owner)
		}
	})
	return found
}

// Visit calls visit with each subscriber for a subject, once for each of its filters that match.
func (r *Routes[T]) Visit(subject string, visit func(owner T)) { r.root.visit(subject, visit) }

func (n *route[T]) visit(subject string, visit func(owner T)) {
	token, rest, more := strings.Cut(subject, ".")
	if tail := n.next[">"]; tail != nil {
		tail.each(visit)
	}
	exact := n.next[token]
	if token == "*" {
		exact = nil // visiting it twice would double the cost with each such token
	}
	for _, child := range [...]*route[T]{exact, n.next["*"]} {
		switch {
		case child == nil:
		case more:
			child.visit(rest, visit)
		default:
			child.each(visit)
		}
	}
}

func (n *route[T]) each(visit func(owner T)) {
	for _, owner := range n.here {
		visit(owner)
	}
}
