package transform

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/connect/cdc"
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
			replaceNullSetting(),
		}}
}

// unwrapper replaces change events by their rows.
type unwrapper struct {
	// deletes is "drop", "rewrite", or "none" for a tombstone.
	deletes         string
	keepsTombstones bool
	fields          []eventField
	headers         []eventField
	routeField      string
	prepare         func(connect.Data) connect.Data
	// schemas has that of the result for each of an event and its row.
	schemas *memo[[2]*connect.Schema, *connect.Schema]
}

func newUnwrapper(use connect.Use) (connect.Transform, error) {
	c := use.Config
	u := &unwrapper{deletes: "none", routeField: trimmed(c, "route.by.field"), prepare: nullReplacer(c)}
	switch mode := c.Text("delete.tombstone.handling.mode"); {
	case !c.Has("delete.tombstone.handling.mode") && (c.Has("delete.handling.mode") || c.Has("drop.tombstones")):
		u.deletes = c.Text("delete.handling.mode")
		u.keepsTombstones = !c.Bool("drop.tombstones")
	case mode == "drop" || strings.HasPrefix(mode, "rewrite"):
		u.deletes, _, u.keepsTombstones = strings.Cut(mode, "-")
	default: // compaction may have left a sink only the tombstone of a delete
		u.keepsTombstones = use.IsSink
	}
	var fieldsErr, headersErr error
	u.fields, fieldsErr = eventFields(c, "add.fields")
	u.headers, headersErr = eventFields(c, "add.headers")
	u.schemas = newMemo(u.newSchema)
	return u.apply, errors.Join(fieldsErr, headersErr)
}

func (u *unwrapper) apply(r *connect.Record) (keep bool, err error) {
	if r.Value.Value == nil {
		if i := slices.IndexFunc(u.headers, func(f eventField) bool { return f.field == "op" }); i >= 0 {
			r.Headers = append(slices.Clip(r.Headers), connect.Header{Key: u.headers[i].name, Value: []byte(cdc.Delete)})
		}
		return u.keepsTombstones, nil
	}
	c := cdc.Parse(r)
	event, row, isDelete := r.Value, c.After, c.Op == cdc.Delete
	switch {
	case !c.IsEnvelope: // such as a heartbeat
		return true, nil
	case c.Op == cdc.Truncate || c.Op == cdc.Message || isDelete && u.deletes == "drop":
		return false, nil
	case isDelete:
		row = c.Before
	}
	row = u.prepare(row)
	if err := cmp.Or(u.addHeaders(r, event), u.route(r, row)); err != nil {
		return false, err
	}
	switch {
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
	field, _ := row.Field(u.routeField)
	topic, _ := field.Value.(string)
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
			fields = append(fields, connect.Field{Name: f.name, Schema: optional(field.Schema)})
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
}

func eventFields(c connect.Config, setting string) (all []eventField, err error) {
	for _, item := range c.List(setting) {
		path, name, _ := strings.Cut(item, ":")
		path = strings.TrimSpace(path)
		name = cmp.Or(strings.TrimSpace(name), strings.ReplaceAll(path, ".", "_"))
		f := eventField{field: path, name: trimmed(c, setting+".prefix") + name}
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
