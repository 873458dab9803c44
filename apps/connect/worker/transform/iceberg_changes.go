package transform

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// changeField describes the change in a row that was an event.
const changeField = "_cdc"

// operationLetter returns what iceberg.tables.cdc-field expects.
func operationLetter(op, ofUpdate, ofDelete string) string {
	switch op {
	case ofUpdate:
		return "U"
	case ofDelete:
		return "D"
	}
	return "I"
}

func debeziumToRow() *class {
	return icebergClass("DebeziumTransform", []connect.Setting{
		{Name: "cdc.target.pattern", Doc: "The text of _cdc.target, with {db} and {table}."},
		replaceNullSetting(),
	}, func(u connect.Use) (edit, error) {
		describer := changeDescriber{cmp.Or(trimmed(u.Config, "cdc.target.pattern"), "{db}.{table}"), u.IsSink,
			newMemo(changeSchema)}
		set, prepare := newFieldSetter(changeField), nullReplacer(u, 1)
		return func(r *connect.Record, event connect.Data) (connect.Data, error) {
			c := cdc.Parse(r)
			row := c.After
			if c.Op == cdc.Delete {
				row = c.Before
			}
			switch {
			case c.Op == "":
				return event, errors.New("the value is no change event: check the converter and earlier transforms")
			case c.Op == cdc.Truncate:
				return connect.Data{}, checkTruncate(u.Losses, r.Topic)
			case !convert.IsObject(row) && event.Schema == nil:
				return connect.Data{}, nil
			case !convert.IsObject(row):
				return event, fmt.Errorf("the event with op %.10q has no row: skip such events in the source, "+
					"or use the Iceberg sink's change.events instead of this transform", c.Op)
			}
			description, err := describer.describe(r, &c)
			if err != nil {
				return event, err
			}
			return set(prepare(row), description)
		}, nil
	})
}

// changeDescriber makes the changeField of Debezium's events.
type changeDescriber struct {
	targetPattern string
	isSink        bool
	// schemas has one for each schema of a key.
	schemas *memo[*connect.Schema, *connect.Schema]
}

func (d changeDescriber) describe(r *connect.Record, c *cdc.Change) (connect.Data, error) {
	source, op := c.Source(), operationLetter(c.Op, cdc.Update, cdc.Delete)
	db := cmp.Or(source.Schema, source.DB)
	if db == "" || source.Table == "" {
		return connect.Data{}, errors.New("the field source of the change event names no database and table")
	}
	name := db + "." + source.Table
	target := strings.ReplaceAll(strings.ReplaceAll(d.targetPattern, "{db}", db), "{table}", source.Table)
	at, _ := r.Value.Field("ts_ms")
	if r.Value.Schema == nil {
		m := connect.Map{{Key: "op", Value: op}, {Key: "ts", Value: at.Value}}
		if d.isSink {
			m = put(m, "offset", r.Offset)
		}
		m = put(put(m, "source", name), "target", target)
		if key, isMap := r.Key.Value.(connect.Map); isMap {
			m = put(m, "key", key)
		}
		return connect.Data{Value: m}, nil
	}
	if _, hasTime := at.Value.(int64); !hasTime {
		return connect.Data{}, errors.New("the change event has no ts_ms")
	}
	var offset any
	if d.isSink {
		offset = r.Offset
	}
	schema, err := d.schemas.get(r.Key.Schema)
	return structData(schema, []any{op, at.Value, offset, name, target, r.Key.Value}[:len(schema.Fields)]), err
}

func changeSchema(key *connect.Schema) (*connect.Schema, error) {
	text := &connect.Schema{Type: connect.TypeString}
	fields := []connect.Field{
		{Name: "op", Schema: text},
		{Name: "ts", Schema: &connect.Schema{Type: connect.TypeInt64, Name: connect.TimestampName, Version: 1}},
		{Name: "offset", Schema: &connect.Schema{Type: connect.TypeInt64, Optional: true}},
		{Name: "source", Schema: text},
		{Name: "target", Schema: text},
	}
	if key != nil {
		fields = append(fields, connect.Field{Name: "key", Schema: key})
	}
	return &connect.Schema{Type: connect.TypeStruct, Fields: fields}, nil
}

// dmsToRow reads the events of AWS Database Migration Service, and drops its control records.
func dmsToRow() *class {
	return icebergClass("DmsTransform", nil, func(u connect.Use) (edit, error) {
		set := newFieldSetter(changeField)
		var dropped occurrences
		return func(r *connect.Record, event connect.Data) (connect.Data, error) {
			row, _ := event.Field("data")
			metadata, _ := event.Field("metadata")
			op := convert.TextField(metadata, "operation")
			switch {
			case event.Schema != nil || !convert.IsObject(event):
				return event, errors.New("it needs a JSON object: use JsonConverter with schemas.enable=false")
			case op == "truncate-table":
				return connect.Data{}, checkTruncate(u.Losses, r.Topic)
			case !convert.IsObject(row) || !convert.IsObject(metadata):
				if dropped.add() {
					u.Log.Info("DmsTransform has dropped a record without a row", "topic", r.Topic, "count", dropped)
				}
				return connect.Data{}, nil
			case op == "":
				return event, errors.New("the event has no metadata.operation")
			}
			at, _ := metadata.Field("timestamp")
			name := func(field string) string { return cmp.Or(convert.TextField(metadata, field), "null") }
			return set(row, connect.Data{Value: connect.Map{{Key: "op", Value: operationLetter(op, "update", "delete")},
				{Key: "ts", Value: at.Value}, {Key: "source", Value: name("schema-name") + "." + name("table-name")}}})
		}, nil
	})
}
