package tableread

import (
	"encoding/json"
	"fmt"
	"math/big"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/stored"
	"github.com/troupe-broker/troupe/sdk/connect"
)

var kinds = [...]stored.Kind{
	spec.Boolean: stored.Boolean, spec.Int: stored.Integer, spec.Long: stored.Integer, spec.Float: stored.Float32,
	spec.Double: stored.Float64, spec.Date: stored.Timestamp, spec.Time: stored.Duration,
	spec.Timestamp: stored.Timestamp, spec.TimestampTZ: stored.Timestamp, spec.String: stored.Text,
	spec.UUID: stored.UUID, spec.Binary: stored.Bytes, spec.Fixed: stored.Bytes, spec.Decimal: stored.Decimal,
	spec.Struct: stored.JSON, spec.List: stored.Array, spec.Map: stored.JSON,
}

func typeOf(t *spec.Type) stored.Type {
	if t.Kind == spec.List {
		return stored.Type{Kind: stored.Array, Item: new(typeOf(&t.Fields[0].Type))}
	}
	return stored.Type{Kind: kinds[t.Kind]}
}

// appendCell appends a value that is not null in the form of its kind.
func appendCell(dst []byte, t *spec.Type, value any) []byte {
	switch t.Kind {
	case spec.Boolean:
		return strconv.AppendBool(dst, value.(bool))
	case spec.Int:
		return strconv.AppendInt(dst, int64(value.(int32)), 10)
	case spec.Long:
		return strconv.AppendInt(dst, value.(int64), 10)
	case spec.Float:
		return strconv.AppendFloat(dst, float64(value.(float32)), 'g', -1, 32)
	case spec.Double:
		return strconv.AppendFloat(dst, value.(float64), 'g', -1, 64)
	case spec.Date:
		return time.Unix(int64(value.(int32))*24*3600, 0).UTC().AppendFormat(dst, time.DateOnly)
	case spec.Time:
		return fmt.Appendf(dst, "PT%d.%06dS", value.(int64)/1e6, value.(int64)%1e6)
	case spec.Timestamp, spec.TimestampTZ:
		return time.UnixMicro(value.(int64)).UTC().AppendFormat(dst, time.RFC3339Nano)
	case spec.String:
		return append(dst, value.(string)...)
	case spec.UUID:
		b := value.([]byte)
		return fmt.Appendf(dst, "%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
	case spec.Binary, spec.Fixed:
		return append(dst, value.([]byte)...)
	case spec.Decimal:
		return appendDecimal(dst, value.([]byte), t.Scale)
	}
	return appendNested(dst, t, value)
}

func appendDecimal(dst, unscaled []byte, scale int) []byte {
	n := new(big.Int).SetBytes(unscaled)
	if len(unscaled) > 0 && int8(unscaled[0]) < 0 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(unscaled))))
	}
	if n.IsInt64() {
		dst = strconv.AppendInt(dst, n.Int64(), 10)
	} else {
		dst = n.Append(dst, 10)
	}
	if scale == 0 {
		return dst
	}
	return strconv.AppendInt(append(dst, 'e'), int64(-scale), 10)
}

func appendNested(dst []byte, t *spec.Type, value any) []byte {
	brackets := "{}"
	if t.Kind == spec.List {
		brackets = "[]"
	}
	dst = append(dst, brackets[0])
	items, _ := value.([]any)
	for i, item := range items {
		f := &t.Fields[0]
		if t.Kind == spec.Struct {
			f = &t.Fields[i]
			dst = append(appendString(dst, f.Name), ':')
		}
		dst = append(appendJSON(dst, &f.Type, item), ',')
	}
	entries, _ := value.(connect.Map)
	for _, e := range entries {
		dst = append(appendString(dst, string(appendCell(nil, &t.Fields[0].Type, e.Key))), ':')
		dst = append(appendJSON(dst, &t.Fields[1].Type, e.Value), ',')
	}
	if len(items)+len(entries) > 0 {
		dst = dst[:len(dst)-1]
	}
	return append(dst, brackets[1])
}

func appendJSON(dst []byte, t *spec.Type, value any) []byte {
	if value == nil {
		return append(dst, "null"...)
	}
	if kinds[t.Kind] == stored.Bytes {
		return fmt.Appendf(dst, `"\\x%x"`, value)
	}
	cell := appendCell(nil, t, value)
	if t.Kind != spec.String && json.Valid(cell) {
		return append(dst, cell...)
	}
	return appendString(dst, string(cell))
}

func appendString(dst []byte, text string) []byte {
	quoted, _ := json.Marshal(text) // every string can be encoded
	return append(dst, quoted...)
}
