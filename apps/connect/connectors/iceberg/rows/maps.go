package rows

import (
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
)

// An object of plain JSON whose keys are IDs would add columns without end, so it becomes a map.
const (
	// sparseFieldsMax bounds a struct whose fields are alike, and mostly missing in a record.
	sparseFieldsMax = 200
	structFieldsMax = 1000
)

// isMapLike decides on a struct to which an object with a number of keys has added fields.
func isMapLike(fields []spec.Field, keys int) bool {
	isOther := func(f spec.Field) bool {
		return f.Type.Kind != fields[0].Type.Kind && !(isNumber(f.Type.Kind) && isNumber(fields[0].Type.Kind))
	}
	return len(fields) > structFieldsMax ||
		(len(fields) > sparseFieldsMax && keys < len(fields)/4 && !slices.ContainsFunc(fields, isOther))
}

func stringType() spec.Type { return spec.Type{Kind: spec.String} }

func mapType(key, value spec.Type) spec.Type {
	return spec.Type{Kind: spec.Map,
		Fields: []spec.Field{{Name: "key", Required: true, Type: key}, {Name: "value", Type: value}}}
}

// commonType returns a type for the values of all fields. Its parts have no IDs.
func commonType(fields []spec.Field) spec.Type {
	if len(fields) == 0 {
		return stringType()
	}
	common := fields[0].Type
	var names []string
	parts := map[string][]spec.Field{}
	for _, f := range fields {
		switch {
		case IsWider(common, f.Type):
			common = f.Type
		case f.Type.String() != common.String() && !IsWider(f.Type, common):
			return stringType()
		}
		for _, part := range f.Type.Fields {
			name := FieldName(&part)
			if parts[name] == nil {
				names = append(names, name)
			}
			parts[name] = append(parts[name], part)
		}
	}
	common.Fields = nil
	taken := takenNames{}
	for _, name := range names {
		part := taken.newColumn("", name)
		taken.add(part.Name)
		part.Type = commonType(parts[name])
		part.Required = common.Kind == spec.Map && name == "key"
		common.Fields = append(common.Fields, part)
	}
	return common
}
