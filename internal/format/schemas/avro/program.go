package avro

// program is a type as the validator runs it.
type program struct {
	// steps has a step for each field that takes bytes, for each branch, or for the items.
	steps []step
	// isEmpty is set if values take no bytes.
	isEmpty           bool
	started, compiled bool
}

// step checks one value.
type step struct {
	// kind is that of node, except that a float and a double are a fixed.
	kind kind
	// size is the bytes of a fixed, or the number of an enum's symbols.
	size int
	// levels counts the records between outer and node. Each has one field that takes bytes, and is
	// skipped, so that the time for a payload depends on its length and not on the schema's depth.
	levels      int
	node, outer *node
	// field is empty for an item or a branch.
	field string
}

// compile sets the program of a type and of all that it uses. It fails if they nest too deep.
func compile(n *node, depth int) bool {
	if n.started {
		return true
	}
	if depth > typeDepthMax {
		return false
	}
	n.started = true
	for _, child := range n.children {
		if !compile(child, depth+1) {
			return false
		}
		n.steps = append(n.steps, stepFor(child, ""))
	}
	for _, f := range n.fields {
		if !compile(f.typ, depth+1) {
			return false
		}
		if !f.typ.isEmpty { // a type that contains itself is never empty
			n.steps = append(n.steps, stepFor(f.typ, f.name))
		}
	}
	n.isEmpty = n.kind == kindNull || n.kind == kindRecord && len(n.steps) == 0 || n.kind == kindFixed && n.size == 0
	n.compiled = true
	return true
}

func stepFor(n *node, field string) step {
	s := step{kind: n.kind, size: n.size, node: n}
	switch {
	case n.isFloat():
		s.kind = kindFixed
		s.size = n.bits() / 8
	case n.kind == kindEnum:
		s.size = len(n.symbols)
	case n.kind == kindRecord && n.compiled && len(n.steps) == 1:
		s = n.steps[0]
		s.levels++
	}
	s.outer = n
	s.field = field
	return s
}
