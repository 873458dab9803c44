// Package loss finds what a codec has lost of a value, by comparing that with its decoded bytes.
//
// It looks for what codecs lose without an error: unexported fields, and the types in interfaces.
// It trusts types that marshal themselves, and passes over locks and fields with the tag "-".
//
// Dropped finds the opposite loss: a field of stored bytes that the type lacks.
package loss

import (
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"github.com/vmihailenco/msgpack/v5"
	"google.golang.org/protobuf/proto"
)

// A walk ends at this depth, and after this many elements of a slice or a map.
const (
	depthMax    = 16
	elementsMax = 64
)

var marshalers = []reflect.Type{reflect.TypeFor[json.Marshaler](), reflect.TypeFor[encoding.TextMarshaler](),
	reflect.TypeFor[encoding.BinaryMarshaler](), reflect.TypeFor[msgpack.Marshaler](), reflect.TypeFor[msgpack.CustomEncoder](),
	reflect.TypeFor[proto.Message]()}

// marshalsItself reports whether a type has a method that encodes all of it. One that it has from
// an embedded field leaves out the other fields.
func marshalsItself(t reflect.Type) bool {
	inner := t
	if t.Kind() == reflect.Pointer {
		inner = t.Elem()
	}
	if inner.Kind() == reflect.Struct && inner.NumField() > 1 {
		for f := range inner.Fields() {
			if f.Anonymous && hasMarshaler(f.Type) {
				return false
			}
		}
	}
	return hasMarshaler(t)
}

func hasMarshaler(t reflect.Type) bool {
	return slices.ContainsFunc(marshalers, t.Implements)
}

// counts reports whether a field is meant to be stored.
func counts(f reflect.StructField) bool {
	t := f.Type
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return f.Name != "_" && f.Tag.Get("json") != "-" && f.Tag.Get("msgpack") != "-" && t.PkgPath() != "sync"
}

// isVisible reports whether codecs that use reflection see a field, or those within it.
func isVisible(f reflect.StructField) bool {
	return f.IsExported() || f.Anonymous && (f.Type.Kind() == reflect.Struct || f.Type.Kind() == reflect.Pointer)
}

// Possible reports whether a type has parts that codecs are known to lose or to refuse.
func Possible(t reflect.Type) bool { return possible(t, map[reflect.Type]bool{}) }

func possible(t reflect.Type, visited map[reflect.Type]bool) bool {
	if visited[t] || t.Kind() != reflect.Interface && marshalsItself(t) {
		return false
	}
	visited[t] = true
	switch t.Kind() {
	case reflect.Interface, reflect.Chan, reflect.Func, reflect.Complex64, reflect.Complex128:
		return true
	case reflect.Map:
		return t.Key().Kind() != reflect.String || possible(t.Elem(), visited)
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return possible(t.Elem(), visited)
	case reflect.Struct:
		for f := range t.Fields() {
			if counts(f) && (!isVisible(f) || f.Anonymous && hasMarshaler(f.Type) || possible(f.Type, visited)) {
				return true
			}
		}
	}
	return false
}

// IsEmpty reports whether a value is zero, apart from maps and slices without elements.
func IsEmpty(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Invalid:
		return true
	case reflect.Map, reflect.Slice:
		return v.Len() == 0
	case reflect.Struct:
		for _, field := range v.Fields() {
			if !IsEmpty(field) {
				return false
			}
		}
		return true
	}
	return v.IsZero()
}

// Find describes the first part of value that decoded lacks, with the remedy. It returns "" if
// there is none.
func Find[T any](value, decoded T) (found string) {
	note := func(format string, args ...any) { found = cmp.Or(found, fmt.Sprintf(format, args...)) }
	walk(reflect.ValueOf(&value).Elem(), reflect.ValueOf(&decoded).Elem(), 0, func(a, b reflect.Value) {
		if a.Type() != b.Type() {
			if !isSameNumber(a, b) {
				note("a %v in an interface comes back as a %v: use a concrete type", a.Type(), b.Type())
			}
			return
		}
		var lost []string
		promoted := hasPromotedMarshaler(a.Type())
		for f, field := range a.Fields() {
			if counts(f) && (promoted || !isVisible(f)) && !IsEmpty(field) && IsEmpty(b.FieldByIndex(f.Index)) {
				lost = append(lost, f.Name)
			}
		}
		switch {
		case len(lost) == 0:
		case unicode.IsUpper([]rune(lost[0])[0]):
			note("%v embeds a type that marshals itself, which leaves out %s: give the embedded field a name",
				a.Type(), lost[0])
		default:
			note("the unexported fields of %v are lost (%s): export them, or tag those that need no storing with `json:\"-\"`",
				a.Type(), strings.Join(lost, ", "))
		}
	})
	return found
}

func hasPromotedMarshaler(t reflect.Type) bool { return hasMarshaler(t) && !marshalsItself(t) }

func isSameNumber(a, b reflect.Value) bool {
	isNumber := func(v reflect.Value) bool { return v.CanInt() || v.CanUint() || v.CanFloat() }
	return isNumber(a) && isNumber(b) && b.Convert(a.Type()).Equal(a)
}

// walk calls visit for the structs that two values have in the same visible places, and for the
// contents of interfaces that differ in their types.
func walk(a, b reflect.Value, depth int, visit func(a, b reflect.Value)) {
	if !a.IsValid() || !b.IsValid() || depth > depthMax {
		return
	}
	if a.Type() != b.Type() {
		visit(a, b)
		return
	}
	if a.Kind() != reflect.Interface && marshalsItself(a.Type()) {
		return
	}
	switch a.Kind() {
	case reflect.Pointer, reflect.Interface:
		walk(a.Elem(), b.Elem(), depth+1, visit)
	case reflect.Slice, reflect.Array:
		for i := range min(a.Len(), b.Len(), elementsMax) {
			walk(a.Index(i), b.Index(i), depth+1, visit)
		}
	case reflect.Map:
		for entry, i := a.MapRange(), 0; i < elementsMax && entry.Next(); i++ {
			walk(entry.Value(), b.MapIndex(entry.Key()), depth+1, visit)
		}
	case reflect.Struct:
		if marshalsItself(reflect.PointerTo(a.Type())) && !IsEmpty(b) {
			return
		}
		visit(a, b)
		for f, field := range a.Fields() {
			if counts(f) && isVisible(f) {
				walk(field, b.FieldByIndex(f.Index), depth+1, visit)
			}
		}
	}
}
