package polling

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// filter selects tables.
type filter struct {
	schemaPattern        string
	types                []string
	whitelist, blacklist []string
	included, excluded   []*regexp.Regexp
	dropsSchemas         bool
}

func newFilter(c connect.Config) (f filter, err error) {
	compile := func(setting string) (all []*regexp.Regexp) {
		for _, pattern := range c.List(setting) {
			compiled, wrong := compilePattern(setting, pattern)
			all = append(all, compiled)
			err = errors.Join(err, wrong)
		}
		return all
	}
	f = filter{schemaPattern: cmp.Or(strings.TrimSpace(c.Text("schema.pattern")), "%"), types: c.List("table.types"),
		whitelist: c.List("table.whitelist"), blacklist: c.List("table.blacklist"), included: compile("table.include.list"),
		excluded: compile("table.exclude.list"), dropsSchemas: c.Text("table.names.qualify") == "false"}
	return f, err
}

func compilePattern(setting, pattern string) (*regexp.Regexp, error) {
	compiled, err := regexp.Compile("^(?:" + strings.TrimSpace(pattern) + ")$")
	if err != nil {
		return nil, connect.Invalid(setting, "%v", err)
	}
	return compiled, nil
}

func (f *filter) selects(t Table) bool {
	return slices.ContainsFunc(f.types, func(name string) bool { return strings.EqualFold(name, t.Type) }) &&
		(len(f.whitelist) == 0 || slices.ContainsFunc(f.whitelist, t.isNamed)) && !slices.ContainsFunc(f.blacklist, t.isNamed) &&
		(len(f.included) == 0 || slices.ContainsFunc(f.included, t.matches)) && !slices.ContainsFunc(f.excluded, t.matches)
}

// names returns the spellings of a table. Which one Java uses depends on its driver's version.
func (t Table) names() []string { return []string{t.String(), t.Database + "." + t.String(), t.Name} }

func (t Table) isNamed(name string) bool {
	return slices.ContainsFunc(t.names(), func(own string) bool {
		return own == name || own == strings.ReplaceAll(name, `"`, "") || own == strings.ReplaceAll(name, "`", "")
	})
}

func (t Table) matches(pattern *regexp.Regexp) bool {
	return slices.ContainsFunc(t.names()[:2], pattern.MatchString)
}

// list returns the relations of all tasks.
func (o *options) list(ctx context.Context, db Database) (all []Relation, err error) {
	if o.query != "" {
		return []Relation{{Query: o.query}}, nil
	}
	tables, err := db.Tables(ctx, o.schemaPattern)
	if connect.IsUnavailable(err) {
		return nil, err
	}
	if err != nil {
		return nil, connect.Invalid("connection.url", "cannot list the tables: %v", err)
	}
	byTopic := map[string]Table{}
	for _, t := range tables {
		if !o.selects(t) {
			continue
		}
		if o.dropsSchemas {
			t.Schema = ""
		}
		switch other, isTaken := byTopic[o.topic(t)]; {
		case !isTaken:
			byTopic[o.topic(t)] = t
			all = append(all, Relation{Table: t})
		case other != t:
			return nil, connect.Invalid("table.whitelist", "the tables %q and %q would share the topic %s: select only one of them", other, t, o.topic(t))
		}
	}
	return all, nil
}

func (o *options) topic(t Table) string { return o.prefix + jdbc.TopicName(t.Name) }

// missing describes the tables that are asked for but not among the relations, or returns "".
func (f *filter) missing(relations []Relation) string {
	if len(relations)+len(f.whitelist) == 0 {
		return "no table matches the settings"
	}
	return strings.Join(f.unlisted(relations), ", ")
}

// unlisted returns the names of table.whitelist that no relation has.
func (f *filter) unlisted(relations []Relation) []string {
	return slices.DeleteFunc(slices.Clone(f.whitelist), func(name string) bool {
		if f.dropsSchemas {
			name = name[strings.LastIndexByte(name, '.')+1:]
		}
		return slices.ContainsFunc(relations, func(r Relation) bool { return r.Table.isNamed(name) })
	})
}

// columnChoice names the timestamp columns, or the incrementing column, of each table.
type columnChoice struct {
	setting string
	// names are for the tables that no rule matches.
	names []string
	rules []columnRule
}

type columnRule struct {
	tables *regexp.Regexp
	names  []string
}

func newColumnChoice(c connect.Config, setting, rulesSetting string) (columnChoice, error) {
	choice := columnChoice{setting: setting, names: c.List(setting)}
	for _, item := range c.List(rulesSetting) {
		pattern, names, ok := strings.Cut(item, ":")
		if !ok {
			return choice, connect.Invalid(rulesSetting, "%.100q is not of the form REGEX:COLUMN", item)
		}
		tables, err := compilePattern(rulesSetting, pattern)
		if err != nil {
			return choice, err
		}
		choice.rules = append(choice.rules, columnRule{tables, strings.Split(strings.Trim(names, "[] "), "|")})
	}
	return choice, nil
}

// find returns the indexes of the chosen columns. A name may differ in case unless one is exact.
func (choice columnChoice) find(r Relation, columns []Column) (indexes []int, err error) {
	names := choice.names
	if i := slices.IndexFunc(choice.rules, func(rule columnRule) bool { return r.Table.matches(rule.tables) }); i >= 0 {
		names = choice.rules[i].names
	}
	for _, name := range names {
		i := slices.IndexFunc(columns, func(c Column) bool { return c.Name == name })
		if i < 0 {
			i = slices.IndexFunc(columns, func(c Column) bool { return strings.EqualFold(c.Name, name) })
		}
		if i < 0 {
			return nil, connect.Invalid(choice.setting, "%s has no column %.100q: use its name in the result, without a table or alias", r, name)
		}
		indexes = append(indexes, i)
	}
	return indexes, nil
}
