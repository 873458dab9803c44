package jsonschema

import (
	"cmp"
	"math/bits"
	"strings"
)

// class is the one job of a shape.
type class uint8

const (
	classAny class = iota
	classNothing
	// classType has the keywords for one type.
	classType
	classEnum
	classConst
	classNot
	classConditional
	classAllOf
	classAnyOf
	classOneOf
)

// shape is a schema as Confluent's rules see it: with keywords of one class. A node with several
// classes, such as a string with an enum, is an allOf of shapes. A list of types is an anyOf.
type shape struct {
	class class
	// kinds is the type of a classType, which isImplied if the node has only its keywords.
	kinds     kind
	isImplied bool
	// isSplit is set for an allOf or anyOf that the text does not have.
	isSplit bool
	node    *node
	// parts are the subschemas of a combination. Each is a node or a shape.
	parts []part
}

// part is a subschema. The shape of a node is built once it is needed, since nodes form cycles.
type part struct {
	node  *node
	shape *shape
}

func (s *shape) isCombination() bool { return s.class >= classAllOf }

// family returns the type, with integers counted as numbers.
func (s *shape) family() kind {
	if s.kinds&kindNumeric != 0 {
		return kindNumeric
	}
	return s.kinds
}

// shapes has the shapes of the nodes that one comparison has met.
type shapes map[*node]*shape

// of returns the shape of a node. References are followed, and a cycle of them allows everything.
func (all shapes) of(n *node) *shape {
	var chain []*node
	for all[n] == nil {
		parts := split(n)
		all[n] = &shape{class: classAny, node: n}
		chain = append(chain, n)
		switch {
		case len(parts) > 1:
			*all[n] = shape{class: classAllOf, isSplit: true, node: n, parts: parts}
		case len(parts) == 1 && parts[0].shape != nil:
			all[n] = parts[0].shape
		case len(parts) == 1:
			n = parts[0].node
		}
	}
	for _, link := range chain {
		all[link] = all[n]
	}
	return all[n]
}

func (all shapes) ofPart(p part) *shape {
	if p.shape != nil {
		return p.shape
	}
	return all.of(p.node)
}

// split returns a part for each class of keywords in a node.
func split(n *node) (parts []part) {
	add := func(is bool, s shape) {
		if is {
			s.node = n
			parts = append(parts, part{shape: new(s)})
		}
	}
	r := cmp.Or(n.logic, &logicRules{})
	for _, target := range []*node{r.ref, r.dynamicRef} {
		if target != nil {
			parts = append(parts, part{node: target})
		}
	}
	add(n.kinds == 0, shape{class: classNothing})
	var declared kind
	if n.typed {
		declared = n.kinds
		types := typeParts(n)
		if n.typeList {
			add(true, shape{class: classAnyOf, isSplit: true, parts: types})
		} else {
			parts = append(parts, types...)
		}
	}
	add(n.enum != nil, shape{class: classEnum})
	add(n.constant != nil, shape{class: classConst})
	add(r.allOf != nil, shape{class: classAllOf, parts: distinct(r.allOf)})
	add(r.anyOf != nil, shape{class: classAnyOf, parts: distinct(r.anyOf)})
	add(r.oneOf != nil, shape{class: classOneOf, parts: distinct(r.oneOf)})
	add(r.not != nil, shape{class: classNot})
	add(r.condition != nil || r.then != nil || r.otherwise != nil, shape{class: classConditional})
	imply := func(has bool, k kind) {
		add(has && declared&k == 0, shape{class: classType, kinds: k, isImplied: true})
	}
	imply(n.array != nil || r.unevaluatedItems != nil, kindArray)
	imply(n.object != nil || r.unevaluatedProperties != nil, kindObject)
	imply(n.number != nil, kindNumeric)
	imply(n.text != nil && (n.text.length != noLimits || n.text.pattern != nil || n.text.format != ""), kindString)
	return parts
}

// typeParts returns a part for each type of a node.
func typeParts(n *node) (parts []part) {
	for rest := n.kinds; rest != 0; {
		k := kind(1) << bits.TrailingZeros8(uint8(rest))
		if k == kindInteger {
			k = rest & kindNumeric
		}
		parts = append(parts, part{shape: &shape{class: classType, kinds: k, node: n}})
		rest &^= k
	}
	return parts
}

// distinct returns the subschemas of a combination without those that repeat a text.
func distinct(nodes []*node) (parts []part) {
	seen := map[uint64]bool{}
	for _, n := range nodes {
		if !seen[n.digest] {
			parts = append(parts, part{node: n})
		}
		seen[n.digest] = true
	}
	return parts
}

// describe names a shape for people, with its parts down to a depth.
func (all shapes) describe(s *shape, depth int) string {
	switch s.class {
	case classAny:
		return "any value"
	case classNothing:
		return "no value"
	case classType:
		if s.isImplied {
			return "keywords for " + s.kinds.String() + "s"
		}
		return s.kinds.String()
	case classEnum:
		return "enum"
	case classConst:
		return "const"
	case classNot:
		return `"not"`
	case classConditional:
		return `"if"`
	}
	if s.isSplit && s.class == classAnyOf {
		return s.node.kinds.String()
	}
	if depth == 0 {
		return s.keyword()
	}
	var names []string
	for _, p := range s.parts[:min(len(s.parts), 8)] {
		names = append(names, all.describe(all.ofPart(p), depth-1))
	}
	if len(s.parts) > len(names) {
		names = append(names, "…")
	}
	if s.isSplit {
		return strings.Join(names, " with ")
	}
	return s.keyword() + "(" + strings.Join(names, ", ") + ")"
}

// keyword returns the name of a combination.
func (s *shape) keyword() string { return [...]string{"allOf", "anyOf", "oneOf"}[s.class-classAllOf] }
