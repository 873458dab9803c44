package capture

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
)

// rowQuery reads the rows of a table by ranges or lists of keys. Snapshots, chunks and lookups all
// use it, so they agree on the order and the equality of keys. Its methods return changed copies.
type rowQuery struct {
	table *table
	// key has the places of the columns that are compared and sorted.
	key []int
	// results has one for each column of the table, and is NULL for a column that no event needs.
	results []string
	from    string
	// conditions refer to args by number.
	conditions, args []string
	// end has the clauses after WHERE.
	end string
}

// queryBy returns a query for all rows of a table, whose entry gives it its present name.
func (t *table) queryBy(entry *catalogTable, key []int) rowQuery {
	q := rowQuery{table: t, key: key, from: entry.from(), results: slices.Repeat([]string{"NULL"}, len(t.columns))}
	for _, i := range slices.Concat(t.Fields, t.Key, key) {
		if c := &t.columns[i]; c.cast != "" { // otherwise it has been dropped or altered
			q.results[i] = quote(c.Name)
		}
	}
	return q
}

// only leaves out the results of all but some columns.
func (q rowQuery) only(columns []int) rowQuery {
	results := slices.Repeat([]string{"NULL"}, len(q.results))
	for _, i := range columns {
		results[i] = q.results[i]
	}
	q.results = results
	return q
}

// where adds a condition, unless it is empty. A user's condition can end in a comment.
func (q rowQuery) where(condition string, args ...string) rowQuery {
	if condition != "" {
		q.conditions = append(slices.Clip(q.conditions), "("+condition+"\n)")
		q.args = slices.Concat(q.args, args)
	}
	return q
}

// after leaves out the rows up to a key, unless that is nil.
func (q rowQuery) after(key []string) rowQuery {
	if key == nil {
		return q
	}
	return q.compare(">", key)
}

func (q rowQuery) upTo(key []string) rowQuery { return q.compare("<=", key) }

// compare takes > or <=. A comparison of rows has one operator for all columns, so it is spelled
// out for a key with operators outside the search path.
func (q rowQuery) compare(operator string, key []string) rowQuery {
	if !q.hasHiddenOperators() {
		return q.where(fmt.Sprintf("(%s) %s (%s)", q.order(""), operator, q.parameters(0)), key...)
	}
	term := func(n int, operator string) string {
		c := &q.table.columns[q.key[n]]
		return c.compared(operator, "$"+strconv.Itoa(len(q.args)+n+1)+c.cast)
	}
	last, strict := len(q.key)-1, operator[:1]
	condition := term(last, operator)
	for n := last - 1; n >= 0; n-- {
		condition = fmt.Sprintf("%s AND (%s OR (%s))", term(n, strict+"="), term(n, strict), condition)
	}
	return q.where(condition, key...)
}

// among keeps the rows with some keys.
func (q rowQuery) among(keys ...[]string) rowQuery {
	tuples := make([]string, len(keys))
	for i := range keys {
		tuples[i] = "(" + q.parameters(i*len(q.key)) + ")"
	}
	var names, terms []string
	for n, i := range q.key {
		names = append(names, quote("troupe key "+strconv.Itoa(n)))
		terms = append(terms, q.table.columns[i].compared("=", names[n]))
	}
	return q.where(fmt.Sprintf("EXISTS (SELECT FROM (VALUES %s) wanted(%s) WHERE %s)", strings.Join(tuples, ", "),
		strings.Join(names, ", "), strings.Join(terms, " AND ")), slices.Concat(keys...)...)
}

func (q rowQuery) hasHiddenOperators() bool {
	return slices.ContainsFunc(q.key, func(i int) bool { return q.table.columns[i].dataType.operators != "" })
}

// parameters returns the next ones for a key, after skipping some.
func (q rowQuery) parameters(skipped int) string {
	return castParameters(q.table, q.key, len(q.args)+skipped+1)
}

// order returns the columns of the key, each with a direction.
func (q rowQuery) order(direction string) string {
	var parts []string
	for _, i := range q.key {
		parts = append(parts, q.table.columns[i].operand()+direction)
	}
	return strings.Join(parts, ", ")
}

func (q rowQuery) sorted() rowQuery {
	q.end = " ORDER BY " + q.order("")
	return q
}

// first keeps the lowest rows, and any further ones with the last of their keys.
func (q rowQuery) first(rows int) rowQuery {
	q.end = fmt.Sprintf("%s FETCH FIRST %d ROWS WITH TIES", q.sorted().end, rows)
	return q
}

// highestKey makes the last key the only result.
func (q rowQuery) highestKey() rowQuery {
	q.results = []string{q.order("")}
	q.end = " ORDER BY " + q.order(" DESC") + " LIMIT 1"
	return q
}

// byHash sorts by an expression, which becomes a further result. It begins at a hash, if any.
func (q rowQuery) byHash(expression string, first []string) rowQuery {
	if first != nil {
		q = q.where(fmt.Sprintf("%s >= $%d", expression, len(q.args)+1), first...)
	}
	q.results = append(slices.Clip(q.results), expression)
	q.end = " ORDER BY " + expression
	return q
}

func (q rowQuery) sql() string {
	return fmt.Sprintf("SELECT %s FROM %s WHERE %s%s", strings.Join(q.results, ", "), q.from,
		cmp.Or(strings.Join(q.conditions, " AND "), "true"), q.end)
}

func (d *database) readRows(ctx context.Context, q rowQuery) *pgconn.ResultReader {
	return d.conn.PgConn().ExecParams(ctx, q.sql(), parameters(q.args), nil, nil, nil)
}

// operand returns the column for a comparison. A domain over an enum has no operators. Other casts
// could keep the server from using the index.
func (c *column) operand() string {
	if t := c.dataType; t.domain != "" && (t.labels != nil || t.item != nil || !t.isBuiltin) {
		return quote(c.Name) + c.cast
	}
	return quote(c.Name)
}

// compared returns a comparison by the operator that ORDER BY uses. Without its schema, the server
// would compare a citext as text, and would find no operator for an ltree.
func (c *column) compared(operator, value string) string {
	if schema := c.dataType.operators; schema != "" {
		operator = "OPERATOR(" + schema + "." + operator + ")"
	}
	return "(" + c.operand() + ") " + operator + " (" + value + ")"
}

// castParameters returns parameters with the types of some columns, beginning with a number.
func castParameters(t *table, columns []int, first int) string {
	parts := make([]string, len(columns))
	for n, i := range columns {
		parts[n] = "$" + strconv.Itoa(first+n) + t.columns[i].cast
	}
	return strings.Join(parts, ", ")
}

// keyTexts returns copies of some cells of a row, or nil if one of them has no text.
func keyTexts(key []int, row []cell) (texts []string) {
	for _, i := range key {
		if row[i].Kind != core.TextCell {
			return nil
		}
		texts = append(texts, strings.Clone(row[i].Text))
	}
	return texts
}
