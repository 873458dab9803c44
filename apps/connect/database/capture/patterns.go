package capture

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Filter has at most one of its lists.
type Filter struct{ Include, Exclude Patterns }

// Allows reports whether a name passes.
func (f Filter) Allows(name string) bool {
	return (f.Include == nil || f.Include.Match(name)) && !f.Exclude.Match(name)
}

// Patterns match whole names, in either case.
type Patterns []Pattern

// Pattern is an entry of a list.
type Pattern struct {
	*regexp.Regexp
	Source string
	// Name is the expression without backslashes; empty if it is more than a name.
	Name string
}

// CompilePatterns splits a list at the commas that are neither escaped nor within braces.
func CompilePatterns(list string) (all Patterns, err error) {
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
func (all Patterns) Match(name string) bool {
	return slices.ContainsFunc(all, func(p Pattern) bool { return p.MatchString(name) })
}

// Names reports whether one of the patterns is just this name.
func (all Patterns) Names(name string) bool {
	return slices.ContainsFunc(all, func(p Pattern) bool { return strings.EqualFold(p.Name, name) })
}

// checkColumns refuses a name that cannot be a column's, since it would protect nothing.
func (all Patterns) checkColumns(qualifier string) error {
	for _, p := range all {
		if p.Name != "" && strings.Count(p.Name, ".") < 2 {
			return fmt.Errorf("%q can match nothing: write %s.TABLE.COLUMN", text.Clip(p.Name, 100), qualifier)
		}
	}
	return nil
}

// Place returns that of the first pattern that matches a name, or else the number of patterns.
func (all Patterns) Place(name string) int {
	if at := slices.IndexFunc(all, func(p Pattern) bool { return p.MatchString(name) }); at >= 0 {
		return at
	}
	return len(all)
}

// ParseFilter reads the settings OF.include.list and OF.exclude.list.
func ParseFilter(c connect.Config, of string) (Filter, error) {
	p := parser{Config: c}
	f := p.filter(of)
	return f, errors.Join(p.errs...)
}

// parser collects the errors in a connector's settings.
type parser struct {
	connect.Config
	// qualifier is that of [Settings].
	qualifier string
	errs      []error
}

func (p *parser) refuse(setting, format string, args ...any) {
	p.errs = append(p.errs, connect.Invalid(setting, format, args...))
}

func (p *parser) compile(setting, list string) Patterns {
	all, err := CompilePatterns(list)
	if err != nil {
		p.refuse(setting, "%v", err)
	}
	return all
}

func (p *parser) patterns(setting string) Patterns { return p.compile(setting, p.Text(setting)) }

func (p *parser) filter(of string) Filter {
	f := Filter{p.patterns(of + ".include.list"), p.patterns(of + ".exclude.list")}
	if f.Include != nil && f.Exclude != nil && !tablesync.IsOn(p.Config) {
		p.refuse(of+".exclude.list", "it cannot be used with %s.include.list: remove one", of)
	}
	return f
}
