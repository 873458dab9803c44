package schema

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// ChangeSchema returns the schema of an item of tableChanges in Debezium's schema change events.
func ChangeSchema() *connect.Schema {
	const text, number, flag = connect.TypeString, connect.TypeInt32, connect.TypeBoolean
	required := func(name string, t connect.Type) connect.Field {
		return connect.Field{Name: name, Schema: &connect.Schema{Type: t}}
	}
	optional := func(name string, t connect.Type) connect.Field {
		return connect.Field{Name: name, Schema: &connect.Schema{Type: t, Optional: true}}
	}
	structOf := func(name string, fields ...connect.Field) *connect.Schema {
		return &connect.Schema{Type: connect.TypeStruct, Name: "io.debezium.connector.schema." + name, Version: 1,
			Fields: fields}
	}
	texts := &connect.Schema{Type: connect.TypeArray, Optional: true, Items: &connect.Schema{Type: text}}
	columns := required("columns", connect.TypeArray)
	columns.Schema.Items = structOf("Column", required("name", text), required("jdbcType", number),
		optional("nativeType", number), required("typeName", text), optional("typeExpression", text),
		optional("charsetName", text), optional("length", number), optional("scale", number),
		required("position", number), optional("optional", flag), optional("autoIncremented", flag),
		optional("generated", flag), optional("comment", text), optional("defaultValueExpression", text),
		connect.Field{Name: "enumValues", Schema: texts})
	table := structOf("Table", optional("defaultCharsetName", text),
		connect.Field{Name: "primaryKeyColumnNames", Schema: texts}, columns, optional("comment", text))
	table.Optional = true
	return structOf("Change", required("type", text), required("id", text), connect.Field{Name: "table", Schema: table})
}

// Struct returns the change as a value of [ChangeSchema]. An unknown definition is null.
func (c Change) Struct(schema *connect.Schema, withComments bool) *connect.Struct {
	id := quote(c.Name.Database, `"`) + "." + quote(c.Name.Table, `"`)
	change := &connect.Struct{Schema: schema, Values: []any{c.Type, id, nil}}
	if c.Table == nil || c.Table.Unknown != "" || c.Table.IsSequence {
		return change
	}
	comment := func(text string) any {
		if withComments {
			return textOrNil(text)
		}
		return nil
	}
	table := schema.Fields[2].Schema
	key, columns := []any{}, []any{}
	for _, name := range c.Table.Key {
		key = append(key, name)
	}
	for i, column := range c.Table.Columns {
		d := column.Declared
		isAutomatic := column.IsAutoIncrement || column.IsSetOnUpdate
		columns = append(columns, &connect.Struct{Schema: table.Fields[2].Schema.Items, Values: []any{
			column.Name, column.jdbcType(), nil, d.Name, d.Name, column.charsetName(), sizeOrNil(d.Length),
			sizeOrNil(d.Scale), int32(i + 1), column.IsNullable, isAutomatic, isAutomatic, comment(column.Comment),
			column.defaultExpression(), column.quotedLabels()}})
	}
	change.Values[2] = &connect.Struct{Schema: table,
		Values: []any{textOrNil(c.Table.Charset), key, columns, comment(c.Table.Comment)}}
	return change
}

func quote(text, mark string) string { return mark + strings.ReplaceAll(text, mark, mark+mark) + mark }

func quoteText(text string) string { return quote(strings.ReplaceAll(text, `\`, `\\`), "'") }

func textOrNil(text string) any {
	if text == "" {
		return nil
	}
	return text
}

func sizeOrNil(n *int) any {
	if n == nil {
		return nil
	}
	return int32(*n)
}

// charsetName returns the character set as Debezium derives it from the declared type.
func (c *Column) charsetName() any {
	if c.Declared.Name == "JSON" {
		return nil
	}
	if _, implied := canonicalType(strings.ToLower(c.Declared.Name)); implied != "" && implied == c.Charset {
		return "utf8"
	}
	return textOrNil(c.Charset)
}

// debeziumNow is how Debezium writes the default CURRENT_TIMESTAMP.
const debeziumNow = "1970-01-01 00:00:00"

func (c *Column) defaultExpression() any {
	switch {
	case c.Default == nil || c.Default.Kind == DefaultExpression:
		return nil
	case c.Default.Kind == DefaultNow:
		return debeziumNow
	case c.Type == "bit":
		bits, _ := strconv.ParseUint(c.Default.Text, 10, 64)
		return strconv.FormatUint(bits, 2)
	case c.Default.Kind == DefaultBytes:
		return strings.ToValidUTF8(literal{token: token{kind: tokenHex, text: c.Default.Text}}.bytes(), "?")
	}
	return cmp.Or(c.Default.Spelling, c.Default.Text)
}

func (c *Column) quotedLabels() any {
	if len(c.Labels) == 0 {
		return nil
	}
	labels := make([]any, len(c.Labels))
	for i, label := range c.Labels {
		labels[i] = quoteText(label)
	}
	return labels
}

// jdbcType returns the constant of java.sql.Types that Debezium gives the column.
func (c *Column) jdbcType() int32 {
	declared, _, _ := strings.Cut(c.Declared.Name, " ")
	if code := map[string]int32{"BOOL": 16, "BOOLEAN": 16, "NUMERIC": 2, "REAL": 7, "JSON": 1111, "NCHAR": -15,
		"NVARCHAR": -9, "FLOAT": 6}[declared]; code != 0 {
		return code
	}
	if code := map[string]int32{"tinyint": -6, "smallint": 5, "mediumint": 4, "int": 4, "year": 4, "bigint": -5,
		"decimal": 3, "float": 6, "double": 8, "bit": -7, "date": 91, "time": 92, "datetime": 93, "timestamp": 2014,
		"char": 1, "enum": 1, "set": 1, "binary": -2, "varbinary": -3}[c.Type]; code != 0 {
		return code
	}
	switch {
	case c.isText():
		return 12
	case c.isBinary():
		return 2004
	}
	return 1111
}
