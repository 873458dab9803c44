package loss

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/vmihailenco/msgpack/v5"
	"google.golang.org/protobuf/proto"
)

// HasFields reports whether another version of a type can have fields that this one would drop.
// Protocol Buffers keep them.
func HasFields(t reflect.Type) bool {
	for range depthMax {
		switch t.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
			t = t.Elem()
		default:
			isMessage := reflect.PointerTo(t).Implements(reflect.TypeFor[proto.Message]())
			return t.Kind() == reflect.Interface || (t.Kind() == reflect.Struct && !isMessage)
		}
	}
	return false
}

// Parse returns JSON or MessagePack as maps and slices, and nil for other bytes.
func Parse(data []byte) (tree any) {
	if json.Unmarshal(data, &tree) == nil {
		return tree
	}
	rest := bytes.NewReader(data)
	decoder := msgpack.NewDecoder(rest)
	decoder.SetMapDecoder(func(d *msgpack.Decoder) (any, error) { return d.DecodeUntypedMap() })
	// The library panics for a key that no map can have.
	defer func() { _ = recover() }()
	parsed, err := decoder.DecodeInterface()
	if err != nil || rest.Len() > 0 {
		return nil
	}
	return parsed
}

// Dropped returns the path of a field that has content in stored, and is missing in again, which is
// the same value after decoding and encoding. It returns "" if there is none, or parse returns nil.
func Dropped(stored, again []byte, parse func([]byte) any) (path string) {
	if haveSameBytes(stored, again) {
		return ""
	}
	was, now := parse(stored), parse(again)
	if now == nil {
		return ""
	}
	path, _ = findDropped(was, now, false)
	return strings.TrimPrefix(path, ".")
}

// haveSameBytes ignores their order, since codecs write the entries of maps in any.
func haveSameBytes(a, b []byte) bool {
	if bytes.Equal(a, b) || len(a) != len(b) {
		return len(a) == len(b)
	}
	var surplus [256]int32
	for i := range a {
		surplus[a[i]]++
		surplus[b[i]]--
	}
	return surplus == [256]int32{}
}

// findDropped compares two trees. With exact, a leaf with another value counts as dropped too.
func findDropped(was, now any, exact bool) (path string, found bool) {
	if isBlank(was) {
		return "", false
	}
	before, after := membersOf(was), membersOf(now)
	if before == nil || after == nil {
		return "", now == nil || (exact && fmt.Sprint(was) != fmt.Sprint(now))
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		inner, kept := after[name]
		path, found := findDropped(before[name], inner, exact)
		if found && (kept || !isRenamed(before[name], before, after)) {
			return "." + name + path, true
		}
	}
	return "", false
}

// isRenamed reports whether a member that only after has holds a value, as with an alias.
func isRenamed(value any, before, after map[string]any) bool {
	for name, other := range after {
		if _, isOld := before[name]; isOld {
			continue
		}
		if _, differs := findDropped(value, other, true); !differs {
			return true
		}
	}
	return false
}

// membersOf returns the entries of a map, or the items of a list by their indexes. It returns nil
// for a leaf.
func membersOf(tree any) map[string]any {
	v := reflect.ValueOf(tree)
	if _, isList := tree.([]any); !isList && v.Kind() != reflect.Map {
		return nil
	}
	members := make(map[string]any, v.Len())
	for key, inner := range v.Seq2() {
		members[fmt.Sprint(key)] = inner.Interface()
	}
	return members
}

// isBlank reports whether a tree is what a field that was never set is written as.
func isBlank(tree any) bool {
	switch leaf := tree.(type) {
	case time.Time:
		return leaf.IsZero()
	case string:
		return leaf == "" || leaf == "0001-01-01T00:00:00Z"
	case *big.Rat:
		return leaf.Sign() == 0
	case []byte:
		return len(bytes.Trim(leaf, "\x00")) == 0
	}
	members := membersOf(tree)
	for _, inner := range members {
		if !isBlank(inner) {
			return false
		}
	}
	return members != nil || IsEmpty(reflect.ValueOf(tree))
}
