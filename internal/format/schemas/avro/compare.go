package avro

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

func (s *schema) Compare(earlier format.Schema, how format.Comparison) ([]format.Problem, error) {
	c := comparison{
		resolution: resolution{budget: how.Budget, verdicts: map[pair]bool{}},
		forward:    how.Direction == format.Forward,
		explained:  map[visit]bool{},
	}
	if c.budget == nil {
		c.budget = format.NewBudget(format.CheckSteps)
	}
	reader, writer := byAge(c.forward, s.root, earlier.(*schema).root)
	c.explain(reader, writer, site{readable: c.readable(reader, writer), types: pair{reader, writer}})
	if c.exhausted {
		return nil, format.ErrTooComplex
	}
	all := append(c.problems, c.warnings...)
	return all[:min(len(all), format.ProblemsMax)], nil
}

// byAge turns a reader and a writer into the new and the earlier one, and the other way round.
func byAge[T any](forward bool, a, b T) (T, T) {
	if forward {
		return b, a
	}
	return a, b
}

// comparison puts the verdicts of a resolution into words. The words describe the change from the
// earlier schema to the new one, whichever of them reads.
type comparison struct {
	resolution
	forward            bool
	explained          map[visit]bool
	problems, warnings []format.Problem
}

type visit struct {
	pair
	readable bool
}

// site is the field in which two types meet.
type site struct {
	// record and field have the names in the new schema. They are empty outside of records.
	record, field string
	// types has the whole types of the field.
	types pair
	// readable is set below a pair of types that is readable, where only warnings can arise.
	readable bool
}

func (at site) problem(kind, change, remedy string) format.Problem {
	p := format.Problem{Kind: kind, Path: at.record + "." + at.field, Change: change, Remedy: remedy}
	if at.record == "" {
		p.Path = ""
		p.Change = "the schema " + change
	}
	return p
}

// wants reports whether a problem at a site is to be added.
func (c *comparison) wants(at site) bool { return !at.readable && len(c.problems) < format.ProblemsMax }

func (c *comparison) add(at site, kind, change, remedy string) {
	p := at.problem(kind, change, remedy)
	if c.spend(100) && !slices.Contains(c.problems, p) {
		c.problems = append(c.problems, p)
	}
}

func (c *comparison) explain(reader, writer *node, at site) {
	defer c.ascend()
	switch {
	case !c.descend(), len(c.problems) == format.ProblemsMax:
	case writer.kind == kindUnion:
		for _, branch := range writer.children {
			c.explain(reader, branch, at)
		}
	case reader.kind == kindUnion:
		branch, readable := c.branchFor(reader, writer)
		if branch != nil {
			at.readable = at.readable || readable
			c.explain(branch, writer, at)
		} else if c.wants(at) {
			c.addMissingBranch(writer, at)
		}
	case reader.kind != writer.kind && !isPromotion(reader.kind, writer.kind):
		if c.wants(at) {
			c.addTypeMismatch(at)
		}
	case reader.kind == kindArray, reader.kind == kindMap:
		c.explain(reader.children[0], writer.children[0], at)
	default:
		c.warnOfLogicalTypes(reader, writer, at)
		c.warnOfRounding(reader, writer, at)
		if v := (visit{pair{reader, writer}, at.readable}); reader.isNamed() && !c.explained[v] && c.spend(pairSteps) {
			c.explained[v] = true
			c.explainNamed(reader, writer, at)
		}
	}
}

func (c *comparison) typeChange(at site) string {
	next, earlier := byAge(c.forward, at.types.reader, at.types.writer)
	return fmt.Sprintf("changes from %s to %s", describe(earlier), describe(next))
}

// orNewField completes a remedy with the alternative to a change of type.
func (at site) orNewField(remedy string) string {
	if at.record == "" {
		return remedy + ", or use another subject"
	}
	return remedy + ", or add a field with another name and a default"
}

func (c *comparison) addTypeMismatch(at site) {
	c.add(at, "TYPE_MISMATCH", c.typeChange(at), at.orNewField("keep the type"))
}

func (c *comparison) addMissingBranch(writer *node, at site) {
	remedy := "keep " + describe(writer) + " as a branch of the union"
	if c.forward {
		remedy = at.orNewField("leave out " + describe(writer))
	}
	c.add(at, "MISSING_UNION_BRANCH", c.typeChange(at), remedy)
}

func (c *comparison) explainNamed(reader, writer *node, at site) {
	next, earlier := byAge(c.forward, reader, writer)
	if c.wants(at) && !c.namesMatch(reader, writer) {
		remedy := "keep the name"
		if !c.forward && canAlias(reader, writer) {
			remedy += fmt.Sprintf(`, or add "aliases": [%q]`, earlier.name.full)
		}
		c.add(at, "NAME_MISMATCH", fmt.Sprintf("renames %s %s to %s", earlier.kind, earlier.name.full, next.name.full), remedy)
	}
	if c.wants(at) && reader.size != writer.size {
		c.add(at, "FIXED_SIZE_MISMATCH", fmt.Sprintf("resizes fixed %s from %d to %d bytes", next.pathName, earlier.size, next.size),
			at.orNewField("keep the size"))
	}
	if symbols := c.unreadableSymbols(reader, writer); c.wants(at) && len(symbols) > 0 {
		change, remedy := "drops %s from enum %s", `keep all symbols, or give the enum a "default"`
		if c.forward {
			change, remedy = "adds %s to enum %s", `add symbols only after the enum has a "default" in the earlier versions`
		}
		c.add(at, "MISSING_ENUM_SYMBOLS", fmt.Sprintf(change, list(symbols), next.pathName), remedy)
	}
	for i := range reader.fields {
		c.explainField(&reader.fields[i], reader, writer, site{record: next.pathName, readable: at.readable})
	}
}

func (c *comparison) explainField(f *field, reader, writer *node, at site) {
	at.field = f.name
	switch sources := c.sourcesOf(f, writer); {
	case len(sources) == 1:
		at.field, _ = byAge(c.forward, f.name, sources[0].name)
		at.types = pair{f.typ, sources[0].typ}
		c.explain(f.typ, sources[0].typ, at)
	case len(sources) == 0 && f.byDefault != nil:
		c.warnOfRename(f, writer, at)
	case !c.wants(at):
	case len(sources) > 1:
		remedy := "remove the alias"
		if c.forward {
			remedy = "give the field " + sources[1].name + " another name"
		}
		c.add(at, "AMBIGUOUS_FIELD_ALIAS", fmt.Sprintf("matches both %s and, by an alias, %s", sources[0].name, sources[1].name), remedy)
	case c.forward:
		c.add(at, "READER_FIELD_MISSING_DEFAULT_VALUE", "is removed and had no default",
			"keep it, or remove it only after it has a default in the earlier versions")
	default:
		c.add(at, "READER_FIELD_MISSING_DEFAULT_VALUE", "is new and has no default", c.remedyForNewField(f, reader, writer))
	}
}

func (c *comparison) remedyForNewField(f *field, next, earlier *node) string {
	remedy := "give it a default"
	if _, nullable := f.typ.index["null"]; nullable && f.typ.kind == kindUnion {
		remedy = `give it "default": null`
	}
	c.spend(len(earlier.fields))
	for _, old := range earlier.fields {
		if _, kept := next.index[old.name]; !kept && old.typ.branchName() == f.typ.branchName() {
			return fmt.Sprintf(`%s, or "aliases": [%q] if that was its name`, remedy, old.name)
		}
	}
	return remedy
}

// warnOfLogicalTypes warns if the same bytes stand for another value. Avro's rules ignore that.
func (c *comparison) warnOfLogicalTypes(reader, writer *node, at site) {
	next, earlier := byAge(c.forward, reader, writer)
	now, was := next.logical, earlier.logical
	if now == was || len(c.warnings) == format.ProblemsMax {
		return
	}
	var p format.Problem
	switch decimals := now.kind == logicalDecimal && was.kind == logicalDecimal; {
	case decimals && now.scale != was.scale:
		p = at.problem("DECIMAL_SCALE_CHANGED", fmt.Sprintf("changes its decimal scale from %d to %d", was.scale, now.scale),
			at.orNewField("keep the scale"))
	case decimals:
		p = at.problem("DECIMAL_PRECISION_CHANGED", fmt.Sprintf("changes its decimal precision from %d to %d", was.precision, now.precision),
			at.orNewField("keep the precision"))
	case now.isTemporal() && was.isTemporal():
		kind := "LOGICAL_TYPE_CHANGED"
		if now.unit != was.unit {
			kind = "TIME_UNIT_CHANGED"
		}
		p = at.problem(kind, fmt.Sprintf("changes from %s to %s", was.name, now.name), at.orNewField("keep "+was.name))
	case now.kind == logicalDecimal, was.kind == logicalDecimal, now.kind != logicalNone && was.kind != logicalNone:
		p = at.problem("LOGICAL_TYPE_CHANGED", fmt.Sprintf("changes from %s to %s", describe(earlier), describe(next)),
			at.orNewField("keep the logical type"))
	default:
		return
	}
	c.warn(p)
}

// warnOfRounding warns of a promotion that loses digits. A float has 24 bits for them, and a double
// has 53.
func (c *comparison) warnOfRounding(reader, writer *node, at site) {
	isRounded := (writer.kind == kindLong && reader.kind == kindDouble) ||
		((writer.kind == kindInt || writer.kind == kindLong) && reader.kind == kindFloat)
	if isRounded {
		c.warn(at.problem("NUMBER_ROUNDED", c.typeChange(at)+", which rounds large numbers",
			at.orNewField("keep the type")))
	}
}

// warnOfRename warns if an earlier reader takes the default for a field that the writer has
// renamed. Only the aliases of a reader count.
func (c *comparison) warnOfRename(f *field, writer *node, at site) {
	for _, renamed := range writer.fields {
		if !c.forward || !c.spend(1+len(renamed.aliases)) {
			return
		}
		if slices.Contains(renamed.aliases, f.name) {
			c.warn(at.problem("FIELD_RENAMED", "is renamed to "+renamed.name+", which earlier readers replace by the default",
				"upgrade all consumers first, or write both fields"))
		}
	}
}

func (c *comparison) warn(p format.Problem) {
	p.Warning = true
	if len(c.warnings) < format.ProblemsMax && c.spend(100) && !slices.Contains(c.warnings, p) {
		c.warnings = append(c.warnings, p)
	}
}
