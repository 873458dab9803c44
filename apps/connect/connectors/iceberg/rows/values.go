package rows

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"math/big"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// No error quotes a value, which can be personal data.
var (
	errType  = errors.New("the value has another")
	errRange = errors.New("the value is out of its range")
)

func hasKind(value any, kind spec.Kind) bool {
	switch value.(type) {
	case string:
		return kind == spec.String
	case int64:
		return kind == spec.Long
	case int32:
		return kind == spec.Int
	case float64:
		return kind == spec.Double
	case float32:
		return kind == spec.Float
	case bool:
		return kind == spec.Boolean
	}
	return false
}

// converted also returns a value together with a [loss].
func (b *Builder) converted(c *column, d connect.Data) (any, error) {
	switch t := &c.Type; t.Kind {
	case spec.Boolean:
		return toBoolean(d)
	case spec.Int:
		n, err := toLong(d)
		if err == nil && n != int64(int32(n)) {
			err = errRange
		}
		return int32(n), err
	case spec.Long:
		return toLong(d)
	case spec.Float:
		f, err := toFloat(d, 32)
		return float32(f), err
	case spec.Double:
		return toFloat(d, 64)
	case spec.Decimal:
		if unscaled, scale, ok := convert.Decimal(d); ok && scale == t.Scale && len(unscaled) > 0 {
			return spec.TrimDecimal(unscaled), nil
		}
		n, err := toUnscaled(d, t.Scale)
		if n == nil {
			return nil, err
		}
		return convert.DecimalBytes(n), err
	case spec.Date:
		return toDate(d)
	case spec.Time:
		return toTimeOfDay(d)
	case spec.Timestamp, spec.TimestampTZ:
		return toTimestamp(d, c.unit, t.Kind == spec.TimestampTZ)
	case spec.String:
		// The earlier rows of a key are found only by the form that they were written in.
		keepsForm := c.isKey || (b.rules.KeepsPhysicalTexts && !c.isChosen)
		if b.rules.KeepsPhysicalTypes || (keepsForm && !b.rules.IsInferred) {
			return physicalText(d)
		}
		return toText(d)
	case spec.UUID, spec.Binary, spec.Fixed:
		return toBytes(d, t.Kind)
	}
	return nil, errType
}

func toBoolean(d connect.Data) (bool, error) {
	b, err := strconv.ParseBool(strings.ToLower(numberText(d)))
	if err != nil {
		return false, errType
	}
	return b, nil
}

// numberText returns "" for a value that is neither a number nor a text.
func numberText(d connect.Data) string {
	switch v := d.Value.(type) {
	case connect.Number:
		return string(v)
	case string:
		return strings.TrimSpace(v)
	case float32:
		return strconv.FormatFloat(float64(v), 'g', -1, 32)
	case float64:
		return strconv.FormatFloat(v, 'g', -1, 64)
	}
	if n, ok := convert.Int64(d.Value); ok {
		return strconv.FormatInt(n, 10)
	}
	if unscaled, scale, ok := convert.Decimal(d); ok {
		return convert.DecimalText(unscaled, scale)
	}
	return ""
}

func toLong(d connect.Data) (int64, error) {
	if n, ok := convert.Int64(d.Value); ok {
		return n, nil
	}
	n, err := toUnscaled(d, 0)
	switch {
	case err == errFraction:
		return 0, errors.New("the number has decimal places")
	case err != nil:
		return 0, err
	case !n.IsInt64():
		return 0, errRange
	}
	return n.Int64(), nil
}

// toUnscaled returns a number times ten to the power of scale. Halves are rounded away from zero.
func toUnscaled(d connect.Data, scale int) (*big.Int, error) {
	const shiftMax = 1000
	unscaled, own, err := convert.ParseVariableDecimal(numberText(d))
	shift := max(own-scale, scale-own)
	switch {
	case err != nil:
		return nil, errType
	case shift > shiftMax:
		return nil, errRange
	}
	n, power := convert.DecimalInt(unscaled), new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(shift)), nil)
	if own <= scale {
		return n.Mul(n, power), nil
	}
	n, rest := n.QuoRem(n, power, new(big.Int))
	if rest.Sign() == 0 {
		return n, nil
	}
	if rest.Lsh(rest, 1).CmpAbs(power) >= 0 {
		n.Add(n, big.NewInt(int64(rest.Sign())))
	}
	return n, errFraction
}

func toBytes(d connect.Data, kind spec.Kind) (b []byte, err error) {
	switch text, isText := d.Value.(string); {
	case isText && kind == spec.UUID:
		b, err = hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	case isText:
		b, err = base64.StdEncoding.DecodeString(text)
	default:
		if given, isBytes := d.Value.([]byte); isBytes {
			return given, nil
		}
		return nil, errType
	}
	if err != nil {
		return nil, errType
	}
	return b, nil
}
