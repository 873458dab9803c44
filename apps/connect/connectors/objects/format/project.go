package format

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// joins reports whether a record can be projected to the schema of an object. Fields are dropped
// only if the versions show that the mode prefers the object's schema: equal or missing versions
// prove nothing, and a new column would vanish.
func joins(compatibility string, record, object *connect.Schema) bool {
	if compatibility == "NONE" || record == nil || object == nil {
		return reflect.DeepEqual(record, object)
	}
	order := 0
	if record.Version != 0 && object.Version != 0 {
		order = cmp.Compare(record.Version, object.Version)
	}
	if compatibility == "FORWARD" {
		order = -order
	}
	return order <= 0 && isProjectable(record, object, order < 0, 0)
}

// schemaDepthMax ends the walk of a recursive schema.
const schemaDepthMax = 200

func isProjectable(from, to *connect.Schema, dropsFields bool, depth int) bool {
	switch {
	case from == to:
		return true
	case from == nil || to == nil || depth > schemaDepthMax || from.Name != to.Name || !hasParameters(to, from):
		return false
	case from.Optional && !to.Optional && to.Default == nil:
		return false
	case from.Type != to.Type:
		return from.Type < to.Type && to.Type <= connect.TypeFloat64
	}
	kept := 0
	for _, f := range to.Fields {
		i := from.Index(f.Name)
		if i < 0 && (f.Schema.Optional || f.Schema.Default != nil) {
			continue
		}
		if i < 0 || !isProjectable(from.Fields[i].Schema, f.Schema, dropsFields, depth+1) {
			return false
		}
		kept++
	}
	return (dropsFields || kept == len(from.Fields)) &&
		isProjectable(from.Keys, to.Keys, dropsFields, depth+1) && isProjectable(from.Items, to.Items, dropsFields, depth+1)
}

// hasParameters reports whether a schema has those of another. An enum can have further symbols,
// and a struct's parameters only document it.
func hasParameters(s, other *connect.Schema) bool {
	if s.Type == connect.TypeStruct {
		return true
	}
	for name, value := range other.Parameters {
		if s.Parameters[name] != value {
			return false
		}
	}
	return len(s.Parameters) == len(other.Parameters) || s.Type == connect.TypeString && len(other.Parameters) > 0
}

// project returns a value in a schema to which its own is projectable. Null becomes the default
// where the schema forbids null, or everywhere with replacesNull.
func project(value any, to *connect.Schema, replacesNull bool) any {
	if to == nil {
		return value
	}
	switch v := value.(type) {
	case nil:
		if replacesNull || !to.Optional {
			return to.Default
		}
	case *connect.Struct:
		return projectStruct(v, to, replacesNull)
	case []any:
		items := make([]any, len(v))
		for i := range v {
			items[i] = project(v[i], to.Items, replacesNull)
		}
		return items
	case connect.Map:
		entries := make(connect.Map, len(v))
		for i, e := range v {
			entries[i] = connect.Entry{Key: project(e.Key, to.Keys, replacesNull), Value: project(e.Value, to.Items, replacesNull)}
		}
		return entries
	}
	return promote(value, to.Type)
}

func projectStruct(s *connect.Struct, to *connect.Schema, replacesNull bool) *connect.Struct {
	values := make([]any, len(to.Fields))
	for i, f := range to.Fields {
		from := i
		if i >= len(s.Values) || s.Schema.Fields[i].Name != f.Name {
			from = s.Schema.Index(f.Name)
		}
		values[i] = f.Schema.Default
		if from >= 0 {
			values[i] = project(s.Values[from], f.Schema, replacesNull)
		}
	}
	return &connect.Struct{Schema: to, Values: values}
}

// promote widens a number, and leaves other values as they are.
func promote(value any, to connect.Type) any {
	if f, isFloat := value.(float32); isFloat && to == connect.TypeFloat64 {
		return float64(f)
	}
	switch n, isInteger := convert.Int64(value); {
	case !isInteger:
	case to == connect.TypeInt16:
		return int16(n)
	case to == connect.TypeInt32:
		return int32(n)
	case to == connect.TypeInt64:
		return n
	case to == connect.TypeFloat32:
		return float32(n)
	case to == connect.TypeFloat64:
		return float64(n)
	}
	return value
}

func hasDefaults(s *connect.Schema, depth int) bool {
	return s != nil && (s.Default != nil || depth > schemaDepthMax || hasDefaults(s.Items, depth+1) ||
		slices.ContainsFunc(s.Fields, func(f connect.Field) bool { return hasDefaults(f.Schema, depth+1) }))
}
