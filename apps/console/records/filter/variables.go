package filter

import (
	"encoding/json"
	"fmt"
	"strconv"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/interpreter"

	"github.com/troupe-broker/troupe/apps/console/records/decode"
	"github.com/troupe-broker/troupe/apps/console/records/read"
)

// headersMax limits the headers that an expression gets.
const headersMax = 10_000

func declarations() []cel.EnvOption {
	return []cel.EnvOption{
		cel.Variable("key", cel.DynType), cel.Variable("value", cel.DynType),
		cel.Variable("keyAsText", cel.StringType), cel.Variable("valueAsText", cel.StringType),
		cel.Variable("headers", cel.MapType(cel.StringType, cel.DynType)),
		cel.Variable("partition", cel.IntType), cel.Variable("offset", cel.IntType), cel.Variable("size", cel.IntType),
		cel.Variable("timestamp", cel.TimestampType), cel.Variable("timestampMs", cel.IntType),
		// kafbat's filters have the same names below this one.
		cel.Variable("record", cel.MapType(cel.StringType, cel.DynType)),
	}
}

// variables has the values of an expression for one record. It decodes only those that are used.
type variables struct {
	record  *read.Record
	decoder *decode.Decoder
	known   map[string]any
}

// Parent implements interpreter.Activation.
func (*variables) Parent() interpreter.Activation { return nil }

// ResolveName implements interpreter.Activation.
func (v *variables) ResolveName(name string) (any, bool) {
	if value, ok := v.known[name]; ok {
		return value, true
	}
	value := v.compute(name)
	if value == nil {
		return nil, false
	}
	if v.known == nil {
		v.known = map[string]any{}
	}
	v.known[name] = value
	return value, true
}

func (v *variables) compute(name string) any {
	switch r := v.record; name {
	case "key", "keyAsText":
		return v.part(decode.Key, name != "key")
	case "value", "valueAsText":
		return v.part(decode.Value, name != "value")
	case "headers":
		return headersOf(r)
	case "partition":
		return int64(r.Partition)
	case "offset":
		return r.Offset
	case "size":
		return int64(r.Size())
	case "timestamp":
		return r.Time()
	case "timestampMs":
		return r.Timestamp
	case "record":
		all := map[string]any{}
		for _, field := range []string{"key", "keyAsText", "value", "valueAsText", "headers", "partition", "offset", "timestampMs"} {
			all[field], _ = v.ResolveName(field)
		}
		return all
	}
	return nil
}

func (v *variables) part(part decode.Part, asText bool) any {
	d := v.decoder.Decode(v.record, part)
	switch {
	case len(d.Data) > decode.BytesMax:
		return types.WrapErr(fmt.Errorf("%w: a %s has more than 1 MiB", errTooLarge, part))
	case asText || d.Format == decode.Text:
		return string(d.Data)
	case d.Format == decode.Null:
		return types.NullValue
	case d.Format == decode.Hex:
		return d.Data
	}
	value, err := d.Value()
	if err != nil {
		return types.WrapErr(err)
	}
	return withNumbers(value)
}

// withNumbers makes integers of the numbers that fit 64 bits, so that they stay exact.
func withNumbers(value any) any {
	switch v := value.(type) {
	case nil:
		return types.NullValue
	case map[string]any:
		for name, item := range v {
			v[name] = withNumbers(item)
		}
	case []any:
		for i, item := range v {
			v[i] = withNumbers(item)
		}
	case json.Number:
		if n, err := v.Int64(); err == nil {
			return n
		}
		if n, err := strconv.ParseUint(string(v), 10, 64); err == nil {
			return n
		}
		f, _ := v.Float64() // beyond the range it is infinite
		return f
	}
	return value
}

// headersOf returns the last value of each name.
func headersOf(r *read.Record) any {
	if r.HeaderCount() > headersMax || r.HeaderBytes() > decode.BytesMax {
		return types.WrapErr(fmt.Errorf("%w: a record has too many headers, or too long ones", errTooLarge))
	}
	headers := map[string]any{}
	for h := range r.EachHeader {
		headers[string(h.Key)] = string(h.Value)
		if h.Value == nil {
			headers[string(h.Key)] = types.NullValue
		}
	}
	return headers
}
