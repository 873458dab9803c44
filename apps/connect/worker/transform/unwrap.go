package transform

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const debeziumPackage = "io.debezium.transforms."

func extractNewRecordState() *class {
	const list = " They are like op, table, source.ts_ms or lsn:NAME."
	return &class{Name: debeziumPackage + "ExtractNewRecordState", Aliases: []string{debeziumPackage + "UnwrapFromEnvelope"},
		New: newUnwrapper, Settings: []connect.Setting{
			{Name: "delete.tombstone.handling.mode", Default: "tombstone", Doc: "What a delete and its tombstone become.",
				Choices: []string{"drop", "tombstone", "delete-to-tombstone", "rewrite", "rewrite-with-tombstone"}},
			{Name: "delete.handling.mode", Default: "drop", Choices: []string{"drop", "rewrite", "none"},
				Doc: "The older setting for deletes."},
			{Name: "drop.tombstones", Kind: connect.Boolean, Default: "true", Doc: "The older setting for tombstones."},
			{Name: "add.fields", Kind: connect.List, Doc: "Fields of the event that the row gets." + list},
			{Name: "add.fields.prefix", Default: "__", Doc: "The beginning of their names."},
			{Name: "add.headers", Kind: connect.List, Doc: "Fields of the event that become headers." + list},
			{Name: "add.headers.prefix", Default: "__", Doc: "The beginning of their names."},
			{Name: "route.by.field", Doc: "A column whose text is the new topic."},
			{Name: "drop.fields.from.key", Default: "false", Choices: []string{"false"}, Doc: "No fields are dropped."},
			{Name: "drop.fields.keep.schema.compatible", IsIgnored: true},
			{Name: "drop.fields.header.name", Refusal: "fields cannot be dropped by a header: use ReplaceField, or " + connect.AdviceJavaWorker},
			{Name: "add.source.fields", Refusal: "Debezium has replaced it: list the fields in add.fields"},
			{Name: "operation.header", Default: "false", Refusal: "Debezium has replaced it: use add.headers=op"},
			replaceNullSetting(),
		}}
}

// deleteHandling is what becomes of a delete event and of the tombstone that follows it.
type deleteHandling struct {
	// deletes is "drop", "rewrite", or "none" for a null value.
	deletes string
	// keepsSchema gives that null the schema of the row.
	keepsSchema     bool
	keepsTombstones bool
}

// deleteHandlingOf reads the present setting and the two that Debezium 3.2 has removed.
// delete.handling.mode still counts, because consumers depend on it. A sink that gets deletes as
// nulls also gets tombstones, since compaction may have left only the tombstone of a delete.
func deleteHandlingOf(u connect.Use) deleteHandling {
	c, b := u.Config, behaviorOf(u)
	mode, olderMode := c.Text("delete.tombstone.handling.mode"), c.Text("delete.handling.mode")
	switch {
	case !c.Has("delete.tombstone.handling.mode") && c.Has("delete.handling.mode"):
		return deleteHandling{deletes: olderMode, keepsSchema: b.typesDeletes,
			keepsTombstones: !c.Bool("drop.tombstones") || (u.IsSink && olderMode == "none")}
	case mode == "drop" || mode == "rewrite":
		return deleteHandling{deletes: mode}
	case mode == "rewrite-with-tombstone":
		return deleteHandling{deletes: "rewrite", keepsTombstones: true}
	}
	return deleteHandling{deletes: "none", keepsSchema: b.typesDeletes && mode == "tombstone",
		keepsTombstones: u.IsSink}
}

// checkTruncate decides whether a transform that makes rows of events may drop a truncate.
func checkTruncate(losses *connect.Losses, topic string) error {
	return losses.Check(connect.Loss{Table: topic, Cause: "a truncate has no row, so copies would keep their rows",
		Remedy: "give the sink whole change events"})
}

// unwrapper replaces change events by their rows.
type unwrapper struct {
	deleteHandling
	behavior   behavior
	losses     *connect.Losses
	fields     []eventField
	headers    []eventField
	routeField string
	prepare    func(connect.Data) connect.Data
	// schemas has that of the result for each of an event and its row.
	schemas *memo[[2]*connect.Schema, *connect.Schema]
}

func newUnwrapper(use connect.Use) (connect.Transform, error) {
	c := use.Config
	u := &unwrapper{deleteHandling: deleteHandlingOf(use), behavior: behaviorOf(use), losses: use.Losses,
		routeField: trimmed(c, "route.by.field")}
	levels := 0
	if u.deletes == "rewrite" { // Debezium replaces null only while it adds __deleted
		levels = 1
	}
	u.prepare = nullReplacer(use, levels)
	var fieldsErr, headersErr error
	u.fields, fieldsErr = eventFields(use, "add.fields")
	u.headers, headersErr = eventFields(use, "add.headers")
	u.schemas = newMemo(u.newSchema)
	return u.apply, errors.Join(fieldsErr, headersErr)
}

func (u *unwrapper) apply(r *connect.Record) (keep bool, err error) {
	if r.Value.Value == nil {
		if i := slices.IndexFunc(u.headers, func(f eventField) bool { return f.field == "op" }); i >= 0 {
			r.Headers = append(slices.Clip(r.Headers), connect.Header{Key: u.headers[i].name, Value: []byte(cdc.Delete)})
		}
		if u.deletes == "drop" && !u.keepsTombstones { // its delete event would be dropped too
			r.ReplacesDelete = false
		}
		return u.keepsTombstones, nil
	}
	c := cdc.Parse(r)
	event, row, isDelete := r.Value, c.After, c.Op == cdc.Delete
	switch {
	case !c.IsEnvelope, u.behavior.passesMessages && c.Op == cdc.Message: // such as a heartbeat
		return true, nil
	case c.Op == cdc.Message, u.deletes == "drop" && (isDelete || c.Op == cdc.Truncate):
		return false, nil
	case c.Op == cdc.Truncate:
		return false, checkTruncate(u.losses, r.Topic)
	case isDelete:
		row = c.Before
	}
	row = u.prepare(row)
	if err := cmp.Or(u.addHeaders(r, event), u.route(r, row)); err != nil {
		return false, err
	}
	switch {
	case isDelete && u.deletes == "none" && u.keepsSchema:
		r.Value = connect.Data{Schema: row.Schema}
	case isDelete && u.deletes == "none":
		r.Value = connect.Data{}
	case row.Value == nil: // as a tombstone it would delete the row
		return false, errors.New("the change event lacks its row")
	default:
		r.Value, err = u.extend(event, row, isDelete)
	}
	return err == nil, err
}

func (u *unwrapper) addHeaders(r *connect.Record, event connect.Data) (err error) {
	if len(u.headers) > 0 {
		r.Headers = extended(r.Headers, len(u.headers))
	}
	for _, f := range u.headers {
		if value, has := f.in(event); has && err == nil {
			r.Headers, err = appendHeader(r.Headers, f.name, value)
		}
	}
	return err
}

func (u *unwrapper) route(r *connect.Record, row connect.Data) error {
	if u.routeField == "" {
		return nil
	}
	field, has := row.Field(u.routeField)
	topic, isText := field.Value.(string)
	isBlank := isText && strings.TrimSpace(topic) == ""
	if u.behavior.keepsTopicOnBlank && has && (field.Value == nil || isBlank) {
		return nil
	}
	if topic == "" || topic == cdc.Unavailable {
		return fmt.Errorf("the row has no text in %s (route.by.field); a delete has it only with REPLICA IDENTITY FULL", u.routeField)
	}
	r.Topic = topic
	return nil
}

// extend returns a row with __deleted and the fields of add.fields.
func (u *unwrapper) extend(event, row connect.Data, isDeleted bool) (connect.Data, error) {
	deleted := any("false")
	if isDeleted {
		deleted = "true"
	}
	switch v := row.Value.(type) {
	case *connect.Struct:
		schema, err := u.schemas.get([2]*connect.Schema{event.Schema, v.Schema})
		values := slices.Clip(v.Values)
		if u.deletes == "rewrite" {
			values = append(values, deleted)
		}
		for _, f := range u.fields {
			if value, has := f.in(event); has {
				values = append(values, value.Value)
			}
		}
		return connect.Data{Schema: schema, Value: &connect.Struct{Schema: schema, Values: values}}, err
	case connect.Map:
		m := extended(v, 1+len(u.fields))
		if u.deletes == "rewrite" {
			m = put(m, cdc.DeletedField, deleted)
		}
		for _, f := range u.fields {
			if value, has := f.in(event); has {
				m = put(m, f.name, value.Value)
			}
		}
		return connect.Data{Value: m}, nil
	}
	return row, errNoFields(row.Value)
}

func (u *unwrapper) newSchema(eventAndRow [2]*connect.Schema) (*connect.Schema, error) {
	fields := slices.Clone(eventAndRow[1].Fields)
	if u.deletes == "rewrite" {
		fields = append(fields, connect.Field{Name: cdc.DeletedField, Schema: &connect.Schema{Type: connect.TypeString, Optional: true}})
	}
	for _, f := range u.fields {
		if field, has := f.in(connect.Data{Schema: eventAndRow[0]}); has {
			schema := *optional(field.Schema)
			if u.behavior.dropsAddedDefaults {
				schema.Default = nil
			}
			fields = append(fields, connect.Field{Name: f.name, Schema: &schema})
		}
	}
	return newStruct(eventAndRow[1], fields)
}

// eventField is an item of add.fields or add.headers.
type eventField struct {
	// parent is empty for a field of the event itself.
	parent string
	field  string
	// name is the new one, with its prefix.
	name string
	// fallsBack looks in the event itself for a field that the parent lacks.
	fallsBack bool
}

func eventFields(u connect.Use, setting string) (all []eventField, err error) {
	c := u.Config
	for _, item := range c.List(setting) {
		path, name, _ := strings.Cut(item, ":")
		path = strings.TrimSpace(path)
		name = cmp.Or(strings.TrimSpace(name), strings.ReplaceAll(path, ".", "_"))
		f := eventField{field: path, name: trimmed(c, setting+".prefix") + name,
			fallsBack: behaviorOf(u).fallsBackToEvent}
		switch {
		case path == "" || strings.Count(path, ".") > 1:
			return nil, connect.Invalid(setting, "%q is not like op, source.table or source.table:NAME", item)
		case strings.Contains(path, "."):
			f.parent, f.field, _ = strings.Cut(path, ".")
		case path == "id" || path == "total_order" || path == "data_collection_order":
			f.parent = "transaction"
		case path != "op" && path != "ts_ms" && path != "ts_us" && path != "ts_ns":
			f.parent = "source"
		}
		all = append(all, f)
	}
	return all, nil
}

// in returns the field of an event. If that has a schema, has depends on the schema alone.
func (f eventField) in(event connect.Data) (d connect.Data, has bool) {
	d = event
	for _, step := range [...]string{f.parent, f.field} {
		if step == "" {
			continue
		}
		if d.Schema != nil && d.Schema.Index(step) < 0 {
			if f.fallsBack {
				return eventField{field: f.field}.in(event)
			}
			return d, false
		}
		var err error
		d, err = fieldOf(d, step)
		if err != nil {
			return d, false
		}
	}
	return d, true
}
