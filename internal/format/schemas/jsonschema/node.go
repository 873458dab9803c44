package jsonschema

import "math"

// node is a compiled schema or subschema. A keyword that is absent has a zero value, unless its
// field states otherwise. Validation and comparison both read nodes, and neither changes them.
type node struct {
	// kinds has the kinds that "type" allows: all without it, and none for the schema false.
	kinds kind
	// typed is set if there is a "type", and typeList if that is an array.
	typed, typeList bool
	// isBoolean is set for the schemas true and false.
	isBoolean bool
	// isConnectBytes is set for Kafka Connect's type bytes, which is a string or, as a decimal, a
	// number.
	isConnectBytes bool
	// isTarget is set if a $ref leads here, so that one value may meet the node many times.
	isTarget bool
	// digest is a hash of the text, in which the order of properties does not count.
	digest uint64
	// defaultValue is a JSON text.
	defaultValue string

	enum, constant *valueSet
	number         *numberRules
	text           *stringRules
	array          *arrayRules
	object         *objectRules
	logic          *logicRules
	// anchors has the dynamic anchors of the resource around the node.
	anchors *dynamicAnchors
}

func (n *node) hasDefault() bool { return n.defaultValue != "" }

// valueSet has the values of an enum or a const.
type valueSet struct {
	// list has canonical texts, in the order of the schema.
	list []string
	// texts has the members of list, and strings has the contents of those that are strings.
	texts, strings map[string]bool
	kinds          kind
}

type numberRules struct {
	minimum, maximum                   *decimal
	exclusiveMinimum, exclusiveMaximum *decimal
	// excludesMinimum and excludesMaximum stand for the booleans of draft 4.
	excludesMinimum, excludesMaximum bool
	multipleOf                       *decimal
}

// limits is the range of a length.
type limits struct{ min, max int }

// unlimited is the max, and its negative is the min, of a length without that keyword.
const unlimited = math.MaxInt32

var noLimits = limits{-unlimited, unlimited}

func (l limits) has(n int) bool { return n >= l.min && n <= l.max }

type stringRules struct {
	length  limits
	pattern *pattern
	format  string
	// hasFormat is nil if the format is only an annotation.
	hasFormat           func([]byte) bool
	encoding, mediaType string
}

type arrayRules struct {
	length limits
	unique bool
	// tuple has the schemas of the first items, and additional the schema of those after them.
	// Validation ignores additional without isTuple, but Confluent's rules compare it.
	tuple      []*node
	additional *node
	isTuple    bool
	// items is the schema of all items of an array that is no tuple.
	items    *node
	contains *node
	// matches has minContains and maxContains.
	matches limits
	// containsEvaluates is set if unevaluatedItems skips the items that fit contains.
	containsEvaluates bool
}

// neededMatches returns how many items must fit contains.
func (r *arrayRules) neededMatches() limits {
	if r.matches.min == noLimits.min {
		return limits{1, r.matches.max}
	}
	return r.matches
}

type objectRules struct {
	length limits
	// properties has the names of "properties", and those that are only required.
	properties []property
	positions  map[string]int
	// required counts the required properties.
	required          int
	patterns          []patternProperty
	additional, names *node
	dependencies      []dependency
}

type property struct {
	name string
	// schema is nil for a name that is only required.
	schema   *node
	required bool
}

// property returns the property with a name, or a zero value.
func (o *objectRules) property(name string) property {
	if i, ok := o.positions[name]; ok {
		return o.properties[i]
	}
	return property{}
}

type patternProperty struct {
	pattern *pattern
	schema  *node
}

// dependency applies to an object with the property name. It has either required or schema.
type dependency struct {
	name     string
	required []string
	schema   *node
}

// logicRules has the keywords that apply further schemas to the same value, and those that depend
// on their outcome.
type logicRules struct {
	ref *node
	// dynamicRef is the target of $dynamicRef or $recursiveRef. If isDynamic is set, the outermost
	// resource with dynamicAnchor overrides it.
	dynamicRef    *node
	dynamicAnchor string
	isDynamic     bool

	allOf, anyOf, oneOf                     []*node
	not                                     *node
	condition, then, otherwise              *node
	unevaluatedProperties, unevaluatedItems *node
}

// dynamicAnchors has the nodes of one resource by their $dynamicAnchor. The name of a
// $recursiveAnchor is empty.
type dynamicAnchors struct{ nodes map[string]*node }
