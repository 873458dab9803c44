package protobuf

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// usedTypes returns the messages and enums of a schema, then the imported ones that it uses.
// Built-in types and the entries of maps are left out.
func usedTypes(root *file) (messages []*message, enums []*enum) {
	root.eachMessage(func(m *message) { messages = append(messages, m) })
	root.walk(func(d *declarations) { enums = append(enums, d.enums...) })
	listed := map[string]bool{}
	isNewImport := func(fullName string, in *file) bool {
		isNew := in != root && !IsBuiltIn(in.name) && !listed[fullName]
		listed[fullName] = true
		return isNew
	}
	for i := 0; i < len(messages); i++ {
		for _, f := range messages[i].fields {
			if f.message != nil && isNewImport(f.message.fullName, f.message.file) {
				messages = append(messages, f.message)
			} else if f.enum != nil && isNewImport(f.enum.fullName, f.enum.file) {
				enums = append(enums, f.enum)
			}
		}
	}
	return slices.DeleteFunc(messages, func(m *message) bool { return m.mapField != nil }), enums
}

// listFields returns the fields of usedTypes, and then their enum values.
func listFields(root *file) (fields []format.Field) {
	messages, enums := usedTypes(root)
	for _, m := range messages {
		for _, f := range m.fields {
			fields = append(fields, format.Field{Path: pathOf(m) + "." + f.name, Type: f.describe()})
		}
	}
	for _, e := range enums {
		for _, v := range e.values {
			fields = append(fields, format.Field{Path: enumPath(e) + "." + v.name, Type: fmt.Sprint("enum value = ", v.number)})
		}
	}
	return fields
}

// Number is how records identify a field of a message, or a value of an enum.
type Number struct {
	// Type is the path of the message or the enum.
	Type  string
	Value int64
}

// Names maps the numbers of a schema to their fields and enum values. An enum's number has its
// first name. The map is empty for a schema of another format.
func Names(s format.Schema) map[Number]string {
	own, isProtobuf := s.(*schema)
	if !isProtobuf {
		return nil
	}
	names := map[Number]string{}
	messages, enums := usedTypes(own.root)
	for _, m := range messages {
		for _, f := range m.fields {
			names[Number{pathOf(m), f.number}] = f.name
		}
	}
	for _, e := range enums {
		for _, v := range slices.Backward(e.values) {
			names[Number{enumPath(e), v.number}] = v.name
		}
	}
	return names
}

// describe returns all that matters of a field but its name.
func (f *field) describe() string {
	text := fmt.Sprint(f.describeType(), " = ", f.number)
	if f.isRequired() {
		text = required + " " + text
	} else if f.label != "" && !f.isMap() {
		text = f.label + " " + text
	}
	if _, found := findOption(f.options, "default"); found {
		text += " [default = " + defaultOf(f) + "]"
	}
	if f.oneof != nil {
		text += " in oneof " + f.oneof.name
	}
	return text
}
