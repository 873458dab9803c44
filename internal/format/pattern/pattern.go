// Package pattern reads the lists of regular expressions by which connectors select tables and
// columns.
package pattern

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// List matches whole names, in either case.
type List []Pattern

// Pattern is an entry of a list.
type Pattern struct {
	*regexp.Regexp
	Source string
	// Name is the expression without backslashes; empty if it is more than a name.
	Name string
}

// Compile splits a list at the commas that are neither escaped nor within braces.
func Compile(list string) (all List, err error) {
	pending := ""
	for part := range strings.SplitSeq(list+",", ",") {
		pending += part
		if part != "" && (strings.HasSuffix(pending, `\`) || strings.Count(pending, "{") > strings.Count(pending, "}")) {
			pending += ","
			continue
		}
		source := strings.TrimSpace(pending)
		pending = ""
		if source == "" {
			continue
		}
		compiled, err := regexp.Compile("(?i)^(?:" + source + ")$")
		if err != nil {
			return nil, fmt.Errorf("%q is no regular expression in Go's syntax: %w", text.Clip(source, 100), err)
		}
		p := Pattern{Regexp: compiled, Source: source}
		if !strings.ContainsAny(source, "*+?|([{") {
			p.Name = strings.ReplaceAll(source, `\`, "")
		}
		all = append(all, p)
	}
	return all, nil
}

// Match reports whether one of the patterns matches a name.
func (all List) Match(name string) bool {
	return slices.ContainsFunc(all, func(p Pattern) bool { return p.MatchString(name) })
}

// Names reports whether one of the patterns is just this name.
func (all List) Names(name string) bool {
	return slices.ContainsFunc(all, func(p Pattern) bool { return strings.EqualFold(p.Name, name) })
}

// Place returns the index of the first pattern that matches a name, or else the list's length.
func (all List) Place(name string) int {
	if at := slices.IndexFunc(all, func(p Pattern) bool { return p.MatchString(name) }); at >= 0 {
		return at
	}
	return len(all)
}
