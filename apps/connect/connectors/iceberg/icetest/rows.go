// Package icetest makes schemas and rows for the tests of Iceberg tables.
package icetest

import (
	"math"
	"math/big"
	"math/rand/v2"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Must returns v, and panics on an error.
func Must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// Column returns an optional field of a primitive type.
func Column(name, kind string) spec.Field { return spec.Field{Name: name, Type: spec.ParseType(kind)} }

// Nested returns an optional struct, list or map.
func Nested(name string, kind spec.Kind, parts ...spec.Field) spec.Field {
	if kind == spec.Map {
		parts[0].Required = true
	}
	return spec.Field{Name: name, Type: spec.Type{Kind: kind, Fields: parts}}
}

// Schema numbers fields.
func Schema(fields ...spec.Field) *spec.Schema {
	spec.AssignIDs(fields, 0)
	return &spec.Schema{Fields: fields}
}

// AllTypes returns a schema with a required id, and a column for each way to store a type.
func AllTypes() *spec.Schema {
	fields := []spec.Field{{Name: "id", Required: true, Type: spec.Type{Kind: spec.Long}}}
	const kinds = "boolean int long float double date time timestamp timestamptz string uuid binary"
	for kind := range strings.FieldsSeq(kinds) {
		fields = append(fields, Column(kind, kind))
	}
	return Schema(append(fields, Column("fixed", "fixed[3]"),
		Column("d9", "decimal(9,2)"), Column("d18", "decimal(18,0)"), Column("d38", "decimal(38,4)"),
		Nested("struct", spec.Struct, Column("a b", "int"), Nested("inner", spec.Struct, Column("c", "string"))),
		Nested("lists", spec.List, Nested("element", spec.List, Column("element", "long"))),
		Nested("map", spec.Map, Column("key", "string"), Nested("value", spec.Struct,
			Column("x", "boolean"), Nested("y", spec.List, Column("element", "string")))))...)
}

// Rows returns the same random rows at each call. The first column counts them.
func Rows(schema *spec.Schema, count int) [][]any {
	random, rows := rand.New(rand.NewPCG(1, 2)), make([][]any, count)
	for i := range rows {
		rows[i] = []any{int64(i)}
		for _, f := range schema.Fields[1:] {
			rows[i] = append(rows[i], randomValue(random, f))
		}
	}
	return rows
}

func randomValue(r *rand.Rand, f spec.Field) any {
	if !f.Required && r.IntN(6) == 0 {
		return nil
	}
	values, entries := []any{}, connect.Map{}
	switch f.Type.Kind {
	case spec.Struct:
		for _, part := range f.Type.Fields {
			values = append(values, randomValue(r, part))
		}
		return values
	case spec.List:
		for range r.IntN(4) {
			values = append(values, randomValue(r, f.Type.Fields[0]))
		}
		return values
	case spec.Map:
		for _, key := range []string{"k", "l", "m"}[:r.IntN(4)] {
			entries = append(entries, connect.Entry{Key: key, Value: randomValue(r, f.Type.Fields[1])})
		}
		return entries
	}
	return primitive(f.Type, r.Int64N(41)-20)
}

// primitive returns one of the values around 0 of a type.
func primitive(t spec.Type, n int64) any {
	switch t.Kind {
	case spec.Boolean:
		return n > 0
	case spec.Int, spec.Date:
		return int32(n * 37)
	case spec.Float:
		return float32(n) / 4
	case spec.Double:
		return float64(n) / 8
	case spec.Time:
		return (n + 20) * 2_000_000_001
	case spec.String:
		return strings.Repeat([]string{"a", "é/", "😀 "}[(n+21)%3], int(max(n, -n)))
	case spec.Binary:
		return []byte(strings.Repeat(string([]byte{byte(n / 10)}), int(max(n, -n))))
	case spec.UUID, spec.Fixed:
		return spec.AppendDecimal(nil, spec.DecimalOf(n), t.FixedBytes())
	case spec.Decimal:
		unscaled, _ := big.NewFloat(float64(n) * 4.1 * math.Pow10(t.Precision-2)).Int(nil)
		unscaled.Mod(unscaled, new(big.Int).Lsh(big.NewInt(1), 128))
		return spec.TrimDecimal(unscaled.FillBytes(make([]byte, 16)))
	}
	return n * 2_345_678_901_234
}
