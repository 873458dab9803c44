// Package sorted has B-trees that are compiled once, for structs that many packages use.
//
// Go compiles all methods of a generic field's type again in each package that uses the struct.
// Here the library's types stand only in functions that are neither generic nor inlined, so other
// packages compile just the conversions. An interface would hide them too, but the keys and
// callbacks of its methods escape to the heap.
//
// A tree is a reference, like a Go map, and two are equal if they are the same tree. It has no
// lock: any number of goroutines may read one that nobody changes.
package sorted

import "github.com/tidwall/btree"

// Map has values in the order of their keys.
type Map[V any] struct{ tree mapTree }

// NewMap returns an empty map.
func NewMap[V any]() Map[V] { return Map[V]{newMapTree()} }

// Copy returns an independent map in constant time. Both copy the nodes that they change later.
func (m Map[V]) Copy() Map[V] { return Map[V]{m.tree.copy()} }

// Len returns the number of keys.
func (m Map[V]) Len() int { return m.tree.len() }

// Get returns the value of a key.
func (m Map[V]) Get(key string) (V, bool) {
	value, ok := m.tree.get(key).(V)
	return value, ok
}

// Set stores a value, which must not be a nil interface.
func (m Map[V]) Set(key string, value V) { m.tree.set(key, value) }

// Delete removes a key, and returns its value.
func (m Map[V]) Delete(key string) (V, bool) {
	value, ok := m.tree.delete(key).(V)
	return value, ok
}

// Ascend yields the entries from a key upwards. The empty key gives all.
func (m Map[V]) Ascend(from string, yield func(string, V) bool) {
	m.tree.ascend(from, func(key string, value any) bool { return yield(key, value.(V)) })
}

// Floor returns the value of the greatest key that is not above this one.
func (m Map[V]) Floor(key string) (V, bool) {
	value, ok := m.tree.floor(key).(V)
	return value, ok
}

type libraryMap = btree.Map[string, any]

// mapTree hides a *libraryMap. Its methods return nil for a missing key.
type mapTree struct{ hidden any }

//go:noinline
func newMapTree() mapTree { return mapTree{btree.NewMap[string, any](0)} }

//go:noinline
func (t mapTree) copy() mapTree { return mapTree{t.hidden.(*libraryMap).Copy()} }

//go:noinline
func (t mapTree) len() int { return t.hidden.(*libraryMap).Len() }

//go:noinline
func (t mapTree) get(key string) any {
	value, _ := t.hidden.(*libraryMap).Get(key)
	return value
}

//go:noinline
func (t mapTree) set(key string, value any) { t.hidden.(*libraryMap).Set(key, value) }

//go:noinline
func (t mapTree) delete(key string) any {
	value, _ := t.hidden.(*libraryMap).Delete(key)
	return value
}

//go:noinline
func (t mapTree) ascend(from string, yield func(string, any) bool) {
	t.hidden.(*libraryMap).Ascend(from, yield)
}

//go:noinline
func (t mapTree) floor(key string) (found any) {
	t.hidden.(*libraryMap).Descend(key, func(_ string, value any) bool {
		found = value
		return false
	})
	return found
}
