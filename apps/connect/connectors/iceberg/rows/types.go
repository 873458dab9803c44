package rows

import (
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Field is a value for a column.
type Field struct {
	Name string
	connect.Data
	// IsUnchanged is set if the row's earlier version has the value. Value is then nil.
	IsUnchanged bool
	// Exact, unless it is nil, is the source's own text of the value.
	Exact []byte
	// IsFromMySQL is set for a value without a schema that was captured from MySQL.
	IsFromMySQL bool
}

// Rules are the choices of a sink for a table.
type Rules struct {
	// ForcesOptional makes new columns optional, whatever their schemas allow.
	ForcesOptional bool
	IgnoresCase    bool
	// UsesDefaults writes the default of a schema in the place of null.
	UsesDefaults bool
	// KeepsPhysicalTypes gives Debezium's logical types the columns of their numbers and texts.
	KeepsPhysicalTypes bool
	// KeepsPhysicalTexts writes those numbers to the string columns, unless IsInferred is set.
	KeepsPhysicalTexts bool
	Evolves            bool
	// IsInferred is set if the sink has chosen the table's types, and so may choose others.
	IsInferred bool
	// MixesTypes makes a string column of a column that gets plain JSON of another type.
	MixesTypes bool
	Types      Types
	// TypesSetting, EvolveSetting and CaseSetting are the names that errors advise.
	TypesSetting, EvolveSetting, CaseSetting string
	// Keys has the full names of the columns by which rows are replaced.
	Keys       []string
	Partitions []spec.PartitionField
	// Fixed has the reasons for which columns cannot be replaced, by their IDs.
	Fixed map[int]error
	// SkipsNewFields leaves out the fields without a column, for a row that is not stored.
	SkipsNewFields bool
	// Losses has the user's consent, and Topic names the present record's table in it. Topic is
	// empty for stored rows.
	Losses *connect.Losses
	Topic  string
}

// IsSameName reports whether a field belongs to a column.
func (r *Rules) IsSameName(field, column string) bool {
	return field == column || (r.IgnoresCase && strings.EqualFold(field, column))
}

// outerType returns the type for a value, without nested fields. That of a bare null is Unknown.
func (r *Rules) outerType(d connect.Data) spec.Type {
	if d.Schema == nil {
		return spec.Type{Kind: inferredKind(d.Value)}
	}
	if scale, isDecimal := convert.DecimalScale(d.Schema); isDecimal {
		precision, _ := strconv.Atoi(d.Schema.Parameters["connect.decimal.precision"])
		if scale > spec.PrecisionMax || (precision-min(scale, 0) > spec.PrecisionMax && !r.KeepsPhysicalTypes) {
			return spec.Type{Kind: spec.String}
		}
		return spec.Type{Kind: spec.Decimal, Precision: spec.PrecisionMax, Scale: max(scale, 0)}
	}
	if kind := r.logicalKind(d.Schema); kind != spec.Unknown {
		return spec.Type{Kind: kind}
	}
	return spec.Type{Kind: physicalKinds[d.Schema.Type]}
}

var physicalKinds = [...]spec.Kind{connect.TypeInt8: spec.Int, connect.TypeInt16: spec.Int, connect.TypeInt32: spec.Int,
	connect.TypeInt64: spec.Long, connect.TypeFloat32: spec.Float, connect.TypeFloat64: spec.Double,
	connect.TypeBoolean: spec.Boolean, connect.TypeString: spec.String, connect.TypeBytes: spec.Binary,
	connect.TypeArray: spec.List, connect.TypeMap: spec.Map, connect.TypeStruct: spec.Struct}

// timeKind returns Unknown unless a schema, which can be nil, has a logical date or time.
func (r *Rules) timeKind(s *connect.Schema) spec.Kind {
	if logicalName(s) != "" {
		if kind := r.logicalKind(s); isTime(kind) {
			return kind
		}
	}
	return spec.Unknown
}

func (r *Rules) logicalKind(s *connect.Schema) spec.Kind {
	switch {
	case s.Name == connect.DateName:
		return spec.Date
	case s.Name == connect.TimeName:
		return spec.Time
	case s.Name == connect.TimestampName:
		return spec.TimestampTZ
	case s.Name == "uuid" && s.Type == connect.TypeString:
		return spec.UUID
	case r.KeepsPhysicalTypes:
		return spec.Unknown
	}
	switch s.Name {
	case convert.VariableDecimalName:
		return spec.String
	case debeziumTime + "Date", debeziumTime + "IsoDate":
		return spec.Date
	case debeziumTime + "Time", debeziumTime + "MicroTime", debeziumTime + "NanoTime", debeziumTime + "IsoTime":
		return spec.Time
	case debeziumTime + "ZonedTimestamp":
		return spec.TimestampTZ
	case debeziumTime + "Timestamp", debeziumTime + "MicroTimestamp", debeziumTime + "NanoTimestamp",
		debeziumTime + "IsoTimestamp":
		if s.Parameters[cdc.UTCParameter] == "true" {
			return spec.TimestampTZ
		}
		return spec.Timestamp
	}
	return spec.Unknown
}

func inferredKind(value any) spec.Kind {
	switch value.(type) {
	case bool:
		return spec.Boolean
	case int8, int16, int32, int64:
		return spec.Long
	case float32, float64:
		return spec.Double
	case connect.Number:
		if isLargeInteger(value) {
			return spec.String // a double would lose digits of this integer
		}
		return spec.Double
	case string:
		return spec.String
	case []byte:
		return spec.Binary
	case []any:
		return spec.List
	case connect.Map, *connect.Struct:
		return spec.Struct
	}
	return spec.Unknown
}
