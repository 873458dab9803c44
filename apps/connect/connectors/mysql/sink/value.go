package sink

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// separator is between the literals of a line. No literal has a line break.
const separator = ",\n"

// appendQuoted appends the literal of a text.
func appendQuoted(dst, text []byte) []byte {
	dst = append(dst, '\'')
	start := 0
	for i, b := range text {
		switch b {
		case '\'', '\\':
			dst = append(append(dst, text[start:i]...), b, b)
		case '\n':
			dst = append(append(dst, text[start:i]...), `\n`...)
		case 0:
			dst = append(append(dst, text[start:i]...), `\0`...)
		default:
			continue
		}
		start = i + 1
	}
	return append(append(dst, text[start:]...), '\'')
}

func literal(text string) string { return string(appendQuoted(nil, []byte(text))) }

// encoder writes values as literals for their columns.
type encoder struct {
	dbsink.Encoding
	// hasServerZone is set if the session's time zone is the server's instead of UTC.
	hasServerZone bool
	// changesDoubles is copied from the database.
	changesDoubles bool
	isKey          bool
	// isCondition is set for a key that only finds a row.
	isCondition bool
	// schema is that of the present field.
	schema *connect.Schema
}

// appendField writes the field's text behind dst, and then replaces it by its literal.
func (e *encoder) appendField(dst []byte, c *column, f *dbsink.Field) (_ []byte, err error) {
	start := len(dst)
	e.schema = f.Schema
	e.Field = f
	f.IsApproximate = f.Exact != nil && !e.takesExact(c, f)
	switch {
	case f.Exact != nil && !f.IsApproximate:
		dst = append(dst, f.Exact...)
	case f.Value == nil && c.fillsNull:
		return append(dst, "NULL"...), e.tolerate(c, errNullTimestamp)
	case f.Value == nil:
		return append(dst, "NULL"...), nil
	default:
		dst, err = e.appendText(dst, c, f.Data)
	}
	if err != nil {
		return nil, err
	}
	end := len(dst)
	dst, err = e.appendLiteral(dst, c, dst[start:end:end])
	if text, isText := f.Value.(string); isText && err == nil {
		err = e.checkSpelling(c, text)
	} else if err == nil && c.family != bitFamily && c.kind != "vector" { // they take both
		err = e.CheckBytes(f.Data, c.family == bytesFamily)
	}
	if err != nil {
		return nil, err
	}
	return append(dst[:start], dst[end:]...), nil
}

// takesExact reports whether the source's own text replaces a value. The text of another database
// only shows what a null stands for.
func (e *encoder) takesExact(c *column, f *dbsink.Field) bool {
	switch {
	case c.family == textFamily, c.family == bytesFamily:
		return f.Value == nil
	case c.kind == "bigint" && c.isUnsigned && cdc.IsUnsigned(f.Data, f.Exact):
		return true
	case e.Types == dbsink.ConnectTypes && c.family != timeFamily &&
		strings.HasPrefix(dbsink.LogicalName(f.Schema), "io.debezium.time."): // it stores the number
		return false
	}
	return f.Value == nil || e.IsFromMySQL()
}

func (e *encoder) appendLiteral(dst []byte, c *column, text []byte) ([]byte, error) {
	switch c.family {
	case exactFamily, floatFamily, bitFamily:
		return e.appendNumber(dst, c, text)
	case timeFamily:
		return e.appendTime(dst, c, text)
	case bytesFamily, spatialFamily:
		return append(hex.AppendEncode(append(dst, "x'"...), text), '\''), e.tolerate(c, c.checkBytes(text))
	}
	if !utf8.Valid(text) {
		return nil, errors.New("the value is no UTF-8")
	}
	if c.kind == "json" {
		return appendQuoted(dst, text), e.tolerate(c, e.checkJSON(text))
	}
	if c.kind == "char" { // the column pads by itself
		text = bytes.TrimRight(text, " ")
	}
	return appendQuoted(dst, text), e.tolerate(c, c.checkText(text))
}

// appendText appends a value that is not null as a text, or as the bytes of a binary column.
func (e *encoder) appendText(dst []byte, c *column, d connect.Data) ([]byte, error) {
	if text, isText := d.Value.(string); isText {
		return e.appendString(dst, c, text)
	}
	if c.kind == "json" {
		return convert.AppendReadableJSON(dst, d)
	}
	if n, isInteger := convert.Int64(d.Value); isInteger {
		return e.appendInteger(dst, c, n)
	}
	if unscaled, scale, isDecimal := convert.Decimal(d); isDecimal {
		return append(dst, convert.DecimalText(unscaled, scale)...), nil
	}
	switch v := d.Value.(type) {
	case bool:
		if c.family == textFamily && (!e.WritesBooleansAsBits || d.Schema == nil) {
			return strconv.AppendBool(dst, v), nil
		}
		return dbsink.AppendBit(dst, v), nil
	case float32:
		return strconv.AppendFloat(dst, float64(v), 'g', -1, 32), nil
	case float64:
		return strconv.AppendFloat(dst, v, 'g', -1, 64), nil
	case connect.Number:
		return append(dst, v...), nil
	case []byte:
		return appendBytes(dst, c, v, dbsink.LogicalName(d.Schema) == cdc.BitsName)
	}
	return e.appendObject(dst, c, d)
}

func (e *encoder) appendString(dst []byte, c *column, text string) ([]byte, error) {
	isBare, isEncoded := e.schema == nil, e.Binary != "" && e.Binary != "bytes"
	switch {
	case c.kind == "json" && isBare && !e.IsCaptured:
		return convert.AppendJSON(dst, connect.Data{Value: text})
	case c.kind == "decimal" && isBare && e.IsCaptured:
		return e.AppendEventDecimal(dst, text, c.scale, true)
	case c.family == bitFamily && isBare && e.IsCaptured:
		decoded, err := dbsink.Modes{}.DecodeBytes(text)
		if err != nil {
			return nil, err
		}
		return appendBytes(dst, c, decoded, true)
	case c.family == bytesFamily && (isBare || (e.IsCaptured && isEncoded)):
		decoded, err := e.DecodeBinary(text)
		return append(dst, decoded...), err
	case c.family == bytesFamily && e.IsCaptured && !e.Defers(e.schema):
		return nil, dbsink.ErrEncoded
	}
	return append(dst, text...), nil
}

// appendInteger appends a number, or the time that it stands for by its logical type.
func (e *encoder) appendInteger(dst []byte, c *column, n int64) ([]byte, error) {
	name := dbsink.LogicalName(e.schema)
	switch {
	case n < 0 && c.kind == "bigint" && c.isUnsigned && e.IsFromMySQL(): // an int64 has its bits
		return strconv.AppendUint(dst, uint64(n), 10), nil
	case c.family == timeFamily:
		if name == "" && e.HasUnits && (e.schema == nil || e.HasTimeSetting) {
			var err error
			name, err = e.TimeType(strings.Replace(c.kind, "datetime", "timestamp", 1), c.scale, n)
			if err != nil {
				return nil, err
			}
		}
		if dbsink.LogicalType(name) == "" && !e.Defers(e.schema) {
			return nil, dbsink.ErrNoUnit
		}
	case name == "", name == cdc.MicroDurationName,
		e.Types == dbsink.ConnectTypes && strings.HasPrefix(name, "io.debezium."):
		return strconv.AppendInt(dst, n, 10), nil
	case c.family != textFamily && e.IsCaptured && dbsink.LogicalType(name) != "":
		return strconv.AppendInt(dst, n, 10), e.tolerate(c, dbsink.ErrChanged)
	case c.family != textFamily:
		return strconv.AppendInt(dst, n, 10), nil
	}
	return dbsink.AppendTime(dst, name, e.ToWallClock(e.schema, n, c.kind == "timestamp" && !e.hasServerZone)), nil
}

// appendBytes appends them as a number where they are bits. Debezium's are little-endian.
func appendBytes(dst []byte, c *column, value []byte, isLittleEndian bool) ([]byte, error) {
	if c.family != bitFamily && (c.family != exactFamily || !isLittleEndian) {
		return append(dst, value...), nil
	}
	var all [bitsMax / 8]byte
	if copy(all[:], value) < len(value) {
		return nil, dbsink.ErrRange
	}
	if !isLittleEndian {
		slices.Reverse(all[:len(value)])
	}
	return strconv.AppendUint(dst, binary.LittleEndian.Uint64(all[:]), 10), nil
}

func (e *encoder) appendObject(dst []byte, c *column, d connect.Data) ([]byte, error) {
	switch items, isArray := d.Value.([]any); {
	case c.family == spatialFamily: // the stored form, which has no order of axes to choose
		wkb, srid, err := dbsink.ReadGeometry(d)
		return append(binary.LittleEndian.AppendUint32(dst, srid), wkb...), err
	case (c.family == exactFamily || c.family == floatFamily) && dbsink.HasFields(d, "scale", "value"):
		return dbsink.AppendVariableDecimal(dst, d)
	case c.kind == "vector" && isArray:
		for _, item := range items {
			text := fmt.Append(nil, item)
			f, err := strconv.ParseFloat(string(text), 32)
			if err != nil || e.tolerate(c, dbsink.CheckFloat(text, 32)) != nil {
				return nil, dbsink.ErrChanged
			}
			dst = binary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(f)))
		}
		return dst, nil
	}
	return convert.AppendReadableJSON(dst, d)
}
