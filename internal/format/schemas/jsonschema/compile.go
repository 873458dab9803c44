package jsonschema

import (
	"fmt"
	"slices"
	"strings"
)

// compiler turns the subschemas that the root reaches into nodes. Like Confluent's registry, it
// does not look at unused definitions.
type compiler struct {
	resolver *resolver
	// stored makes the compiler drop a faulty keyword, which it always does in an import.
	stored   bool
	patterns patternCompiler
	// queue has all places that have a node, in the order of their compilation.
	queue []place
	// size estimates the bytes of the nodes.
	size int
	err  error
}

// The estimated bytes of a node, of the rules for one kind, and of an entry of a list with a map.
const (
	nodeBytes  = 96
	rulesBytes = 160
	entryBytes = 96
)

// compiledBytesMax limits the estimated memory of the nodes of a schema.
const compiledBytesMax = 128 << 20

func (c *compiler) compile() (*node, error) {
	root := place{c.resolver.root, 0}
	if root.file.kind(0)&(kindObject|kindBoolean) == 0 {
		return nil, fmt.Errorf("a schema is an object or a boolean, and this is of type %s", root.file.kind(0))
	}
	n := c.node(root)
	for i := 0; i < len(c.queue) && c.err == nil; i++ {
		p := c.queue[i]
		k := keywords{compiler: c, place: p, n: p.file.nodes[p.at]}
		k.read()
		if c.size > compiledBytesMax {
			return nil, fmt.Errorf("the schema and its references need more than %d MiB of memory", compiledBytesMax>>20)
		}
	}
	return n, c.err
}

// node returns the node of an object or a boolean. Its keywords are read later.
func (c *compiler) node(p place) *node {
	n := p.file.nodes[p.at]
	if n == nil {
		n = &node{kinds: kindAny, digest: p.file.digests[p.at]}
		p.file.nodes[p.at] = n
		c.queue = append(c.queue, p)
		c.size += nodeBytes
	}
	return n
}

func (c *compiler) dynamicAnchors(r *resource) *dynamicAnchors {
	if r.dynamic == nil && r.dynamicNames != nil {
		r.dynamic = &dynamicAnchors{nodes: map[string]*node{}}
		for _, name := range r.dynamicNames {
			r.dynamic.nodes[name] = c.node(r.anchors[name])
		}
	}
	return r.dynamic
}

// keywords reads the keywords of one schema into its node.
type keywords struct {
	*compiler
	place
	n *node
	// concerns has the kinds of values to which the keywords being read apply.
	concerns kind
}

func (k *keywords) read() {
	f, n := k.file, k.n
	if f.kind(k.at) == kindBoolean {
		n.isBoolean = true
		if !f.isTrue(k.at) {
			n.kinds = 0
		}
		return
	}
	k.concerns = kindAny
	n.anchors = k.dynamicAnchors(k.resource)
	if at := f.property(k.at, "default"); at != 0 {
		n.defaultValue = string(f.print(nil, at, sorted))
		k.size += len(n.defaultValue)
	}
	if k.draft < draft2019 && f.property(k.at, "$ref") != 0 {
		n.logic = &logicRules{ref: k.reference("$ref")}
		k.size += rulesBytes
		return
	}
	k.readType()
	n.isConnectBytes = f.stringProperty(k.at, "connect.type") == "bytes"
	if at := k.value("enum", kindArray); at != 0 {
		n.enum = k.valueSet(k.list(at))
	}
	if at := k.value("const", kindAny); at != 0 {
		n.constant = k.valueSet([]int32{at})
	}
	n.logic = readRules(k, kindAny, k.logicRules, "$ref", "$recursiveRef", "$dynamicRef", "allOf", "anyOf", "oneOf", "not",
		"if", "then", "else", "unevaluatedProperties", "unevaluatedItems")
	n.number = readRules(k, kindNumeric, k.numberRules, "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf")
	n.text = readRules(k, kindString, k.stringRules, "minLength", "maxLength", "pattern", "format", "contentEncoding", "contentMediaType")
	n.array = readRules(k, kindArray, k.arrayRules, "items", "prefixItems", "additionalItems", "minItems", "maxItems", "uniqueItems",
		"contains")
	n.object = readRules(k, kindObject, k.objectRules, "properties", "required", "additionalProperties", "patternProperties",
		"propertyNames", "minProperties", "maxProperties", "dependencies", "dependentRequired", "dependentSchemas")
}

// readRules reads a group of keywords, if the schema has one of them.
func readRules[R any](k *keywords, concerns kind, read func() *R, names ...string) *R {
	if !slices.ContainsFunc(names, func(name string) bool { return k.value(name, kindAny) != 0 }) {
		return nil
	}
	k.concerns = concerns
	k.size += rulesBytes
	return read()
}

// introduced returns the first draft with a keyword.
func introduced(keyword string) draft {
	switch keyword {
	case "const", "contains", "propertyNames":
		return draft6
	case "if", "then", "else":
		return draft7
	case "$recursiveRef", "unevaluatedProperties", "unevaluatedItems", "dependentRequired", "dependentSchemas",
		"minContains", "maxContains":
		return draft2019
	case "$dynamicRef", "prefixItems":
		return draft2020
	}
	return draft4
}

// fault refuses the schema, unless it is stored or its type makes the keyword meaningless.
func (k *keywords) fault(at int32, message string, args ...any) {
	if k.err == nil && !k.stored && k.file.name == "" && k.n.kinds&k.concerns != 0 {
		k.err = fmt.Errorf("%s: %s", place{k.resource, at}, fmt.Sprintf(message, args...))
	}
}

// expect reports whether a value has one of some kinds. It is a fault if it has not.
func (k *keywords) expect(at int32, kinds kind) bool {
	if k.file.kind(at)&kinds == 0 {
		k.fault(at, "expected %s, found %s", kinds, k.file.kind(at))
		return false
	}
	return true
}

// value returns the value of a keyword; 0 if it is absent, faulty or unknown to the draft.
func (k *keywords) value(keyword string, kinds kind) int32 {
	at := k.file.property(k.at, keyword)
	if at == 0 || k.draft < introduced(keyword) || !k.expect(at, kinds) {
		return 0
	}
	return at
}

// list returns the children of a value, and none for 0.
func (k *keywords) list(at int32) []int32 {
	if at == 0 {
		return nil
	}
	var children []int32
	for _, child := range k.file.children(at) {
		children = append(children, child)
	}
	k.size += len(children) * entryBytes
	return children
}

func (k *keywords) string(keyword string) string {
	if at := k.value(keyword, kindString); at != 0 {
		return k.file.string(at)
	}
	return ""
}

func (k *keywords) strings(at int32) []string {
	var list []string
	for _, item := range k.list(at) {
		if k.expect(item, kindString) {
			list = append(list, k.file.string(item))
		}
	}
	return list
}

func (k *keywords) flag(keyword string) bool {
	at := k.value(keyword, kindBoolean)
	return at != 0 && k.file.isTrue(at)
}

func (k *keywords) decimal(keyword string) *decimal {
	if at := k.value(keyword, kindNumeric); at != 0 {
		return new(decimal).parse(k.file.bytes(at))
	}
	return nil
}

func (k *keywords) count(keyword string, absent int) int {
	n := k.decimal(keyword)
	if n == nil {
		return absent
	}
	if !n.isInteger() {
		k.fault(k.value(keyword, kindAny), "expected integer, found number")
		return absent
	}
	return n.count()
}

func (k *keywords) limits(noun string) limits {
	return limits{k.count("min"+noun, noLimits.min), k.count("max"+noun, noLimits.max)}
}

// schemaAt returns the node of a subschema. A faulty one allows everything.
func (k *keywords) schemaAt(at int32) *node {
	if !k.expect(at, kindObject|kindBoolean) {
		return &node{kinds: kindAny}
	}
	return k.node(k.child(at))
}

func (k *keywords) schema(keyword string) *node {
	if at := k.value(keyword, kindObject|kindBoolean); at != 0 {
		return k.schemaAt(at)
	}
	return nil
}

func (k *keywords) schemas(keyword string) []*node {
	var nodes []*node
	for _, at := range k.list(k.value(keyword, kindArray)) {
		nodes = append(nodes, k.schemaAt(at))
	}
	return nodes
}

// reference returns the target of a reference; nil if there is none to check.
func (k *keywords) reference(keyword string) *node {
	at := k.value(keyword, kindString)
	if at == 0 {
		return nil
	}
	target, err := k.resolver.resolve(k.resource, k.file.string(at))
	if err != nil {
		k.fault(at, "%v", err)
	}
	if target.resource == nil {
		return nil
	}
	if found := target.file.kind(target.at); found&(kindObject|kindBoolean) == 0 {
		k.fault(at, "expected a schema at %s, found %s", target, found)
		return nil
	}
	n := k.node(target)
	n.isTarget = true
	return n
}

// pattern compiles the string or name at a token; nil if it is faulty.
func (k *keywords) pattern(at int32) *pattern {
	p, err := k.patterns.compile(k.file.string(at))
	if err != nil {
		k.fault(at, "%v", err)
	}
	return p
}

func (k *keywords) readType() {
	at := k.value("type", kindString|kindArray)
	if at == 0 {
		return
	}
	names := []int32{at}
	if k.file.kind(at) == kindArray {
		names = k.list(at)
	}
	var kinds kind
	for _, name := range names {
		i := slices.Index(kindNames, k.file.string(name))
		if i < 0 || k.file.kind(name) != kindString {
			k.fault(name, "%.40s is no type: the types are the strings %s", k.file.print(nil, name, asWritten), strings.Join(kindNames, ", "))
			return
		}
		kinds |= 1 << i
	}
	if kinds&kindNumber != 0 {
		kinds |= kindInteger
	}
	k.n.kinds = kinds
	k.n.typed = true
	k.n.typeList = k.file.kind(at) == kindArray
}

func (k *keywords) valueSet(values []int32) *valueSet {
	set := &valueSet{texts: map[string]bool{}, strings: map[string]bool{}}
	k.size += 4 * rulesBytes
	for _, at := range values {
		text := string(k.file.print(nil, at, canonical))
		k.size += 2 * len(text)
		if !set.texts[text] {
			set.list = append(set.list, text)
		}
		set.texts[text] = true
		set.kinds |= k.file.kind(at)
		if k.file.kind(at) == kindString {
			set.strings[k.file.string(at)] = true
		}
	}
	if set.kinds&kindNumeric != 0 {
		set.kinds |= kindNumeric
	}
	return set
}
