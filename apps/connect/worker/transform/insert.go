package transform

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// insertion is a field that InsertField adds.
type insertion struct {
	connect.Field
	// value returns nil if the record has none.
	value func(*connect.Record) any
}

func insertField() []*class {
	const suffix = " A final ! makes it required."
	return keyAndValue("InsertField", []connect.Setting{
		{Name: "topic.field", Doc: "The field for the topic." + suffix},
		{Name: "partition.field", Doc: "The field for the partition." + suffix},
		{Name: "offset.field", Doc: "The field for the offset, in a sink." + suffix},
		{Name: "timestamp.field", Doc: "The field for the timestamp." + suffix},
		{Name: "static.field", Doc: "The field for static.value." + suffix},
		{Name: "static.value", Doc: "A text."},
	}, func(u connect.Use) (edit, error) {
		all := insertions(u)
		switch {
		case len(all) == 0:
			return nil, connect.Invalid("static.field", "it or topic.field, partition.field, offset.field or timestamp.field is required")
		case trimmed(u.Config, "static.field") != "" && !u.Config.Has("static.value"):
			return nil, connect.Invalid("static.value", "static.field needs it")
		case trimmed(u.Config, "offset.field") != "" && !u.IsSink:
			return nil, connect.Invalid("offset.field", "only the records of a sink have offsets: remove it")
		}
		return insert(all), nil
	})
}

func insertions(u connect.Use) (all []insertion) {
	add := func(setting string, schema connect.Schema, value func(*connect.Record) any) {
		name, isRequired := strings.CutSuffix(strings.TrimSuffix(trimmed(u.Config, setting), "?"), "!")
		schema.Optional = !isRequired
		if name != "" {
			all = append(all, insertion{connect.Field{Name: name, Schema: &schema}, value})
		}
	}
	add("topic.field", connect.Schema{Type: connect.TypeString}, func(r *connect.Record) any { return r.Topic })
	add("partition.field", connect.Schema{Type: connect.TypeInt32}, func(r *connect.Record) any {
		switch {
		case u.IsSink:
			return r.From.Number
		case r.Partition != nil:
			return *r.Partition
		}
		return nil
	})
	add("offset.field", connect.Schema{Type: connect.TypeInt64}, func(r *connect.Record) any { return r.Offset })
	add("timestamp.field", connect.Schema{Type: connect.TypeInt64, Name: connect.TimestampName, Version: 1}, func(r *connect.Record) any {
		if t, has := timestampOf(r, u.IsSink); has {
			return t.UnixMilli()
		}
		return nil
	})
	static := any(trimmed(u.Config, "static.value"))
	add("static.field", connect.Schema{Type: connect.TypeString}, func(*connect.Record) any { return static })
	return all
}

// timestampOf gives a source's record the present time if it has none, so the topic gets the same.
func timestampOf(r *connect.Record, isSink bool) (t time.Time, has bool) {
	if r.Time.IsZero() && !isSink {
		r.Time = time.Now()
	}
	return r.Time, r.Time.UnixMilli() >= 0
}

func insert(all []insertion) edit {
	schemas := newMemo(func(old *connect.Schema) (*connect.Schema, error) {
		fields := slices.Clone(old.Fields)
		for _, one := range all {
			fields = append(fields, one.Field)
		}
		return newStruct(old, fields)
	})
	return editFields(func(r *connect.Record, s *connect.Struct) (*connect.Struct, error) {
		schema, err := schemas.get(s.Schema)
		values := extended(s.Values, len(all))
		for _, one := range all {
			value := one.value(r)
			if value == nil && !one.Schema.Optional {
				return nil, fmt.Errorf("the record has no value for the required field %s: remove the ! from its name", one.Name)
			}
			values = append(values, value)
		}
		return &connect.Struct{Schema: schema, Values: values}, err
	}, func(r *connect.Record, m connect.Map) (connect.Map, error) {
		m = extended(m, len(all))
		for _, one := range all {
			if value := one.value(r); value != nil {
				m = put(m, one.Name, schemaless(value))
			}
		}
		return m, nil
	})
}
