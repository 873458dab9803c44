package capture

import (
	"encoding/binary"
	"encoding/hex"
	"strings"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// otherCodec returns the codec of a type without a form of its own, by other.types.mode.
func (o *options) otherCodec(name string) codec {
	if o.Text("other.types.mode") != "debezium" {
		return core.TextCodec("")
	}
	switch name {
	case "", "name", "char", "citext", "isbn", "inet", "cidr", "macaddr", "macaddr8", "int4range", "int8range", "numrange", "daterange",
		"tsrange", "tstzrange", "box", "lseg", "path", "polygon", "circle", "line", "sparsevec":
		return core.TextCodec("")
	case "geometry":
		return spatialCodec("Geometry")
	case "geography":
		return spatialCodec("Geography")
	case "vector":
		return vectorCodec("io.debezium.data.DoubleVector", core.FloatCodec[float64](connect.TypeFloat64, 64))
	case "halfvec":
		return vectorCodec("io.debezium.data.FloatVector", core.FloatCodec[float32](connect.TypeFloat32, 32))
	}
	c := o.RawCodec()
	c.IsOmitted = !o.Bool("include.unknown.datatypes")
	return c
}

// spatialCodec reads PostGIS's extended well-known binary.
func spatialCodec(kind string) codec {
	const headerBytes, sridFlag, emptyCollection = 9, 0x20000000, "010700000000000000"
	c := core.SpatialCodec(kind).WithZero(emptyCollection)
	c.Decode = func(text string) (any, bool) {
		wkb, err := hex.DecodeString(text)
		if err != nil || len(wkb) < headerBytes {
			return nil, false
		}
		var order binary.ByteOrder = binary.LittleEndian
		if wkb[0] == 0 {
			order = binary.BigEndian
		}
		values := []any{wkb, nil, nil}[:len(c.Fields)]
		if order.Uint32(wkb[1:])&sridFlag != 0 {
			values[1] = int32(order.Uint32(wkb[5:]))
		}
		return &connect.Struct{Schema: &c.Schema, Values: values}, true
	}
	return c
}

// vectorCodec reads pgvector's [1,2.5].
func vectorCodec(name string, item codec) codec {
	array := arrayCodec(item, &dataType{item: &dataType{}, delimiter: ','})
	c := core.NewCodec(connect.TypeArray, name, func(text string) (any, bool) {
		return array.Decode("{" + strings.Trim(text, "[]") + "}")
	})
	c.Items = &connect.Schema{Type: item.Type}
	return c
}
