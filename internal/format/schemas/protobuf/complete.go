package protobuf

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// completedFieldsMax limits the fields of a completed value. An empty message has two bytes.
const completedFieldsMax = 1 << 20

// CompleteJSON takes the parsed result of AppendJSON. It makes a json.Number of each 64-bit
// integer, and adds the fields that have their default value. Fields that can be unset stay absent.
func (r *record) CompleteJSON(value any, payload []byte) (any, error) {
	l, _ := r.match(payload) // AppendJSON has accepted it
	c := completion{types: r.types()}
	empty, err := c.types.newValue(l.message)
	if err != nil {
		return nil, err
	}
	value = c.message(empty.ProtoReflect().Descriptor(), value)
	if c.fields > completedFieldsMax {
		return nil, errors.New("a message has too many fields")
	}
	return value, nil
}

type completion struct {
	types  *dynamicTypes
	fields int
}

func (c *completion) message(d protoreflect.MessageDescriptor, value any) any {
	object, isObject := value.(map[string]any)
	switch d.FullName() {
	case "google.protobuf.Int64Value", "google.protobuf.UInt64Value":
		return unquoted(value)
	case "google.protobuf.Struct", "google.protobuf.Value":
		return value
	case "google.protobuf.Any":
		url, _ := object["@type"].(string)
		packed, err := c.types.FindMessageByURL(url)
		if err != nil {
			return value
		}
		if inner, ok := object["value"]; ok && packed.Descriptor().ParentFile().Package() == "google.protobuf" {
			object["value"] = c.message(packed.Descriptor(), inner)
			return value
		}
		d = packed.Descriptor()
	}
	c.fields += d.Fields().Len()
	for i := 0; isObject && c.fields <= completedFieldsMax && i < d.Fields().Len(); i++ {
		f := d.Fields().Get(i)
		if item, ok := object[f.TextName()]; ok {
			object[f.TextName()] = c.field(f, item)
		} else if !f.HasPresence() || f.HasDefault() && f.ContainingOneof() == nil {
			object[f.TextName()] = defaultInJSON(f)
		}
	}
	return value
}

func (c *completion) field(f protoreflect.FieldDescriptor, value any) any {
	if items, ok := value.([]any); ok && f.IsList() {
		for i, item := range items {
			items[i] = c.single(f, item)
		}
		return items
	}
	if items, ok := value.(map[string]any); ok && f.IsMap() {
		for key, item := range items {
			items[key] = c.single(f.MapValue(), item)
		}
		return items
	}
	return c.single(f, value)
}

func (c *completion) single(f protoreflect.FieldDescriptor, value any) any {
	switch f.Kind() {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		return c.message(f.Message(), value)
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind, protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return unquoted(value)
	}
	return value
}

func unquoted(value any) any {
	if digits, ok := value.(string); ok {
		return json.Number(digits)
	}
	return value
}

func defaultInJSON(f protoreflect.FieldDescriptor) any {
	switch {
	case f.IsList():
		return []any{}
	case f.IsMap():
		return map[string]any{}
	}
	switch value := f.Default().Interface().(type) {
	case bool, string:
		return value
	case []byte:
		return base64.StdEncoding.EncodeToString(value)
	case protoreflect.EnumNumber:
		if named := f.Enum().Values().ByNumber(value); named != nil {
			return string(named.Name())
		}
	}
	return json.Number(fmt.Sprint(f.Default().Interface()))
}
