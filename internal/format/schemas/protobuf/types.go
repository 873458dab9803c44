package protobuf

import (
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// Type is a message of a parsed schema, for programs that read and write its records themselves.
type Type struct{ m *message }

// TypeField is a field of a Type.
type TypeField struct {
	Name       string
	Number     protoreflect.FieldNumber
	Kind       protoreflect.Kind
	IsRepeated bool
	IsPacked   bool
	IsRequired bool
	// HasPresence is set if an absent value differs from zero.
	HasPresence bool
	// Oneof is empty outside of one.
	Oneof string
	// Default is the text of the option "default": a word, or the bytes of a string.
	Default string
	// Params are those of the option confluent.field_meta.
	Params map[string]string
	// Message is valid for messages and groups.
	Message Type
	// Enum is the simple name of an enum, and Symbols has its values.
	Enum    string
	Symbols []Symbol
}

// Symbol is a value of an enum.
type Symbol struct {
	Name   string
	Number int32
}

// TypeOf returns the type of a message of this package.
func TypeOf(m format.Message) Type { return Type{m.(*record).readings[0].message} }

// Name returns the full name.
func (t Type) Name() string { return t.m.fullName }

// Params returns those of the option confluent.message_meta.
func (t Type) Params() map[string]string { return metaParams(t.m.options, "confluent.message_meta") }

// Fields returns the fields that records can have.
func (t Type) Fields() (all []TypeField) {
	for _, f := range usable(t.m.fields) {
		given, _ := findOption(f.options, "default")
		d := TypeField{Name: f.name, Number: protoreflect.FieldNumber(f.number), Kind: f.kind, IsRepeated: f.isRepeated(),
			IsPacked: f.features.packed && f.isPackable(), IsRequired: f.isRequired(), Default: given.text, Message: Type{f.message},
			Params: metaParams(f.options, "confluent.field_meta")}
		d.HasPresence = !d.IsRepeated && (!f.features.implicit || f.message != nil || f.oneof != nil || f.label == optional)
		if f.oneof != nil {
			d.Oneof = f.oneof.name
		}
		if f.enum != nil {
			d.Enum = f.enum.name
			for _, v := range f.enum.values {
				d.Symbols = append(d.Symbols, Symbol{v.name, int32(v.number)})
			}
		}
		all = append(all, d)
	}
	return all
}

func metaParams(options []option, name string) map[string]string {
	params := map[string]string{}
	for _, o := range options {
		if strings.Trim(o.path[0], "(.)") != name {
			continue
		}
		fields := o.value.fields
		if len(o.path) > 1 {
			fields = []option{{path: o.path[1:], value: o.value}}
		}
		for _, f := range without(fields, func(f option) bool { return !f.is("params") }) {
			for _, entry := range f.value.elements() {
				key, _ := findOption(entry.fields, "key")
				value, _ := findOption(entry.fields, "value")
				params[key.text] = value.text
			}
		}
	}
	return params
}
