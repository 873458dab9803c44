package avro

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode"
	"unsafe"
)

// The keys that are no custom properties. The parser drops those that do not apply to a type.
var (
	typeKeys  = []string{"type", "name", "namespace", "doc", "aliases", "fields", "symbols", "size", "items", "values"}
	enumKeys  = []string{"type", "name", "namespace", "doc", "aliases", "fields", "symbols", "size", "items", "values", "default"}
	fieldKeys = []string{"type", "name", "doc", "aliases", "default", "order"}
)

// indexEntryBytes estimates the memory for an entry of a map.
const indexEntryBytes = 64

// parser turns texts into nodes. A text can use the named types of the texts before it.
type parser struct {
	named       map[string]*node
	simpleNames map[string]string // the first full name with each
	primitives  [kindRecord]*node // those without properties
	// size estimates the memory of the nodes, without the strings that they share with the texts.
	size int

	// stored is set while a text is parsed whose names and defaults are not checked.
	stored bool
	// A name can be used before its definition, so these wait for the end of the text.
	references []reference
	checks     []func() error
	records    []*node
}

// reference is the use of a name that was not yet defined.
type reference struct {
	slot  **node
	text  string
	place scope
}

func (r reference) undefined() error {
	if slices.Contains(kindNames[kindRecord:kindUnion], r.text) {
		return r.place.errorf(`%q alone is no type: write an object such as {"type": %[1]q, …} in its place`, r.text)
	}
	return r.place.errorf("the type %.200q is not defined: define it, or add a reference to its schema", qualify(r.text, r.place.space).full)
}

// scope is the surroundings of a type.
type scope struct {
	space string
	// record and field are empty outside of records.
	record, field string
}

func (s scope) errorf(reason string, args ...any) error {
	err := fmt.Errorf(reason, args...)
	if s.record == "" {
		return err
	}
	if s.field == "" {
		return fmt.Errorf("%s: %w", s.record, err)
	}
	return fmt.Errorf("field %s.%.100s: %w", s.record, s.field, err)
}

func (p *parser) parse(text string, stored bool) (root *node, err error) {
	v, err := scanSchema(text)
	if err != nil {
		return nil, err
	}
	p.stored = stored
	p.references = nil
	p.checks = nil
	p.records = nil
	if err := p.parseType(&v, scope{}, &root); err != nil {
		return nil, err
	}
	for _, r := range p.references {
		*r.slot = p.find(r.text, r.place.space)
		if *r.slot == nil {
			return nil, r.undefined()
		}
	}
	for _, check := range p.checks {
		if err := check(); err != nil {
			return nil, err
		}
	}
	if stored {
		return root, nil
	}
	return root, checkDefaults(p.records, len(text))
}

// find returns the type that a name stands for within a namespace, or else without one.
func (p *parser) find(text, space string) *node {
	if n := p.named[qualify(text, space).full]; n != nil {
		return n
	}
	return p.named[text]
}

func (p *parser) newNode(k kind) *node {
	p.size += int(unsafe.Sizeof(node{}) + unsafe.Sizeof(step{}))
	return &node{kind: k, definition: &unnamed}
}

// parseType stores a type in a slot, at the latest at the end of the text.
func (p *parser) parseType(v *value, place scope, slot **node) error {
	switch v.kind {
	case jsonString:
		p.refer(v.text, place, slot)
		return nil
	case jsonArray:
		return p.parseUnion(v, place, slot)
	case jsonObject:
		return p.parseObject(v, place, slot)
	case jsonNull:
		return place.errorf(`null is no type: write "null" in quotes`)
	}
	return place.errorf("%s is no type: a type is a name, an object or an array", v.kind)
}

func (p *parser) refer(text string, place scope, slot **node) {
	if k, ok := primitiveKind(text); ok {
		if p.primitives[k] == nil {
			p.primitives[k] = p.newNode(k)
		}
		*slot = p.primitives[k]
		return
	}
	*slot = p.find(text, place.space)
	if *slot == nil {
		p.references = append(p.references, reference{slot, text, place})
	}
}

func (p *parser) parseObject(v *value, place scope, slot **node) (err error) {
	typeName := v.optionalText("type")
	if typeName == nil {
		return place.errorf(`an object needs a "type" that is a string`)
	}
	k := slices.Index(kindNames[:kindUnion], *typeName)
	if *typeName == "error" {
		k = int(kindRecord)
	}
	if k < 0 {
		p.refer(*typeName, place, slot)
		return nil
	}
	n := p.newNode(kind(k))
	*slot = n
	reserved := typeKeys
	if n.kind == kindEnum {
		reserved = enumKeys
	}
	n.properties = p.properties(v, reserved)
	switch n.kind {
	case kindArray:
		err = p.parseChild(n, v, "items", place)
	case kindMap:
		err = p.parseChild(n, v, "values", place)
	case kindRecord, kindEnum, kindFixed:
		err = p.parseNamed(n, v, place)
	}
	n.logical = parseLogical(n, v)
	return err
}

func (p *parser) properties(v *value, reserved []string) (properties []value) {
	for _, member := range v.items {
		if !slices.Contains(reserved, member.key) {
			properties = append(properties, member)
			p.countValue(&member)
		}
	}
	return properties
}

func (p *parser) countValue(v *value) { p.size += v.count() * int(unsafe.Sizeof(*v)) * 3 / 2 }

func (p *parser) parseChild(n *node, v *value, key string, place scope) error {
	child := v.member(key)
	if child == nil {
		return place.errorf("the %s has no %q", n.kind, key)
	}
	n.children = make([]*node, 1)
	return p.parseType(child, place, &n.children[0])
}

func (p *parser) parseUnion(v *value, place scope, slot **node) error {
	n := p.newNode(kindUnion)
	*slot = n
	n.children = make([]*node, len(v.items))
	p.size += len(v.items)*(int(unsafe.Sizeof(step{}))+indexEntryBytes) + 4*indexEntryBytes
	for i := range v.items {
		if v.items[i].kind == jsonArray {
			return place.errorf("a union cannot be the branch of a union")
		}
		if err := p.parseType(&v.items[i], place, &n.children[i]); err != nil {
			return err
		}
	}
	p.checks = append(p.checks, func() error {
		n.index = make(map[string]int, len(n.children))
		for i, branch := range n.children {
			if !addToIndex(n, branch.branchName(), i) {
				return place.errorf("the union has the branch %s twice", branch.branchName())
			}
		}
		n.choice = newChoice(n)
		return nil
	})
	return nil
}

// addToIndex reports whether the name is new.
func addToIndex(n *node, name string, position int) bool {
	n.index[name] = position
	return len(n.index) > position
}

func (p *parser) parseNamed(n *node, v *value, place scope) error {
	text := v.optionalText("name")
	if text == nil {
		return place.errorf(`the %s has no "name"`, n.kind)
	}
	space := place.space
	if own := v.optionalText("namespace"); own != nil {
		space = *own
	}
	n.definition = &definition{name: qualify(*text, space), doc: v.optionalText("doc")}
	p.size += int(unsafe.Sizeof(definition{})) + len(n.name.full) + 4*indexEntryBytes
	if _, primitive := primitiveKind(n.name.full); primitive {
		return place.errorf("the %s has the name of the primitive type %s", n.kind, n.name.full)
	}
	if len(n.name.full) > nameBytesMax {
		return place.errorf("the name %.100q… has more than %d bytes", n.name.full, nameBytesMax)
	}
	if err := p.checkName(n.name.simple); err != nil {
		return place.errorf("%w", err)
	}
	p.define(n, place)

	place = scope{space: n.name.space, record: n.pathName}
	if err := p.parseTypeAliases(n, v); err != nil {
		return place.errorf("%w", err)
	}
	switch n.kind {
	case kindRecord:
		return p.parseRecord(n, v, place)
	case kindEnum:
		return p.parseEnum(n, v, place)
	}
	size, ok := v.member("size").integer(32)
	if !ok || size < 0 || size > math.MaxInt32-8 { // the longest array in Java
		return place.errorf(`a fixed needs a "size" that is a number of bytes`)
	}
	n.size = int(size)
	return nil
}

// checkName checks the simple name of a type, a field or a symbol. Like Confluent's registry, the
// parser does not check namespaces and aliases: connectors put hyphens there.
func (p *parser) checkName(name string) error {
	if p.stored {
		return nil
	}
	if name == "" || len(name) > nameBytesMax {
		return fmt.Errorf("a name needs 1 to %d bytes", nameBytesMax)
	}
	for i, r := range name {
		if r > math.MaxUint16 || r != '_' && !unicode.IsLetter(r) && (i == 0 || !unicode.IsDigit(r)) {
			return fmt.Errorf("the name %.100q is invalid: a name has letters, digits and _, and does not begin with a digit", name)
		}
	}
	return nil
}

// define makes a type known by its name. A definition may be repeated, as happens when several
// references include one type.
func (p *parser) define(n *node, place scope) {
	if _, taken := p.simpleNames[n.name.simple]; !taken {
		p.simpleNames[n.name.simple] = n.name.full
	}
	n.pathName = n.name.full
	if p.simpleNames[n.name.simple] == n.name.full {
		n.pathName = n.name.simple
	}
	first := p.named[n.name.full]
	if first == nil {
		p.named[n.name.full] = n
		return
	}
	p.checks = append(p.checks, func() error {
		if newPrinter(essential, nil).print(first) != newPrinter(essential, nil).print(n) {
			return place.errorf("the type %s has two different definitions", n.name.full)
		}
		return nil
	})
}

func (p *parser) parseTypeAliases(n *node, v *value) error {
	texts, err := p.parseAliases(v)
	seen := map[string]bool{}
	for _, text := range texts {
		// Java prints ".Name" without its dot, which moves the alias into the namespace of its type.
		alias := qualify(text, n.name.space)
		if alias.space == "" {
			alias = qualify(alias.simple, n.name.space)
		}
		if short := alias.within(n.name.space); !seen[short] {
			seen[short] = true
			n.aliases = append(n.aliases, short)
		}
	}
	return err
}

func (p *parser) parseAliases(v *value) (aliases []string, err error) {
	member := v.member("aliases")
	if member == nil {
		return nil, nil
	}
	if !isArrayOfStrings(member) {
		return nil, errors.New(`"aliases" must be an array of strings`)
	}
	seen := map[string]bool{}
	for _, item := range member.items {
		if !seen[item.text] {
			seen[item.text] = true
			aliases = append(aliases, item.text)
			p.size += indexEntryBytes
		}
	}
	return aliases, nil
}

func isArrayOfStrings(v *value) bool {
	return v != nil && v.kind == jsonArray && !slices.ContainsFunc(v.items, func(item value) bool { return item.kind != jsonString })
}

func (p *parser) parseEnum(n *node, v *value, place scope) error {
	symbols := v.member("symbols")
	if !isArrayOfStrings(symbols) {
		return place.errorf(`an enum needs "symbols", an array of strings`)
	}
	n.index = make(map[string]int, len(symbols.items))
	p.size += len(symbols.items) * indexEntryBytes
	for i, symbol := range symbols.items {
		if err := p.checkName(symbol.text); err != nil {
			return place.errorf("%w", err)
		}
		if !addToIndex(n, symbol.text, i) {
			return place.errorf("the enum has the symbol %.100s twice", symbol.text)
		}
		n.symbols = append(n.symbols, symbol.text)
	}
	n.defaultSymbol = v.optionalText("default")
	if n.defaultSymbol == nil || slices.Contains(n.symbols, *n.defaultSymbol) {
		return nil
	}
	if !p.stored {
		return place.errorf("the default %.100q is no symbol of the enum", *n.defaultSymbol)
	}
	// Before Avro 1.9 it was a property like any other.
	n.defaultSymbol = nil
	n.properties = p.properties(v, typeKeys)
	return nil
}

func (p *parser) parseRecord(n *node, v *value, place scope) error {
	fields := v.member("fields")
	if fields == nil || fields.kind != jsonArray {
		return place.errorf(`a record needs "fields", an array`)
	}
	n.isError = v.member("type").text == "error"
	n.fields = make([]field, len(fields.items))
	n.index = make(map[string]int, len(n.fields))
	p.size += len(n.fields) * (int(unsafe.Sizeof(field{})+unsafe.Sizeof(step{})) + indexEntryBytes)
	p.records = append(p.records, n)
	for i := range n.fields {
		f := &n.fields[i]
		if err := p.parseField(f, &fields.items[i], place); err != nil {
			return err
		}
		if !addToIndex(n, f.name, i) {
			return place.errorf("the record has the field %.100s twice", f.name)
		}
		if f.byDefault == nil {
			n.required++
		}
	}
	return nil
}

func (p *parser) parseField(f *field, v *value, place scope) (err error) {
	name := v.optionalText("name")
	if name == nil {
		return place.errorf(`a field has no "name"`)
	}
	if err := p.checkName(*name); err != nil {
		return place.errorf("%w", err)
	}
	place.field = *name
	*f = field{name: *name, doc: v.optionalText("doc"), properties: p.properties(v, fieldKeys)}
	if byDefault := v.member("default"); byDefault != nil {
		f.byDefault = new(*byDefault)
		p.countValue(byDefault)
	}
	if order := v.member("order"); order != nil {
		switch text := strings.ToLower(order.text); text {
		case "descending", "ignore":
			f.order = text
		case "ascending":
		default:
			return place.errorf(`"order" must be "ascending", "descending" or "ignore"`)
		}
	}
	f.aliases, err = p.parseAliases(v)
	if err != nil {
		return place.errorf("%w", err)
	}
	typ := v.member("type")
	if typ == nil {
		return place.errorf(`it has no "type"`)
	}
	err = p.parseType(typ, place, &f.typ)
	convertFloatDefault(f)
	return err
}
