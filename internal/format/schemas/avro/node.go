package avro

import (
	"fmt"
	"slices"
	"strings"
)

const (
	// nameBytesMax limits a name with its namespace. Types inherit a namespace, so without a limit a
	// short text could stand for gigabytes of names.
	nameBytesMax = 1024
	// typeDepthMax limits how deep types nest through their names, and with it all recursion on them.
	typeDepthMax = 10_000
)

type kind uint8

const (
	kindNull kind = iota
	kindBoolean
	kindInt
	kindLong
	kindFloat
	kindDouble
	kindBytes
	kindString
	kindRecord
	kindEnum
	kindFixed
	kindArray
	kindMap
	kindUnion
)

var kindNames = [...]string{"null", "boolean", "int", "long", "float", "double", "bytes", "string",
	"record", "enum", "fixed", "array", "map", "union"}

func (k kind) String() string { return kindNames[k] }

func primitiveKind(name string) (kind, bool) {
	i := slices.Index(kindNames[:kindRecord], name)
	return kind(i), i >= 0
}

// name is the name of a record, enum or fixed.
type name struct{ full, space, simple string }

// qualify returns the name that a text stands for within a namespace.
func qualify(text, space string) name {
	if dot := strings.LastIndexByte(text, '.'); dot >= 0 {
		space, text = text[:dot], text[dot+1:]
	}
	if space == "" {
		return name{full: text, simple: text}
	}
	return name{full: space + "." + text, space: space, simple: text}
}

// within returns the shortest text that stands for the name within a namespace.
func (n name) within(space string) string {
	if _, primitive := primitiveKind(n.simple); n.space == space && !primitive {
		return n.simple
	}
	return n.full
}

// node is a type. All uses of a named type share its node, so nodes can form cycles.
type node struct {
	kind    kind
	logical logical
	// properties has the keys without a meaning to the parser, including those of a logical type.
	properties []value
	// children has the item type of an array, the value type of a map, or the branches of a union.
	children []*node
	// index has the position of each field, symbol or branch by its name.
	index map[string]int
	*definition
	program
	choice
}

// definition has the parts of a named type. Other types share an empty one.
type definition struct {
	name name
	doc  *string
	// aliases has the shortest text for each alias within the namespace of the type.
	aliases []string
	// pathName is the simple name, or the full name if an earlier type has that simple name.
	pathName string

	isError  bool
	fields   []field
	required int // the number of fields without a default

	symbols       []string
	defaultSymbol *string

	size int
}

type field struct {
	name string
	typ  *node
	doc  *string
	// byDefault is nil if the field has no default. It need not be valid in a stored schema.
	byDefault *value
	// order is empty for "ascending".
	order      string
	aliases    []string
	properties []value
}

var unnamed definition

func (n *node) isNamed() bool { return n.definition != &unnamed }

// branchName returns the name of the type as the branch of a union.
func (n *node) branchName() string {
	if n.isNamed() {
		return n.name.full
	}
	return n.kind.String()
}

// describe returns a short text for a type in a message.
func describe(n *node) string {
	switch {
	case n.logical.kind == logicalDecimal:
		return fmt.Sprintf("decimal(%d,%d) in %s", n.logical.precision, n.logical.scale, n.kind)
	case n.isNamed():
		return n.kind.String() + " " + n.name.full
	case n.logical.kind != logicalNone:
		return n.kind.String() + " (" + n.logical.name + ")"
	case n.kind == kindArray, n.kind == kindMap:
		return n.kind.String() + " of " + describe(n.children[0])
	case n.kind == kindUnion:
		var names []string
		for _, branch := range n.children[:min(len(n.children), listedMax+1)] {
			names = append(names, branch.branchName())
		}
		return "[" + list(names) + "]"
	}
	return n.kind.String()
}

// listedMax is the number of names that a message lists.
const listedMax = 8

func list(names []string) string {
	if len(names) > listedMax {
		return strings.Join(names[:listedMax], ", ") + ", …"
	}
	return strings.Join(names, ", ")
}
