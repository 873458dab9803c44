package avro

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// Reader is a schema with what its Go type adds to Avro's rules.
type Reader struct {
	// Schema is nil for a reader that takes each payload as it was written.
	Schema format.Schema
	// Inferred is set if the Go type has given the schema. It then implies no enum, no scale of a
	// decimal and no exact spelling of a field, and each field has a default.
	Inferred bool
	// AnyName is set if an inferred record takes one of every name.
	AnyName bool
	// Exact is set if an int or a long is refused where a float or a double would round it.
	Exact bool
	// Holders has the fields whose Go types restrict them.
	Holders map[FieldName]Holder
}

// FieldName is a field with the full name of its record. Both are empty outside of records.
type FieldName struct{ Record, Field string }

// Holder describes the Go type for the innermost values of a field.
type Holder struct {
	// Raw is set for an integer or bytes, which cannot keep a unit or a scale.
	Raw bool
	// Duration is set for a time.Duration, which a plain long gives in nanoseconds.
	Duration bool
}

// Convert returns the conversion from a writer's schema. It fails only if that is too costly.
func (r Reader) Convert(writer format.Schema) (*Conversion, error) {
	w, err := asAvro(writer)
	if err != nil {
		return nil, err
	}
	if err := checkExtents(w.root); err != nil {
		return nil, err
	}
	c := &Conversion{writer: w}
	if r.Schema == nil || r.Schema.LookupKey() == w.LookupKey() {
		c.root = &action{op: opCopy, writer: w.root}
		c.Schema, err = Library(cmp.Or(r.Schema, writer))
		return c, err
	}
	own, err := asAvro(r.Schema)
	if err != nil {
		return nil, err
	}
	p := planner{Reader: r, resolution: resolution{budget: format.NewBudget(format.CheckSteps)}, named: map[pair]*action{}}
	c.root = p.plan(w.root, own.root, place{outermost: true})
	if p.exhausted {
		return nil, errors.New("the two schemas are too complex to resolve")
	}
	c.Schema, err = parseWithLibrary(c.root.target, 0)
	return c, err
}

// planner makes the actions for the types of a writer and a reader.
type planner struct {
	Reader
	resolution
	// named has the actions for records and enums, also while they are being made.
	named map[pair]*action
	// targets counts the named types of the target.
	targets int
}

// place is where two types meet.
type place struct {
	Holder
	outermost bool
}

var nullType = &node{kind: kindNull, definition: &unnamed}

func refusal(w *node, reason string, args ...any) *action {
	return &action{op: opRefuse, writer: w, target: nullType, reason: fmt.Sprintf(reason, args...)}
}

// remedy chooses between the advice for a Go type and for a schema's text.
func (p *planner) remedy(forType, forText string) string {
	if p.Inferred {
		return forType
	}
	return forText
}

// targetLike returns a type like n for the target, without its fields or children. A named one
// gets a namespace of its own, since one name can come from both schemas and in several forms.
func (p *planner) targetLike(n *node) *node {
	t := &node{kind: n.kind, logical: n.logical, definition: &unnamed}
	if n.isNamed() {
		p.targets++
		t.definition = &definition{name: qualify(n.name.simple, "t"+strconv.Itoa(p.targets)), symbols: n.symbols, size: n.size}
	}
	return t
}

func (p *planner) plan(w, r *node, at place) *action {
	if at.outermost {
		at.Holder = p.Holders[FieldName{}]
	}
	if w.kind == kindUnion {
		return p.planUnion(w, r, at)
	}
	return p.planBranch(w, r, nil, at)
}

// planUnion gives the target a branch for each type that the reader gets, and no union if that is
// only one.
func (p *planner) planUnion(w, r *node, at place) *action {
	a := &action{op: opUnion, writer: w, target: p.targetLike(w)}
	copies := true
	for i, branch := range w.children {
		inner := p.planBranch(branch, r, w, at)
		p.spend(len(a.target.children) / 8)
		position := slices.IndexFunc(a.target.children, func(t *node) bool { return t.branchName() == inner.target.branchName() })
		switch {
		case inner.op == opRefuse:
			position = -1
		case position < 0:
			position = len(a.target.children)
			a.target.children = append(a.target.children, inner.target)
		case a.target.children[position].logical != inner.target.logical:
			inner = otherMeaning(branch, a.target.children[position])
			position = -1
		}
		a.inner = append(a.inner, inner)
		a.positions = append(a.positions, position)
		copies = copies && inner.op == opCopy && position == i
	}
	if len(a.target.children) < 2 && w != r { // a default has its index
		a.target = append(a.target.children, nullType)[0]
		a.positions = slices.Repeat([]int{-1}, len(a.inner))
	} else if copies {
		a.op = opCopy
	}
	return a
}

// planBranch returns the action for a type that is no union. It is a branch of union, or that is
// nil.
func (p *planner) planBranch(w, r, union *node, at place) *action {
	branches := []*node{r}
	if r.kind == kindUnion {
		branches = r.children
	}
	var first *action
	for _, branch := range p.candidates(w, branches, union, at) {
		a := p.planSame(w, branch, at)
		if !a.alwaysFails() {
			return a
		}
		first = cmp.Or(first, a)
	}
	switch {
	case first != nil:
		return first
	case w.kind == kindNull:
		return refusal(w, "is null: %s", p.remedy("make its Go type a pointer", `give it a union with "null" in the reader's schema`))
	case w.kind == kindRecord && r.kind == kindRecord && at.outermost && p.Inferred && !p.isClaimed(r, union):
		return refusal(w, "has the type %s: if that is meant, give the codec schema.Name(%[1]q)", w.name.full)
	case w.kind == kindRecord && r.kind == kindRecord && at.outermost:
		return refusal(w, "has the type %s, and not %s: read several types with schema.OneOf", w.name.full, r.name.full)
	}
	return refusal(w, "was written as %s, which cannot be read as %s: %s", describe(w), describe(r),
		p.remedy("change its Go type, or read the record as a map[string]any", "give it that type in the reader's schema, or a union with it"))
}

// alwaysFails reports whether an action refuses all values, itself or in one of its fields.
func (a *action) alwaysFails() bool {
	return a.op == opRefuse || a.op == opRecord && slices.ContainsFunc(a.inner, func(f *action) bool { return f != nil && f.op == opRefuse })
}

// planSame returns the action for two types that are no unions, and for which fit is true.
func (p *planner) planSame(w, r *node, at place) *action {
	defer p.ascend()
	switch {
	case !p.descend():
		return refusal(w, "is too complex")
	case w.kind == kindArray, w.kind == kindMap:
		inner := p.plan(w.children[0], r.children[0], place{Holder: at.Holder})
		a := &action{op: opBlocks, writer: w, target: p.targetLike(r), inner: []*action{inner}}
		a.target.children = []*node{inner.target}
		if inner.op == opCopy {
			a.op = opCopy
		}
		return a
	case w.kind != kindRecord && r.kind != kindEnum:
		return p.planLeaf(w, r, at.Holder)
	}
	a := p.named[pair{r, w}]
	if a == nil {
		p.spend(pairSteps + len(w.symbols))
		a = &action{writer: w, target: p.targetLike(r)}
		p.named[pair{r, w}] = a
		if w.kind == kindEnum {
			planEnum(a, r)
		} else {
			p.planRecord(a, r)
		}
	}
	if at.outermost && p.Inferred && a.op == opRecord && len(a.defaults) == len(r.fields) && len(r.fields) > 0 && len(w.fields) > 0 {
		return refusal(w, "has no field in common with the Go type: name the fields with tags such as `avro:%q`", w.fields[0].name)
	}
	return a
}

func planEnum(a *action, r *node) {
	a.reason = fmt.Sprintf(`which the reader's enum %s lacks: add it, or give the enum a "default"`, r.name.full)
	for i, symbol := range a.writer.symbols {
		position, known := r.index[symbol]
		if !known && r.defaultSymbol != nil {
			position = r.index[*r.defaultSymbol]
		} else if !known {
			position = -1
		}
		a.positions = append(a.positions, position)
		if position != i {
			a.op = opEnum
		}
	}
}

func (p *planner) planRecord(a *action, r *node) {
	w := a.writer
	a.op = opRecord // a record that contains itself is never copied
	sources, err := p.matchFields(w, r)
	if err != nil {
		*a = *refusal(w, "cannot be read: %v", err)
		return
	}
	a.inner = make([]*action, len(w.fields))
	a.positions = slices.Repeat([]int{-1}, len(w.fields))
	a.target.fields = make([]field, len(r.fields))
	copies, missing := len(w.fields) == len(r.fields), ""
	for i := range r.fields {
		f, source := &r.fields[i], sources[i]
		at := place{Holder: p.Holders[FieldName{r.name.full, f.name}]}
		var inner *action
		if source >= 0 {
			inner = p.plan(w.fields[source].typ, f.typ, at)
			a.inner[source] = inner
			a.positions[source] = i
		} else if encoded, ok := p.encodeDefault(f); ok {
			inner = p.plan(f.typ, f.typ, at)
			a.defaults = append(a.defaults, defaultField{i, encoded})
		} else {
			inner = &action{target: nullType}
			missing = f.name
		}
		a.target.fields[i] = field{name: f.name, typ: inner.target}
		copies = copies && source == i && inner.op == opCopy
	}
	order := slices.DeleteFunc(slices.Clone(a.positions), func(position int) bool { return position < 0 })
	for _, d := range a.defaults {
		order = append(order, d.position)
	}
	a.reorders = !slices.IsSorted(order)
	if missing != "" {
		*a = *refusal(w, "lacks the field %s: give that a valid default in the reader's schema, or the writer's name as an alias", missing)
	} else if copies {
		a.op = opCopy
	}
}

// encodeDefault returns the value of a field that the writer lacks. A nullable field without a
// usable default is null.
func (p *planner) encodeDefault(f *field) (encoded []byte, ok bool) {
	e := newEncoder(nil, 0)
	ok = f.byDefault != nil && e.canEncodeDefault(f) || e.canEncodeDefault(&field{typ: f.typ, byDefault: &value{kind: jsonNull}})
	p.spend(len(e.out))
	return e.out, ok
}
