package jsonschema

import "slices"

const (
	// A record may take stepsPerRecord, and stepsPerByte for each of its bytes. Most take less than
	// one for a byte. A step takes at most about 50 ns.
	stepsPerRecord = 2_000
	stepsPerByte   = 64
	// recordStepsMax keeps the largest record within about 2 s.
	recordStepsMax = 40_000_000
	// bytesPerStep is the length of a text that is compared or hashed in one step.
	bytesPerStep = 16
	// applyDepthMax limits the schemas that are being applied at once, and so ends a cycle of $ref.
	applyDepthMax = 4_000
	// outcomesMax limits the outcomes that are kept for one record.
	outcomesMax = 1 << 16
)

// validator checks a scanned record against nodes. Its methods report whether a value fits, and set
// failure if it does not. Their results mean nothing once steps is negative.
//
// The parameter track asks a method to add the children that it has evaluated to marks.
type validator struct {
	document
	steps   int
	depth   int
	failure failure
	marks   []int32
	// scope has the resources with dynamic anchors that are being applied, the outermost first.
	scope []*dynamicAnchors
	// outcomes keeps alternatives that share a $ref from taking exponential time. Few records need it,
	// so it is used only once steps has fallen below rememberBelow.
	outcomes      map[application]failure
	rememberBelow int
	// buffer is for canonical texts.
	buffer []byte
}

// application is a schema with a value.
type application struct {
	schema *node
	at     int32
}

// validate checks the document, which has a size in bytes, against a schema.
func (v *validator) validate(root *node, size int) error {
	if v.repeated != 0 {
		return v.explain(failure{cause: repeatedName, at: v.repeated})
	}
	v.steps = min(min(size, recordStepsMax/stepsPerByte)*stepsPerByte+stepsPerRecord, recordStepsMax)
	v.rememberBelow = max(v.steps-2*size-stepsPerRecord/4, v.steps/4)
	v.marks = v.marks[:0]
	fits := v.check(root, 0, false)
	found := v.failure
	v.failure = failure{}
	v.outcomes = nil
	switch {
	case v.steps < 0:
		return v.explain(failure{cause: tooCostly})
	case !fits:
		return v.explain(found)
	}
	return nil
}

func (v *validator) fail(why cause, n *node, at int32) bool {
	v.failure = failure{cause: why, schema: n, at: at}
	return false
}

// spend takes steps, and reports whether there were enough.
func (v *validator) spend(steps int) bool {
	v.steps -= steps
	return v.steps >= 0
}

func (v *validator) check(n *node, at int32, track bool) bool {
	if !v.spend(1) {
		return false
	}
	k := v.kind(at)
	if n.kinds&k == 0 && (k != kindNumber || n.kinds&kindInteger == 0 || !v.spend(len(v.bytes(at))/4) || !v.decimal(at).isInteger()) {
		return v.fail(wrongType, n, at)
	}
	if n.constant != nil && !v.isIn(n.constant, at) {
		return v.fail(notConst, n, at)
	}
	if n.enum != nil && !v.isIn(n.enum, at) {
		return v.fail(notInEnum, n, at)
	}
	switch {
	case k == kindString && n.text != nil && !v.checkString(n, at), k&kindNumeric != 0 && n.number != nil && !v.checkNumber(n, at):
		return false
	case k < kindArray && n.logic == nil:
		return true
	case n.isTarget && v.steps < v.rememberBelow && !track && len(v.scope) == 0:
		return v.applyOnce(n, at)
	}
	return v.apply(n, at, track)
}

// applyOnce is apply with a memory of the outcome.
func (v *validator) applyOnce(n *node, at int32) bool {
	v.steps -= 2
	outcome, known := v.outcomes[application{n, at}]
	if !known {
		if !v.apply(n, at, false) {
			outcome = v.failure
		}
		if v.outcomes == nil || len(v.outcomes) == outcomesMax {
			v.outcomes = map[application]failure{}
		}
		v.outcomes[application{n, at}] = outcome
	}
	v.failure = outcome
	return outcome.cause == none && v.steps >= 0
}

// apply checks the keywords that have subschemas.
func (v *validator) apply(n *node, at int32, track bool) bool {
	if v.depth == applyDepthMax {
		v.steps = -1
		return false
	}
	v.depth++
	marks, scope := len(v.marks), len(v.scope)
	if n.anchors != nil && v.spend(scope/4) && !slices.Contains(v.scope, n.anchors) {
		v.scope = append(v.scope, n.anchors)
	}
	k := v.kind(at)
	var unevaluated *node
	if n.logic != nil && k == kindObject {
		unevaluated = n.logic.unevaluatedProperties
	} else if n.logic != nil && k == kindArray {
		unevaluated = n.logic.unevaluatedItems
	}
	tracks := track || unevaluated != nil
	fits := (k != kindObject || n.object == nil || v.checkObject(n, at, tracks)) &&
		(k != kindArray || n.array == nil || v.checkArray(n, at, tracks)) &&
		(n.logic == nil || v.checkLogic(n, at, tracks)) &&
		(unevaluated == nil || v.checkUnevaluated(unevaluated, at, marks))
	if !fits || !track {
		v.marks = v.marks[:marks]
	}
	v.scope = v.scope[:scope]
	v.depth--
	return fits
}

// mark records that a child is evaluated. The steps pay for memory and sorting.
func (v *validator) mark(child int32) {
	v.steps -= 8
	v.marks = append(v.marks, child)
}

// checkUnevaluated checks the children that are not among the marks after a position.
func (v *validator) checkUnevaluated(n *node, at int32, from int) bool {
	marks := v.marks[from:]
	slices.Sort(marks)
	v.steps -= len(marks)
	for _, child := range v.children(at) {
		if _, found := slices.BinarySearch(marks, child); !found {
			if !v.check(n, child, false) {
				return false
			}
			v.mark(child)
		}
	}
	return true
}

func (v *validator) checkLogic(n *node, at int32, track bool) bool {
	r := n.logic
	if r.ref != nil && !v.check(r.ref, at, track) || r.dynamicRef != nil && !v.check(v.dynamicTarget(r), at, track) {
		return false
	}
	for _, part := range r.allOf {
		if !v.check(part, at, track) {
			return false
		}
	}
	enough := 1
	if track {
		enough = len(r.anyOf)
	}
	if r.anyOf != nil && v.countFitting(n, r.anyOf, enough, at, track) == 0 {
		return false
	}
	if r.oneOf != nil {
		if fitting := v.countFitting(n, r.oneOf, 2, at, track); fitting != 1 {
			return fitting > 1 && v.fail(severalAlternatives, n, at)
		}
	}
	if r.not != nil && v.check(r.not, at, false) {
		return v.fail(excluded, n, at)
	}
	if r.condition == nil {
		return true
	}
	branch := r.otherwise
	if v.check(r.condition, at, track) {
		branch = r.then
	}
	return branch == nil || v.check(branch, at, track)
}

func (v *validator) dynamicTarget(r *logicRules) *node {
	if r.isDynamic {
		for _, anchors := range v.scope {
			v.steps -= 1 + len(r.dynamicAnchor)/bytesPerStep
			if target := anchors.nodes[r.dynamicAnchor]; target != nil {
				return target
			}
		}
	}
	return r.dynamicRef
}

// countFitting counts the alternatives that a value fits, until there are enough. If there is none,
// the failure is that of the alternative which the value most likely means.
func (v *validator) countFitting(n *node, alternatives []*node, enough int, at int32, track bool) (fitting int) {
	best, bestRank := failure{cause: noAlternative, schema: n, at: at}, 0
	for _, alternative := range alternatives {
		if v.check(alternative, at, track) {
			fitting++
		} else if rank := v.failure.rank(at); rank > bestRank {
			best, bestRank = v.failure, rank
		}
		if fitting == enough || v.steps < 0 {
			break
		}
	}
	v.failure = best
	return fitting
}
