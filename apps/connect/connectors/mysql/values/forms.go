package values

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/charset"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

var errUnknownLabel = errors.New("the table's definition has no label for it")

// form is the schema of a column, with the conversion to its values.
type form struct {
	core.Codec
	// convert has the results of a [core.Decoder]. Those that are not exact are an error or a
	// [core.Inexact].
	convert func(datum) (value any, isExact bool)
}

func newForm(physical connect.Type, name string, convert func(datum) (any, bool)) *form {
	return &form{core.NewCodec(physical, name, nil), convert}
}

func (f *form) with(parameter, value string) *form {
	f.Codec = f.With(parameter, value)
	return f
}

// of makes the schema that of a column, with its default.
func (f *form) of(c *schema.Column) *form {
	f.Optional = c.IsNullable || (kindOf(c) == kindGeometry && c.Type != "point")
	f.Default = f.defaultOf(c)
	return f
}

func (o *Options) formOf(c *schema.Column) (f *form, err error) {
	switch kindOf(c) {
	case kindInteger:
		f = o.integerForm(c)
	case kindYear:
		f = wholeForm[int32](connect.TypeInt32, "io.debezium.time.Year")
	case kindBit:
		f = o.bitForm(c.Length)
	case kindFloat:
		f = o.floatForm((c.Type == "float" && c.Length == 0) || strings.HasPrefix(c.Declared.Name, "REAL"))
	case kindDecimal:
		f = o.decimalForm(c)
	case kindTime:
		f = o.timeForm(c)
	case kindDate, kindDateTime, kindTimestamp:
		f = o.calendarForm(c)
	case kindText:
		f, err = textForm(c)
	case kindEnum:
		f = enumForm(c.Labels).with("allowed", allowed(c.Labels))
	case kindSet:
		f = setForm(c.Labels).with("allowed", allowed(c.Labels))
	case kindBinary:
		raw := o.RawCodec()
		f = &form{raw, func(d datum) (any, bool) { return raw.Decode(d.text) }}
	case kindJSON, kindAddress:
		name := map[string]string{"json": cdc.JSONName, "uuid": cdc.UUIDName}[c.Type]
		f = newForm(connect.TypeString, name, func(d datum) (any, bool) { return d.text, true })
	case kindGeometry:
		f = geometryForm(c.Type == "point")
	case kindVector:
		f = vectorForm()
	default:
		err = fmt.Errorf("the type %q is not supported", c.Type)
	}
	if err != nil {
		return nil, err
	}
	return f.of(c), nil
}

func wholeForm[N int8 | int16 | int32 | int64](physical connect.Type, name string) *form {
	return newForm(physical, name, func(d datum) (any, bool) { return N(d.number), true })
}

func (o *Options) integerForm(c *schema.Column) *form {
	size := map[string]int{"tinyint": 8, "smallint": 16, "mediumint": 24, "int": 32, "bigint": 64}[c.Type]
	if c.IsUnsigned {
		size++
	}
	switch {
	case c.IsBoolean():
		return o.booleanForm()
	case size <= 8:
		return wholeForm[int8](connect.TypeInt8, "")
	case size <= 16:
		return wholeForm[int16](connect.TypeInt16, "")
	case size <= 32:
		return wholeForm[int32](connect.TypeInt32, "")
	case size <= 64:
		return wholeForm[int64](connect.TypeInt64, "")
	case o.Text(UnsignedSetting) == "precise":
		return newForm(connect.TypeBytes, connect.DecimalName, func(d datum) (any, bool) {
			if d.number < 0 {
				return binary.BigEndian.AppendUint64([]byte{0}, uint64(d.number)), true
			}
			return core.Unscaled(d.number), true
		}).with("scale", "0").with("connect.decimal.precision", "20")
	}
	return o.unsignedLongForm()
}

// unsignedLongForm always sends the header of a large number, from which our sinks restore it.
func (o *Options) unsignedLongForm() *form {
	cause := "a BIGINT UNSIGNED from 2^63 on would become negative"
	if o.Has(UnsignedSetting) {
		cause = ""
	}
	return newForm(connect.TypeInt64, "", func(d datum) (any, bool) {
		if d.number < 0 {
			return core.Inexact{Value: d.number, Text: strconv.FormatUint(uint64(d.number), 10), Cause: cause}, false
		}
		return d.number, true
	})
}

// narrowed returns the result for a field that has lost a part of its value. The user has asked for
// that with a converter, or else it needs consent.
func (o *Options) narrowed(field any, exact, cause string) (value any, isExact bool) {
	switch {
	case !o.isAsked:
		return o.Misfit(field, exact, cause)
	case o.HasExactHeaders:
		return core.Inexact{Value: field, Text: exact}, false
	}
	return field, true
}

func (o *Options) booleanForm() *form {
	return newForm(connect.TypeBoolean, "", func(d datum) (any, bool) {
		if uint64(d.number) > 1 {
			return o.narrowed(true, strconv.FormatInt(d.number, 10), "a BOOLEAN other than 0 and 1 would become true")
		}
		return d.number != 0, true
	})
}

func (o *Options) bitForm(length int) *form {
	if length <= 1 {
		return o.booleanForm()
	}
	size := min((length+7)/8, 8)
	return newForm(connect.TypeBytes, cdc.BitsName, func(d datum) (any, bool) {
		return binary.LittleEndian.AppendUint64(nil, uint64(d.number))[:size], true
	}).with("length", strconv.Itoa(length))
}

// floatForm can be single for a REAL, which Debezium takes for a FLOAT although it is a DOUBLE.
func (o *Options) floatForm(isSingle bool) *form {
	if !isSingle {
		return newForm(connect.TypeFloat64, "", func(d datum) (any, bool) { return d.float(), true })
	}
	return newForm(connect.TypeFloat32, "", func(d datum) (any, bool) {
		single := float32(d.float())
		if float64(single) == d.float() {
			return single, true
		}
		exact := strconv.FormatFloat(d.float(), 'g', -1, 64)
		switch {
		case exact != strconv.FormatFloat(float64(single), 'g', -1, 32):
			return o.narrowed(single, exact, "a REAL would lose digits as a float32")
		case o.HasExactHeaders: // it has the same digits, such as 0.1
			return core.Inexact{Value: single, Text: exact}, false
		}
		return single, true
	})
}

func (o *Options) decimalForm(c *schema.Column) *form {
	codec := o.FixedDecimalCodec(c.Length, c.Scale)
	return &form{codec, func(d datum) (any, bool) {
		value, isExact := codec.Decode(d.text)
		if !isExact {
			return core.Inexact{Value: value, Text: d.text}, false
		}
		return value, true
	}}
}

func textForm(c *schema.Column) (*form, error) {
	decode, err := charset.Decoder(c.Charset)
	name := ""
	if c.Declared.Name == "JSON" {
		name = cdc.JSONName
	}
	return newForm(connect.TypeString, name, func(d datum) (any, bool) {
		text, err := decode(d.text)
		if err != nil {
			return err, false
		}
		return text, true
	}), err
}

func allowed(labels []string) string {
	escaped := make([]string, len(labels))
	for i, label := range labels {
		escaped[i] = strings.ReplaceAll(strings.ReplaceAll(label, `\`, `\\`), ",", `\,`)
	}
	return strings.Join(escaped, ",")
}

func enumForm(labels []string) *form {
	values := []any{""} // the server stores 0 for an invalid value
	for _, label := range labels {
		values = append(values, label)
	}
	return newForm(connect.TypeString, cdc.EnumName, func(d datum) (any, bool) {
		if uint64(d.number) >= uint64(len(values)) {
			return errUnknownLabel, false
		}
		return values[d.number], true
	})
}

func setForm(labels []string) *form {
	return newForm(connect.TypeString, "io.debezium.data.EnumSet", func(d datum) (any, bool) {
		if bits.Len64(uint64(d.number)) > len(labels) {
			return errUnknownLabel, false
		}
		chosen := make([]string, 0, 8)
		for rest := uint64(d.number); rest != 0; rest &= rest - 1 {
			chosen = append(chosen, labels[bits.TrailingZeros64(rest)])
		}
		return strings.Join(chosen, ","), true
	})
}

func geometryForm(isPoint bool) *form {
	const sridBytes, pointBytes = 4, 21
	f := &form{Codec: core.SpatialCodec("Geometry")}
	if isPoint {
		f.Codec = core.PointCodec()
	}
	f.convert = func(d datum) (any, bool) {
		if d.text == "" { // the implicit default of a column that is NOT NULL
			return nil, true
		}
		if len(d.text) <= sridBytes || (isPoint && len(d.text) != sridBytes+pointBytes) {
			return errMalformed, false
		}
		var srid any
		if n := littleEndian(d.text[:sridBytes]); n != 0 {
			srid = int32(n)
		}
		wkb := []byte(d.text[sridBytes:])
		if !isPoint {
			return &connect.Struct{Schema: &f.Schema, Values: []any{wkb, srid, nil}}, true
		}
		coordinate := func(at int) float64 { return math.Float64frombits(binary.LittleEndian.Uint64(wkb[at:])) }
		return &connect.Struct{Schema: &f.Schema, Values: []any{coordinate(5), coordinate(13), wkb, srid}}, true
	}
	return f
}

func vectorForm() *form {
	f := newForm(connect.TypeArray, "io.debezium.data.FloatVector", func(d datum) (any, bool) {
		if len(d.text)%4 != 0 {
			return errMalformed, false
		}
		numbers := make([]any, len(d.text)/4)
		for i := range numbers {
			numbers[i] = math.Float32frombits(uint32(littleEndian(d.text[4*i : 4*i+4])))
		}
		return numbers, true
	})
	f.Items = &connect.Schema{Type: connect.TypeFloat32}
	return f
}
