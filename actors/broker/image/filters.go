package image

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/sorted"
)

// Filters finds the owners of NATS subject filters. Like subject.Routes, it is a tree of tokens,
// but it never changes: a change copies one path of the tree. The zero value is empty.
type Filters[T comparable] struct {
	// next is nil without children.
	next *sorted.Map[*Filters[T]]
	// here are the owners of the filter that ends here, once for each time.
	here []T
}

// With returns the filters with one more.
func (f Filters[T]) With(filter string, owner T) Filters[T] {
	return f.changed(filter, func(owners []T) []T { return append(slices.Clip(owners), owner) })
}

// Without undoes one With.
func (f Filters[T]) Without(filter string, owner T) Filters[T] {
	return f.changed(filter, func(owners []T) []T {
		if i := slices.Index(owners, owner); i >= 0 {
			return slices.Concat(owners[:i], owners[i+1:])
		}
		return owners
	})
}

// changed returns a copy with other owners of a filter, and without empty nodes.
func (f Filters[T]) changed(filter string, change func(owners []T) []T) Filters[T] {
	token, rest, more := strings.Cut(filter, ".")
	var child Filters[T]
	if known := f.child(token); known != nil {
		child = *known
	}
	if more {
		child = child.changed(rest, change)
	} else {
		child.here = change(child.here)
	}
	if f.next == nil {
		f.next = new(sorted.NewMap[*Filters[T]]())
	} else {
		f.next = new(f.next.Copy())
	}
	if child.next != nil || len(child.here) > 0 {
		f.next.Set(token, &child)
	} else {
		f.next.Delete(token)
	}
	if f.next.Len() == 0 {
		f.next = nil
	}
	return f
}

func (f *Filters[T]) child(token string) *Filters[T] {
	if f.next == nil {
		return nil
	}
	child, _ := f.next.Get(token)
	return child
}

// Visit calls visit with the owner of each filter that matches a subject.
func (f *Filters[T]) Visit(subject string, visit func(owner T)) {
	token, rest, more := strings.Cut(subject, ".")
	f.child(">").visitHere(visit)
	exact := f.child(token)
	if token == "*" {
		exact = nil // visiting it twice would double the cost with each such token
	}
	for _, child := range [...]*Filters[T]{exact, f.child("*")} {
		if more && child != nil {
			child.Visit(rest, visit)
		} else {
			child.visitHere(visit)
		}
	}
}

// VisitOverlapping calls visit with the owner of each filter that overlaps with another filter.
func (f *Filters[T]) VisitOverlapping(filter string, visit func(owner T)) {
	token, rest, more := strings.Cut(filter, ".")
	follow := func(own string, child *Filters[T]) bool {
		switch {
		case child == nil:
		case own == ">" || token == ">":
			child.visitHere(visit)
			child.VisitOverlapping(">", visit)
		case more:
			child.VisitOverlapping(rest, visit)
		default:
			child.visitHere(visit)
		}
		return true
	}
	switch {
	case f.next == nil:
	case token == "*" || token == ">":
		f.next.Ascend("", follow)
	default:
		for _, own := range [...]string{token, "*", ">"} {
			follow(own, f.child(own))
		}
	}
}

// visitHere accepts a nil node.
func (f *Filters[T]) visitHere(visit func(owner T)) {
	if f == nil {
		return
	}
	for _, owner := range f.here {
		visit(owner)
	}
}
