package avro

import (
	"slices"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// pairSteps is the cost of remembering a pair, set so that a budget also bounds memory.
const pairSteps = 20

// pair has the type that reads a value, and the type that wrote it.
type pair struct{ reader, writer *node }

// resolution decides whether one type can read another, with the verdicts of Java's
// SchemaCompatibility.
type resolution struct {
	budget *format.Budget
	// verdicts has the pairs of named types. A pair counts as readable while it is being decided,
	// which ends recursion.
	verdicts map[pair]bool
	depth    int
	// exhausted is set once the budget is spent. Verdicts mean nothing from then on.
	exhausted bool
}

func (r *resolution) spend(steps int) bool {
	r.exhausted = r.exhausted || !r.budget.Spend(steps)
	return !r.exhausted
}

// descend reports whether one more level is allowed. Two cycles of types can make a path as long as
// the product of their lengths.
func (r *resolution) descend() bool {
	r.depth++
	r.exhausted = r.exhausted || r.depth > 2*typeDepthMax
	return r.spend(1)
}

func (r *resolution) ascend() { r.depth-- }

func (r *resolution) readable(reader, writer *node) bool {
	defer r.ascend()
	switch {
	case !r.descend():
		return false
	case writer.kind == kindUnion:
		all := true
		for _, branch := range writer.children {
			all = r.readable(reader, branch) && all
		}
		return all
	case reader.kind == kindUnion:
		_, ok := r.branchFor(reader, writer)
		return ok
	case reader.kind != writer.kind:
		return isPromotion(reader.kind, writer.kind)
	case reader.kind == kindArray, reader.kind == kindMap:
		return r.readable(reader.children[0], writer.children[0])
	case !reader.isNamed():
		return true
	}
	both := pair{reader, writer}
	verdict, known := r.verdicts[both]
	if !known && r.spend(pairSteps) {
		r.verdicts[both] = true
		verdict = r.readableNamed(reader, writer)
		r.verdicts[both] = verdict
	}
	return verdict
}

func isPromotion(reader, writer kind) bool {
	return kindInt <= writer && writer < reader && reader <= kindDouble ||
		reader == kindBytes && writer == kindString || reader == kindString && writer == kindBytes
}

func (r *resolution) readableNamed(reader, writer *node) bool {
	if !r.namesMatch(reader, writer) {
		return false
	}
	switch reader.kind {
	case kindFixed:
		return reader.size == writer.size
	case kindEnum:
		return len(r.unreadableSymbols(reader, writer)) == 0
	}
	all := true
	for i := range reader.fields {
		f := &reader.fields[i]
		switch sources := r.sourcesOf(f, writer); len(sources) {
		case 0:
			all = all && f.byDefault != nil
		case 1:
			all = r.readable(f.typ, sources[0].typ) && all
		default:
			all = false
		}
	}
	return all
}

// namesMatch ignores the namespaces of the types, but not those of aliases.
func (r *resolution) namesMatch(reader, writer *node) bool {
	return reader.name.simple == writer.name.simple ||
		len(reader.aliases) > 0 && canAlias(reader, writer) && r.spend(1+len(reader.aliases)/8) &&
			slices.Contains(reader.aliases, writer.name.within(reader.name.space))
}

// canAlias reports whether an alias can name the writer. One without a namespace inherits the
// reader's.
func canAlias(reader, writer *node) bool { return writer.name.space != "" || reader.name.space == "" }

func (r *resolution) unreadableSymbols(reader, writer *node) (symbols []string) {
	if reader.defaultSymbol != nil || !r.spend(len(writer.symbols)) {
		return nil
	}
	for _, symbol := range writer.symbols {
		if _, ok := reader.index[symbol]; !ok {
			symbols = append(symbols, symbol)
		}
	}
	return symbols
}

// sourcesOf returns the fields of a writer's record that have the name or an alias of a field.
func (r *resolution) sourcesOf(f *field, writer *node) (sources []*field) {
	if !r.spend(1 + len(f.aliases)) {
		return nil
	}
	if at, ok := writer.index[f.name]; ok {
		sources = append(sources, &writer.fields[at])
	}
	for _, alias := range f.aliases {
		if at, ok := writer.index[alias]; ok {
			sources = append(sources, &writer.fields[at])
		}
	}
	return sources
}

// branchFor returns the branch of a union that reads a type. If there is none, it returns a branch
// that fails only in its content, or nil.
func (r *resolution) branchFor(union, writer *node) (branch *node, readable bool) {
	if at, ok := union.index[writer.branchName()]; ok && union.children[at].kind == writer.kind {
		branch = union.children[at]
		if r.readable(branch, writer) {
			return branch, true
		}
	}
	if !r.spend(len(union.children) / 8) {
		return nil, false
	}
	for _, other := range union.children {
		related := other.kind == writer.kind && other != branch && r.namesMatch(other, writer)
		if isPromotion(other.kind, writer.kind) || related && r.readable(other, writer) {
			return other, true
		}
		if related && branch == nil {
			branch = other
		}
	}
	return branch, false
}
