package convert

import (
	"bytes"
	"fmt"
	"slices"
	"unicode/utf16"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// behavior lists the changes that a Java class makes to a converter, besides its settings and
// defaults. The zero value is our own behavior.
type behavior struct {
	// wrapsSchemaless puts JSON without a schema in an envelope too, if the converter is named.
	wrapsSchemaless bool
	// writesTypedNull writes a null with an optional schema as JSON, so it is not a tombstone.
	writesTypedNull bool
	// escapesSurrogates applies [escapeSurrogates] to the output of JsonConverter.
	escapesSurrogates bool
	// putsColumnLast writes the parameters that describe a source's column after the others.
	putsColumnLast bool
	// readsSubjectVersion gives a struct without a version the one that it has in its subject.
	readsSubjectVersion bool
}

// behaviorOf needs the configuration of a class that has passed through [SetJavaDefaults].
func behaviorOf(c connect.Config) behavior {
	if c.JavaClass() == "" {
		return behavior{}
	}
	return behavior{
		wrapsSchemaless:     true,
		writesTypedNull:     true,
		escapesSurrogates:   true,
		putsColumnLast:      true,
		readsSubjectVersion: true,
	}
}

// SetJavaDefaults gives a converter or transform other defaults where [connect.Use.IsJava] is set.
func SetJavaDefaults[T any](c *connect.Class[T], defaults map[string]string) {
	java, build := &connect.JavaClass{Name: c.Name, Defaults: defaults}, c.New
	c.New = func(use connect.Use) (made T, err error) {
		if use.IsJava {
			use.Config, err = java.NewConfig(c.Settings, use.Config.Below(""))
		}
		if err != nil {
			return made, err
		}
		return build(use)
	}
}

// LeavesNullOpen reports whether a Java class would replace null by a default, although the user
// has not asked for that. Values then keep their nulls, and keys pass through [FillKey].
func LeavesNullOpen(use connect.Use) bool {
	decisive := []string{"replace.null.with.default", "ignore.default.for.nullables"}
	return use.IsJava && !slices.ContainsFunc(decisive, use.Config.Has)
}

// AllLevels makes [WithDefaults] reach every nested struct.
const AllLevels = depthMax

// WithDefaults replaces null by the default of its schema, as Java's Struct.get does, in a number
// of levels of structs. It copies only the structs that change.
func WithDefaults(d connect.Data, levels int) connect.Data {
	d.Value, _ = withDefaults(d.Schema, d.Value, levels)
	return d
}

func withDefaults(schema *connect.Schema, value any, levels int) (_ any, isChanged bool) {
	if value == nil && schema != nil {
		return schema.Default, schema.Default != nil
	}
	s, isStruct := value.(*connect.Struct)
	if !isStruct || levels == 0 || len(s.Values) != len(s.Schema.Fields) {
		return value, false
	}
	for i, f := range s.Schema.Fields {
		field, differs := withDefaults(f.Schema, s.Values[i], levels-1)
		if !differs {
			continue
		}
		if !isChanged {
			s = &connect.Struct{Schema: s.Schema, Values: slices.Clone(s.Values)}
			isChanged = true
		}
		s.Values[i] = field
	}
	return s, isChanged
}

// escapeSurrogates writes the characters above U+FFFF, such as emoji, as Jackson does. The bytes of
// a key choose its partition.
func escapeSurrogates(json []byte) []byte {
	if !slices.ContainsFunc([]byte{0xf0, 0xf1, 0xf2, 0xf3, 0xf4}, func(first byte) bool { return bytes.IndexByte(json, first) >= 0 }) {
		return json
	}
	var escaped bytes.Buffer
	for _, r := range string(json) {
		if utf16.RuneLen(r) == 1 {
			escaped.WriteRune(r)
			continue
		}
		high, low := utf16.EncodeRune(r)
		fmt.Fprintf(&escaped, `\u%X\u%X`, high, low)
	}
	return escaped.Bytes()
}
