package jsonschema

import (
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// The marks are the first words of the names of the groups that a translator writes. Numbers
// follow them: the least and the most of a repetition, or the number of a group.
const (
	markGreedy    = "greedy"
	markLazy      = "lazy"
	markGroup     = "group"
	markReference = "reference"
	markAhead     = "ahead"
	markNotAhead  = "notAhead"
	markBehind    = "behind"
	markNotBehind = "notBehind"
)

// groupsMax is the last group that a backreference can name.
const groupsMax = 9

// term is a part of a pattern.
type term struct {
	*syntax.Regexp
	parts []*term
	mark  string
	count limits
	group int
	// references has a bit for each group that a backreference in the term names.
	references uint
	// consumes is set if no match is empty.
	consumes bool
}

func newTerm(re *syntax.Regexp) *term {
	t := &term{Regexp: re}
	for _, sub := range re.Sub {
		part := newTerm(sub)
		t.parts = append(t.parts, part)
		t.references |= part.references
		t.consumes = t.consumes || part.consumes
	}
	words := strings.Split(re.Name, "_")
	t.mark = words[0]
	switch {
	case t.mark == markGreedy || t.mark == markLazy:
		t.count.min, _ = strconv.Atoi(words[1])
		t.count.max, _ = strconv.Atoi(words[2])
		t.consumes = t.consumes && t.count.min > 0
	case t.mark == markGroup:
		t.group, _ = strconv.Atoi(words[1])
	case t.mark == markReference:
		t.group, _ = strconv.Atoi(words[1])
		t.references = 1 << t.group
	case t.mark != "":
		t.consumes = false
	case re.Op == syntax.OpAlternate:
		t.consumes = !slices.ContainsFunc(t.parts, func(part *term) bool { return !part.consumes })
	case re.Op == syntax.OpLiteral || t.ranges() != nil:
		t.consumes = true
	}
	return t
}

// expansion estimates the instructions and bytes that Go's regexp would expand the term to. Both
// stop growing once the instructions exceed programMax.
func (t *term) expansion() (size, bytes int) {
	size, bytes = 1, 64+12*len(t.Rune)
	if t.Op == syntax.OpLiteral {
		size = len(t.Rune)
	}
	for _, part := range t.parts {
		partSize, partBytes := part.expansion()
		size += partSize
		bytes += partBytes
	}
	copies := t.count.max
	if copies == unlimited {
		copies = t.count.min
	}
	copies = max(1, min(copies, programMax+1))
	if size > programMax || size*copies > programMax {
		return programMax + 1, 0
	}
	return size * copies, bytes * copies
}

// ranges returns the characters of a term that matches exactly one, as sorted pairs of the first
// and the last. It returns nil for other terms.
func (t *term) ranges() []rune {
	switch {
	case t.Op == syntax.OpCharClass:
		return t.Rune
	case t.Op == syntax.OpAnyChar:
		return []rune{0, unicode.MaxRune}
	case t.Op == syntax.OpAnyCharNotNL:
		return []rune{0, '\n' - 1, '\n' + 1, unicode.MaxRune}
	case t.Op == syntax.OpLiteral && len(t.Rune) == 1:
		return t.cases(t.Rune[0])
	}
	return nil
}

// cases returns the ranges for a character of a literal.
func (t *term) cases(r rune) []rune {
	ranges := []rune{r, r}
	if t.Flags&syntax.FoldCase != 0 {
		for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
			ranges = append(ranges, other, other)
		}
		slices.Sort(ranges)
	}
	return ranges
}
