package sink

import (
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
)

// checkSpelling judges a captured text that fits its column, but may come back in another spelling.
// That is no bad record if the user can have chosen the column in order to parse such texts.
func (e *encoder) checkSpelling(c *column, text string) error {
	if !e.IsSourceText(e.schema, c.family == exactFamily || c.family == floatFamily) {
		return nil
	}
	keeps := func(kind, text string) bool { return e.KeepsText(kind, e.schema, text, []byte(text)) }
	isKept, mayBeChosen := true, false
	switch {
	case c.family == exactFamily:
		isKept = keeps("numeric", text) && dbsink.HasScale(text, c.scale)
		mayBeChosen = c.kind == "decimal" && c.precision < precisionMax
	case c.family == floatFamily:
		isKept = keeps("float8", text)
		mayBeChosen = true
	case c.family == timeFamily:
		whole, fraction, _ := strings.Cut(text, ".")
		mayBeChosen = keeps(strings.Replace(c.kind, "datetime", "timestamp", 1),
			whole+strings.TrimLeft(fraction, "0123456789"))
		isKept = mayBeChosen && dbsink.HasScale(text, c.scale)
	case c.kind == "json": // a document gets other blanks, and another order of keys
		isKept = keeps("float8", text)
		mayBeChosen = !isNumber([]byte(text))
	}
	switch {
	case isKept:
	case e.FollowsTypes && !mayBeChosen:
		return dbsink.ErrChanged
	default:
		e.Coerce(dbsink.LossRespelled)
	}
	return nil
}

// retypeRemedy names a statement that makes a column fit a field and keeps its rows, or returns "".
func (e *encoder) retypeRemedy(t *table, c *column, m *dbsink.Misfit) string {
	advised := m.Wider
	if own := ownType(m.Field.Data, false); !e.isKey && c.convertsTo(own) && (advised == "" || m.Field.Schema != nil) {
		advised = own
	}
	isUnfit := dbsink.IsTooNarrow(m.Reason) || errors.Is(m.Reason, dbsink.ErrChanged) ||
		errors.Is(m.Reason, errNoNumber)
	if !isUnfit || advised == "" || advised == c.typeSQL || (m.Field.Schema == nil && c.family == timeFamily) {
		return ""
	}
	remedy, alter := "if the source has changed its type", fmt.Sprintf("ALTER TABLE %s MODIFY %s ", t.SQL, c.sql)
	if query := c.roundedSQL(t.SQL, advised); query != "" {
		remedy += " and " + query + " finds no row"
	}
	if c.kind == "float" && advised == "longtext" { // the text of a float has only six digits
		alter += "double; " + alter
	}
	remedy += ", run " + alter + advised
	if c.family == floatFamily || (advised == "longtext" && c.collation == "") {
		remedy += ", and if changed values were accepted, have the table read again"
	}
	return remedy
}

// convertsTo reports whether a strict ALTER TABLE either keeps the column's rows or fails. It would
// round numbers, cut times, and read the text 007 as 7.
func (c *column) convertsTo(typeSQL string) bool {
	switch typeSQL {
	case "longtext", "longblob":
		return c.family != bitFamily && c.family != spatialFamily && (typeSQL == "longtext" || c.family == bytesFamily)
	case "smallint", "int", "bigint":
		return c.integerBits() > 0
	case anyNumber:
		return c.family == floatFamily || (c.family == exactFamily && c.scale <= scaleMax)
	}
	return c.integerBits() > 0 && strings.HasPrefix(typeSQL, "decimal")
}

// roundedSQL returns a query for a row that a wider type would round, or "" if there can be none.
func (c *column) roundedSQL(table, wider string) string {
	if c.family != floatFamily || wider != anyNumber {
		return ""
	}
	return fmt.Sprintf("SELECT 1 FROM %s WHERE CAST(%s AS %s) + 0e0 <> %[2]s + 0e0 LIMIT 1", table, c.sql, wider)
}
