package protobuf

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/ast"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
)

// readFile parses a .proto file, or a descriptor without its custom options. A descriptor is
// printed and parsed again, so that both forms obey the same rules; it has no syntax tree.
func readFile(text string) (*file, *ast.FileNode, error) {
	encoded, isDescriptor := decodeBase64(text)
	if !isDescriptor {
		return readText(text)
	}
	text, _, err := descriptorText(encoded, new(protoregistry.Types))
	if err != nil {
		return nil, nil, err
	}
	f, _, err := readText(text)
	if err != nil {
		return nil, nil, fmt.Errorf("the descriptor, printed as a .proto file, is invalid: %w", err)
	}
	return f, nil, nil
}

// decodeBase64 fails for a .proto file, whose statements have semicolons or braces.
func decodeBase64(text string) ([]byte, bool) {
	if strings.ContainsAny(text, ";{") {
		return nil, false
	}
	b, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.TrimSpace(text), "="))
	return b, err == nil
}

// descriptorText prints an encoded FileDescriptorProto. It leaves out the custom options that the
// resolver does not have, and reports whether there are any.
func descriptorText(encoded []byte, resolver protoregistry.ExtensionTypeResolver) (text string, incomplete bool, err error) {
	var d descriptorpb.FileDescriptorProto
	how := proto.UnmarshalOptions{Resolver: resolver, AllowPartial: true, RecursionLimit: 3 * nestingMax}
	if how.Unmarshal(encoded, &d) != nil {
		return "", false, errors.New("the schema is neither a .proto file nor a FileDescriptorProto in base64")
	}
	var r descriptorReader
	f := r.file(&d)
	if r.err != nil {
		return "", false, r.err
	}
	text, err = printFile(f, style{})
	return text, r.incomplete, err
}

// descriptorReader turns a descriptor into a file that is fit for printing. As in Confluent's
// registry, the entries of maps remain messages, so that message indexes keep their meaning.
type descriptorReader struct {
	faults
	syntax     string
	incomplete bool
}

func (r *descriptorReader) file(d *descriptorpb.FileDescriptorProto) *file {
	r.syntax = d.GetSyntax()
	switch {
	case r.syntax == "editions" && d.GetEdition() == descriptorpb.Edition_EDITION_2023:
		r.syntax = edition2023
	case r.syntax == "editions":
		r.report(0, "the descriptor has %v, and only edition 2023 is supported", d.GetEdition())
	case r.syntax != "" && r.syntax != proto2 && r.syntax != proto3:
		r.report(0, "the descriptor has the unknown syntax %.40q", r.syntax)
	}
	f := &file{syntax: r.syntax, pkg: d.GetPackage(), options: r.options(d.GetOptions())}
	if f.pkg != "" {
		r.typeName(f.pkg)
	}
	for _, path := range d.Dependency {
		f.imports = append(f.imports, dependency{path: path})
	}
	mark := func(indexes []int32, modifier string) {
		for _, i := range indexes {
			if i < 0 || int(i) >= len(f.imports) {
				r.report(0, "the descriptor has a %s import that is not among its imports", modifier)
				return
			}
			f.imports[i].modifier = modifier
		}
	}
	mark(d.WeakDependency, "weak")
	mark(d.PublicDependency, "public")
	f.declarations, _ = r.declarations(d.MessageType, d.EnumType, d.Extension, nil)
	for _, s := range d.Service {
		service := &service{element: r.element(s.GetName(), s.GetOptions())}
		for _, m := range s.Method {
			service.methods = append(service.methods, &method{element: r.element(m.GetName(), m.GetOptions()),
				input:  typeRef{name: r.typeName(m.GetInputType()), stream: m.GetClientStreaming()},
				output: typeRef{name: r.typeName(m.GetOutputType()), stream: m.GetServerStreaming()}})
		}
		f.services = append(f.services, service)
	}
	return f
}

func (r *descriptorReader) element(name string, options proto.Message) element {
	if !protoreflect.Name(name).IsValid() {
		r.report(0, "the descriptor has the invalid name %.40q", name)
	}
	return element{name: name, options: r.options(options)}
}

func (r *descriptorReader) typeName(name string) string {
	if !protoreflect.FullName(strings.TrimPrefix(name, ".")).IsValid() {
		r.report(0, "the descriptor has the invalid name %.40q", name)
	}
	return name
}

// declarations reads the contents of a file or a message. It moves the types of groups to their
// fields.
func (r *descriptorReader) declarations(messages []*descriptorpb.DescriptorProto, enums []*descriptorpb.EnumDescriptorProto,
	extensions, members []*descriptorpb.FieldDescriptorProto) (d declarations, fields []*field) {
	byName, inGroup := map[string]*message{}, map[*message]bool{}
	for _, m := range messages {
		if r.err != nil {
			return d, nil
		}
		d.messages = append(d.messages, r.message(m))
		byName[m.GetName()] = d.messages[len(d.messages)-1]
	}
	read := func(from *descriptorpb.FieldDescriptorProto) *field {
		f := r.field(from)
		if from.GetType() == descriptorpb.FieldDescriptorProto_TYPE_GROUP && r.syntax != edition2023 {
			f.isGroup = true
			f.message = byName[f.typeName[strings.LastIndexByte(f.typeName, '.')+1:]]
			if f.message == nil || inGroup[f.message] {
				r.report(0, "the descriptor has no type of its own for the group %.40s", f.name)
			}
			inGroup[f.message] = true
		}
		return f
	}
	for _, f := range members {
		fields = append(fields, read(f))
	}
	for _, f := range extensions {
		if len(d.extends) == 0 || d.extends[len(d.extends)-1].extendee.name != f.GetExtendee() {
			d.extends = append(d.extends, &extend{extendee: typeRef{name: r.typeName(f.GetExtendee())}})
		}
		last := d.extends[len(d.extends)-1]
		last.fields = append(last.fields, read(f))
	}
	for _, e := range enums {
		d.enums = append(d.enums, r.enum(e))
	}
	d.messages = slices.DeleteFunc(d.messages, func(m *message) bool { return inGroup[m] })
	return d, fields
}

func (r *descriptorReader) message(d *descriptorpb.DescriptorProto) *message {
	m := &message{element: r.element(d.GetName(), d.GetOptions())}
	m.declarations, m.fields = r.declarations(d.NestedType, d.EnumType, d.Extension, d.Field)
	for _, o := range d.OneofDecl {
		m.oneofs = append(m.oneofs, &oneof{element: r.element(o.GetName(), o.GetOptions())})
	}
	for i, f := range m.fields {
		index := d.Field[i].OneofIndex
		if index == nil || d.Field[i].GetProto3Optional() {
			continue
		} else if *index < 0 || int(*index) >= len(m.oneofs) {
			r.report(0, "the descriptor lacks the oneof of field %.40s", f.name)
			break
		}
		f.label = ""
		f.oneof = m.oneofs[*index]
		f.oneof.fields = append(f.oneof.fields, f)
	}
	m.oneofs = slices.DeleteFunc(m.oneofs, func(o *oneof) bool { return len(o.fields) == 0 })
	spanOf := func(start, end int32) []span { return []span{{int64(start), min(int64(end)-1, fieldNumberMax)}} }
	for _, s := range d.ReservedRange {
		m.reserved = append(m.reserved, numbers{spans: spanOf(s.GetStart(), s.GetEnd())})
	}
	for _, name := range d.ReservedName {
		m.reserved = append(m.reserved, numbers{names: []string{name}})
	}
	for _, s := range d.ExtensionRange {
		m.extensionRanges = append(m.extensionRanges, numbers{spans: spanOf(s.GetStart(), s.GetEnd()), options: r.options(s.GetOptions())})
	}
	return m
}

func (r *descriptorReader) field(d *descriptorpb.FieldDescriptorProto) *field {
	f := &field{element: r.element(d.GetName(), d.GetOptions()), number: int64(d.GetNumber())}
	kind := protoreflect.Kind(d.GetType())
	if d.Type != nil && scalarKind(kind.String()) != 0 {
		f.typeName = kind.String()
	} else {
		f.typeName = r.typeName(d.GetTypeName())
	}
	switch {
	case d.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REPEATED:
		f.label = repeated
	case r.syntax == edition2023:
	case d.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REQUIRED:
		f.label = required
	case r.syntax != proto3 || d.GetProto3Optional():
		f.label = optional
	}
	if d.DefaultValue != nil {
		v := value{text: d.GetDefaultValue()}
		switch {
		case f.typeName == "string":
			v.kind = stringValue
		case f.typeName == "bytes": // the descriptor has it escaped
			v.text = `"` + v.text + `"`
		case strings.ContainsAny(v.text, `,;]"'/`):
			r.report(0, "the descriptor has an invalid default for field %.40s", f.name)
		}
		f.options = append(f.options, newOption("default", v))
	}
	if d.JsonName != nil && r.err == nil && d.GetJsonName() != camelCase(f.name) {
		f.options = append(f.options, newOption("json_name", value{kind: stringValue, text: d.GetJsonName()}))
	}
	return f
}

func (r *descriptorReader) enum(d *descriptorpb.EnumDescriptorProto) *enum {
	e := &enum{element: r.element(d.GetName(), d.GetOptions())}
	for _, v := range d.Value {
		e.values = append(e.values, &enumValue{element: r.element(v.GetName(), v.GetOptions()), number: int64(v.GetNumber())})
	}
	for _, s := range d.ReservedRange {
		e.reserved = append(e.reserved, numbers{spans: []span{{int64(s.GetStart()), int64(s.GetEnd())}}})
	}
	for _, name := range d.ReservedName {
		e.reserved = append(e.reserved, numbers{names: []string{name}})
	}
	return e
}

// options returns one option for each value of a repeated one, and for each feature.
func (r *descriptorReader) options(m proto.Message) (options []option) {
	for _, o := range r.valueFields(m.ProtoReflect()) {
		switch {
		case o.is("uninterpreted_option"):
		case o.is("features"):
			for _, feature := range o.value.fields {
				options = append(options, option{path: []string{"features", feature.path[0]}, value: feature.value})
			}
		default:
			for _, v := range o.value.elements() {
				options = append(options, option{path: o.path, value: v})
			}
		}
	}
	return options
}

// valueFields returns the fields of a message in the order of their declaration, then extensions.
func (r *descriptorReader) valueFields(m protoreflect.Message) (fields []option) {
	if !m.IsValid() {
		return nil
	}
	r.incomplete = r.incomplete || len(m.GetUnknown()) > 0
	var present []protoreflect.FieldDescriptor
	for f := range m.Range {
		present = append(present, f)
	}
	rank := func(f protoreflect.FieldDescriptor) int64 {
		if f.IsExtension() {
			return fieldNumberMax + int64(f.Number())
		}
		return int64(f.Index())
	}
	slices.SortFunc(present, func(a, b protoreflect.FieldDescriptor) int { return cmp.Compare(rank(a), rank(b)) })
	for _, f := range present {
		name, v := f.TextName(), value{kind: listValue}
		if f.IsExtension() {
			name = "(" + string(f.FullName()) + ")"
		}
		switch {
		case f.IsMap():
			for key, item := range m.Get(f).Map().Range {
				v.items = append(v.items, value{kind: messageValue, fields: []option{
					newOption("key", r.value(f.MapKey(), key.Value())), newOption("value", r.value(f.MapValue(), item))}})
			}
			sortMapEntries(v.items)
		case f.IsList():
			for list, i := m.Get(f).List(), 0; i < list.Len(); i++ {
				v.items = append(v.items, r.value(f, list.Get(i)))
			}
		default:
			v = r.value(f, m.Get(f))
		}
		fields = append(fields, newOption(name, v))
	}
	return fields
}

func (r *descriptorReader) value(f protoreflect.FieldDescriptor, v protoreflect.Value) value {
	switch f.Kind() {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		return value{kind: messageValue, fields: r.valueFields(v.Message())}
	case protoreflect.StringKind:
		return value{kind: stringValue, text: v.String()}
	case protoreflect.BytesKind:
		return value{kind: stringValue, text: string(v.Bytes())}
	case protoreflect.FloatKind:
		return value{text: formatFloat(v.Float(), 32)}
	case protoreflect.DoubleKind:
		return value{text: formatFloat(v.Float(), 64)}
	case protoreflect.EnumKind:
		if named := f.Enum().Values().ByNumber(v.Enum()); named != nil {
			return value{text: string(named.Name())}
		}
	}
	return value{text: v.String()}
}
