package sink

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func (c *column) isInteger() bool { return c.kind == "int2" || c.kind == "int4" || c.kind == "int8" }

func (c *column) isNumber() bool {
	return c.isInteger() || c.kind == "numeric" || c.floatBits() > 0
}

// floatBits returns 0 for a type that is no float.
func (c *column) floatBits() int {
	switch c.kind {
	case "float4":
		return 32
	case "float8":
		return 64
	}
	return 0
}

func isTimeType(kind string) bool {
	return slices.Contains([]string{"date", "time", "timetz", "timestamp", "timestamptz", "interval"}, kind)
}

// checkKind refuses a value of another kind than its column, unless the column gives it back. text
// is what PostgreSQL would get. Outside change capture a string is the usual form of many types, so
// only a number's leading zeros count there.
func (e encoder) checkKind(c *column, d connect.Data, text []byte) error {
	given, isText := d.Value.(string)
	_, isBytes := d.Value.([]byte)
	_, isInteger := convert.Int64(d.Value)
	isRaw := isBytes && dbsink.LogicalName(d.Schema) == ""
	switch {
	case isText:
		if !e.KeepsText(c.kind, d.Schema, given, text) || c.reinterprets(text) {
			return e.Tolerate(d.Schema, dbsink.ErrChanged, e.isKey, false)
		}
		if e.IsSourceText(d.Schema, c.isNumber()) && c.mayRespell(given) {
			e.Coerce(dbsink.LossRespelled)
		}
	case isRaw && c.reinterprets(text), c.isNetwork() && c.reinterprets(text):
		return e.Tolerate(d.Schema, dbsink.ErrChanged, e.isKey, false)
	case !e.IsCaptured && isTimeType(c.kind) && !isInteger && !isRaw:
		return e.Tolerate(d.Schema, dbsink.ErrNoUnit, e.isKey, false)
	case !e.IsCaptured, e.isPhysical:
	case c.kind == "bool":
		if _, isBool := d.Value.(bool); !isBool && !e.IsFromMySQL() { // PostgreSQL takes only 0 and 1
			return dbsink.ErrChanged
		}
	case c.isNumber() && d.Schema != nil && d.Schema.Name != "":
		if name := dbsink.LogicalType(d.Schema.Name); name != "" && name != "numeric" {
			return dbsink.ErrChanged
		}
	case isTimeType(c.kind):
		if !isInteger || (d.Schema != nil && d.Schema.Name == "" && !e.HasTimeSetting) {
			return dbsink.ErrChanged
		}
	}
	return nil
}

// checkBytes leaves out columns of bits, which take bytes, numbers and booleans alike.
func (e encoder) checkBytes(c *column, d connect.Data) error {
	if c.isBits() {
		return nil
	}
	return e.CheckBytes(d, c.kind == "bytea")
}

// mayRespell reports whether a column keeps the meaning of a text, but perhaps not its spelling.
func (c *column) mayRespell(text string) bool {
	scale, hasScale := c.scale()
	return c.kind == "jsonb" || (c.kind == "numeric" && hasScale && !dbsink.HasScale(text, scale))
}

func (c *column) isNetwork() bool { return c.kind == "inet" || c.kind == "cidr" }

// reinterprets reports whether a column would take a text for something else: 007 for the number 7,
// 10 for the network 10.0.0.0/8, b for no bits, or {5} for five seconds.
func (c *column) reinterprets(text []byte) bool {
	switch {
	case c.isNetwork():
		return !bytes.ContainsAny(text, ":/") && bytes.Count(text, []byte(".")) < 3
	case c.isBits():
		return len(text) == 1 && text[0] > '1'
	case c.kind == "interval" && len(bytes.Trim(text, "0123456789")) > 0:
		return bytes.ContainsAny(text, "{[(")
	case c.isNumber(), c.kind == "money", c.kind == "oid", c.kind == "interval":
		digits := bytes.TrimLeft(text, " +-")
		return len(digits) > 1 && digits[0] == '0' && '0' <= digits[1] && digits[1] <= '9'
	}
	return false
}

// retypeRemedy names the statement that makes a column fit a field, if there is one.
func (e encoder) retypeRemedy(t *table, c *column, f *dbsink.Field, err error) string {
	isChanged := errors.Is(err, dbsink.ErrChanged)
	if !isChanged && !dbsink.IsTooNarrow(err) {
		return ""
	}
	wider := columnType(*f, c.isInteger(), e.IsEvent)
	switch {
	case c.isArray && f.Schema == nil:
		return ""
	case f.Schema == nil && !isChanged && c.modifier >= 0 && c.kind != "bpchar":
		wider = c.kind
	case wider == "bigint" && c.kind == "int8":
		wider = "numeric"
	default:
		item := strings.TrimSuffix(wider, "[]")
		wider = c.losslessType(item) + wider[len(item):]
	}
	if wider == c.kind && c.modifier < 0 || wider == c.typeSQL {
		return ""
	}
	remedy := "if the source has changed its type, run " + c.retypeSQL(t.SQL, wider)
	if c.floatBits() > 0 {
		return remedy + ", and if rounded values were accepted, have the table read again"
	}
	return remedy + ", and if that needs USING, have the table read again afterwards: " +
		"some rows can have their new values already"
}

// losslessType replaces a type to which PostgreSQL would round or cut the column's rows.
func (c *column) losslessType(wanted string) string {
	switch wanted {
	case "smallint", "integer", "bigint":
		if c.isNumber() && !c.isInteger() {
			return "numeric"
		}
	case "real", "double precision":
		if c.isNumber() && c.kind != "float4" {
			return "numeric"
		}
	}
	addsClock := c.kind == "date" && wanted == "timestamp"
	if isTimeType(c.kind) && isTimeType(wanted) && wanted != c.kind && !addsClock {
		return "text"
	}
	return wanted
}

// retypeSQL converts a float by its text, since a cast to numeric keeps only 6 or 15 digits.
func (c *column) retypeSQL(table, wanted string) string {
	sql := fmt.Sprintf("ALTER TABLE %s ALTER %s TYPE %s", table, quote(c.name), wanted)
	if c.floatBits() > 0 && strings.HasPrefix(wanted, "numeric") {
		sql += " USING " + quote(c.name) + "::text::" + wanted
	}
	return sql
}
