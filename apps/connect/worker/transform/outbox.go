package transform

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func eventRouter() *class {
	return &class{Name: debeziumPackage + "outbox.EventRouter", New: newOutboxRouter, Settings: append([]connect.Setting{
		{Name: "table.field.event.id", Default: "id", Doc: "The column that becomes the header id."},
		{Name: "table.field.event.key", Default: "aggregateid", Doc: "The column that becomes the key."},
		{Name: "table.field.event.payload.id", Doc: "The key's column in Debezium 1. It is used if the table lacks the other one."},
		{Name: "table.field.event.payload", Default: "payload", Doc: "The column that becomes the value."},
		{Name: "table.field.event.timestamp", Doc: "The column that becomes the record's timestamp."},
		{Name: "table.field.event.schema.version", Doc: "The column with the version of the envelope's schema."},
		{Name: placementSetting, Kind: connect.List, Doc: "More columns, as COLUMN:PLACE or COLUMN:PLACE:NAME. PLACE is header, envelope or partition."},
		{Name: "table.field.additional.missing", Default: "error", Choices: []string{"error", "ignore"}, Doc: "What happens if such a column is missing."},
		{Name: "table.fields.additional.error.on.missing", Kind: connect.Boolean, Default: "true", Doc: "The older setting for missing columns."},
		{Name: "table.op.invalid.behavior", Aliases: []string{"debezium.op.invalid.behavior"}, Default: "warn", Choices: []string{"warn", "error", "fatal"},
			Doc: "Whether an update of the table is skipped with a warning, skipped with an error, or a bad record."},
		{Name: "table.expand.json.payload", Kind: connect.Boolean, Default: "false", Doc: "Whether a JSON payload becomes a struct instead of a string."},
		{Name: "table.json.payload.null.behavior", Default: "ignore", Choices: []string{"ignore", "optional_bytes"},
			Doc: "Whether an expanded payload omits or keeps null fields."},
		{Name: emptyArraySetting, Default: "ignore", Choices: []string{"ignore", "optional_string"},
			Doc: "Whether an expanded payload omits or keeps empty arrays. JsonConverter keeps them by default."},
		{Name: "field.name.adjustment.mode", Default: "none", Refusal: "set the converter's scrub.invalid.names=true to adjust the names in a payload"},
		{Name: "route.by.field", Default: "aggregatetype", Doc: "The column that chooses the topic."},
		{Name: "route.topic.regex", Default: "(?<routedByValue>.*)", Doc: "A regular expression for that column's value."},
		{Name: "route.topic.replacement", Default: "outbox.event.${routedByValue}", Doc: "The topic, with $1 or ${name} for groups."},
		{Name: "route.tombstone.on.empty.payload", Kind: connect.Boolean, Default: "false", Doc: "Whether a null or blank payload becomes a tombstone."},
		{Name: "tracing.span.context.field", Doc: "A column with the line traceparent=VALUE, which becomes that header."},
	}, connect.Ignored("table.field.event.type", "tracing.operation.name", "tracing.with.context.field.only")...)}
}

// outboxRouter turns each row that is inserted into an outbox table into the message that it holds.
type outboxRouter struct {
	log            *slog.Logger
	losses         *connect.Losses
	onUpdate       string
	makesTombstone bool
	// expander is nil if payloads stay strings.
	expander   *expander
	tables     *memo[*connect.Schema, *outboxTable]
	topics     *memo[string, string]
	envelopes  *memo[envelopeKey, *connect.Schema]
	updates    occurrences
	unexpanded occurrences
}

func newOutboxRouter(u connect.Use) (connect.Transform, error) {
	c := u.Config
	topics, topicsErr := newRewriter(c, "route.topic.regex", "route.topic.replacement")
	placements, placementsErr := parsePlacements(c.List(placementSetting))
	o := &outboxRouter{log: u.Log, losses: u.Losses, onUpdate: c.Text("table.op.invalid.behavior"),
		makesTombstone: c.Bool("route.tombstone.on.empty.payload"),
		topics:         topics.cached(), envelopes: newMemo(envelopeKey.schema),
		tables: newMemo(func(row *connect.Schema) (*outboxTable, error) { return newOutboxTable(c, placements, row) })}
	if c.Bool("table.expand.json.payload") {
		o.expander = newExpander(c)
	}
	return o.apply, errors.Join(topicsErr, placementsErr)
}

func (o *outboxRouter) apply(r *connect.Record) (keep bool, err error) {
	c := cdc.Parse(r)
	switch {
	case r.Value.Value == nil:
		return false, nil
	case !c.IsEnvelope || c.Op == cdc.Message: // such as a heartbeat
		return true, nil
	case c.Op == cdc.Delete || c.Op == cdc.Truncate:
		return false, nil
	case c.Op == cdc.Update:
		return false, o.skipUpdate(r)
	}
	row, isStruct := c.After.Value.(*connect.Struct)
	if !isStruct {
		return false, errors.New("the change event has no row with a schema: run this transform in the source connector")
	}
	table, err := o.tables.get(row.Schema)
	if err == nil {
		err = o.route(r, outboxRow{table, row.Values})
	}
	return err == nil, err
}

func (o *outboxRouter) skipUpdate(r *connect.Record) error {
	switch {
	case o.onUpdate == "fatal":
		return errors.New("a row of the outbox table was updated, and table.op.invalid.behavior is fatal")
	case !o.updates.add():
	case o.onUpdate == "error":
		o.log.Error("an update of the outbox table is skipped", "topic", r.Topic, "count", o.updates)
	default:
		o.log.Warn("an update of the outbox table is skipped", "topic", r.Topic, "count", o.updates)
	}
	return nil
}

// route replaces a change event by its message. The record stays as it is after an error.
func (o *outboxRouter) route(r *connect.Record, row outboxRow) error {
	route, isText := row.values[row.route].(string)
	if !isText {
		return fmt.Errorf("the column %s (route.by.field) has %s instead of a string", row.schema.Fields[row.route].Name, kindOf(row.values[row.route]))
	}
	topic, _ := o.topics.get(route) // it cannot fail
	headers, headersErr := row.appendHeaders(r.Headers)
	partition, partitionErr := row.partitionNumber()
	at, timeErr := eventTime(r, row.column(row.time))
	value, valueErr := o.value(r.Topic, row, route)
	key, keyErr := o.key(r.Topic, row)
	if err := cmp.Or(headersErr, partitionErr, timeErr, valueErr, keyErr); err != nil {
		return err
	}
	r.Topic = topic
	r.Partition = partition
	r.Key = key
	r.Value = value
	r.Headers = headers
	r.Time = at
	return nil
}

// key returns the key of a message. Debezium's router reads a null there as the column's default,
// and a key without it would change its partition.
func (o *outboxRouter) key(topic string, row outboxRow) (connect.Data, error) {
	key := row.column(row.key)
	if key.Value != nil || key.Schema == nil || key.Schema.Default == nil {
		return key, nil
	}
	key.Value = key.Schema.Default
	return key, o.losses.Check(connect.Loss{Table: topic, Column: row.schema.Fields[row.key].Name,
		Cause: "the key is null, and would become the column's default", Remedy: "drop that default"})
}

func (o *outboxRouter) value(topic string, row outboxRow, route string) (connect.Data, error) {
	payload := row.column(row.payload)
	json, isText := payload.Value.(string)
	if o.makesTombstone && (payload.Value == nil || isText && strings.TrimSpace(json) == "") {
		return connect.Data{}, nil
	}
	if isText && o.expander != nil {
		if expanded, losses, err := o.expander.expand(json); err == nil {
			if err := o.checkLosses(losses, topic, row.schema.Fields[row.payload].Name); err != nil {
				return connect.Data{}, err
			}
			payload = expanded
		} else if o.unexpanded.add() {
			o.log.Warn("an outbox payload cannot be expanded and stays a string", "route", route, "err", err, "count", o.unexpanded)
		}
	}
	if !row.hasEnvelope {
		return payload, nil
	}
	version, _ := convert.Int64(row.column(row.version).Value)
	schema, err := o.envelopes.get(envelopeKey{row.outboxTable, payload.Schema, route, int(version)})
	values := append(make([]any, 0, 1+len(row.envelope)), payload.Value)
	for _, p := range row.envelope {
		values = append(values, row.values[p.index])
	}
	return connect.Data{Schema: schema, Value: &connect.Struct{Schema: schema, Values: values}}, err
}

func (o *outboxRouter) checkLosses(losses []connect.Loss, topic, column string) error {
	for _, loss := range losses {
		loss.Table = topic
		loss.Column = column
		if err := o.losses.Check(loss); err != nil {
			return err
		}
	}
	return nil
}

// eventTime returns the time in a column or, if that is null, the time of the capture.
func eventTime(event *connect.Record, column connect.Data) (time.Time, error) {
	switch v := column.Value.(type) {
	case nil:
		captured, _ := event.Value.Field("ts_ms")
		if millis, has := captured.Value.(int64); has {
			return time.UnixMilli(millis), nil
		}
		return event.Time, nil
	case string:
		if t, err := time.Parse(time.RFC3339Nano, v); err == nil {
			return t, nil
		}
	case int64:
		if strings.HasSuffix(column.Schema.Name, "Timestamp") {
			return timeConverter{}.read(column)
		}
	}
	return time.Time{}, errors.New("the column of table.field.event.timestamp needs the type timestamp or timestamptz")
}

// envelopeKey is all that the schema of a payload with additional fields depends on.
type envelopeKey struct {
	table   *outboxTable
	payload *connect.Schema
	route   string
	version int
}

func (k envelopeKey) schema() (*connect.Schema, error) {
	row := k.table.schema
	fields := []connect.Field{{Name: "payload", Schema: k.payload}}
	for _, p := range k.table.envelope {
		fields = append(fields, connect.Field{Name: p.name, Schema: row.Fields[p.index].Schema})
	}
	last := strings.LastIndexByte(row.Name, '.') + 1
	name := strings.TrimSuffix(row.Name[:last]+k.route+"."+row.Name[last:], ".")
	return newStruct(&connect.Schema{Name: name, Version: k.version}, fields)
}
