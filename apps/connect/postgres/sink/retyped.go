package sink

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync"

	"github.com/troupe-broker/troupe/apps/connect/convert"
	"github.com/troupe-broker/troupe/apps/connect/dbsink"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// spellings has the texts that a column gives back as they are, by its kind.
var spellings = sync.OnceValue(func() map[string]*regexp.Regexp {
	const whole, day, clock = `0|-?[1-9]\d*`, `\d{4}-\d\d-\d\d`, `\d\d:\d\d:\d\d(\.\d*[1-9])?`
	const special = `|NaN|-?Infinity`
	const float = whole + `|-?(0|[1-9]\d*)\.\d*[1-9]` + special
	all := map[string]*regexp.Regexp{}
	for kind, pattern := range map[string]string{
		"int2": whole, "int4": whole, "int8": whole, "float4": float, "float8": float, "bool": "true|false",
		"numeric": `-?(0|[1-9]\d*)(\.\d+)?|NAN` + special, "uuid": `[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`,
		"date": day, "time": clock, "timestamp": day + " " + clock, "timestamptz": day + " " + clock + `\+00`,
		"iso": `[+-]?\d{4,}-\d\d-\d\d([TZ].*)?|\d\d:\d\d.*|-?infinity`,
	} {
		all[kind] = regexp.MustCompile("^(" + pattern + ")$")
	}
	return all
})

func (c *column) isInteger() bool { return c.kind == "int2" || c.kind == "int4" || c.kind == "int8" }

func (c *column) isNumber() bool {
	return c.isInteger() || c.kind == "numeric" || c.kind == "float4" || c.kind == "float8"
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
		if !e.keepsText(c, d.Schema, given, text) || c.reinterprets(text) {
			return e.Tolerate(d.Schema, dbsink.ErrChanged, e.isKey, false)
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

func (e encoder) keepsText(c *column, s *connect.Schema, given string, text []byte) bool {
	kind := c.kind
	switch isTime := kind == "date" || kind == "time" || kind == "timestamp" || kind == "timestamptz"; {
	case !e.IsCaptured, e.Rounds && s != nil:
		return true
	// A transform may have written it.
	case isTime && (!e.IsEvent || dbsink.LogicalType(dbsink.LogicalName(s)) != ""):
		return true
	case isTime && s == nil:
		kind = "iso"
	case kind == "numeric" && given != string(text): // it was base64
		return true
	case kind == "uuid" && dbsink.LogicalType(dbsink.LogicalName(s)) == kind:
		return true
	}
	spelling := spellings()[kind]
	return spelling == nil || spelling.MatchString(given)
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
	}
	if wider == c.kind && c.modifier < 0 || wider == c.typeSQL {
		return ""
	}
	return fmt.Sprintf("if the source has changed its type, run ALTER TABLE %s ALTER %s TYPE %s, and if that needs USING, "+
		"have the table read again afterwards: some rows can have their new values already", t.SQL, quote(c.name), wider)
}
