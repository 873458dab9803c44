package protobuf

import (
	"fmt"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// listFields returns the fields and enum values of a schema, then those of the imported types that
// it uses. Built-in types are left out.
func listFields(root *file) (fields []format.Field) {
	var messages []*message
	var enums []*enum
	root.eachMessage(func(m *message) { messages = append(messages, m) })
	root.walk(func(d *declarations) { enums = append(enums, d.enums...) })
	listed := map[string]bool{}
	isNewImport := func(fullName string, in *file) bool {
		isNew := in != root && !IsBuiltIn(in.name) && !listed[fullName]
		listed[fullName] = true
		return isNew
	}
	for ; len(messages) > 0; messages = messages[1:] {
		m := messages[0]
		for _, f := range m.fields {
			if m.mapField == nil {
				fields = append(fields, format.Field{Path: pathOf(m) + "." + f.name, Type: f.describe()})
			}
			if f.message != nil && isNewImport(f.message.fullName, f.message.file) {
				messages = append(messages, f.message)
			} else if f.enum != nil && isNewImport(f.enum.fullName, f.enum.file) {
				enums = append(enums, f.enum)
			}
		}
	}
	for _, e := range enums {
		for _, v := range e.values {
			fields = append(fields, format.Field{Path: enumPath(e) + "." + v.name, Type: fmt.Sprint("enum value = ", v.number)})
		}
	}
	return fields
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
