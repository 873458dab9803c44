package transform

import (
	"errors"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func logicalTableRouters() []*class {
	newer := logicalTableRouter("ToLogicalTopicRouter")
	convert.SetJavaDefaults(newer, map[string]string{"key.field.name": "__dbz__sourceIdentifier"})
	return []*class{logicalTableRouter("ByLogicalTableRouter"), newer}
}

func logicalTableRouter(name string) *class {
	return &class{Name: debeziumPackage + name,
		New: newTableRouter, Settings: []connect.Setting{
			{Name: "topic.regex", IsRequired: true, Doc: "A regular expression for the whole topic."},
			{Name: "topic.replacement", IsRequired: true, Doc: "The new topic, with $1 or ${name} for groups."},
			{Name: "key.enforce.uniqueness", Kind: connect.Boolean, Default: "true", Doc: "Whether keys get a field with the old topic."},
			{Name: "key.field.name", Default: "__dbz__physicalTableIdentifier", Doc: "The name of that field."},
			{Name: "key.field.regex", Doc: "A regular expression for the old topic."},
			{Name: "key.field.replacement", Doc: "The value of that field, if key.field.regex matches."},
			{Name: "schema.name.adjustment.mode", Default: "none", Choices: []string{"none"}, Doc: "Schemas are named by the new topic."},
			{Name: "logical.table.cache.size", Aliases: []string{"logical.destination.cache.size"}, IsIgnored: true},
		}}
}

// tableRouter sends the change events of several tables to one topic.
type tableRouter struct {
	// keyField is empty if keys stay as they are.
	keyField string
	routes   *memo[string, tableRoute]
	keys     *memo[topicSchema, *connect.Schema]
	values   *memo[topicSchema, *connect.Schema]
}

// tableRoute has the new topic, which is empty if there is none, and the value of the key's field.
type tableRoute struct {
	topic string
	table any
}

type topicSchema struct {
	topic  string
	schema *connect.Schema
}

func newTableRouter(u connect.Use) (connect.Transform, error) {
	topics, topicsErr := newRewriter(u.Config, "topic.regex", "topic.replacement")
	tables, tablesErr := newRewriter(u.Config, "key.field.regex", "key.field.replacement")
	if trimmed(u.Config, "key.field.regex") != "" && trimmed(u.Config, "key.field.replacement") == "" {
		tablesErr = connect.Invalid("key.field.replacement", "key.field.regex needs it")
	}
	t := &tableRouter{values: newMemo(renamedEvent), routes: newMemo(func(old string) (route tableRoute, _ error) {
		if topic, matches := topics.rewrite(old); matches {
			route.topic = topic
			route.table, _ = tables.rewrite(old)
		}
		return route, nil
	})}
	t.keys = newMemo(t.newKeySchema)
	if u.Config.Bool("key.enforce.uniqueness") {
		t.keyField = trimmed(u.Config, "key.field.name")
	}
	return t.apply, errors.Join(topicsErr, tablesErr)
}

func (t *tableRouter) apply(r *connect.Record) (keep bool, err error) {
	route, err := t.routes.get(r.Topic)
	if route.topic == "" {
		return true, err
	}
	r.Topic = route.topic
	r.Key, err = t.key(route, r.Key)
	event, isStruct := r.Value.Value.(*connect.Struct)
	if c := cdc.Parse(r); err != nil || !isStruct || !c.IsEnvelope {
		return err == nil, err
	}
	schema, err := t.values.get(topicSchema{route.topic, event.Schema})
	values := slices.Clone(event.Values)
	for i, f := range schema.Fields {
		if f.Schema != event.Schema.Fields[i].Schema {
			values[i] = withSchema(f.Schema, values[i]).Value
		}
	}
	r.Value = connect.Data{Schema: schema, Value: &connect.Struct{Schema: schema, Values: values}}
	return true, err
}

func (t *tableRouter) key(route tableRoute, old connect.Data) (connect.Data, error) {
	switch key := old.Value.(type) {
	case *connect.Struct:
		schema, err := t.keys.get(topicSchema{route.topic, key.Schema})
		values := slices.Clip(key.Values)
		if t.keyField != "" {
			values = append(values, route.table)
		}
		return connect.Data{Schema: schema, Value: &connect.Struct{Schema: schema, Values: values}}, err
	case connect.Map:
		if t.keyField != "" && old.Schema == nil {
			return connect.Data{Value: put(extended(key, 1), t.keyField, route.table)}, nil
		}
	}
	if old.Value != nil && t.keyField != "" {
		return old, errNoFields(old.Value)
	}
	return old, nil
}

func (t *tableRouter) newKeySchema(old topicSchema) (*connect.Schema, error) {
	fields := slices.Clip(old.schema.Fields)
	if t.keyField != "" {
		fields = append(fields, connect.Field{Name: t.keyField, Schema: &connect.Schema{Type: connect.TypeString}})
	}
	return newStruct(renamed(old.schema, old.topic+".Key"), fields)
}

func renamedEvent(old topicSchema) (*connect.Schema, error) {
	event := renamed(old.schema, old.topic+".Envelope")
	event.Fields = slices.Clone(event.Fields)
	var oldRow, newRow *connect.Schema // before and after share theirs
	for i, f := range event.Fields {
		if f.Name != "before" && f.Name != "after" || !strings.HasSuffix(f.Schema.Name, ".Value") {
			continue
		}
		if f.Schema != oldRow {
			oldRow = f.Schema
			newRow = renamed(oldRow, old.topic+".Value")
		}
		event.Fields[i].Schema = newRow
	}
	return event, nil
}

func renamed(old *connect.Schema, name string) *connect.Schema {
	s := *old
	s.Name = name
	return &s
}
