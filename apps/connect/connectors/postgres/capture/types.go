package capture

import (
	"encoding/hex"
	"math"
	"slices"
	"strconv"
	"strings"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// dataType is a type of PostgreSQL. A domain has the facts of its base type. The zero value is a
// type that has been dropped.
type dataType struct {
	name string
	// domain is its own name if it is one, and otherwise empty.
	domain string
	// isBuiltin is set for the types of pg_catalog, and for enums.
	isBuiltin bool
	// modifier is that of a domain, or -1.
	modifier   int32
	isRequired bool
	// labels is nil unless it is an enum.
	labels *string
	// item is nil unless it is an array. delimiter separates its items.
	item      *dataType
	delimiter byte
	// operators is the quoted schema of its comparisons, or empty if that is in the search path.
	operators string
}

func integerCodec[N int16 | int32 | int64](physical connect.Type) codec {
	return core.NewCodec(physical, "", func(text string) (any, bool) {
		n, err := strconv.ParseInt(text, 10, 64)
		return N(n), err == nil && int64(N(n)) == n
	}).WithZero("0")
}

// codec returns that of a type with a column's modifier.
func (d *database) codec(t *dataType, modifier int32) codec {
	if modifier < 0 {
		modifier = t.modifier
	}
	switch {
	case t.item != nil:
		item := d.codec(t.item, modifier)
		item.Optional = t.item.labels == nil || tablesync.IsOn(d.Config)
		return arrayCodec(item, t)
	case t.labels != nil:
		return core.TextCodec(cdc.EnumName).With("allowed", *t.labels).WithZero("")
	case !t.isBuiltin:
		return d.extensionCodec(t.name)
	}
	switch t.name {
	case "bool":
		return core.NewCodec(connect.TypeBoolean, "", func(text string) (any, bool) {
			return text == "t" || text == "true", true
		}).WithZero("f")
	case "int2":
		return integerCodec[int16](connect.TypeInt16)
	case "int4":
		return integerCodec[int32](connect.TypeInt32)
	case "int8", "oid":
		return integerCodec[int64](connect.TypeInt64)
	case "float4":
		return core.FloatCodec[float32](connect.TypeFloat32, 32)
	case "float8":
		return core.FloatCodec[float64](connect.TypeFloat64, 64)
	case "numeric":
		return d.numericCodec(modifier).WithZero("0")
	case "money":
		return d.moneyCodec()
	case "text", "varchar", "bpchar":
		return core.TextCodec("").WithZero("")
	case "uuid":
		return core.TextCodec(cdc.UUIDName).WithZero("00000000-0000-0000-0000-000000000000")
	case "json", "jsonb":
		return core.TextCodec(cdc.JSONName).WithZero("{}")
	case "xml":
		return core.TextCodec(cdc.XMLName).WithZero("")
	case "tsvector":
		return core.TextCodec("io.debezium.data.Tsvector")
	case "bytea":
		return d.bytesCodec()
	case "bit", "varbit":
		return bitsCodec(modifier).WithZero("0")
	case "point":
		return pointCodec()
	case "date":
		return d.dateCodec().WithZero("1970-01-01")
	case "time":
		return d.timeCodec(modifier).WithZero("00:00:00")
	case "timetz":
		return d.zonedTimeCodec().WithZero("00:00:00+00")
	case "timestamp":
		return d.timestampCodec(modifier).WithZero("1970-01-01 00:00:00")
	case "timestamptz":
		return zonedTimestampCodec().WithZero("1970-01-01 00:00:00+00")
	case "interval":
		return d.intervalCodec().WithZero("PT0S")
	}
	return d.otherCodec(t.name)
}

func (o *options) extensionCodec(name string) codec {
	switch name {
	case "hstore":
		return hstoreCodec(o.Text("hstore.handling.mode") == "map")
	case "ltree":
		return core.TextCodec(cdc.LtreeName)
	}
	return o.otherCodec(name)
}

func (o *options) bytesCodec() codec {
	f := o.BinaryForm()
	return f.Codec(func(text string) (any, bool) {
		bytes, err := hex.DecodeString(strings.TrimPrefix(text, `\x`))
		value, _ := f.Convert(bytes)
		return value, err == nil
	})
}

// bitsCodec returns bytes in little-endian order, without zeros at their end.
func bitsCodec(length int32) codec {
	if length == 1 {
		return core.NewCodec(connect.TypeBoolean, "", func(text string) (any, bool) { return text == "1", text != "" })
	}
	if length < 0 {
		length = math.MaxInt32
	}
	return core.NewCodec(connect.TypeBytes, cdc.BitsName, func(text string) (any, bool) {
		bits := strings.TrimLeft(text, "0")
		bytes := make([]byte, (len(bits)+7)/8)
		for i := range len(bits) {
			bytes[i/8] |= bits[len(bits)-1-i] & 1 << (i % 8)
		}
		return bytes, len(text) == int(length)
	}).With("length", strconv.Itoa(int(length)))
}

// isText also holds for a type that has been dropped, whose values are strings.
func (t *dataType) isText() bool {
	return t.labels != nil || slices.Contains([]string{"text", "varchar", "bpchar", "name", "char", "citext", ""}, t.name)
}
