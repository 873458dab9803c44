package manifest

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/troupe-broker/troupe/apps/connect/worker/definition"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// value is a node with its key and place. Its methods report a node of the wrong form, and return
// zero for it and for a value that is not set.
type value struct {
	node      *yaml.Node
	key, file string
	line      int
	errors    report
}

func (v value) place() Place { return Place{v.file, v.line} }

func (v value) fail(format string, values ...any) { v.errors.add(v.place(), format, values...) }

// label is the key for messages. A key that lacks the space after its colon includes its value,
// which may be a password.
func (v value) label() string {
	if end := strings.IndexAny(v.key, ":="); end >= 0 {
		return text.Clip(v.key, min(end+1, 100))
	}
	return text.Clip(v.key, 100)
}

func (v value) child(n *yaml.Node, key string, line int) value {
	return value{node: n, key: key, file: v.file, line: line, errors: v.errors}
}

func (v value) is(kind yaml.Kind) bool { return v.node != nil && v.node.Kind == kind }

func (v value) isEmpty() bool {
	return v.node == nil || v.node.Tag == "!!null" || v.node.Tag == definition.AbsentTag
}

// isBlank reports whether nothing follows the key, as after a variable that was not set.
func (v value) isBlank() bool { return v.node != nil && v.node.Tag == "!!null" && v.node.Value == "" }

// isSet is false for a missing key and for null.
func (v value) isSet() bool { return !v.isEmpty() || v.isBlank() }

// list returns the items of a list. Any other value is its only item.
func (v value) list() (items []value) {
	if v.isEmpty() {
		return nil
	}
	if !v.is(yaml.SequenceNode) {
		return []value{v}
	}
	items = make([]value, 0, len(v.node.Content))
	for _, n := range v.node.Content {
		items = append(items, v.child(n, v.key, n.Line))
	}
	return items
}

// object is a mapping, with the entries that "<<" adds.
type object struct {
	value
	entries []value
	// isFaulty is set after an error that would also explain a missing key.
	isFaulty bool
}

// object reads a mapping. If keys are given, it refuses all others.
func (v value) object(keys ...string) object {
	o := object{value: v}
	if !v.isEmpty() {
		o.merge(v, map[string]bool{})
	}
	if len(keys) > 0 {
		o.allow(keys...)
	}
	return o
}

func (o *object) merge(from value, taken map[string]bool) {
	if !from.is(yaml.MappingNode) {
		o.isFaulty = true
		if placeholder().MatchString(from.node.Value) {
			from.fail(unrendered)
		} else {
			from.fail("%s must have lines of the form 'key: value'", from.label())
		}
		return
	}
	o.entries = slices.Grow(o.entries, len(from.node.Content)/2)
	var bases []value
	lines := map[string]int{}
	for pair := range slices.Chunk(from.node.Content, 2) {
		key := pair[0].Value
		if pair[0].Tag != "!!null" {
			key = from.child(pair[0], "a key", pair[0].Line).text()
		}
		e := from.child(pair[1], key, pair[0].Line)
		switch first := lines[key]; {
		case pair[0].Tag == "!!merge":
			bases = append(bases, e.list()...)
		case first > 0 && key == "apiVersion":
			e.fail("apiVersion is also set in line %d: put a line with --- between two resources", first)
			return
		case first > 0:
			e.fail("%s is also set in line %d: keep one of the two", e.label(), first)
		case !taken[key]:
			taken[key] = true
			lines[key] = e.line
			o.entries = append(o.entries, e)
		}
	}
	for _, base := range bases {
		o.merge(base, taken)
	}
}

func (o *object) allow(keys ...string) {
	for _, e := range o.entries {
		if slices.Contains(keys, e.key) {
			continue
		}
		meant, remedy := nearest(e.key, keys), suggest(e.key, keys)
		if meant == "" && strings.Contains(e.key, ".") && slices.Contains(keys, "config") {
			remedy = "settings belong below config"
		}
		o.isFaulty = o.isFaulty || meant != ""
		e.fail("unknown key %q: %s", e.label(), remedy)
	}
}

func (o object) get(key string) value {
	for _, e := range o.entries {
		if e.key == key {
			return e
		}
	}
	return o.child(nil, key, o.line)
}

func (o object) need(key string) value {
	v := o.get(key)
	if !v.isSet() && !o.isFaulty {
		v.fail("%s is missing", key)
	}
	return v
}

// oneOf returns the value of the only key that is set among several.
func (o object) oneOf(keys ...string) value {
	found := o.child(nil, "", o.line)
	for _, key := range keys {
		switch v := o.get(key); {
		case v.isSet() && found.isSet():
			v.fail("%s and %s exclude each other: keep one of the two", found.key, key)
		case v.isSet():
			found = v
		}
	}
	if !found.isSet() && !o.isFaulty {
		o.fail("one of these keys is missing: %s", strings.Join(keys, ", "))
	}
	return found
}

// named returns the items of a section, which is a list or a mapping by name.
func (v value) named(nameKey string, keys ...string) (items []object) {
	keys = append([]string{nameKey}, keys...)
	if !v.is(yaml.MappingNode) {
		for _, item := range v.list() {
			item.key = "each item of " + v.key
			if o := item.object(keys...); !o.isFaulty || len(o.entries) > 0 {
				items = append(items, o)
			}
		}
		return items
	}
	byName := v.object()
	if name := byName.get(nameKey); name.raw() != "" {
		name.fail("%s is a list: begin each item with a dash, as in '- %s: ...'", v.key, nameKey)
		return nil
	}
	for _, e := range byName.entries {
		o := e.object(keys...)
		if inner := o.get(nameKey); inner.isSet() && inner.text() != e.key {
			inner.fail("%s differs from the key %s above it: remove it", nameKey, e.label())
		}
		o.entries = append(o.entries, e.child(&yaml.Node{Kind: yaml.ScalarNode, Value: e.key}, nameKey, e.line))
		items = append(items, o)
	}
	return items
}
