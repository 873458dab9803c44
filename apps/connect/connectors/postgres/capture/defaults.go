package capture

import (
	"regexp"
	"strings"
	"sync"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// defaultForm matches a constant in quotes, one without, or a call.
var defaultForm = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(?:'((?:[^']|'')*)'|\(?(-?[0-9.]+|true|false)\)?)(?:::[^']+)?$|^[\w.]+\(.*\)$|^(?:CURRENT_|LOCAL)[A-Z]+$`)
})

// defaultValue returns the default of the column's schema. As in Debezium, that of a function is
// the zero of the type.
func (c *column) defaultValue() any {
	match := defaultForm().FindStringSubmatch(c.defaultSQL)
	if match == nil || c.Codec.Zero == nil || c.Codec.Type == connect.TypeStruct {
		return nil
	}
	text := strings.ReplaceAll(match[1], "''", "'") + match[2]
	if text == "" && c.defaultSQL[0] != '\'' {
		text = *c.Codec.Zero
	}
	value, _ := c.Codec.Decode(text)
	if misfit, is := value.(core.Inexact); is {
		return misfit.Value
	}
	return value
}

// leadingCall and quotedText are what Debezium looks for in any expression.
var (
	leadingCall = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^\(?[\w.]+\(.*\)`) })
	quotedText  = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`'((?:[^']|'')*)'`) })
)

// debeziumDefault also has Debezium's guesses at other expressions. A default is a part of a key's
// bytes, and so decides its partition.
func (c *column) debeziumDefault() any {
	switch t := c.dataType; {
	case c.defaultSQL == "", strings.HasPrefix(c.defaultSQL, "NULL::"), c.Codec.Zero == nil,
		c.Codec.Type == connect.TypeStruct,
		t.domain != "", t.name == "timetz":
		return nil
	case leadingCall().MatchString(c.defaultSQL) && t.labels == nil:
		value, _ := c.Codec.Decode(*c.Codec.Zero)
		return value
	case !t.isText() || t.labels != nil:
		return c.defaultValue()
	}
	if match := quotedText().FindStringSubmatch(c.defaultSQL); match != nil {
		return strings.ReplaceAll(match[1], "''", "'")
	}
	return c.defaultSQL
}

// fallback returns Debezium's value for a required field without one: its default, or a zero.
func (c *column) fallback() any {
	text := ""
	switch name := c.dataType.name; {
	case c.Codec.Default != nil:
		return c.Codec.Default
	case name == "timestamptz":
		return "1970-01-01T00:00:00Z"
	case name == "point":
		text = "(0,0)"
	case c.Codec.Zero != nil && name != "uuid" && name != "json" && name != "jsonb":
		text = *c.Codec.Zero
	}
	value, _ := c.Codec.Decode(text)
	return value
}
