package sink

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// defineColumn returns the type of a new column, with the default and the constraint that Java's
// sinks give it. A column that is added later takes NULL, because the older rows have no value.
func defineColumn(o *dbsink.Options, f dbsink.Field, r *dbsink.Row, isNewTable bool) string {
	sql := columnType(f, r.HasKey(f.Name), r.Change.IsEvent)
	switch {
	case f.Schema == nil || o.Types == dbsink.OwnTypes:
		return sql
	case o.Types == dbsink.ConnectTypes:
		sql = connectType(f.Schema)
	default:
		sql = cmp.Or(debeziumType(f.Schema), sql)
	}
	sql += defaultClause(o, f.Schema, sql)
	if isNewTable && !f.Schema.Optional && (f.Schema.Default == nil || o.Types == dbsink.DebeziumTypes) {
		sql += " NOT NULL"
	}
	return sql
}

// defaultClause returns "" unless the schema has a default that the type can hold.
func defaultClause(o *dbsink.Options, s *connect.Schema, typeSQL string) string {
	if s.Default == nil || s.Type >= connect.TypeArray {
		return ""
	}
	c := &column{modifier: -1}
	c.kind, _, _ = strings.Cut(typeSQL, "(")
	e := encoder{Encoding: o.NewEncoding()}
	e.isPhysical = e.storesPhysical(c, s)
	text, err := e.appendText(nil, c, connect.Data{Schema: s, Value: s.Default})
	if err != nil || bytes.IndexByte(text, 0) >= 0 {
		return ""
	}
	// The session has standard_conforming_strings, so only quotes are special.
	return " DEFAULT '" + strings.ReplaceAll(string(text), "'", "''") + "'"
}

// connectType returns the type that Confluent's and Aiven's sinks choose. They know only the
// logical types of Kafka Connect.
func connectType(s *connect.Schema) string {
	switch {
	case s.Type == connect.TypeArray && s.Items != nil && s.Items.Type < connect.TypeArray:
		return connectType(s.Items) + "[]"
	case s.Type >= connect.TypeArray, strings.HasPrefix(s.Name, "org.apache.kafka."), dbsink.IsListedTimestamp(s):
		return schemaType(s)
	}
	return schemaType(&connect.Schema{Type: s.Type})
}

// debeziumType returns the type that Debezium's sink chooses, or "" if that is ours.
func debeziumType(s *connect.Schema) string {
	const precisionDefault, sourceColumn = 38, "__debezium.source.column."
	number := func(parameter string) int {
		n, _ := strconv.Atoi(s.Parameters[parameter])
		return n
	}
	source := strings.ToLower(s.Parameters[sourceColumn+"type"])
	switch own, length := schemaType(s), number(sourceColumn+"length"); {
	case s.Name == connect.DecimalName:
		precision, scale := number("connect.decimal.precision"), max(number("scale"), 0)
		if precision == 0 && scale >= precisionDefault { // as the JDBC source gives a plain numeric
			return "numeric"
		}
		return fmt.Sprintf("numeric(%d,%d)", cmp.Or(precision, precisionDefault), scale)
	case s.Name == cdc.LtreeName:
		return "ltree"
	case s.Name == cdc.BitsName && source != "varbit" && number("length") > 0 && number("length") < math.MaxInt32:
		return fmt.Sprintf("bit(%d)", number("length"))
	case own == "time", own == "timestamp", own == "timestamptz":
		return fmt.Sprintf("%s(%d)", own, min(cmp.Or(number(sourceColumn+"scale"), 6), 6))
	case s.Type == connect.TypeMap, source == "hstore":
		return "hstore"
	case source == "citext", source == "oid":
		return source
	case own == "text" && (source == "varchar" || source == "char") && length > 0 && length <= 10<<20:
		return fmt.Sprintf("%s(%d)", source, length)
	}
	return ""
}

// storesPhysical reports whether a column holds a logical type of Debezium as it is in the record,
// such as a timestamp as its microseconds in a bigint. Java's sinks create such columns.
func (e encoder) storesPhysical(c *column, s *connect.Schema) bool {
	if e.Types != dbsink.ConnectTypes && e.Types != dbsink.DebeziumTypes {
		return false
	}
	name := dbsink.LogicalName(cmp.Or(convert.Items(s), s))
	if name == cdc.BitsName {
		return c.kind != "varbit"
	}
	return e.Types == dbsink.ConnectTypes && strings.HasPrefix(name, "io.debezium.time.") && !isTimeType(c.kind)
}
