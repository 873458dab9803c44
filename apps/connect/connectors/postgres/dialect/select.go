package dialect

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/apps/connect/database/polling"
)

// selectSQL returns a statement with its arguments. Names are quoted, and values are arguments.
func selectSQL(s polling.Selection) (sql string, args []string) {
	terms := orderTerms(s.Order)
	switch {
	case len(terms) == 0 && s.From.Query != "":
		return s.From.Query + "\n" + s.Suffix, nil
	case len(terms) == 0:
		return "SELECT * FROM " + tableSQL(s.From.Table) + " " + s.Suffix, nil
	case s.IsNull:
		return fmt.Sprint(selectAll(s.From), " WHERE ", terms[0], " IS NULL LIMIT ", s.Limit), nil
	}
	sql = selectAll(s.From) + " WHERE " + terms[0] + " IS NOT NULL"
	operators := []string{">", ">=", "=", "<"}
	for i, bound := range [][]any{s.Above, s.AtLeast, s.Equal, s.Below} {
		var places []string
		for _, value := range bound {
			text, cast := argument(value)
			args = append(args, text)
			places = append(places, fmt.Sprintf("$%d%s", len(args), cast))
		}
		if len(places) > 0 {
			sql += fmt.Sprintf(" AND (%s) %s (%s)", strings.Join(terms[:len(bound)], ", "), operators[i], strings.Join(places, ", "))
		}
	}
	direction := " ASC"
	if s.IsDescending {
		direction = " DESC"
	}
	sql += " ORDER BY " + strings.Join(terms, ", ") + direction
	if s.Skip > 0 {
		sql += fmt.Sprint(" OFFSET ", s.Skip)
	}
	if s.Limit > 0 {
		sql += fmt.Sprint(" LIMIT ", s.Limit)
	}
	return sql + " " + s.Suffix, args
}

// selectAll selects from a relation under the name q. The line break ends a comment in a query.
func selectAll(from polling.Relation) string {
	if from.Query != "" {
		return "SELECT * FROM (" + from.Query + "\n) q"
	}
	return "SELECT * FROM " + tableSQL(from.Table) + " q"
}

func tableSQL(t polling.Table) string {
	if t.Schema == "" {
		return pgx.Identifier{t.Name}.Sanitize()
	}
	return pgx.Identifier{t.Schema, t.Name}.Sanitize()
}

func columnsSQL(names ...string) (all []string) {
	for _, name := range names {
		all = append(all, pgx.Identifier{"q", name}.Sanitize())
	}
	return all
}

func orderTerms(o polling.Order) []string {
	terms := columnsSQL(o.Times...)
	if len(terms) > 1 {
		terms = []string{"COALESCE(" + strings.Join(terms, ", ") + ")"}
	}
	if o.Counter != "" {
		terms = append(terms, columnsSQL(o.Counter)...)
	}
	terms = append(terms, columnsSQL(o.Key...)...)
	if o.ByContent {
		terms = append(terms, "sha256(textsend(ROW(q.*)::text))")
	}
	return terms
}

// argument returns the text of a bound's value. Without a cast it has the type of its column.
func argument(value any) (text, cast string) {
	switch v := value.(type) {
	case int64:
		return strconv.FormatInt(v, 10), "::int8"
	case time.Time:
		return formatTimestamp(v), ""
	}
	return value.(string), ""
}
