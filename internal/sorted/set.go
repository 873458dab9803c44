package sorted

import (
	"unsafe"

	"github.com/tidwall/btree"
)

// Set has pointers in the order of a function. Of items that compare as equal it keeps one.
type Set[T any] struct{ tree setTree }

// NewSet returns an empty set.
func NewSet[T any](less func(a, b *T) bool) Set[T] {
	return Set[T]{newSetTree(func(a, b pointer) bool { return less((*T)(a), (*T)(b)) })}
}

// Copy returns an independent set in constant time. Both copy the nodes that they change later.
func (s Set[T]) Copy() Set[T] { return Set[T]{s.tree.copy()} }

// Len returns the number of items.
func (s Set[T]) Len() int { return s.tree.len() }

// Get returns the item that equals this one, nil if there is none.
func (s Set[T]) Get(like *T) *T { return (*T)(s.tree.get(pointer(like))) }

// Set adds an item, or replaces an equal one.
func (s Set[T]) Set(item *T) { s.tree.set(pointer(item)) }

// Delete removes the item that equals this one.
func (s Set[T]) Delete(like *T) { s.tree.delete(pointer(like)) }

// Ascend yields the items that are not below from, the least first.
func (s Set[T]) Ascend(from *T, yield func(*T) bool) {
	s.tree.ascend(pointer(from), func(item pointer) bool { return yield((*T)(item)) })
}

// Descend yields the items that are not above from, the greatest first.
func (s Set[T]) Descend(from *T, yield func(*T) bool) {
	s.tree.descend(pointer(from), func(item pointer) bool { return yield((*T)(item)) })
}

// pointer is the *T of a Set. An interface would double the size of the nodes.
type pointer = unsafe.Pointer

type librarySet = btree.BTreeG[pointer]

// setTree hides a *librarySet.
type setTree struct{ hidden any }

//go:noinline
func newSetTree(less func(a, b pointer) bool) setTree {
	return setTree{btree.NewBTreeGOptions(less, btree.Options{NoLocks: true})}
}

//go:noinline
func (t setTree) copy() setTree { return setTree{t.hidden.(*librarySet).Copy()} }

//go:noinline
func (t setTree) len() int { return t.hidden.(*librarySet).Len() }

//go:noinline
func (t setTree) get(like pointer) pointer {
	item, _ := t.hidden.(*librarySet).Get(like)
	return item
}

//go:noinline
func (t setTree) set(item pointer) { t.hidden.(*librarySet).Set(item) }

//go:noinline
func (t setTree) delete(like pointer) { t.hidden.(*librarySet).Delete(like) }

//go:noinline
func (t setTree) ascend(from pointer, yield func(pointer) bool) {
	t.hidden.(*librarySet).Ascend(from, yield)
}

//go:noinline
func (t setTree) descend(from pointer, yield func(pointer) bool) {
	t.hidden.(*librarySet).Descend(from, yield)
}
