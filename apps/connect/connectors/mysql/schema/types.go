package schema

import (
	"slices"
	"strings"

	wire "github.com/go-mysql-org/go-mysql/mysql"
)

// inherited stands for CHARACTER SET DEFAULT.
const inherited = "default"

// canonicalType resolves a synonym in lower case. Some imply a character set.
func canonicalType(name string) (canonical, charset string) {
	switch name {
	case "nchar", "national char", "national character":
		return "char", "utf8mb3"
	case "nvarchar", "nchar varchar", "nchar varying", "national varchar", "national char varying",
		"national character varying":
		return "varchar", "utf8mb3"
	}
	for _, synonyms := range [][]string{
		{"tinyint", "bool", "boolean", "int1"}, {"smallint", "int2"}, {"mediumint", "int3", "middleint"},
		{"int", "integer", "int4"}, {"bigint", "int8", "serial"}, {"decimal", "dec", "numeric", "fixed", "number"},
		{"float", "float4"}, {"double", "float8", "real", "double precision"}, {"char", "character"},
		{"varchar", "char varying", "character varying", "varcharacter", "varchar2"}, {"varbinary", "raw"},
		{"mediumtext", "long", "long varchar", "long char varying", "long character varying"},
		{"mediumblob", "long varbinary"}, {"longtext", "clob"}, {"geometrycollection", "geomcollection"},
	} {
		if slices.Contains(synonyms, name) {
			return synonyms[0], ""
		}
	}
	return name, ""
}

// family is the types that have one code in a table map.
type family struct {
	code  byte
	names []string
}

// families has the large objects by their size, and the geometries by their number in a table map.
var families = []family{
	{wire.MYSQL_TYPE_LONG, []string{"int"}},
	{wire.MYSQL_TYPE_LONGLONG, []string{"bigint"}},
	{wire.MYSQL_TYPE_VARCHAR, []string{"varchar", "varbinary"}},
	{wire.MYSQL_TYPE_TINY, []string{"tinyint"}},
	{wire.MYSQL_TYPE_SHORT, []string{"smallint"}},
	{wire.MYSQL_TYPE_INT24, []string{"mediumint"}},
	{wire.MYSQL_TYPE_NEWDECIMAL, []string{"decimal"}},
	{wire.MYSQL_TYPE_FLOAT, []string{"float"}},
	{wire.MYSQL_TYPE_DOUBLE, []string{"double"}},
	{wire.MYSQL_TYPE_BIT, []string{"bit"}},
	{wire.MYSQL_TYPE_DATE, []string{"date"}},
	{wire.MYSQL_TYPE_TIME2, []string{"time"}},
	{wire.MYSQL_TYPE_DATETIME2, []string{"datetime"}},
	{wire.MYSQL_TYPE_TIMESTAMP2, []string{"timestamp"}},
	{wire.MYSQL_TYPE_YEAR, []string{"year"}},
	{wire.MYSQL_TYPE_STRING, []string{"char", "binary", "uuid", "inet4", "inet6"}},
	{wire.MYSQL_TYPE_ENUM, []string{"enum"}},
	{wire.MYSQL_TYPE_SET, []string{"set"}},
	{wire.MYSQL_TYPE_BLOB, largeObjects},
	{wire.MYSQL_TYPE_JSON, []string{"json"}},
	{wire.MYSQL_TYPE_VECTOR, []string{"vector"}},
	{wire.MYSQL_TYPE_GEOMETRY, []string{"geometry", "point", "linestring", "polygon", "multipoint", "multilinestring",
		"multipolygon", "geometrycollection"}},
}

var largeObjects = []string{"tinytext", "text", "mediumtext", "longtext", "tinyblob", "blob", "mediumblob", "longblob"}

// logType returns the code that a type has in a table map.
func logType(name string) (code byte, isKnown bool) {
	for _, f := range families {
		if slices.Contains(f.names, name) {
			return f.code, true
		}
	}
	return 0, false
}

func (c *Column) hasLabels() bool { return c.Type == "enum" || c.Type == "set" }

func (c *Column) isText() bool {
	return strings.HasSuffix(c.Type, "char") || strings.HasSuffix(c.Type, "text") || c.hasLabels()
}

func (c *Column) isBinary() bool {
	return strings.HasSuffix(c.Type, "binary") || strings.HasSuffix(c.Type, "blob")
}

// lengthBytes returns the size of a large object's length, or 0 for another type.
func (c *Column) lengthBytes() int { return slices.Index(largeObjects, c.Type)%4 + 1 }

// setCharset gives a column of text its character set. As on the server, that can change its type.
func (c *Column) setCharset(charset string) {
	switch {
	case c.isBinary():
		charset = "binary"
	case !c.isText():
		c.Charset = ""
		return
	}
	c.Charset = charset
	size := int64(c.Length) * int64(charBytes(charset))
	if size > 65535 || (size > 0 && c.lengthBytes() > 0) {
		i := 0
		for i < 3 && size >= 1<<(8*i+8) {
			i++
		}
		c.Type = largeObjects[i]
		c.Length = 0
	}
	if charset == "binary" && !c.hasLabels() {
		c.Type = strings.Replace(strings.Replace(c.Type, "char", "binary", 1), "text", "blob", 1)
		c.Charset = ""
	}
}

// convert is CONVERT TO CHARACTER SET, which keeps the number of characters that fit.
func (c *Column) convert(charset string) {
	if !c.isText() || c.Charset == "binary" {
		return
	}
	if n := c.lengthBytes(); n > 0 && n < 4 {
		c.Length = (1<<(8*n) - 1) / charBytes(c.Charset)
	}
	c.setCharset(charset)
	if c.isBinary() && c.Default != nil && c.Default.Kind == DefaultLiteral {
		c.Default = textLiteral(c.Default.Text).of(c)
	}
}

// charBytes returns the size of a character set's longest character.
func charBytes(charset string) int {
	switch charset {
	case "utf8mb4", "utf16", "utf16le", "utf32", "gb18030":
		return 4
	case "utf8mb3", "ujis", "eucjpms":
		return 3
	case "ucs2", "big5", "sjis", "cp932", "euckr", "gb2312", "gbk":
		return 2
	}
	return 1
}

func (s *Server) charsetName(name string) string {
	name = strings.ToLower(name)
	switch {
	case name != "utf8":
		return name
	case s.hasWideUTF8:
		return "utf8mb4"
	}
	return "utf8mb3"
}
