package transform

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	icebergPackage = "org.apache.iceberg.connect.transforms."
	tabularPackage = "io.tabular.iceberg.connect.transforms."
)

// icebergClasses come with Apache's Iceberg sink, and with Tabular's before it. They keep null,
// so that the sink's setting decides. See apache/iceberg#17652.
func icebergClasses() []*class {
	return []*class{copyValue(), kafkaMetadata(), debeziumToRow(), dmsToRow(), jsonToMap()}
}

// icebergClass passes tombstones, and drops a record whose value the edit turns into null.
func icebergClass(name string, settings []connect.Setting, newEdit func(connect.Use) (edit, error)) *class {
	return &class{Name: icebergPackage + name, Aliases: []string{tabularPackage + name}, Settings: settings,
		IsComplete: true,
		New: func(u connect.Use) (connect.Transform, error) {
			apply, err := newEdit(u)
			return func(r *connect.Record) (bool, error) {
				if r.Value.Value == nil {
					return true, nil
				}
				edited, err := apply(r, r.Value)
				if err != nil || edited.Value == nil {
					return false, err
				}
				r.Value = edited
				return true, nil
			}, err
		}}
}

// fieldSetter sets a field of a JSON object, or appends it to a struct.
type fieldSetter func(row, field connect.Data) (connect.Data, error)

func newFieldSetter(name string) fieldSetter {
	schemas := newMemo(func(parts [2]*connect.Schema) (*connect.Schema, error) {
		return newStruct(parts[0], append(slices.Clip(parts[0].Fields), connect.Field{Name: name, Schema: parts[1]}))
	})
	return func(row, field connect.Data) (connect.Data, error) {
		if s, isStruct := row.Value.(*connect.Struct); isStruct {
			schema, err := schemas.get([2]*connect.Schema{s.Schema, field.Schema})
			return structData(schema, append(extended(s.Values, 1), field.Value)), err
		}
		if m, isMap := row.Value.(connect.Map); isMap && row.Schema == nil {
			return connect.Data{Value: put(extended(m, 1), name, field.Value)}, nil
		}
		return row, errNoFields(row.Value)
	}
}

func structData(schema *connect.Schema, values []any) connect.Data {
	return connect.Data{Schema: schema, Value: &connect.Struct{Schema: schema, Values: values}}
}

func copyValue() *class {
	return icebergClass("CopyValue", []connect.Setting{
		{Name: "source.field", IsRequired: true, Doc: "The field to copy."},
		{Name: "target.field", IsRequired: true, Doc: "The name of the copy."},
		replaceNullSetting(),
	}, func(u connect.Use) (edit, error) {
		from, to := trimmed(u.Config, "source.field"), trimmed(u.Config, "target.field")
		set, prepare := newFieldSetter(to), nullReplacer(u, 1)
		return func(r *connect.Record, d connect.Data) (connect.Data, error) {
			d = prepare(d)
			field, err := fieldOf(d, from)
			if err != nil {
				return d, err
			}
			cdc.CopyMarks(r, from, to)
			return set(d, field)
		}, nil
	})
}

func kafkaMetadata() *class {
	return icebergClass("KafkaMetadataTransform", []connect.Setting{
		{Name: "field_name", Default: "_kafka_metadata", Doc: "The prefix of the fields, or the name of their struct."},
		{Name: "nested", Kind: connect.Boolean, Default: "false", Doc: "Whether the fields are in a struct."},
		{Name: "external_field", Doc: "NAME,TEXT of a further field."},
		replaceNullSetting(),
	}, func(u connect.Use) (edit, error) {
		if !u.IsSink {
			return nil, connect.Invalid("type", "only the records of a sink have offsets: use InsertField")
		}
		name, prepare := trimmed(u.Config, "field_name"), nullReplacer(u, 1)
		if !u.Config.Bool("nested") {
			add, err := insertMetadata(u.Config, name+"_")
			return func(r *connect.Record, d connect.Data) (connect.Data, error) { return add(r, prepare(d)) }, err
		}
		add, err := insertMetadata(u.Config, "")
		set, emptyStruct := newFieldSetter(name), structData(&connect.Schema{Type: connect.TypeStruct}, nil)
		return func(r *connect.Record, d connect.Data) (connect.Data, error) {
			empty := emptyStruct
			if d.Schema == nil {
				empty = connect.Data{Value: connect.Map{}}
			}
			metadata, err := add(r, empty)
			if err != nil {
				return d, err
			}
			return set(prepare(d), metadata)
		}, err
	})
}

func insertMetadata(c connect.Config, prefix string) (edit, error) {
	var all []insertion
	add := func(name string, schema connect.Schema, value func(*connect.Record) any) {
		all = append(all, insertion{connect.Field{Name: prefix + name, Schema: &schema}, value})
	}
	add("topic", connect.Schema{Type: connect.TypeString}, func(r *connect.Record) any { return r.Topic })
	add("partition", connect.Schema{Type: connect.TypeInt32}, func(r *connect.Record) any { return r.From.Number })
	add("offset", connect.Schema{Type: connect.TypeInt64}, func(r *connect.Record) any { return r.Offset })
	add("timestamp", connect.Schema{Type: connect.TypeInt64, Optional: true}, func(r *connect.Record) any {
		if t, has := timestampOf(r, true); has {
			return t.UnixMilli()
		}
		return nil
	})
	if external := trimmed(c, "external_field"); external != "" {
		parts := strings.Split(external, ",")
		if len(parts) != 2 {
			return nil, connect.Invalid("external_field", "write NAME,TEXT with one comma")
		}
		add(parts[0], connect.Schema{Type: connect.TypeString}, func(*connect.Record) any { return parts[1] })
	}
	return insert(all), nil
}
