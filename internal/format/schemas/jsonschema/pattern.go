package jsonschema

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
)

const (
	// programMax is the size of the largest program for Go's regexp, whose cost for each byte may be
	// as high as that size.
	programMax = 256
	// instructionsPerStep is the part of that program which Go's regexp runs for a byte in one step.
	instructionsPerStep = 4
	// patternsBytesMax limits the estimated memory of the patterns of a schema.
	patternsBytesMax = 32 << 20
	// classBytes is the memory of a large class of Unicode.
	classBytes = 8 << 10
)

// pattern is a compiled regular expression.
type pattern struct {
	source  string
	program *program
	// linear costs at most byteSteps for each byte. It is nil if Go's regexp lacks a feature of the
	// pattern, or would expand it too far.
	linear    *regexp.Regexp
	byteSteps int
}

// matches reports whether the pattern occurs in a text, and takes the cost from steps. The result
// means nothing if that leaves them negative.
func (p *pattern) matches(text []byte, steps *int) bool {
	// Go's regexp is charged for its worst case. Backtracking is faster for most patterns, so it gets
	// a quarter of that first, or all steps if they do not suffice for both.
	worst := int64(len(text)+4) * int64(p.byteSteps)
	if p.linear == nil || worst+worst/4 >= int64(*steps) {
		return backtrack(p.program, text, steps)
	}
	left := int(worst / 4)
	found := backtrack(p.program, text, &left)
	*steps -= int(worst/4) - left
	if left >= 0 {
		return found
	}
	*steps -= int(worst)
	return p.linear.Match(text)
}

// patternCompiler compiles the patterns of one schema, each text once.
type patternCompiler struct {
	compiled map[string]*pattern
	// size estimates the bytes of all patterns.
	size int
}

var errPatternsTooLarge = fmt.Errorf("the patterns of the schema need more than %d MiB of memory", patternsBytesMax>>20)

func (c *patternCompiler) compile(source string) (*pattern, error) {
	if p := c.compiled[source]; p != nil {
		return p, nil
	}
	c.size += 1024 + 128*len(source) + classBytes*(strings.Count(source, `\p`)+strings.Count(source, `\P`))
	if c.size > patternsBytesMax {
		return nil, errPatternsTooLarge
	}
	t := translator{rest: source}
	if err := t.translate(); err != nil {
		return nil, fmt.Errorf("invalid pattern: %w", err)
	}
	c.size += t.foldingCost()
	if c.size > patternsBytesMax {
		return nil, errPatternsTooLarge
	}
	parsed, err := syntax.Parse(t.text(true), syntax.Perl)
	if fault := (*syntax.Error)(nil); errors.As(err, &fault) {
		return nil, fmt.Errorf("invalid pattern: %s", fault.Code)
	}
	tree := newTerm(parsed)
	p := &pattern{source: source, program: newProgram(tree)}
	if size, bytes := tree.expansion(); !t.needsBacktracking && size <= programMax && c.size+bytes <= patternsBytesMax/2 {
		if linear, err := regexp.Compile(t.text(false)); err == nil {
			p.linear = linear
			p.byteSteps = 1 + size/instructionsPerStep
			c.size += bytes
		}
	}
	if c.compiled == nil {
		c.compiled = map[string]*pattern{}
	}
	c.compiled[source] = p
	return p, nil
}
