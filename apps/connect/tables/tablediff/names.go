package tablediff

import (
	"cmp"
	"errors"
	"regexp"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/stored"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

func fillName(pattern string, n tablesync.Name) string {
	return strings.NewReplacer("{schema}", n.Schema, "{table}", n.Table).Replace(pattern)
}

func (o *Options) checkTargetName() error {
	if o.TargetName == "" {
		return o.CheckNames()
	}
	if strings.ContainsAny(fillName(o.TargetName, tablesync.Name{}), "{}") || strings.Contains(o.TargetName, "${") {
		return errors.New("--target-name knows only {schema} and {table}")
	}
	return nil
}

// copyOf returns the name of a table's copy. Only a dot in the pattern itself ends a schema.
func (o *Options) copyOf(n tablesync.Name) stored.Name {
	if o.TargetName == "" {
		schema, table := o.CopyName(n)
		return stored.Name{Schema: schema, Table: table}
	}
	dot := strings.LastIndexByte(o.TargetName, '.')
	schema := cmp.Or(fillName(o.TargetName[:max(dot, 0)], n), o.Target.Schema)
	return stored.Name{Schema: schema, Table: fillName(o.TargetName[dot+1:], n)}
}

// compileColumns returns an expression for the end of a column's full name. Zero bytes stand before
// the parts of that name, so that a star stays within its part.
func compileColumns(patterns []string) (*regexp.Regexp, error) {
	var all []string
	wildcards := strings.NewReplacer(`\\`, `\\`, `\*`, `[^\x00]*`, `\.`, `[.\x00]`)
	for _, pattern := range patterns {
		all = append(all, wildcards.Replace(regexp.QuoteMeta(strings.TrimSpace(pattern))))
	}
	return regexp.Compile(`(?i)\x00(?:` + strings.Join(all, "|") + `)$`)
}

func (c *comparison) isIgnored(table stored.Name, column string) bool {
	return c.ignored.MatchString("\x00"+table.Schema+"\x00"+table.Table+"\x00"+column) ||
		c.Tables.Excludes(tablesync.Name{Schema: table.Schema, Table: table.Table}, column)
}
