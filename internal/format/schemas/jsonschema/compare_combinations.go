package jsonschema

import (
	"fmt"
	"slices"
)

func (c *comparer) partsOf(s *shape) []*shape {
	if !s.isCombination() {
		return []*shape{s}
	}
	if !c.spend(len(s.parts)) {
		return nil
	}
	parts := make([]*shape, len(s.parts))
	for i, p := range s.parts {
		parts[i] = c.shapes.ofPart(p)
	}
	return parts
}

// compareWithCombination compares a plain schema with a combination. One subschema that fits is
// enough among a reader's alternatives, and in a writer's allOf.
func (c *comparer) compareWithCombination(at *route, writer, reader *shape) {
	writers, readers := c.partsOf(writer), c.partsOf(reader)
	if (len(writers) == 1 || writer.class == classAllOf) && (len(readers) == 1 || reader.class != classAllOf) {
		for _, w := range writers {
			for _, r := range readers {
				if c.fits(w, r) {
					c.compare(at, w, r) // for warnings
					return
				}
			}
		}
		if w, r := c.findAlike(writers, readers); w != nil {
			c.explain(at, w, r, "TYPE_CHANGED")
			return
		}
	}
	c.refuseType(at, "TYPE_CHANGED", writer, reader)
}

// findAlike returns the first two schemas of one class and type. It serves reports only.
func (c *comparer) findAlike(writers, readers []*shape) (writer, reader *shape) {
	if c.probing {
		return nil, nil
	}
	for _, w := range writers {
		if !c.spend(len(readers)) {
			break
		}
		for _, r := range readers {
			if w.class == r.class && w.family() == r.family() {
				return w, r
			}
		}
	}
	return nil, nil
}

// explain reports why two subschemas do not fit. The refusal stands even if another path has
// reported their problems.
func (c *comparer) explain(at *route, writer, reader *shape, kind string) {
	before := len(c.problems) - c.warnings
	c.compare(at, writer, reader)
	if len(c.problems)-c.warnings <= before {
		c.refuseSubschemas(at, kind)
	}
}

func (c *comparer) refuseSubschemas(at *route, kind string) {
	c.refuse(at, kind, func() wording {
		return wording{"changes one of its subschemas", "keep each subschema, or make it " + either(c, "wider", "narrower")}
	})
}

// compareCombinations gives each subschema of the shorter list a partner of its own in the other.
func (c *comparer) compareCombinations(at *route, writer, reader *shape) {
	writers, readers := c.partsOf(writer), c.partsOf(reader)
	widens := reader.class == classAnyOf ||
		len(writers) == 1 && (len(readers) == 1 || reader.class == classOneOf) ||
		len(readers) == 1 && writer.class == classAllOf
	switch {
	case writer.class != reader.class && !widens:
		c.refuseType(at, "COMBINED_TYPE_CHANGED", writer, reader)
		return
	case len(writers) < len(readers) && reader.class == classAllOf:
		c.refuseCount(at, "PRODUCT_TYPE_EXTENDED", writer, reader)
	case len(writers) > len(readers) && writer.class != classAllOf:
		c.refuseCount(at, "SUM_TYPE_NARROWED", writer, reader)
	}
	m := matching{comparer: c, writers: writers, readers: readers}
	if m.match() < min(len(writers), len(readers)) {
		if w, r := c.findAlike(m.unmatched()); w != nil {
			c.explain(at, w, r, "COMBINED_TYPE_SUBSCHEMAS_CHANGED")
		} else if c.probing || c.shapes.describe(writer, 1) == c.shapes.describe(reader, 1) {
			c.refuseSubschemas(at, "COMBINED_TYPE_SUBSCHEMAS_CHANGED")
		} else {
			c.refuseType(at, "COMBINED_TYPE_SUBSCHEMAS_CHANGED", writer, reader)
		}
	}
	for r, w := range m.partners {
		if w >= 0 && !c.probing {
			c.compare(at, writers[w], readers[r]) // for warnings
		}
	}
}

func (c *comparer) refuseCount(at *route, kind string, writer, reader *shape) {
	c.refuse(at, kind, func() wording {
		w := c.differentTypes(writer, reader)
		if !writer.isSplit && !reader.isSplit {
			w.remedy = fmt.Sprintf("keep its %d subschemas", len(either(c, writer, reader).parts))
		}
		return w
	})
}

// matching finds the most pairs of subschemas that fit, by augmenting paths.
type matching struct {
	*comparer
	writers, readers []*shape
	// partners has the writer of each reader, or -1.
	partners []int
	// visited has the last search that has passed each reader, counted from 1.
	visited []int
}

func (m *matching) match() (pairs int) {
	m.partners = slices.Repeat([]int{-1}, len(m.readers))
	m.visited = make([]int, len(m.readers))
	offset := 0
	for w := 0; w < len(m.writers) && pairs < len(m.readers); w++ {
		if r := m.assign(w, w+1, offset); r >= 0 {
			offset = r + 1
			pairs++
		}
	}
	return pairs
}

// assign finds a reader for a writer, or returns -1. It tries the free ones from an offset first,
// so that lists in the same order take linear time.
func (m *matching) assign(w, search, offset int) int {
	for _, free := range []bool{true, false} {
		for i := 0; i < len(m.readers) && m.spend(1); i++ {
			r := (offset + i) % len(m.readers)
			if (m.partners[r] < 0) != free || m.visited[r] == search || !m.fits(m.writers[w], m.readers[r]) {
				continue
			}
			m.visited[r] = search
			if free || m.assign(m.partners[r], search, r) >= 0 {
				m.partners[r] = w
				return r
			}
		}
	}
	return -1
}

// unmatched returns the subschemas without a partner.
func (m *matching) unmatched() (writers, readers []*shape) {
	writers = slices.Clone(m.writers)
	for r, w := range m.partners {
		if w < 0 {
			readers = append(readers, m.readers[r])
		} else {
			writers[w] = nil
		}
	}
	return slices.DeleteFunc(writers, func(s *shape) bool { return s == nil }), readers
}
