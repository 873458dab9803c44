package jsonschema

import (
	"cmp"
	"strconv"
	"strings"
)

// missingFrom returns the values of a set that another lacks.
func (c *comparer) missingFrom(set, other *valueSet) (missing []string) {
	for _, text := range set.list {
		if !c.spendOn(text) {
			break
		}
		if !other.texts[text] {
			missing = append(missing, text)
		}
	}
	return missing
}

func (c *comparer) compareValues(at *route, writer, reader *valueSet) {
	missing := c.missingFrom(writer, reader)
	if missing == nil {
		return
	}
	kind := "ENUM_ARRAY_CHANGED"
	if len(writer.list)-len(missing) == len(reader.list) {
		kind = "ENUM_ARRAY_NARROWED"
	}
	c.refuse(at, kind, func() wording {
		return either(c, wording{"no longer allows " + listValues(missing), "keep all values"},
			wording{"now allows " + listValues(missing), "add no values, or use the level BACKWARD and upgrade consumers first"})
	})
}

// bound is a keyword with a lower or an upper limit.
type bound struct {
	keyword string
	// kind starts the kinds of its problems.
	kind    string
	isUpper bool
}

// compareBound refuses a limit that only the reader has, or that is tighter there.
func (c *comparer) compareBound(at *route, b bound, writer, reader *decimal) {
	if reader == nil || !c.spend(1+len(reader.digits)/256) {
		return
	}
	if writer == nil {
		c.refuse(at, b.kind+"_ADDED", func() wording { return c.onlyInReader(b.keyword + " " + reader.String()) })
		return
	}
	order, change := reader.compare(writer), "_INCREASED"
	if b.isUpper {
		order, change = -order, "_DECREASED"
	}
	if order > 0 {
		c.refuse(at, b.kind+change, func() wording {
			w := c.differs(b.keyword, writer, reader)
			if b.isUpper == either(c, true, false) {
				return wording{w.change, w.remedy + " or more"}
			}
			return wording{w.change, w.remedy + " or less"}
		})
	}
}

// compareLimits compares a pair of keywords such as minLength and maxLength.
func (c *comparer) compareLimits(at *route, noun string, writer, reader limits) {
	if writer == reader {
		return
	}
	limit := func(n, absent int) *decimal {
		if n == absent {
			return nil
		}
		return new(decimal).parse([]byte(strconv.Itoa(n)))
	}
	kind := strings.ToUpper(noun)
	c.spend(pairSteps)
	c.compareBound(at, bound{"min" + noun, "MIN_" + kind, false}, limit(writer.min, noLimits.min), limit(reader.min, noLimits.min))
	c.compareBound(at, bound{"max" + noun, "MAX_" + kind, true}, limit(writer.max, noLimits.max), limit(reader.max, noLimits.max))
}

func (c *comparer) compareNumbers(at *route, writer, reader *numberRules) {
	if reader == nil {
		return
	}
	writer = cmp.Or(writer, &numberRules{})
	c.compareBound(at, bound{"minimum", "MINIMUM", false}, writer.minimum, reader.minimum)
	c.compareBound(at, bound{"maximum", "MAXIMUM", true}, writer.maximum, reader.maximum)
	c.compareBound(at, bound{"exclusiveMinimum", "EXCLUSIVE_MINIMUM", false}, writer.exclusiveMinimum, reader.exclusiveMinimum)
	c.compareBound(at, bound{"exclusiveMaximum", "EXCLUSIVE_MAXIMUM", true}, writer.exclusiveMaximum, reader.exclusiveMaximum)
	same := func(a, b *decimal) bool { return a != nil && b != nil && a.compare(b) == 0 }
	if reader.excludesMinimum && !writer.excludesMinimum && same(writer.minimum, reader.minimum) {
		c.warn(at, "EXCLUSIVE_MINIMUM_ADDED", func() wording { return c.onlyInReader("exclusiveMinimum") })
	}
	if reader.excludesMaximum && !writer.excludesMaximum && same(writer.maximum, reader.maximum) {
		c.warn(at, "EXCLUSIVE_MAXIMUM_ADDED", func() wording { return c.onlyInReader("exclusiveMaximum") })
	}
	switch w, r := writer.multipleOf, reader.multipleOf; {
	case r == nil:
	case w == nil:
		c.refuse(at, "MULTIPLE_OF_ADDED", func() wording { return c.onlyInReader("multipleOf " + r.String()) })
	case c.spend(len(w.digits)+len(r.digits)) && !w.isMultipleOf(r):
		kind := "MULTIPLE_OF_CHANGED"
		if r.isMultipleOf(w) {
			kind = "MULTIPLE_OF_EXPANDED"
		}
		c.refuse(at, kind, func() wording { return c.differs("multipleOf", w, r) })
	}
}

func (c *comparer) compareStrings(at *route, writer, reader *stringRules) {
	if reader == nil {
		return
	}
	writer = cmp.Or(writer, &stringRules{length: noLimits})
	c.compareLimits(at, "Length", writer.length, reader.length)
	switch w, r := writer.pattern, reader.pattern; {
	case r == nil:
	case w == nil:
		c.refuse(at, "PATTERN_ADDED", func() wording { return c.onlyInReader("the pattern " + r.String()) })
	case c.spendOn(r.source) && w.source != r.source:
		c.refuse(at, "PATTERN_CHANGED", func() wording { return c.differs("pattern", w, r) })
	}
	c.compareAnnotation(at, "FORMAT", "format", writer.format, reader.format)
	c.compareAnnotation(at, "CONTENT_ENCODING", "contentEncoding", writer.encoding, reader.encoding)
	c.compareAnnotation(at, "CONTENT_MEDIA_TYPE", "contentMediaType", writer.mediaType, reader.mediaType)
}

// compareAnnotation warns if the reader expects a form of string that the writer does not promise.
func (c *comparer) compareAnnotation(at *route, kind, keyword, writer, reader string) {
	quote := func(text string) string { return strconv.Quote(shorten(text, nameBytesMax)) }
	switch {
	case reader == "" || !c.spendOn(reader) || reader == writer:
	case writer == "":
		c.warn(at, kind+"_ADDED", func() wording { return c.onlyInReader("the " + keyword + " " + quote(reader)) })
	default:
		c.warn(at, kind+"_CHANGED", func() wording { return c.differs(keyword, quote(writer), quote(reader)) })
	}
}
