package transform

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const castTypes = "int8, int16, int32, int64, float32, float64, boolean or string"

func cast() []*class {
	return keyAndValue("Cast", []connect.Setting{{Name: "spec", Kind: connect.List, IsRequired: true,
		Doc: "Pairs of the form FIELD:TYPE, or one type for the whole: " + castTypes + "."},
	}, func(u connect.Use) (edit, error) {
		if spec := u.Config.List("spec"); len(spec) == 1 && !strings.Contains(spec[0], ":") {
			c, err := castTo(spec[0])
			return convertWhole(c), err
		}
		types, err := pairs(u.Config, "spec", "FIELD:TYPE")
		byName := map[string]conversion{}
		for field, name := range types {
			byName[field], err = castTo(name)
			if err != nil {
				break
			}
		}
		return convertFields(byName), err
	})
}

func castTo(name string) (conversion, error) {
	for t := connect.TypeInt8; t <= connect.TypeString; t++ {
		if !strings.EqualFold(name, t.String()) {
			continue
		}
		return conversion{func(*connect.Schema) *connect.Schema { return &connect.Schema{Type: t} }, func(d connect.Data) (any, error) {
			value, err := castValue(d, t)
			if d.Schema == nil {
				value = schemaless(value)
			}
			return value, err
		}}, nil
	}
	return conversion{}, connect.Invalid("spec", "%q is no type: write %s", name, castTypes)
}

// schemaless returns a value with the Go type that it has without a schema.
func schemaless(value any) any {
	switch v := value.(type) {
	case int8, int16, int32:
		n, _ := convert.Int64(v)
		return n
	case float32: // 0.1 stays 0.1
		wide, _ := strconv.ParseFloat(strconv.FormatFloat(float64(v), 'g', -1, 32), 64)
		return wide
	}
	return value
}

// castValue cuts off fractions, as Java does. Unlike Java, it refuses a number that does not fit.
func castValue(d connect.Data, to connect.Type) (any, error) {
	if unscaled, scale, isDecimal := convert.Decimal(d); isDecimal {
		d = connect.Data{Value: connect.Number(convert.DecimalText(unscaled, scale))}
	}
	switch d.Value.(type) {
	case []any, connect.Map, *connect.Struct:
		return nil, fmt.Errorf("%s cannot become %s", kindOf(d.Value), to)
	}
	if to == connect.TypeString {
		return textOf(d)
	}
	switch v := d.Value.(type) {
	case bool:
		if v {
			return castInteger(1, to)
		}
		return castInteger(0, to)
	case string:
		return parseAs(v, to)
	case connect.Number:
		return castNumber(string(v), to)
	case float32:
		return castFloat(float64(v), to)
	case float64:
		return castFloat(v, to)
	}
	if n, isInteger := schemaless(d.Value).(int64); isInteger {
		return castInteger(n, to)
	}
	return nil, fmt.Errorf("%s cannot become %s", kindOf(d.Value), to)
}

func errRange(to connect.Type) error { return fmt.Errorf("the number does not fit into %s", to) }

func castInteger(n int64, to connect.Type) (any, error) {
	switch {
	case to == connect.TypeInt8 && int64(int8(n)) == n:
		return int8(n), nil
	case to == connect.TypeInt16 && int64(int16(n)) == n:
		return int16(n), nil
	case to == connect.TypeInt32 && int64(int32(n)) == n:
		return int32(n), nil
	case to == connect.TypeInt64:
		return n, nil
	case to == connect.TypeBoolean:
		return n != 0, nil
	case to == connect.TypeFloat32:
		return float32(n), nil
	case to == connect.TypeFloat64:
		return float64(n), nil
	}
	return nil, errRange(to)
}

func castFloat(f float64, to connect.Type) (any, error) {
	switch {
	case to == connect.TypeFloat64:
		return f, nil
	case to == connect.TypeFloat32 && math.IsInf(float64(float32(f)), 0) == math.IsInf(f, 0):
		return float32(f), nil
	case to == connect.TypeBoolean:
		return math.Abs(f) >= 1, nil
	case f >= -1<<63 && f < 1<<63:
		return castInteger(int64(f), to)
	}
	return nil, errRange(to)
}

// castNumber keeps all digits of an integer's part, which a float64 would round.
func castNumber(number string, to connect.Type) (any, error) {
	if to <= connect.TypeInt64 && !strings.ContainsAny(number, "eE") {
		whole, _, _ := strings.Cut(number, ".")
		return parseAs(whole, to)
	}
	f, err := strconv.ParseFloat(number, 64)
	if err != nil {
		return nil, errRange(to)
	}
	return castFloat(f, to)
}

func parseAs(text string, to connect.Type) (any, error) {
	text = strings.TrimSpace(text)
	if to == connect.TypeBoolean {
		if !strings.EqualFold(text, "true") && !strings.EqualFold(text, "false") {
			return nil, errors.New("the string is neither true nor false")
		}
		return strings.EqualFold(text, "true"), nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err == nil {
		return castInteger(n, to)
	}
	if to > connect.TypeInt64 {
		var f float64
		f, err = strconv.ParseFloat(text, 64)
		if err == nil {
			return castFloat(f, to)
		}
	}
	if errors.Is(err, strconv.ErrRange) {
		return nil, errRange(to)
	}
	return nil, fmt.Errorf("the string is no %s", to)
}

// textOf returns Java's text of a value that is not null. Arrays, maps and structs are JSON.
func textOf(d connect.Data) (string, error) {
	if t, isTime := logicalTime(d); isTime {
		switch d.Schema.Name {
		case connect.DateName:
			return t.Format("2006-01-02"), nil
		case connect.TimeName:
			return t.Format("15:04:05.000Z"), nil
		}
		return t.Format("2006-01-02T15:04:05.000Z"), nil
	}
	switch v := d.Value.(type) {
	case string:
		return v, nil
	case float32:
		return string(convert.AppendJavaFloat(nil, float64(v), 32)), nil
	case float64:
		return string(convert.AppendJavaFloat(nil, v, 64)), nil
	case []byte:
		if _, _, isDecimal := convert.Decimal(d); !isDecimal {
			return base64.StdEncoding.EncodeToString(v), nil
		}
	}
	json, err := convert.AppendReadableJSON(nil, d)
	return string(json), err
}
