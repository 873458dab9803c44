package capture

import (
	"encoding/binary"
	"math"
	"strconv"
	"strings"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// cutItem returns the item at the beginning of an array's or hstore's text. It is in quotes, or
// ends before one of some characters.
func cutItem(text, ends string) (item string, isNull bool, rest string) {
	if !strings.HasPrefix(text, `"`) {
		end := strings.IndexAny(text, ends)
		if end < 0 {
			end = len(text)
		}
		return text[:end], text[:end] == "NULL", text[end:]
	}
	var b strings.Builder
	i := 1
	for ; i < len(text) && text[i] != '"'; i++ {
		if text[i] == '\\' && i+1 < len(text) {
			i++
		}
		b.WriteByte(text[i])
	}
	return b.String(), false, text[min(i+1, len(text)):]
}

// arrayCodec flattens an array of several dimensions, and drops bounds. Neither is exact.
func arrayCodec(item codec, t *dataType) codec {
	ends := string(t.delimiter) + "}"
	c := core.NewCodec(connect.TypeArray, "", func(text string) (any, bool) {
		misfit := core.Inexact{Text: text}
		bounds, text, _ := strings.Cut(text, "{")
		items, isExact := []any{}, bounds == "" && !strings.HasPrefix(text, "{")
		for text != "" {
			if text[0] == '{' || text[0] == '}' || text[0] == t.delimiter {
				text = text[1:]
				continue
			}
			part, isNull, rest := cutItem(text, ends)
			var value any
			if !isNull {
				decoded, isItemExact := item.Decode(part)
				if v, isMisfit := decoded.(core.Inexact); isMisfit {
					decoded, isItemExact, misfit.Cause = v.Value, true, v.Cause
				}
				value, isExact = decoded, isExact && isItemExact
			} else if !item.Optional {
				return nil, false
			}
			items, text = append(items, value), rest
		}
		if misfit.Cause != "" {
			misfit.Value = items
			misfit.OmitsHeader = isExact
			return misfit, false
		}
		return items, isExact
	})
	c.Items = &item.Schema
	c.IsOmitted = item.IsOmitted
	return c
}

func parseHstore(text string) connect.Map {
	entries := connect.Map{}
	for text != "" {
		key, _, rest := cutItem(text, "=")
		value, isNull, rest := cutItem(strings.TrimPrefix(rest, "=>"), ",")
		entry := connect.Entry{Key: key}
		if !isNull {
			entry.Value = value
		}
		entries, text = append(entries, entry), strings.TrimLeft(rest, ", ")
	}
	return entries
}

func hstoreCodec(isMap bool) codec {
	if !isMap {
		return core.NewCodec(connect.TypeString, cdc.JSONName, func(text string) (any, bool) {
			object, err := convert.AppendJSON(nil, connect.Data{Value: parseHstore(text)})
			return string(object), err == nil
		})
	}
	c := core.NewCodec(connect.TypeMap, "", func(text string) (any, bool) { return parseHstore(text), true })
	c.Keys = &connect.Schema{Type: connect.TypeString}
	c.Items = &connect.Schema{Type: connect.TypeString, Optional: true}
	return c
}

func pointCodec() codec {
	c := core.PointCodec()
	c.Decode = func(text string) (any, bool) {
		left, right, _ := strings.Cut(strings.Trim(text, "()"), ",")
		x, errX := strconv.ParseFloat(left, 64)
		y, errY := strconv.ParseFloat(right, 64)
		wkb := []byte{1, 1, 0, 0, 0} // little-endian, a point
		wkb = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(wkb, math.Float64bits(x)), math.Float64bits(y))
		return &connect.Struct{Schema: &c.Schema, Values: []any{x, y, wkb, nil}}, errX == nil && errY == nil
	}
	return c
}
