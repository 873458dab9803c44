package synced

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// column is a column of the source with its type in the copy.
type column struct {
	tablesync.Column
	product tablesync.Product
	stored  spec.Type
	isKey   bool
}

func newColumn(product tablesync.Product, source tablesync.Column, isKey bool) *column {
	c := &column{Column: source, product: product, stored: typeOf(source.Schema), isKey: isKey}
	switch {
	case c.AsText, isKey && c.stored.IsNested():
		c.stored = spec.Type{Kind: spec.String}
	case c.stored.Kind == spec.Float && strings.HasPrefix(c.Type, "double"): // MySQL's REAL
		c.stored.Kind = spec.Double
	}
	return c
}

var physicalKinds = map[connect.Type]spec.Kind{
	connect.TypeInt8: spec.Int, connect.TypeInt16: spec.Int, connect.TypeInt32: spec.Int, connect.TypeInt64: spec.Long,
	connect.TypeFloat32: spec.Float, connect.TypeFloat64: spec.Double, connect.TypeBoolean: spec.Boolean,
	connect.TypeString: spec.String, connect.TypeBytes: spec.Binary,
	connect.TypeArray: spec.List, connect.TypeMap: spec.Map, connect.TypeStruct: spec.Struct,
}

// logicalKinds has no Iceberg time, which Spark cannot read and which ends before 24:00.
var logicalKinds = map[string]spec.Kind{
	cdc.DateName: spec.Date, cdc.TimestampName: spec.Timestamp, cdc.MicroTimestampName: spec.Timestamp,
	cdc.ZonedTimestampName: spec.TimestampTZ,
	cdc.MicroTimeName:      spec.String, cdc.VariableDecimalName: spec.String, cdc.BitsName: spec.String,
}

func typeOf(s *connect.Schema) spec.Type {
	if scale, isDecimal := convert.DecimalScale(s); isDecimal {
		precision, _ := strconv.Atoi(s.Parameters["connect.decimal.precision"])
		if max(scale, precision-min(scale, 0)) > spec.PrecisionMax {
			return spec.Type{Kind: spec.String}
		}
		return spec.Type{Kind: spec.Decimal, Precision: spec.PrecisionMax, Scale: max(scale, 0)}
	}
	t := spec.Type{Kind: cmp.Or(logicalKinds[s.Name], physicalKinds[s.Type])}
	switch t.Kind {
	case spec.List:
		t.Fields = []spec.Field{{Name: "element", Type: typeOf(s.Items)}}
	case spec.Map:
		t.Fields = []spec.Field{{Name: "key", Required: true, Type: typeOf(s.Keys)},
			{Name: "value", Type: typeOf(s.Items)}}
	case spec.Struct:
		for _, f := range s.Fields {
			t.Fields = append(t.Fields, spec.Field{Name: f.Name, Type: typeOf(f.Schema)})
		}
	}
	return t
}
