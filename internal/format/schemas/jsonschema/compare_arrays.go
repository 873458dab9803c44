package jsonschema

import (
	"cmp"
	"strconv"
)

// model is a content model: the rule for the properties or items that a schema does not list.
type model uint8

const (
	open model = iota
	// partiallyOpen has a schema for them.
	partiallyOpen
	closed
)

func modelOf(additional *node) model {
	switch {
	case additional == nil || additional.isBoolean && additional.kinds != 0:
		return open
	case additional.isBoolean:
		return closed
	}
	return partiallyOpen
}

// compareModels compares the rules for additional "properties" or "items".
func (c *comparer) compareModels(at, others *route, kind, noun string, writer, reader *node) {
	switch w, r := modelOf(writer), modelOf(reader); {
	case w == partiallyOpen && r == partiallyOpen:
		c.compareNodes(others, writer, reader)
	case w >= r || c.Lenient && noun == "properties":
	case r == closed:
		c.refuse(at, kind+"_REMOVED", func() wording {
			return either(c, wording{"no longer allows additional " + noun, "keep allowing them"},
				wording{"now allows additional " + noun, "keep forbidding them"})
		})
	default:
		c.refuse(at, kind+"_NARROWED", func() wording { return c.onlyInReader("a schema for additional " + noun) })
	}
}

// compareCovered compares a listed property or item with the other side's schema for additional
// ones.
func (c *comparer) compareCovered(at *route, kind string, isInReader bool, writer, reader *node) {
	if c.nodeFits(writer, reader) {
		return
	}
	c.refuse(at, kind+"_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", func() wording {
		if isInReader == either(c, true, false) {
			return wording{"is new and differs from the earlier schema for unlisted content", "give it that schema"}
		}
		return wording{"is removed and differs from the schema for unlisted content, which now applies", "keep it"}
	})
}

// arrayOf returns the rules for arrays, with unevaluatedItems as their content model.
func arrayOf(n *node) *arrayRules {
	r := *cmp.Or(n.array, &arrayRules{length: noLimits, matches: noLimits})
	if r.additional == nil && r.items == nil && n.logic != nil {
		r.additional = n.logic.unevaluatedItems
	}
	return &r
}

func (c *comparer) compareArrays(at *route, writer, reader *arrayRules) {
	c.compareLimits(at, "Items", writer.length, reader.length)
	if reader.unique && !writer.unique {
		c.refuse(at, "UNIQUE_ITEMS_ADDED", func() wording { return c.onlyInReader("uniqueItems") })
	}
	c.compareModels(at, at.then("[]"), "ADDITIONAL_ITEMS", "items", writer.additional, reader.additional)
	if reader.items != nil && writer.items != nil {
		c.compareNodes(at.then("[]"), writer.items, reader.items)
	} else if reader.items != nil {
		c.refuse(at, "SCHEMA_ADDED", func() wording { return c.onlyInReader("one schema for all items") })
	}
	for i := 0; i < max(len(writer.tuple), len(reader.tuple)) && c.spend(2); i++ {
		c.compareItem(at.then("["+strconv.Itoa(i)+"]"), i, writer, reader)
	}
	c.compareOverlooked(at, "CONTAINS", `the schema of "contains"`, writer.contains, reader.contains)
	c.compareLimits(at, "Contains", writer.matches, reader.matches)
	if writer.matches.min == 0 && reader.contains != nil && reader.matches.min == noLimits.min {
		c.warn(at, "MIN_CONTAINS_INCREASED", func() wording { return c.differs("minContains", 0, 1) })
	}
}

// compareItem compares a position that at least one tuple has.
func (c *comparer) compareItem(at *route, i int, writer, reader *arrayRules) {
	switch w, r := modelOf(writer.additional), modelOf(reader.additional); {
	case i < len(writer.tuple) && i < len(reader.tuple):
		c.compareNodes(at, writer.tuple[i], reader.tuple[i])
	case i < len(writer.tuple) && r == partiallyOpen:
		c.compareCovered(at, "ITEM_REMOVED", false, writer.tuple[i], reader.additional)
	case i < len(writer.tuple) && r == closed && c.shapes.of(writer.tuple[i]).class != classNothing:
		c.refuse(at, "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL", func() wording {
			return either(c, wording{"is removed from a tuple that allows no further items", "keep it"},
				wording{"is new in a tuple that allowed no further items", "leave it out"})
		})
	case i < len(reader.tuple) && w == partiallyOpen:
		c.compareCovered(at, "ITEM_ADDED", true, writer.additional, reader.tuple[i])
	case i < len(reader.tuple) && w == open && c.shapes.of(reader.tuple[i]).class != classAny:
		c.refuse(at, "ITEM_ADDED_TO_OPEN_CONTENT_MODEL", func() wording {
			return either(c, wording{"is new in a tuple that allowed any value there", "leave it out, or close tuples from their first version"},
				wording{"is removed from a tuple that now allows any value there", "keep it"})
		})
	}
}
