package iceberg

import (
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// transformed is what the sink's transforms have done to records that do not show it.
type transformed struct {
	// flattens is set if change events become rows.
	flattens bool
	// times has the logical types of converted fields. Plain JSON has only their milliseconds.
	times map[string]string
}

func readTransforms(c connect.Config) transformed {
	t := transformed{times: map[string]string{}}
	names := map[string]string{"date": connect.DateName, "time": connect.TimeName, "timestamp": connect.TimestampName}
	for _, alias := range split(c.Below("")["transforms"], ",") {
		given := c.Below("transforms." + alias + ".")
		class := strings.TrimSpace(given["type"])
		switch class[strings.LastIndexByte(class, '.')+1:] {
		case "ExtractNewRecordState":
			t.flattens = true
		case "TimestampConverter$Value":
			field := strings.TrimSpace(given["field"])
			t.times[field] = names[strings.ToLower(strings.TrimSpace(given["target.type"]))]
			if t.times[field] == "" || given["predicate"] != "" {
				delete(t.times, field)
			}
		case "Cast$Value":
			for _, cast := range split(given["spec"], ",") {
				field, _, _ := strings.Cut(cast, ":")
				delete(t.times, strings.TrimSpace(field))
			}
		}
	}
	return t
}

// followTransforms completes a change whose record has no headers or no schema.
func (o *options) followTransforms(c *change) {
	if c.event.IsEvent {
		return
	}
	if o.readsEvents && !c.isCaptured && convert.IsObject(c.record.Key) {
		// Older releases of Debezium write no headers.
		_, hasOp := c.row.Field("__op")
		_, hasDeleted := c.row.Field(cdc.DeletedField)
		c.isCaptured = hasOp || hasDeleted || (o.transformed.flattens && c.event.IsFlattened())
	}
	if plain, isMap := c.row.Value.(connect.Map); isMap && c.row.Schema == nil && len(o.transformed.times) > 0 {
		c.row.Value = o.transformed.withTimes(plain)
	}
}

// withTimes returns a row in which only the converted fields have schemas.
func (t *transformed) withTimes(plain connect.Map) *connect.Struct {
	const millisPerDay = 86_400_000
	fields, values := make([]connect.Field, 0, len(plain)), make([]any, 0, len(plain))
	for name, d := range convert.Fields(connect.Data{Value: plain}) {
		if millis, isNumber := d.Value.(int64); isNumber {
			if t.times[name] == connect.DateName {
				d.Value = millis / millisPerDay
			}
			d = cdc.WithUnit(d, t.times[name])
		}
		fields = append(fields, connect.Field{Name: name, Schema: d.Schema})
		values = append(values, d.Value)
	}
	return &connect.Struct{Schema: &connect.Schema{Type: connect.TypeStruct, Fields: fields}, Values: values}
}
