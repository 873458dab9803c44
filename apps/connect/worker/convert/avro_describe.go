package convert

import (
	"cmp"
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
	avroNamespace = "io.confluent.connect.avro."
	avroUnionName = avroNamespace + "Union"
	avroEnumName  = avroNamespace + "Enum"
	avroEntryName = avroNamespace + "MapEntry"
	// avroPrecision is what Confluent gives a decimal that has none.
	avroPrecision = 64
)

func avroClass() *class {
	return registryClass("io.confluent.connect.avro.AvroConverter", language{format.Avro, describeAvro, compileAvro}, scrubSetting(),
		flag("connect.meta.data", true, "Whether schemas keep the names, versions and parameters of Kafka Connect."),
		flag("enhanced.avro.schema.support", false, "Whether the branches of unions have full names."))
}

// avroLogicalType returns Avro's name for a logical type of Kafka Connect, if it has one.
func avroLogicalType(name string) string {
	switch name {
	case connect.DecimalName:
		return "decimal"
	case connect.DateName:
		return "date"
	case connect.TimeName:
		return "time-millis"
	case connect.TimestampName:
		return "timestamp-millis"
	}
	return ""
}

func describeAvro(c connect.Config, s *connect.Schema) (string, error) {
	if s == nil {
		return "", errNoSchema
	}
	d := avroDescriber{config: c, defined: map[string]*connect.Schema{}}
	described := d.nullable(s)
	if d.err != nil {
		return "", d.err
	}
	text, err := AppendJSON(nil, connect.Data{Value: described})
	return string(text), err
}

type avroDescriber struct {
	config connect.Config
	// defined has the named types so far.
	defined map[string]*connect.Schema
	err     error
}

// nullable returns a type, in a union with null if it is optional. A default's type comes first.
func (d *avroDescriber) nullable(s *connect.Schema) any {
	branches := []any{}
	if s.Name == avroUnionName {
		for _, f := range s.Fields {
			branches = append(branches, d.bare(f.Schema))
		}
	} else {
		branches = append(branches, d.bare(s))
	}
	switch {
	case s.Optional && fieldDefault(s) != nil:
		return append(branches, "null")
	case s.Optional:
		return append([]any{"null"}, branches...)
	case s.Name == avroUnionName:
		return branches
	}
	return branches[0]
}

func (d *avroDescriber) bare(s *connect.Schema) any {
	var m connect.Map
	switch {
	case s.Type == connect.TypeStruct:
		return d.record(s, cmp.Or(s.Name, avroNamespace+defaultName))
	case s.Type == connect.TypeString && s.Parameters[avroEnumName] != "":
		return d.enum(s)
	case s.Type == connect.TypeArray:
		m = with(with(nil, "type", "array"), "items", d.nullable(s.Items))
	case s.Type == connect.TypeMap && hasTextKeys(s):
		m = with(with(nil, "type", "map"), "values", d.nullable(s.Items))
	case s.Type == connect.TypeMap:
		m = with(with(nil, "type", "array"), "items", d.record(entrySchema(s), avroEntryName))
	default:
		m = with(nil, "type", [...]string{"", "int", "int", "int", "long", "float", "double", "boolean", "string", "bytes"}[s.Type])
	}
	if scale, isDecimal := DecimalScale(s); isDecimal {
		precision, _ := strconv.ParseInt(s.Parameters[precisionParameter], 10, 32)
		m = with(with(m, "scale", int64(scale)), "precision", cmp.Or(precision, avroPrecision))
	}
	m = withGiven(d.withMetadata(m, s), "logicalType", avroLogicalType(s.Name))
	if len(m) == 1 {
		return m[0].Value
	}
	return m
}

func hasTextKeys(s *connect.Schema) bool {
	return s.Keys.Type == connect.TypeString && !s.Keys.Optional
}

func (d *avroDescriber) withMetadata(m connect.Map, s *connect.Schema) connect.Map {
	if !d.config.Bool("connect.meta.data") {
		return m
	}
	m = withGiven(withGiven(m, "connect.doc", s.Doc), "connect.version", int64(s.Version))
	if len(s.Parameters) > 0 {
		m = with(m, "connect.parameters", parametersJSON(s, behaviorOf(d.config).putsColumnLast))
	}
	if s.Default != nil && s.Type != connect.TypeStruct { // fields with other defaults share a record
		m = with(m, "connect.default", avroDefault(s, s.Default))
	}
	m = withGiven(m, "connect.name", s.Name)
	if s.Type <= connect.TypeInt16 {
		m = with(m, "connect.type", s.Type.String())
	}
	return m
}

// named begins the definition of a type. It returns only the name if the type is defined already. A
// type whose name another has taken gets a number.
func (d *avroDescriber) named(kind, wanted string, s *connect.Schema) (m connect.Map, name string) {
	wanted = scrubFull(wanted)
	name = wanted
	for n := 2; d.defined[name] != nil; n++ {
		// A reference by a simple name would get the namespace around it.
		if strings.Contains(name, ".") && sameDefinition(d.defined[name], s) {
			return nil, name
		}
		name = wanted + strconv.Itoa(n)
	}
	d.defined[name] = s
	namespace := strings.TrimSuffix(strings.TrimSuffix(name, simpleName(name)), ".")
	return with(with(with(nil, "type", kind), "name", simpleName(name)), "namespace", namespace), name
}

func (d *avroDescriber) record(s *connect.Schema, wanted string) any {
	m, name := d.named("record", wanted, s)
	if m == nil {
		return name
	}
	names, err := fieldNames(d.config, s)
	d.err = cmp.Or(d.err, err)
	fields := []any{}
	for i, name := range names {
		of := s.Fields[i].Schema
		field := with(with(nil, "name", name), "type", d.nullable(of))
		if given := fieldDefault(of); given != nil || of.Optional {
			field = with(field, "default", given)
		}
		fields = append(fields, field)
	}
	return d.withMetadata(with(m, "fields", fields), s)
}

func (d *avroDescriber) enum(s *connect.Schema) any {
	m, name := d.named("enum", s.Parameters[avroEnumName], s)
	if m == nil {
		return name
	}
	symbols := []any{}
	for _, parameter := range slices.Sorted(maps.Keys(s.Parameters)) {
		if symbol, ok := strings.CutPrefix(parameter, avroEnumName+"."); ok {
			symbols = append(symbols, symbol)
		}
	}
	return d.withMetadata(with(m, "symbols", symbols), s)
}

// fieldDefault returns nil for NaN and the infinities, which only "connect.default" can hold.
func fieldDefault(s *connect.Schema) any {
	if s.Type == connect.TypeFloat32 || s.Type == connect.TypeFloat64 {
		if slices.Contains([]string{"NaN", "+Inf", "-Inf"}, fmt.Sprint(s.Default)) {
			return nil
		}
	}
	return avroDefault(s, s.Default)
}

// avroDefault returns a value in the JSON of Avro's defaults, where a byte is a character.
func avroDefault(s *connect.Schema, value any) any {
	if typeOf(value) != s.Type { // the registry's parser refuses a wrong one
		return value
	}
	list, object := []any{}, connect.Map{}
	switch v := value.(type) {
	case []byte:
		runes := make([]rune, len(v))
		for i, b := range v {
			runes[i] = rune(b)
		}
		return string(runes)
	case []any:
		for _, item := range v {
			list = append(list, avroDefault(s.Items, item))
		}
		return list
	case connect.Map:
		for _, e := range v {
			object = append(object, connect.Entry{Key: e.Key, Value: avroDefault(s.Items, e.Value)})
			list = append(list, with(with(nil, "key", avroDefault(s.Keys, e.Key)), "value", object[len(object)-1].Value))
		}
		if !hasTextKeys(s) {
			return list
		}
		return object
	case *connect.Struct:
		for i, f := range s.Fields {
			if s.Name == avroUnionName && v.Values[i] != nil {
				return avroDefault(f.Schema, v.Values[i])
			}
			object = with(object, scrub.Name(f.Name), avroDefault(f.Schema, v.Values[i]))
		}
		return object
	}
	return value
}
