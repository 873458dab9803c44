package transform

import (
	"fmt"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func maskField() []*class {
	return keyAndValue("MaskField", []connect.Setting{
		{Name: "fields", Kind: connect.List, IsRequired: true, Doc: "The fields to mask."},
		{Name: "replacement", Doc: "The new value of strings and numbers. Without it, each type gets its empty value."},
	}, func(u connect.Use) (edit, error) {
		mask := conversion{value: emptyValue}
		if replacement := trimmed(u.Config, "replacement"); replacement != "" {
			mask.value = func(d connect.Data) (any, error) { return replacedValue(d, replacement) }
		}
		byName := map[string]conversion{}
		for _, field := range u.Config.List("fields") {
			byName[field] = mask
		}
		apply := convertFields(byName)
		masked := newMisplaced(u.Config.List("fields"), func(name string) bool { return byName[name].value != nil })
		return func(r *connect.Record, d connect.Data) (connect.Data, error) {
			if err := masked.checkHidden(d); err != nil {
				return d, err
			}
			for name := range byName {
				if _, has := d.Field(name); has && len(r.Headers) > 0 {
					cdc.HideColumn(r, name)
				}
			}
			return apply(r, d)
		}, nil
	})
}

func emptyValue(d connect.Data) (any, error) {
	if _, _, isDecimal := convert.Decimal(d); isDecimal {
		return replacedValue(d, "0")
	}
	switch d.Value.(type) {
	case string:
		return "", nil
	case bool:
		return false, nil
	case []byte:
		return []byte{}, nil
	case []any:
		return []any{}, nil
	case connect.Map:
		return connect.Map{}, nil
	case connect.Number:
		return connect.Number("0.0"), nil
	}
	return replacedValue(d, "0")
}

func replacedValue(d connect.Data, replacement string) (value any, err error) {
	_, scale, isDecimal := convert.Decimal(d)
	switch v := d.Value.(type) {
	case string:
		return replacement, nil
	case int8, int16, int32, int64, float32, float64, connect.Number:
		value, err = parseAs(replacement, numberType(d))
	case []byte:
		if isDecimal {
			value, err = convert.ParseDecimal(replacement, scale)
		}
	case *connect.Struct:
		if isDecimal {
			var unscaled []byte
			unscaled, scale, err = convert.ParseVariableDecimal(replacement)
			value = &connect.Struct{Schema: v.Schema, Values: []any{int32(scale), unscaled}}
		}
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("the setting replacement does not fit: %w", err)
	case value == nil:
		return nil, fmt.Errorf("%s cannot be masked in this way: remove the field with ReplaceField", kindOf(d.Value))
	}
	return value, nil
}

func numberType(d connect.Data) connect.Type {
	if d.Schema != nil {
		return d.Schema.Type
	}
	if _, isInteger := d.Value.(int64); isInteger {
		return connect.TypeInt64
	}
	return connect.TypeFloat64
}
