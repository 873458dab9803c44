package jsonschema

import (
	"cmp"
	"slices"
)

const lenientRemedy = "set the subject's compatibilityPolicy to LENIENT"

// objectOf returns the rules for objects, with unevaluatedProperties as their content model.
func objectOf(n *node) *objectRules {
	r := *cmp.Or(n.object, &objectRules{length: noLimits})
	if r.additional == nil && n.logic != nil {
		r.additional = n.logic.unevaluatedProperties
	}
	return &r
}

func (c *comparer) compareObjects(at *route, writer, reader *objectRules) {
	for _, r := range reader.properties {
		if !c.spendOn(r.name) {
			return
		}
		c.compareProperty(at.property(r.name), writer, writer.property(r.name), r)
	}
	for _, w := range writer.properties {
		if !c.spendOn(w.name) {
			return
		}
		if w.schema != nil && reader.property(w.name).schema == nil {
			c.compareWriterOnly(at.property(w.name), w, reader)
		}
	}
	c.compareModels(at, at.then("*"), "ADDITIONAL_PROPERTIES", "properties", writer.additional, reader.additional)
	c.compareLimits(at, "Properties", writer.length, reader.length)
	c.compareDependencies(at, writer.dependencies, reader.dependencies)
	c.compareOverlooked(at, "PROPERTY_NAMES", "the schema of propertyNames", writer.names, reader.names)
	c.comparePatterns(at, writer, reader)
}

// isOpen reports whether any property that is not listed may have any value.
func (o *objectRules) isOpen() bool { return modelOf(o.additional) == open && len(o.patterns) == 0 }

// unlisted returns the schema that an object has for a name outside its "properties", or nil.
func (c *comparer) unlisted(o *objectRules, name string) *node {
	for _, p := range o.patterns {
		const stepsMax = 1 << 20
		steps := stepsMax
		matches := p.pattern.matches([]byte(name), &steps)
		c.exhausted = c.exhausted || steps < 0
		if !c.spend(1+(stepsMax-steps)/4) || matches {
			return p.schema
		}
	}
	if modelOf(o.additional) == partiallyOpen {
		return o.additional
	}
	return nil
}

// compareProperty compares a property of the reader with the writer's, which may be a zero value.
func (c *comparer) compareProperty(at *route, writer *objectRules, w, r property) {
	becomesRequired := r.required && !w.required
	requirement := func() wording {
		return either(c, wording{"is now required", "leave it optional"}, wording{"is no longer required", "keep it required"})
	}
	switch {
	case r.schema == nil:
	case w.schema == nil:
		if c.compareReaderOnly(at, writer, r) {
			return
		}
	default:
		c.compareNodes(at, w.schema, r.schema)
		if becomesRequired && !r.schema.hasDefault() {
			c.refuse(at, "REQUIRED_ATTRIBUTE_ADDED", requirement)
			return
		}
	}
	if becomesRequired && r.schema != nil && r.schema.hasDefault() {
		c.warn(at, "REQUIRED_ATTRIBUTE_WITH_DEFAULT_ADDED", func() wording {
			w := requirement()
			return wording{w.change + ", and few validators fill in a default", w.remedy}
		})
	} else if becomesRequired {
		c.warn(at, "REQUIRED_ATTRIBUTE_ADDED", requirement)
	}
}

// compareReaderOnly compares a property that the writer does not list. It reports whether it has
// refused the property as a whole.
func (c *comparer) compareReaderOnly(at *route, writer *objectRules, r property) (refused bool) {
	isNeeded := r.required && !r.schema.hasDefault()
	needed := func() wording {
		remedy := "make it optional"
		if writer.isOpen() && !c.Lenient {
			remedy += ", and " + lenientRemedy
		}
		return either(c, wording{"is new and required", remedy}, wording{"was required and is removed", "keep it"})
	}
	if !writer.isOpen() {
		if schema := c.unlisted(writer, r.name); schema != nil {
			c.compareCovered(at, "PROPERTY_ADDED", true, schema, r.schema)
		}
		if isNeeded {
			c.refuse(at, "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL", needed)
		}
		return isNeeded
	}
	kind := "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"
	switch {
	case c.shapes.of(r.schema).class == classAny || c.Lenient && !isNeeded:
		return false
	case isNeeded:
		c.refuse(at, "REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL", needed)
		return true
	case r.required:
		kind = "REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL"
	}
	c.refuse(at, kind, func() wording {
		return either(c,
			wording{"is new in an open content model, which allowed any value under that name",
				lenientRemedy + `, or use a closed model ("additionalProperties": false) from the first version on`},
			wording{"is removed from an open content model, which then allows any value under that name",
				"keep it, " + lenientRemedy + `, or use a closed model ("additionalProperties": false)`})
	})
	return true
}

// compareWriterOnly compares a property that the reader does not list.
func (c *comparer) compareWriterOnly(at *route, w property, reader *objectRules) {
	if reader.isOpen() || c.shapes.of(w.schema).class == classNothing {
		return
	}
	if schema := c.unlisted(reader, w.name); schema != nil {
		c.compareCovered(at, "PROPERTY_REMOVED", false, w.schema, schema)
		return
	}
	if c.Lenient {
		return
	}
	c.refuse(at, "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL", func() wording {
		return either(c, wording{"is removed from a closed content model", "keep it as an optional property, or " + lenientRemedy},
			wording{"is new in a closed content model", "use the level BACKWARD and upgrade consumers first, or " + lenientRemedy})
	})
}

func (c *comparer) compareDependencies(at *route, writer, reader []dependency) {
	if len(reader) == 0 {
		return
	}
	// A name may occur in "dependencies" and again in its successor.
	schemas, required := map[string][]*node{}, map[string]map[string]bool{}
	for _, w := range writer {
		if !c.spendOn(w.name) {
			return
		}
		if w.schema != nil {
			schemas[w.name] = append(schemas[w.name], w.schema)
			continue
		}
		if required[w.name] == nil {
			required[w.name] = map[string]bool{}
		}
		for _, name := range w.required {
			required[w.name][name] = c.spendOn(name)
		}
	}
	for _, r := range reader {
		switch {
		case !c.spendOn(r.name):
			return
		case r.schema == nil:
			c.compareRequiredBy(at.property(r.name), required[r.name], r.required)
		case schemas[r.name] == nil:
			c.refuse(at.property(r.name), "DEPENDENCY_SCHEMA_ADDED", func() wording { return c.onlyInReader("a dependent schema") })
		default:
			fitting := slices.IndexFunc(schemas[r.name], func(w *node) bool { return c.nodeFits(w, r.schema) })
			c.compareNodes(at, schemas[r.name][max(fitting, 0)], r.schema)
		}
	}
}

// compareRequiredBy compares the properties that the presence of one requires.
func (c *comparer) compareRequiredBy(at *route, writer map[string]bool, reader []string) {
	var added []string
	for _, name := range reader {
		if c.spendOn(name) && !writer[name] {
			added = append(added, joinField("", name))
		}
	}
	kind := "DEPENDENCY_ARRAY_CHANGED"
	switch {
	case added == nil:
		return
	case writer == nil:
		kind = "DEPENDENCY_ARRAY_ADDED"
	case len(reader)-len(added) == len(writer):
		kind = "DEPENDENCY_ARRAY_EXTENDED"
	}
	c.refuse(at, kind, func() wording { return c.onlyInReader("a dependency on " + listValues(added)) })
}

// comparePatterns warns of changes in patternProperties.
func (c *comparer) comparePatterns(at *route, writer, reader *objectRules) {
	if c.probing {
		return
	}
	schemas := map[string]*node{}
	for _, w := range writer.patterns {
		if c.spendOn(w.pattern.source) {
			schemas[w.pattern.source] = w.schema
		}
	}
	for _, r := range reader.patterns {
		if !c.spendOn(r.pattern.source) {
			return
		}
		c.compareOverlooked(at, "PATTERN_PROPERTY", "the schema for properties that match "+r.pattern.String(),
			cmp.Or(schemas[r.pattern.source], writer.additional), r.schema)
		delete(schemas, r.pattern.source)
	}
	for _, w := range writer.patterns {
		if schemas[w.pattern.source] != nil && reader.additional != nil && !c.nodeFits(w.schema, reader.additional) {
			c.warn(at, "PATTERN_PROPERTY_REMOVED", func() wording {
				return either(c, wording{"no longer allows properties that match " + w.pattern.String(), "keep the pattern"},
					wording{"now allows properties that match " + w.pattern.String(), "leave the pattern out"})
			})
		}
	}
}
