package jsonschema

import (
	"fmt"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

const (
	// compareDepthMax limits the pairs of schemas that are being compared at once.
	compareDepthMax = 2_000
	// pairSteps is the cost of a pair of schemas, with the memory for its outcome.
	pairSteps = 20
)

// Compare follows the rules of Confluent's registry. They compare keyword by keyword, so they
// refuse some harmless changes, and overlook some keywords. A change in one of those is a warning.
func (s *schema) Compare(earlier format.Schema, how format.Comparison) ([]format.Problem, error) {
	c := comparer{Comparison: how, shapes: shapes{}, outcomes: map[pair]outcome{}, reported: map[pair]bool{}}
	writer, reader := earlier.(*schema).root, s.root
	if how.Direction == format.Forward {
		writer, reader = reader, writer
	}
	c.compareNodes(nil, writer, reader)
	if c.exhausted {
		return nil, format.ErrTooComplex
	}
	return c.problems, nil
}

// comparer finds the reasons why a reader's schema refuses records of a writer's schema.
//
// One set of rules serves two modes. While it reports, the comparer collects problems. While it
// probes, which it does to pair the subschemas of combinations, it only sets failed.
type comparer struct {
	format.Comparison
	shapes    shapes
	depth     int
	exhausted bool

	problems []format.Problem
	warnings int
	reported map[pair]bool

	probing, failed bool
	outcomes        map[pair]outcome
	// fitting has the pairs that were found to fit, in order. They may rest on an assumption.
	fitting []pair
}

type pair struct{ writer, reader *shape }

// outcome is the state of a probe of a pair.
type outcome uint8

const (
	unknown outcome = iota
	pending
	// assumed is pending, and a recursive schema has met the pair again, which counted as fitting.
	assumed
	fit
	unfit
)

// route is the path to a field, from its end. The root is nil.
type route struct {
	parent *route
	step   string
	// isName is set if step is the name of a property, and not a text such as "[]".
	isName bool
}

func (r *route) property(name string) *route { return &route{r, name, true} }

func (r *route) then(step string) *route { return &route{r, step, false} }

func (r *route) String() string {
	if r == nil {
		return ""
	}
	path := r.parent.String()
	switch {
	case r.isName:
		path = joinField(path, r.step)
	case path == "" || r.step[0] == '[':
		path += r.step
	default:
		path += "." + r.step
	}
	return shorten(path, pathBytesMax)
}

// spend takes steps, and reports whether the comparison goes on.
func (c *comparer) spend(steps int) bool {
	if c.failed || len(c.problems) >= format.ProblemsMax {
		return false
	}
	c.exhausted = c.exhausted || !c.Budget.Spend(steps)
	return !c.exhausted
}

// spendOn takes the steps for looking up or comparing a text.
func (c *comparer) spendOn(text string) bool { return c.spend(1 + len(text)/256) }

// wording is a change with its remedy.
type wording struct{ change, remedy string }

// either returns the first value if the new schema is the reader's, and else the second.
func either[T any](c *comparer, backward, forward T) T {
	if c.Direction == format.Backward {
		return backward
	}
	return forward
}

// refuse records an incompatible change. Its words are needed only for a report.
func (c *comparer) refuse(at *route, kind string, words func() wording) {
	if c.probing {
		c.failed = true
	} else {
		c.report(at, kind, words, false)
	}
}

// warn records a change that Confluent's rules accept, although the reader may refuse records.
// Warnings leave room for the problems that decide.
func (c *comparer) warn(at *route, kind string, words func() wording) {
	if !c.probing && c.warnings < format.ProblemsMax/2 {
		c.warnings++
		c.report(at, kind, words, true)
	}
}

func (c *comparer) report(at *route, kind string, words func() wording, isWarning bool) {
	if !c.spend(pairSteps + c.depth) {
		return
	}
	w := words()
	if at == nil {
		w.change = "the record " + w.change
	} else if at.parent == nil && !at.isName {
		at = at.parent.then("record").then(at.step)
	}
	c.problems = append(c.problems, format.Problem{Kind: kind, Path: at.String(), Change: w.change, Remedy: w.remedy, Warning: isWarning})
}

// onlyInReader words a constraint that the writer lacks.
func (c *comparer) onlyInReader(constraint string) wording {
	return either(c, wording{"gains " + constraint, "leave that out"}, wording{"loses " + constraint, "keep that"})
}

// differs words a keyword that has different values.
func (c *comparer) differs(keyword string, writer, reader any) wording {
	earlier, next := either(c, writer, reader), either(c, reader, writer)
	return wording{fmt.Sprintf("changes its %s from %v to %v", keyword, earlier, next), fmt.Sprintf("keep %v", earlier)}
}

func (c *comparer) compareNodes(at *route, writer, reader *node) {
	c.compare(at, c.shapes.of(writer), c.shapes.of(reader))
}

func (c *comparer) compare(at *route, writer, reader *shape) {
	if c.probing {
		c.failed = c.failed || !c.fits(writer, reader)
	} else if p := (pair{writer, reader}); !c.reported[p] && c.spend(pairSteps) {
		c.reported[p] = true
		c.applyRules(at, writer, reader)
	}
}

func (c *comparer) nodeFits(writer, reader *node) bool {
	return c.fits(c.shapes.of(writer), c.shapes.of(reader))
}

// fits probes whether the reader accepts the records of the writer.
func (c *comparer) fits(writer, reader *shape) bool {
	p := pair{writer, reader}
	if !c.spend(1) {
		return false
	}
	switch c.outcomes[p] {
	case pending, assumed:
		c.outcomes[p] = assumed
		return true
	case fit:
		return true
	case unfit:
		return false
	}
	c.spend(pairSteps)
	c.outcomes[p] = pending
	wasProbing, since := c.probing, len(c.fitting)
	c.probing = true
	c.applyRules(nil, writer, reader)
	failed := c.failed
	c.probing = wasProbing
	c.failed = false
	if !failed {
		c.outcomes[p] = fit
		c.fitting = append(c.fitting, p)
		return true
	}
	if c.outcomes[p] == assumed {
		for _, doubtful := range c.fitting[since:] {
			delete(c.outcomes, doubtful)
		}
		c.fitting = c.fitting[:since]
	}
	c.outcomes[p] = unfit
	return false
}

func (c *comparer) applyRules(at *route, writer, reader *shape) {
	if c.depth == compareDepthMax {
		c.exhausted = true
		return
	}
	c.depth++
	defer func() { c.depth-- }()
	switch {
	case writer.class == classNothing || reader.class == classAny:
	case writer.isCombination() && reader.isCombination():
		c.compareCombinations(at, writer, reader)
	case writer.isCombination() || reader.isCombination():
		c.compareWithCombination(at, writer, reader)
	case writer.class != reader.class || writer.family() != reader.family():
		if !writer.node.isConnectBytes || !reader.node.isConnectBytes {
			c.refuseType(at, "TYPE_CHANGED", writer, reader)
			return
		}
		c.warn(at, "TYPE_CHANGED", func() wording { return c.differentTypes(writer, reader) })
	case reader.class == classEnum:
		c.compareValues(at, writer.node.enum, reader.node.enum)
	case reader.class == classConst:
		c.compareValues(at, writer.node.constant, reader.node.constant)
	case reader.class == classNot:
		if !c.nodeFits(reader.node.logic.not, writer.node.logic.not) {
			c.refuse(at, "NOT_TYPE_EXTENDED", func() wording {
				return wording{"excludes " + either(c, "more", "fewer") + ` values with "not"`, `keep the schema of "not"`}
			})
		}
	case reader.class == classConditional:
		c.compareConditionals(at, writer.node.logic, reader.node.logic)
	default:
		c.compareTypes(at, writer, reader)
	}
}

func (c *comparer) refuseType(at *route, kind string, writer, reader *shape) {
	c.refuse(at, kind, func() wording {
		w := c.differentTypes(writer, reader)
		if at != nil && at.isName {
			w.remedy += ", and use a new property for the other type"
		}
		return w
	})
}

func (c *comparer) differentTypes(writer, reader *shape) wording {
	return c.differs("type", c.shapes.describe(writer, 1), c.shapes.describe(reader, 1))
}

func (c *comparer) compareTypes(at *route, writer, reader *shape) {
	if writer.isImplied && !reader.isImplied {
		c.warn(at, "TYPE_ADDED", func() wording { return c.onlyInReader("the type " + reader.kinds.String()) })
	}
	w, r := writer.node, reader.node
	switch reader.family() {
	case kindNumeric:
		if writer.kinds&^reader.kinds != 0 {
			c.refuseType(at, "TYPE_NARROWED", writer, reader)
		}
		c.compareNumbers(at, w.number, r.number)
	case kindString:
		c.compareStrings(at, w.text, r.text)
	case kindArray:
		c.compareArrays(at, arrayOf(w), arrayOf(r))
	case kindObject:
		c.compareObjects(at, objectOf(w), objectOf(r))
	}
}

// compareOverlooked warns if the reader has a subschema that may refuse what the writer's allows.
func (c *comparer) compareOverlooked(at *route, kind, keyword string, writer, reader *node) {
	switch {
	case c.probing || reader == nil || c.shapes.of(reader).class == classAny:
	case writer == nil:
		c.warn(at, kind+"_ADDED", func() wording { return c.onlyInReader(keyword) })
	case !c.nodeFits(writer, reader):
		c.warn(at, kind+"_CHANGED", func() wording { return wording{"changes " + keyword, "keep that as it was"} })
	}
}

func (c *comparer) compareConditionals(at *route, writer, reader *logicRules) {
	if c.probing {
		return
	}
	if w, r := writer.condition, reader.condition; r != nil && (w == nil || !c.nodeFits(w, r) || !c.nodeFits(r, w)) {
		c.warn(at, "IF_CHANGED", func() wording { return wording{`changes its condition "if"`, "keep that as it was"} })
	}
	c.compareOverlooked(at, "THEN", `the schema of "then"`, writer.then, reader.then)
	c.compareOverlooked(at, "ELSE", `the schema of "else"`, writer.otherwise, reader.otherwise)
}
