package protobuf

import (
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// checker finds the faults of a new schema that would leave its records readable, but that protoc
// refuses. Stored schemas are not checked.
type checker struct {
	*faults
	syntax string
	// valueNames and extensible are built on demand, since many fields can use one large type.
	valueNames map[*enum]map[string]bool
	extensible map[*message][]span
	extensions map[extensionKey]*field
}

type extensionKey struct {
	extendee *message
	number   int64
}

func checkFile(f *file, found *faults) {
	c := checker{faults: found, syntax: f.syntax,
		valueNames: map[*enum]map[string]bool{}, extensible: map[*message][]span{}, extensions: map[extensionKey]*field{}}
	f.eachMessage(c.message)
	f.walk(func(d *declarations) {
		for _, e := range d.enums {
			c.enum(e)
		}
		for _, x := range d.extends {
			c.extend(x)
		}
	})
}

func setOf(names []string) map[string]bool {
	set := map[string]bool{}
	for _, name := range names {
		set[name] = true
	}
	return set
}

func (c *checker) message(m *message) {
	if m.mapField != nil {
		if e := m.fields[1].enum; e != nil && e.values[0].number != 0 {
			c.report(m.at, "map %s has values of enum %s, whose first value must then have the number 0", m.mapField.name, e.name)
		}
		return
	}
	c.ranges(slices.Concat(m.reserved, m.extensionRanges), 1)
	if c.syntax == proto3 && len(m.extensionRanges) > 0 {
		c.report(m.extensionRanges[0].at, "proto3 has no extension ranges")
	}
	reserved, extensible, names := sortedSpans(m.reserved), sortedSpans(m.extensionRanges), setOf(reservedNames(m.reserved))
	members := map[string]bool{}
	for _, f := range m.fields {
		c.field(f)
		members[f.name] = true
		switch {
		case covers(reserved, f.number):
			c.report(f.at, "field %s has the number %d, which is reserved", f.name, f.number)
		case covers(extensible, f.number):
			c.report(f.at, "field %s has the number %d, which is for extensions", f.name, f.number)
		case names[f.name]:
			c.report(f.at, "the name of field %s is reserved", f.name)
		}
	}
	member := func(e element) {
		if members[e.name] {
			c.report(e.at, "%s.%s is declared twice", m.fullName, e.name)
		}
		members[e.name] = true
	}
	for _, o := range m.oneofs {
		member(o.element)
		if len(o.fields) == 0 {
			c.report(o.at, "oneof %s has no field", o.name)
		}
	}
	for _, inner := range m.nested() {
		member(inner.element)
	}
	for _, e := range m.enums {
		member(e.element)
	}
}

func (c *checker) ranges(statements []numbers, lowest int64) {
	for _, statement := range statements {
		for _, s := range statement.spans {
			if s.from < lowest || s.from > s.to {
				c.report(statement.at, "%d to %d is no valid range", s.from, s.to)
			}
		}
	}
	spans := sortedSpans(statements)
	for i := 1; i < len(spans) && c.err == nil; i++ {
		if spans[i].from <= spans[i-1].to {
			at := statements[slices.IndexFunc(statements, func(n numbers) bool { return slices.Contains(n.spans, spans[i]) })].at
			c.report(at, "the number %d is in two ranges", spans[i].from)
		}
	}
}

func (c *checker) field(f *field) {
	isProto2 := c.syntax != proto3 && c.syntax != edition2023
	switch {
	case f.unusable:
		c.report(f.at, "field %s has the number %d, and numbers go from 1 to %d", f.name, f.number, fieldNumberMax)
	case f.number >= int64(protowire.FirstReservedNumber) && f.number <= int64(protowire.LastReservedNumber):
		c.report(f.at, "field %s has the number %d, and Protobuf reserves 19000 to 19999", f.name, f.number)
	case isProto2 && f.label == "" && f.oneof == nil && !f.isMap():
		c.report(f.at, `field %s needs optional, required or repeated in proto2: for proto3, begin the file with syntax = "proto3";`, f.name)
	case !isProto2 && f.label == required:
		c.report(f.at, "field %s is required, and only proto2 has that label", f.name)
	case !isProto2 && f.isGroup:
		c.report(f.at, "field %s is a group, and only proto2 has groups", f.name)
	case c.syntax == edition2023 && f.label == optional:
		c.report(f.at, "field %s is optional, and editions have features.field_presence instead", f.name)
	case isSet(f.options, "packed") && !f.isPackable():
		c.report(f.at, "field %s is packed, and only repeated numbers can be", f.name)
	}
	if v, ok := findOption(f.options, "json_name"); ok && v.kind != stringValue {
		c.report(f.at, "the json_name of field %s is no string", f.name)
	}
	if v, ok := findOption(f.options, "default"); ok {
		if c.syntax == proto3 || f.isRepeated() || f.message != nil || f.features.implicit {
			c.report(f.at, "field %s cannot have a default", f.name)
		} else if !c.fits(v, f) {
			c.report(f.at, "the default of field %s is no %s", f.name, f.describeType())
		}
	}
}

// fits reports whether a value has the type of a field.
func (c *checker) fits(v value, f *field) bool {
	if f.kind == protoreflect.StringKind || f.kind == protoreflect.BytesKind {
		return v.kind == stringValue
	} else if v.kind != wordValue {
		return false
	}
	var err error
	switch f.kind {
	case protoreflect.EnumKind:
		if c.valueNames[f.enum] == nil {
			c.valueNames[f.enum] = map[string]bool{}
			for _, v := range f.enum.values {
				c.valueNames[f.enum][v.name] = true
			}
		}
		return c.valueNames[f.enum][v.text]
	case protoreflect.BoolKind:
		return v.text == "true" || v.text == "false"
	case protoreflect.FloatKind, protoreflect.DoubleKind:
		return v.normal != "" || v.text == "inf" || v.text == "nan"
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind, protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		_, err = strconv.ParseUint(v.normal, 10, rangeOf(f.kind).bits)
	default:
		_, err = strconv.ParseInt(v.normal, 10, rangeOf(f.kind).bits)
	}
	return err == nil
}

func (c *checker) enum(e *enum) {
	c.ranges(e.reserved, -1<<31)
	if first := e.values[0]; !e.closed && first.number != 0 {
		c.report(first.at, "the first value of enum %s must have the number 0", e.name)
	}
	reserved, reservedNames, hasAliases := sortedSpans(e.reserved), setOf(reservedNames(e.reserved)), isSet(e.options, "allow_alias")
	names, numbers := map[string]bool{}, map[int64]string{}
	for _, v := range e.values {
		switch {
		case names[v.name]:
			c.report(v.at, "%s.%s is declared twice", e.fullName, v.name)
		case numbers[v.number] != "" && !hasAliases:
			c.report(v.at, "the values %s and %s both have the number %d: change one, or set the option allow_alias",
				numbers[v.number], v.name, v.number)
		case covers(reserved, v.number) || reservedNames[v.name]:
			c.report(v.at, "the name or the number of value %s is reserved", v.name)
		}
		names[v.name] = true
		numbers[v.number] = v.name
	}
}

func (c *checker) extend(x *extend) {
	m := x.extendee.message
	if c.extensible[m] == nil {
		c.extensible[m] = sortedSpans(m.extensionRanges)
	}
	for _, f := range x.fields {
		c.field(f)
		key := extensionKey{m, f.number}
		switch {
		case !covers(c.extensible[m], f.number):
			c.report(f.at, "extension %s has the number %d, which is in no extension range of %s", f.name, f.number, m.fullName)
		case c.extensions[key] != nil:
			c.report(f.at, "the extensions %s and %s of %s both have the number %d", c.extensions[key].name, f.name, m.fullName, f.number)
		case f.isRequired():
			c.report(f.at, "extension %s cannot be required", f.name)
		}
		c.extensions[key] = f
	}
}
