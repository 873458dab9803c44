package jsonschema

import (
	"math/bits"
	"unicode/utf8"
)

// canonical appends the canonical text of a value to the buffer.
func (v *validator) canonical(at int32) bool {
	t := v.tokens[at]
	// Sorting the names of a large object costs more for each.
	tokenSteps := max(4, bits.Len32(uint32(t.next-at))-8)
	if !v.spend(int(t.end-t.start)/4 + tokenSteps*min(int(t.next-at), recordStepsMax)) {
		return false
	}
	v.buffer = v.print(v.buffer, at, canonical)
	return true
}

func (v *validator) isIn(set *valueSet, at int32) bool {
	switch k := v.kind(at); {
	case set.kinds&k == 0:
		return false
	case k == kindString:
		return v.spend(len(v.bytes(at))/bytesPerStep) && set.strings[string(v.bytes(at))]
	}
	v.buffer = v.buffer[:0]
	return v.canonical(at) && set.texts[string(v.buffer)]
}

func (v *validator) checkNumber(n *node, at int32) bool {
	r := n.number
	cost := len(v.bytes(at)) / 4
	if r.multipleOf != nil {
		cost = 4*cost + 4*len(r.multipleOf.digits)
	}
	if !v.spend(cost) {
		return false
	}
	value := v.decimal(at)
	switch {
	case r.minimum != nil && beyond(r.minimum.compare(value), r.excludesMinimum):
		return v.fail(belowMinimum, n, at)
	case r.maximum != nil && beyond(value.compare(r.maximum), r.excludesMaximum):
		return v.fail(aboveMaximum, n, at)
	case r.exclusiveMinimum != nil && value.compare(r.exclusiveMinimum) <= 0:
		return v.fail(belowExclusiveMinimum, n, at)
	case r.exclusiveMaximum != nil && value.compare(r.exclusiveMaximum) >= 0:
		return v.fail(aboveExclusiveMaximum, n, at)
	case r.multipleOf != nil && !value.isMultipleOf(r.multipleOf):
		return v.fail(noMultiple, n, at)
	}
	return true
}

// beyond reports whether the result of a comparison with a limit breaks that.
func beyond(order int, exclusive bool) bool { return order > 0 || order == 0 && exclusive }

func (v *validator) checkString(n *node, at int32) bool {
	r, text := n.text, v.bytes(at)
	// A character has one to four bytes, so most strings need no counting.
	if !r.length.has(len(text)) || !r.length.has((len(text)+3)/4) {
		if !v.spend(len(text)/8) || !r.length.has(utf8.RuneCount(text)) {
			return v.fail(wrongLength, n, at)
		}
	}
	if r.hasFormat != nil && (!v.spend(4+len(text)/2) || !r.hasFormat(text)) {
		return v.fail(wrongFormat, n, at)
	}
	return r.pattern == nil || r.pattern.matches(text, &v.steps) || v.fail(noMatch, n, at)
}

func (v *validator) checkArray(n *node, at int32, track bool) bool {
	r := n.array
	length, matches := 0, 0
	for i, item := range v.children(at) {
		length++
		schema := r.items
		if i < len(r.tuple) {
			schema = r.tuple[i]
		} else if r.isTuple {
			schema = r.additional
		}
		if schema == nil && !v.spend(1) || schema != nil && !v.check(schema, item, false) {
			return false
		}
		contained := r.contains != nil && v.check(r.contains, item, false)
		if contained {
			matches++
		}
		if track && (schema != nil || contained && r.containsEvaluates) {
			v.mark(item)
		}
	}
	switch {
	case !r.length.has(length):
		return v.fail(wrongItemCount, n, at)
	case r.contains != nil && !r.neededMatches().has(matches):
		return v.fail(wrongMatchCount, n, at)
	}
	return !r.unique || length < 2 || v.checkUnique(n, at)
}

func (v *validator) checkUnique(n *node, at int32) bool {
	v.buffer = v.buffer[:0]
	v.spans = v.spans[:0]
	for _, item := range v.children(at) {
		start := len(v.buffer)
		if !v.canonical(item) || len(v.buffer) > scanBytesMax {
			v.steps = -1
			return false
		}
		v.spans = append(v.spans, span{int32(start), int32(len(v.buffer))})
	}
	repeat := v.firstRepeat(v.buffer, v.spans)
	return repeat < 0 || v.fail(repeatedItem, n, v.child(at, repeat))
}

func (v *validator) checkObject(n *node, at int32, track bool) bool {
	r := n.object
	length, required, expected := 0, 0, 0
	isPlain := !track && r.names == nil && r.patterns == nil
	for _, value := range v.children(at) {
		length++
		name := v.bytes(value - 1)
		if !v.spend(1 + len(name)/bytesPerStep) {
			return false
		}
		// Most records have their properties in the order of the schema.
		position, known := expected, expected < len(r.properties) && r.properties[expected].name == string(name)
		if !known {
			position, known = r.positions[string(name)]
		}
		var schema *node
		if known {
			expected = position + 1
			schema = r.properties[position].schema
			if r.properties[position].required {
				required++
			}
		}
		if isPlain && schema != nil {
			if !v.check(schema, value, false) {
				return false
			}
		} else if !v.checkProperty(n, schema, value, track) {
			return false
		}
	}
	switch {
	case required < r.required: // no name occurs twice
		return v.fail(missingProperty, n, at)
	case !r.length.has(length):
		return v.fail(wrongPropertyCount, n, at)
	}
	return r.dependencies == nil || v.checkDependencies(n, at, track)
}

// checkProperty checks a property of an object. The schema is nil unless "properties" has it.
func (v *validator) checkProperty(object, schema *node, value int32, track bool) bool {
	r := object.object
	if r.names != nil && !v.check(r.names, value-1, false) {
		return v.fail(wrongName, object, value)
	}
	evaluated := schema != nil
	for _, p := range r.patterns {
		if p.pattern.matches(v.bytes(value-1), &v.steps) {
			evaluated = true
			if !v.check(p.schema, value, false) {
				return false
			}
		} else if v.steps < 0 {
			return false
		}
	}
	if !evaluated {
		schema = r.additional
	}
	if track && (evaluated || schema != nil) {
		v.mark(value)
	}
	return schema == nil || v.check(schema, value, false)
}

func (v *validator) checkDependencies(n *node, at int32, track bool) bool {
	present := map[string]bool{}
	for _, value := range v.children(at) {
		if !v.spend(8) {
			return false
		}
		present[v.string(value-1)] = true
	}
	has := func(name string) bool { return v.spend(1+len(name)/bytesPerStep) && present[name] }
	for _, d := range n.object.dependencies {
		if !has(d.name) {
			if v.steps < 0 {
				return false
			}
			continue
		}
		for _, name := range d.required {
			if !has(name) {
				v.failure = failure{cause: missingDependency, schema: n, at: at, missing: name, because: d.name}
				return false
			}
		}
		if d.schema != nil && !v.check(d.schema, at, track) {
			return false
		}
	}
	return true
}
