package capture

import (
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/internal/format/pattern"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Filter has at most one of its lists.
type Filter struct{ Include, Exclude pattern.List }

// Allows reports whether a name passes.
func (f Filter) Allows(name string) bool {
	return (f.Include == nil || f.Include.Match(name)) && !f.Exclude.Match(name)
}

// checkColumns refuses a name that cannot be a column's, since it would protect nothing.
func checkColumns(all pattern.List, qualifier string) error {
	for _, p := range all {
		if p.Name != "" && strings.Count(p.Name, ".") < 2 {
			return fmt.Errorf("%q can match nothing: write %s.TABLE.COLUMN", text.Clip(p.Name, 100), qualifier)
		}
	}
	return nil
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

func (p *parser) compile(setting, list string) pattern.List {
	all, err := pattern.Compile(list)
	if err != nil {
		p.refuse(setting, "%v", err)
	}
	return all
}

func (p *parser) patterns(setting string) pattern.List { return p.compile(setting, p.Text(setting)) }

func (p *parser) filter(of string) Filter {
	f := Filter{p.patterns(of + ".include.list"), p.patterns(of + ".exclude.list")}
	if f.Include != nil && f.Exclude != nil && !tablesync.IsOn(p.Config) {
		p.refuse(of+".exclude.list", "it cannot be used with %s.include.list: remove one", of)
	}
	return f
}
