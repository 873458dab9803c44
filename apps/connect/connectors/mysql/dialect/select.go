package dialect

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	protocol "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/database/polling"
)

// term is a term of an order. That of a key has the expression for a bound's argument.
type term struct{ sql, placeholder string }

// arguments collects those of a statement, in the order of its text.
type arguments []any

// selectSQL returns a statement with its arguments. Names are quoted, and texts are arguments.
func selectSQL(s polling.Selection, columns []mysql.Column, isByWall bool) (sql string, args arguments) {
	terms := orderTerms(s.Order, columns)
	switch {
	case len(terms) == 0 && s.From.Query != "":
		return s.From.Query + "\n" + s.Suffix, nil
	case len(terms) == 0:
		return "SELECT * FROM " + tableSQL(s.From.Table) + " " + s.Suffix, nil
	case s.IsNull:
		return fmt.Sprint(selectAll(s.From), " WHERE ", terms[0].sql, " IS NULL LIMIT ", s.Limit), nil
	}
	conditions := []string{terms[0].sql + " IS NOT NULL"}
	if isByWall {
		// No index serves the cast, so the column itself gets a wider bound.
		if lower := slices.Concat(s.Above, s.AtLeast, s.Equal); len(lower) > 0 {
			conditions = append(conditions, args.compare(terms[0], ">=", lower[0].(time.Time).Add(-3*time.Hour)))
		}
		terms[0].sql = "CAST(" + terms[0].sql + " AS DATETIME(6))"
	}
	conditions = append(conditions, args.bound(terms, ">", s.Above), args.bound(terms, ">=", s.AtLeast),
		args.bound(terms, "<", s.Below))
	for i, value := range s.Equal {
		conditions = append(conditions, args.compare(terms[i], "=", value))
	}
	direction := " ASC"
	if s.IsDescending {
		direction = " DESC"
	}
	var order []string
	for _, t := range terms {
		order = append(order, t.sql+direction)
	}
	sql = selectAll(s.From) + " WHERE " + strings.Join(conditions, " AND ") + " ORDER BY " + strings.Join(order, ", ")
	if s.Limit > 0 {
		sql += fmt.Sprint(" LIMIT ", s.Skip+s.Limit)
	}
	return sql + " " + s.Suffix, args
}

// bound compares term by term, since the servers use no index for (a, b) > (x, y).
func (a *arguments) bound(terms []term, operator string, values []any) string {
	switch len(values) {
	case 0:
		return "TRUE"
	case 1:
		return a.compare(terms[0], operator, values[0])
	}
	return fmt.Sprintf("(%s OR (%s AND %s))", a.compare(terms[0], operator[:1], values[0]),
		a.compare(terms[0], "=", values[0]), a.bound(terms[1:], operator, values[1:]))
}

func (a *arguments) compare(t term, operator string, value any) string {
	left := t.sql + " " + operator + " "
	switch v := value.(type) {
	case int64:
		return left + strconv.FormatInt(v, 10)
	case time.Time:
		return left + "TIMESTAMP'" + formatTimestamp(v) + "'"
	}
	*a = append(*a, value)
	return left + t.placeholder
}

func formatTimestamp(t time.Time) string {
	switch {
	case t.Year() < 0:
		return "0000-00-00 00:00:00"
	case t.Year() > 9999:
		return "9999-12-31 23:59:59.999999"
	}
	return t.Format("2006-01-02 15:04:05.999999")
}

// selectAll selects from a relation under the name q. The line break ends a comment in a query.
func selectAll(from polling.Relation) string {
	source := tableSQL(from.Table)
	if from.Query != "" {
		source = "(" + from.Query + "\n)"
	}
	return "SELECT * FROM " + source + " q"
}

func tableSQL(t polling.Table) string {
	if t.Schema == "" {
		return mysql.Quote(t.Name)
	}
	return mysql.Quote(t.Schema, t.Name)
}

func orderTerms(o polling.Order, columns []mysql.Column) (terms []term) {
	for i, name := range o.Times {
		sql := mysql.Quote("q", name)
		if i > 0 {
			sql = "COALESCE(" + terms[0].sql + ", " + sql + ")"
		}
		terms = []term{{sql: sql}}
	}
	if o.Counter != "" {
		terms = append(terms, term{sql: mysql.Quote("q", o.Counter)})
	}
	for _, name := range o.Key {
		i := slices.IndexFunc(columns, func(c mysql.Column) bool { return c.Name == name })
		terms = append(terms, term{mysql.Quote("q", name), placeholder(&columns[i])})
	}
	if o.ByContent {
		terms = append(terms, term{sql: hashSQL(columns)})
	}
	return terms
}

// hashSQL hashes each value on its own, so that neither collations nor max_allowed_packet matter.
func hashSQL(columns []mysql.Column) string {
	hashes := make([]string, len(columns))
	for i, c := range columns {
		value := mysql.Quote("q", c.Name)
		if c.Type == protocol.MYSQL_TYPE_FLOAT { // its own text has only six digits
			value += " + 0e0"
		}
		hashes[i] = "IFNULL(SHA2(" + value + ", 256), '-')"
	}
	return "UNHEX(SHA2(CONCAT(" + strings.Join(hashes, ", ") + "), 256))"
}

// placeholder returns an expression that turns the Text of a key's column into its value. It is ""
// for a type whose comparisons can disagree with its order.
func placeholder(c *mysql.Column) string {
	const cast = "CAST(CAST(? AS CHAR) AS %s)"
	switch {
	case c.Flags&(protocol.ENUM_FLAG|protocol.SET_FLAG) != 0, c.Form() == mysql.FormFloat,
		c.Type == protocol.MYSQL_TYPE_BIT, c.Type == protocol.MYSQL_TYPE_YEAR, c.Type == protocol.MYSQL_TYPE_GEOMETRY:
		return ""
	case c.Form() == mysql.FormInt && c.IsUnsigned:
		return fmt.Sprintf(cast, "UNSIGNED")
	case c.Form() == mysql.FormInt:
		return fmt.Sprintf(cast, "SIGNED")
	case c.Form() == mysql.FormDateTime:
		return fmt.Sprintf(cast, "DATETIME(6)")
	case c.Form() == mysql.FormDuration:
		return fmt.Sprintf(cast, "TIME(6)")
	case c.Type == protocol.MYSQL_TYPE_NEWDECIMAL:
		return fmt.Sprintf(cast, fmt.Sprintf("DECIMAL(65,%d)", c.Decimals))
	case c.IsBinary:
		return "UNHEX(?)"
	}
	return "?"
}
