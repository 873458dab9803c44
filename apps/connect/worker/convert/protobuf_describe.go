package convert

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/shared/scrub"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	protobufNamespace   = "io.confluent.connect.protobuf."
	protobufUnionPrefix = protobufNamespace + "Union."
	protobufEnumName    = protobufNamespace + "Enum"

	decimalMessage   = "confluent.type.Decimal"
	dateMessage      = "google.type.Date"
	timeMessage      = "google.type.TimeOfDay"
	timestampMessage = "google.protobuf.Timestamp"

	// The params of Confluent's options have the attributes of a schema after itemPrefix. Those of
	// the array or the map around the items of a repeated field follow outerPrefix.
	itemPrefix  = "connect."
	outerPrefix = "connect.outer."
	// nullsParam marks the field that has the nulls of a repeated one, and has the number of that.
	// Its values are the positions of null items, or -1 for a null array or map.
	nullsParam  = "connect.nulls.of"
	nullsOffset = 100_000
)

func protobufClass() *class {
	return registryClass("io.confluent.connect.protobuf.ProtobufConverter", language{format.Protobuf, describeProtobuf, compileProtobuf},
		scrubSetting(), flag("optional.for.nullables", true, "Whether optional fields keep null. If not, it becomes zero."),
		flag("wrapper.for.nullables", false, "Whether optional scalars are wrappers such as google.protobuf.StringValue."),
		flag("enhanced.protobuf.schema.support", false, "Whether structs have the full names of their messages."),
		flag("int.for.enums", false, "Whether enums are read as numbers."),
		flag("flatten.unions", false, "Whether the fields of a oneof are read as fields of its message."),
		flag("generate.index.for.unions", true, "Whether the field for a oneof has its index in its name."),
		only("wrapper.for.raw.primitives", "true"), only("generate.struct.for.nulls", "false"))
}

// protobufScalar returns the names of a scalar type and of its wrapper.
func protobufScalar(t connect.Type) (scalar, wrapper string) {
	scalar = [...]string{"", "int32", "int32", "int32", "int64", "float", "double", "bool", "string", "bytes"}[t]
	return scalar, strings.ToUpper(scalar[:1]) + scalar[1:] + "Value"
}

// protobufLogical returns the message for a logical type and its file, if it has one.
func protobufLogical(s *connect.Schema) (message, file string) {
	switch {
	case s.Name == connect.DecimalName && s.Type == connect.TypeBytes:
		return decimalMessage, "confluent/type/decimal.proto"
	case s.Name == connect.DateName && s.Type == connect.TypeInt32:
		return dateMessage, "google/type/date.proto"
	case s.Name == connect.TimeName && s.Type == connect.TypeInt32:
		return timeMessage, "google/type/timeofday.proto"
	case s.Name == connect.TimestampName && s.Type == connect.TypeInt64:
		return timestampMessage, "google/protobuf/timestamp.proto"
	}
	return "", ""
}

func describeProtobuf(c connect.Config, s *connect.Schema) (string, error) {
	if s == nil {
		return "", errNoSchema
	}
	d := protobufDescriber{config: c, imports: map[string]bool{}}
	var name, body string
	switch s.Type {
	case connect.TypeArray, connect.TypeMap:
		return "", fmt.Errorf("a message of Protobuf cannot be a whole %v: add the transform HoistField", s.Type)
	case connect.TypeStruct:
		name = scrubFull(cmp.Or(s.Name, d.unnamed()))
		if meta := d.meta("message", d.params(s, itemPrefix, true)); meta != "" {
			body = "option " + meta + ";\n"
		}
		body += d.fields(s)
	default:
		scalar, wrapper := protobufScalar(s.Type)
		name = "google.protobuf." + wrapper
		body = d.line(scalar, "value", 1, d.params(s, itemPrefix, !s.Optional))
	}
	text := "syntax = \"proto3\";\n"
	if namespace := namespaceOf(name); namespace != "" {
		text += "package " + namespace + ";\n"
	}
	for _, file := range slices.Sorted(maps.Keys(d.imports)) {
		text += "import \"" + file + "\";\n"
	}
	return text + "message " + simpleName(name) + " {\n" + body + "}\n", d.err
}

type protobufDescriber struct {
	config  connect.Config
	imports map[string]bool
	// names counts the messages without a name.
	names int
	err   error
}

func (d *protobufDescriber) unnamed() string {
	d.names++
	return defaultName + strconv.Itoa(d.names)
}

// protobufScope is the body of a message.
type protobufScope struct {
	strings.Builder
	// taken has the names of its fields, with nil, and of its messages.
	taken map[string]*connect.Schema
}

func (d *protobufDescriber) fields(s *connect.Schema) string {
	names, err := fieldNames(d.config, s)
	d.err = cmp.Or(d.err, err)
	scope := &protobufScope{taken: map[string]*connect.Schema{}}
	for _, name := range names {
		scope.taken[name] = nil
	}
	for i, name := range names {
		if f := s.Fields[i].Schema; f.Type == connect.TypeArray || f.Type == connect.TypeMap {
			d.repeated(scope, f, name, i+1)
			continue
		}
		d.single(scope, s.Fields[i].Schema, name, i+1)
	}
	return scope.String()
}

func (d *protobufDescriber) single(scope *protobufScope, s *connect.Schema, name string, number int) {
	typ, isMessage := d.typeName(scope, s)
	hasPresence := isMessage
	switch {
	case isMessage || !s.Optional:
	case d.config.Bool("wrapper.for.nullables"):
		_, wrapper := protobufScalar(s.Type)
		d.imports["google/protobuf/wrappers.proto"] = true
		typ, hasPresence = ".google.protobuf."+wrapper, true
	case d.config.Bool("optional.for.nullables"):
		typ, hasPresence = "optional "+typ, true
	}
	scope.WriteString(d.line(typ, name, number, d.params(s, itemPrefix, hasPresence == s.Optional)))
}

func (d *protobufDescriber) repeated(scope *protobufScope, s *connect.Schema, name string, number int) {
	items, params := s.Items, d.params(s, outerPrefix, !s.Optional)
	switch {
	case s.Type == connect.TypeMap:
		items = entrySchema(s)
		items.Name = d.unnamed() + "Entry"
	case items.Type == connect.TypeArray, items.Type == connect.TypeMap:
		d.err = cmp.Or(d.err, inField(name, errors.New("an array of Protobuf cannot hold arrays or maps: use AvroConverter")))
		return
	default:
		maps.Copy(params, d.params(items, itemPrefix, !items.Optional))
		if items.Type == connect.TypeStruct {
			params[outerPrefix+"type"] = "array" // whatever its items look like
		}
	}
	typ, _ := d.typeName(scope, items)
	scope.WriteString(d.line("repeated "+typ, name, number, params))
	if (s.Optional || items.Optional) && d.config.Bool("optional.for.nullables") {
		name = scope.free(name+"_nulls", nil)
		scope.taken[name] = nil
		scope.WriteString(d.line("repeated sint32", name, nullsOffset+number, map[string]string{nullsParam: strconv.Itoa(number)}))
	}
}

// free returns a name that is not taken, unless by the same struct.
func (p *protobufScope) free(name string, s *connect.Schema) string {
	for n, wanted := 1, name; ; n++ {
		other, isTaken := p.taken[name]
		if !isTaken || s != nil && other != nil && sameDefinition(s, other) {
			return name
		}
		name = wanted + strconv.Itoa(n+1)
	}
}

// typeName defines the message for a struct within the scope.
func (d *protobufDescriber) typeName(scope *protobufScope, s *connect.Schema) (name string, isMessage bool) {
	if message, file := protobufLogical(s); message != "" {
		d.imports[file] = true
		return "." + message, true
	}
	if s.Type != connect.TypeStruct {
		name, _ = protobufScalar(s.Type)
		return name, false
	}
	name = scrub.Name(simpleName(s.Name))
	if s.Name == "" {
		name = d.unnamed()
	}
	if other, isTaken := scope.taken[name]; isTaken && other == nil || isProtobufWord(name) {
		name += "Message"
	}
	name = scope.free(name, s)
	if scope.taken[name] == nil {
		scope.taken[name] = s
		scope.WriteString("message " + name + " {\n" + d.fields(s) + "}\n")
	}
	return name, true
}

// isProtobufWord reports whether a name means something else at the start of a field.
func isProtobufWord(name string) bool {
	const words = " bool bytes confluent double enum extend extensions fixed32 fixed64 float group int32 int64 map message oneof option " +
		"optional repeated required reserved sfixed32 sfixed64 sint32 sint64 string uint32 uint64 "
	return strings.Contains(words, " "+name+" ")
}

// params returns the attributes of a schema that Protobuf lacks. isImplied is set if the field
// shows whether it is optional.
func (d *protobufDescriber) params(s *connect.Schema, prefix string, isImplied bool) map[string]string {
	params := map[string]string{prefix + "name": s.Name, prefix + "doc": s.Doc}
	if s.Version != 0 {
		params[prefix+"version"] = strconv.Itoa(s.Version)
	}
	if !isImplied {
		params[prefix+"optional"] = strconv.FormatBool(s.Optional)
	}
	if s.Type <= connect.TypeInt16 {
		params[prefix+"type"] = s.Type.String()
	}
	if s.Name == connect.DecimalName {
		params["scale"] = s.Parameters["scale"]
		params["precision"] = s.Parameters[precisionParameter]
	}
	if s.Default != nil {
		written, err := AppendJSON(nil, connect.Data{Schema: s, Value: s.Default})
		d.err = cmp.Or(d.err, err)
		params[prefix+"default"] = string(written)
	}
	maps.DeleteFunc(params, func(_, value string) bool { return value == "" })
	for name, value := range s.Parameters {
		params[prefix+"parameters."+name] = value
	}
	return params
}

func (d *protobufDescriber) line(typ, name string, number int, params map[string]string) string {
	meta := d.meta("field", params)
	if meta != "" {
		meta = " [" + meta + "]"
	}
	return fmt.Sprintf("%s %s = %d%s;\n", typ, name, number, meta)
}

func (d *protobufDescriber) meta(of string, params map[string]string) string {
	if len(params) == 0 {
		return ""
	}
	d.imports["confluent/meta.proto"] = true
	var entries []string
	for _, name := range slices.Sorted(maps.Keys(params)) {
		entries = append(entries, fmt.Sprintf("{key: %q, value: %q}", strings.ToValidUTF8(name, "?"), strings.ToValidUTF8(params[name], "?")))
	}
	return "(confluent." + of + "_meta) = {params: [" + strings.Join(entries, ", ") + "]}"
}
