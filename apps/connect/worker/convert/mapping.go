package convert

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/apps/connect/shared/scrub"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// nodesMax bounds the types in a schema of a registry, each counted at each use.
	nodesMax = 50_000
	// attributeBytes of defaults, parameters or symbols count as one type.
	attributeBytes = 100
	// itemsMax bounds the values in the arrays and maps of a record of Avro or Protobuf.
	itemsMax = 4 << 20

	precisionParameter = "connect.decimal.precision"
	// defaultName is Confluent's name for a struct that has none.
	defaultName = "ConnectDefault"
)

var (
	errTooComplex    = errors.New("the schema is recursive, nested more than 200 deep, or has more than 50000 types")
	errTooManyValues = errors.New("the record has too many values for its size")
	errNoSchema      = errors.New("the data has no schema: use JsonConverter or JsonSchemaConverter, " +
		"or register a schema and set use.latest.version=true")
)

// budget bounds the expansion of a schema whose types refer to each other.
type budget struct{ nodes, depth int }

// enter counts a type. The caller calls leave after it.
func (b *budget) enter() error {
	b.nodes++
	b.depth++
	if b.nodes > nodesMax || b.depth > depthMax {
		return errTooComplex
	}
	return nil
}

func (b *budget) leave() { b.depth-- }

// weigh counts attributes in parsed JSON, which are copied at each use of their type.
func (b *budget) weigh(attributes ...any) {
	for _, attribute := range attributes {
		if attribute != nil {
			written, _ := AppendJSON(nil, connect.Data{Value: attribute})
			b.nodes += len(written) / attributeBytes
		}
	}
}

// allowance is the number of values that a reader may still make. An empty struct takes at most two
// bytes in a record, and has all its fields in memory.
type allowance int

func allowanceFor(payload []byte) allowance { return allowance(itemsMax + 2*len(payload)) }

func (a *allowance) spend(values int) error {
	*a -= allowance(values)
	if *a < 0 {
		return errTooManyValues
	}
	return nil
}

// scalarSchemas has a schema for the scalars that come without one.
var scalarSchemas = sync.OnceValue(func() (all [connect.TypeStruct + 1]*connect.Schema) {
	for t := connect.TypeInt8; t <= connect.TypeBytes; t++ {
		all[t] = &connect.Schema{Type: t}
	}
	return all
})

// entrySchema returns the struct for an entry of a map.
func entrySchema(s *connect.Schema) *connect.Schema {
	return &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{{Name: "key", Schema: s.Keys}, {Name: "value", Schema: s.Items}}}
}

func simpleName(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }

// scrubFull scrubs each part of a name with dots.
func scrubFull(name string) string {
	parts := strings.Split(name, ".")
	for i := range parts {
		parts[i] = scrub.Name(parts[i])
	}
	return strings.Join(parts, ".")
}

// fieldNames returns the names of a struct's fields for Avro and Protobuf.
func fieldNames(c connect.Config, s *connect.Schema) ([]string, error) {
	names, originals := make([]string, len(s.Fields)), map[string]string{}
	for i, f := range s.Fields {
		names[i] = scrub.Name(f.Name)
		if names[i] != f.Name && !c.Bool("scrub.invalid.names") {
			return nil, inField(f.Name, errors.New("a name has only ASCII letters, digits and underscores here: "+
				"set scrub.invalid.names=true, or rename it with the transform ReplaceField"))
		}
		if other, isTaken := originals[names[i]]; isTaken {
			return nil, inField(f.Name, fmt.Errorf("it gets the same name as %q: rename it with the transform ReplaceField",
				text.Clip(other, 100)))
		}
		originals[names[i]] = f.Name
	}
	return names, nil
}

// sameDefinition reports whether two schemas can share a named type.
func sameDefinition(a, b *connect.Schema) bool {
	bare := func(s connect.Schema) connect.Schema {
		s.Optional = false
		s.Default = nil
		return s
	}
	return reflect.DeepEqual(bare(*a), bare(*b))
}

func setParameter(s *connect.Schema, name, value string) {
	if s.Parameters == nil {
		s.Parameters = map[string]string{}
	}
	s.Parameters[name] = value
}

// narrow applies "connect.type", which marks the integers that a format lacks.
func narrow(s *connect.Schema, name string) {
	if t := typeNamed(name); s.Type == connect.TypeInt32 && (t == connect.TypeInt8 || t == connect.TypeInt16) {
		s.Type = t
	}
}

// checkDecimal refuses a schema that claims to be a decimal and is none.
func checkDecimal(s *connect.Schema) error {
	if _, hasScale := DecimalScale(s); s.Name == connect.DecimalName && !hasScale {
		return errors.New(`a decimal needs the type bytes and the parameter "scale"`)
	}
	return nil
}

// Int64 returns an integer of any type.
func Int64(value any) (n int64, ok bool) {
	switch v := value.(type) {
	case int8:
		return int64(v), true
	case int16:
		return int64(v), true
	case int32:
		return int64(v), true
	case int64:
		return v, true
	}
	return 0, false
}

// errNoUTF8 refuses a text that readers would refuse. A replacement would change it in silence.
var errNoUTF8 = errors.New("a text is no UTF-8: use ByteArrayConverter for other encodings")

// checkText returns errNoUTF8 or nil.
func checkText(s string) error {
	if !utf8.ValidString(s) {
		return errNoUTF8
	}
	return nil
}
