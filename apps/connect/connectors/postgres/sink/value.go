package sink

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// encoder writes values as PostgreSQL's text for their columns.
type encoder struct {
	dbsink.Encoding
	// isKey is set for a field of the key.
	isKey bool
	// isPhysical is set if the field's logical type does not count for its column.
	isPhysical bool
}

// appendField appends a field in COPY's text format.
func (e encoder) appendField(dst []byte, c *column, f *dbsink.Field) (_ []byte, err error) {
	start := len(dst)
	if f.IsVerbatim {
		return closeField(append(dst, f.Exact...), start)
	}
	e.isPhysical = e.storesPhysical(c, f.Schema)
	e.Field = f
	f.IsApproximate = f.Exact != nil && ((e.isPhysical && f.Value != nil) || e.dropsExact(c, f))
	switch {
	case f.Exact != nil && !f.IsApproximate:
		dst = append(dst, f.Exact...)
		if c.isArray {
			err = e.checkLiteral(c, f.Schema, f.Exact)
			break
		}
		err = e.checkValue(c, f.Schema, f.Exact)
		if err == nil {
			err = e.checkBytes(c, f.Data)
		}
	case f.Value == nil:
		return append(dst, `\N`...), nil
	case c.isArray:
		dst, err = e.appendArray(dst, c, f.Data)
	default:
		dst, err = e.appendItem(dst, c, f.Data)
	}
	if err != nil {
		return nil, err
	}
	return closeField(dst, start)
}

// closeField checks and escapes the text in dst[start:].
func closeField(dst []byte, start int) ([]byte, error) {
	if bytes.IndexByte(dst[start:], 0) >= 0 || !utf8.Valid(dst[start:]) {
		return nil, errNoText
	}
	return escape(dst, start, "\\\t\n\r", `\tnr`), nil
}

// escape puts a backslash before each special byte of dst[start:], and replaces it by its letter.
func escape(dst []byte, start int, special, letters string) []byte {
	for first := start; first < len(dst); first++ {
		if b := dst[first]; b > '"' && b != '\\' || strings.IndexByte(special, b) < 0 {
			continue
		}
		end := len(dst)
		for _, b := range dst[first:end] {
			if i := strings.IndexByte(special, b); i >= 0 {
				dst = append(dst, '\\', letters[i])
			} else {
				dst = append(dst, b)
			}
		}
		return append(dst[:first], dst[end:]...)
	}
	return dst
}

// closeQuote ends an item of an array or hstore, which begins at start.
func closeQuote(dst []byte, start int) []byte { return append(escape(dst, start, `\"`, `\"`), '"') }

func (e encoder) appendArray(dst []byte, c *column, d connect.Data) (_ []byte, err error) {
	values, isArray := d.Value.([]any)
	if !isArray {
		if literal, isText := d.Value.(string); isText {
			return append(dst, literal...), e.checkLiteral(c, d.Schema, []byte(literal))
		}
		return nil, errors.New("the value is no array")
	}
	dst = append(dst, '{')
	for i, value := range values {
		if i > 0 {
			dst = append(dst, cmp.Or(c.delimiter, ','))
		}
		item := connect.Data{Schema: convert.Items(d.Schema), Value: value}
		switch _, isNested := value.([]any); {
		case value == nil:
			dst = append(dst, "NULL"...)
		case isNested && c.hasArrayItems:
			inner, start := *c, len(dst)+1
			inner.hasArrayItems = false
			dst, err = e.appendArray(append(dst, '"'), &inner, item)
			dst = closeQuote(dst, start)
		case isNested && !c.isJSON():
			dst, err = e.appendArray(dst, c, item)
		default:
			start := len(dst) + 1
			dst, err = e.appendItem(append(dst, '"'), c, item)
			dst = closeQuote(dst, start)
		}
		if err != nil {
			return nil, err
		}
	}
	return append(dst, '}'), nil
}

func (c *column) isJSON() bool { return c.kind == "json" || c.kind == "jsonb" }

// appendItem appends a value that is not null, unless its column would round or cut it.
func (e encoder) appendItem(dst []byte, c *column, d connect.Data) ([]byte, error) {
	start := len(dst)
	dst, err := e.appendText(dst, c, d)
	if err != nil {
		return nil, err
	}
	if err := e.checkKind(c, d, dst[start:]); err != nil {
		return nil, err
	}
	if err := e.checkBytes(c, d); err != nil {
		return nil, err
	}
	if _, isFloat := d.Value.(float64); isFloat && c.kind == "float8" {
		return dst, nil
	}
	if c.isInteger() {
		dst, err = c.fitInteger(dst, start)
		if _, isText := d.Value.(string); errors.Is(err, dbsink.ErrRounded) && !isText && e.Defers(d.Schema) {
			return roundInteger(dst, start, d.Value), e.Tolerate(d.Schema, err, e.isKey, false)
		}
		return dst, err
	}
	if bits := c.floatBits(); bits > 0 && c.checkFit(dst[start:]) == nil {
		return dst, e.CheckNearest(d, bits, e.isKey)
	}
	return dst, e.checkValue(c, d.Schema, dst[start:])
}

func (e encoder) appendText(dst []byte, c *column, d connect.Data) ([]byte, error) {
	if text, isText := d.Value.(string); isText {
		return e.appendString(dst, c, d.Schema, text)
	}
	if c.isJSON() {
		return convert.AppendReadableJSON(dst, d)
	}
	if n, isInteger := convert.Int64(d.Value); isInteger {
		if e.isPhysical || c.isInteger() || c.kind == "numeric" {
			return strconv.AppendInt(dst, n, 10), nil
		}
		wall := e.ToWallClock(d.Schema, n, c.kind == "timestamptz" || c.kind == "timetz")
		return e.appendInteger(dst, c, dbsink.LogicalName(d.Schema), wall)
	}
	if unscaled, scale, isDecimal := convert.Decimal(d); isDecimal {
		return append(dst, convert.DecimalText(unscaled, scale)...), nil
	}
	switch v := d.Value.(type) {
	case bool:
		if c.isBits() {
			return appendBits(dst, c, nil, map[bool][]byte{false: {0}, true: {1}}[v])
		}
		if c.isNumber() && e.IsFromMySQL() {
			return dbsink.AppendBit(dst, v), nil
		}
		return strconv.AppendBool(dst, v), nil
	case float32:
		return appendFloat(dst, float64(v), 32), nil
	case float64:
		return appendFloat(dst, v, 64), nil
	case connect.Number:
		return append(dst, v...), nil
	case []byte:
		return appendBytes(dst, c, d.Schema, v)
	}
	return e.appendObject(dst, c, d)
}

func appendFloat(dst []byte, f float64, bits int) []byte {
	if math.IsInf(f, 0) {
		return append(dst, strings.TrimPrefix(strconv.FormatFloat(f, 'g', -1, bits), "+")+"inity"...)
	}
	return strconv.AppendFloat(dst, f, 'g', -1, bits)
}

func (e encoder) appendString(dst []byte, c *column, s *connect.Schema, text string) ([]byte, error) {
	switch {
	case c.isJSON() && s == nil && !e.IsCaptured:
		return convert.AppendJSON(dst, connect.Data{Value: text})
	case c.kind == "bytea" && s != nil && e.IsCaptured && (e.Binary == "" || e.Binary == "bytes"):
		return append(dst, text...), e.Tolerate(s, dbsink.ErrEncoded, e.isKey, false)
	case c.kind == "bytea" && s != nil && !e.IsCaptured:
		return appendBytes(dst, c, s, []byte(text))
	case c.kind == "bytea", c.isBits() && s == nil && e.IsCaptured:
		if c.isBits() {
			e.Binary = "bytes"
		}
		decoded, err := e.DecodeBinary(text)
		if err != nil {
			return nil, err
		}
		return appendBytes(dst, c, nil, decoded)
	case (c.kind == "numeric" || c.kind == "money") && s == nil && e.IsCaptured:
		scale, hasScale := e.scale(c)
		return e.AppendEventDecimal(dst, text, scale, hasScale)
	case c.kind == "hstore" && strings.HasPrefix(text, "{"):
		if object, err := convert.ParseJSON([]byte(text)); err == nil {
			return e.appendObject(dst, c, connect.Data{Value: object})
		}
	case c.kind == "timestamptz" || c.kind == "timestamp" || c.kind == "date":
		return dbsink.AppendISO(dst, text), nil
	}
	return append(dst, text...), nil
}

func appendBytes(dst []byte, c *column, s *connect.Schema, value []byte) ([]byte, error) {
	switch {
	case c.kind == "bytea":
		return hex.AppendEncode(append(dst, `\x`...), value), nil
	case c.isBits() || dbsink.LogicalName(s) == cdc.BitsName:
		return appendBits(dst, c, s, value)
	}
	return append(dst, value...), nil
}

func (c *column) isBits() bool { return c.kind == "bit" || c.kind == "varbit" }

// appendBits appends a little-endian number as bits, with zeros before it up to its type's length.
func appendBits(dst []byte, c *column, s *connect.Schema, value []byte) ([]byte, error) {
	const lengthMax = 1 << 16
	length := 0
	if s != nil {
		length, _ = strconv.Atoi(s.Parameters["length"])
	}
	if c.kind == "bit" && length == 0 {
		length = c.modifier
	}
	if length > lengthMax {
		length = 0
	}
	bits := make([]byte, max(8*len(value), length))
	for i := range bits {
		bits[len(bits)-1-i] = '0'
		if i/8 < len(value) {
			bits[len(bits)-1-i] += value[i/8] >> (i % 8) & 1
		}
	}
	used := max(len(bytes.TrimLeft(bits, "0")), length, min(len(bits), 1))
	return append(dst, bits[len(bits)-used:]...), nil
}

// appendObject appends a struct, a map or an array for a column that is neither JSON nor an array.
func (e encoder) appendObject(dst []byte, c *column, d connect.Data) ([]byte, error) {
	switch {
	case c.kind == "geometry", c.kind == "geography":
		wkb, err := dbsink.ExtendedWKB(d)
		return hex.AppendEncode(dst, wkb), err
	case c.kind == "point":
		x, _ := d.Field("x")
		y, _ := d.Field("y")
		return fmt.Appendf(dst, "(%v,%v)", x.Value, y.Value), e.checkPoint(d)
	case c.kind == "bytea": // PostgreSQL would read the backslashes of JSON as escapes
		encoded, err := convert.AppendReadableJSON(nil, d)
		return hex.AppendEncode(append(dst, `\x`...), encoded), err
	case c.kind == "numeric" && dbsink.HasFields(d, "scale", "value"):
		return dbsink.AppendVariableDecimal(dst, d)
	case c.kind == "hstore" && convert.IsObject(d):
		return appendHstore(dst, d)
	}
	return convert.AppendReadableJSON(dst, d)
}

func appendHstore(dst []byte, object connect.Data) (_ []byte, err error) {
	separator := ""
	for name, d := range convert.Fields(object) {
		dst = append(dst, separator+`"`...)
		separator = ","
		dst = append(closeQuote(append(dst, name...), len(dst)), "=>"...)
		text, isText := d.Value.(string)
		if d.Value == nil {
			dst = append(dst, "NULL"...)
			continue
		}
		if !isText {
			encoded, failure := convert.AppendReadableJSON(nil, d)
			text, err = string(encoded), errors.Join(err, failure)
		}
		dst = closeQuote(append(append(dst, '"'), text...), len(dst)+1)
	}
	return dst, err
}
