package convert

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/protobuf"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// protoMessage is a message at one of its uses. Its values are read and written as a list with one
// for each field.
type protoMessage struct {
	fields   []*protoField
	byNumber map[protowire.Number]int
	// schema is that of the value which the fields make up.
	schema *connect.Schema
	// pack and unpack turn that list into the value, and back.
	pack   func(fields []any) (any, error)
	unpack func(value any) ([]any, error)
}

type protoField struct {
	protobuf.TypeField
	// schema is that of the whole field, and item that of one value on the wire.
	schema, item *connect.Schema
	message      *protoMessage
	// absent is the value of a scalar that is not on the wire.
	absent any
	// nulls is the position of the field with this one's nulls, or 0. isNulls marks that field.
	nulls   int
	isNulls bool
	// slot is its position in the struct. branch is that within the struct of a oneof, or -1.
	slot, branch int
	// zeroed is nil unless the field writes a column's null as zero or empty.
	zeroed *recordLosses
}

func compileProtobuf(use connect.Use, _ format.Schema, message format.Message) (*codec, error) {
	t, compiler := protobuf.TypeOf(message), protobufCompiler{config: use.Config, isLossless: use.IsLossless}
	root, err := compiler.message(t, "", t.Params())
	if err == nil {
		err = applyParams(root.schema, t.Params(), itemPrefix)
	}
	if err != nil {
		return nil, err
	}
	if !use.Config.Has("optional.for.nullables") {
		root.watchNulls(&compiler.found)
	}
	encode := func(dst []byte, d connect.Data) ([]byte, error) {
		value, err := checked(root.schema, d.Value, false)
		if err != nil {
			return nil, err
		}
		return root.appendValue(dst, value)
	}
	decode := func(payload []byte) (any, error) {
		r := protoReader{allowanceFor(payload), &compiler.found}
		return r.message(root, payload)
	}
	return &codec{root.schema, encode, decode, compiler.nodes, &compiler.found}, nil
}

// watchNulls marks the optional fields that cannot hold null. It leaves out the parts of a change
// event in which null means unknown: the source and the old row.
func (m *protoMessage) watchNulls(found *recordLosses) {
	if IsConnectorMetadata(m.schema) {
		return
	}
	for _, f := range m.fields {
		if f.schema.Optional && !f.HasPresence && f.nulls == 0 {
			f.zeroed = found
		}
		if f.message != nil && (f.Name != "before" || !strings.HasSuffix(m.schema.Name, ".Envelope")) {
			f.message.watchNulls(found)
		}
	}
}

type protobufCompiler struct {
	budget
	config     connect.Config
	isLossless bool
	// found has the losses in the payload that is being read or written.
	found recordLosses
}

// message compiles the type of a field, which has the params. The root has no field's name.
func (c *protobufCompiler) message(t protobuf.Type, field string, params map[string]string) (*protoMessage, error) {
	m := &protoMessage{byNumber: map[protowire.Number]int{}}
	for i, described := range t.Fields() {
		f, err := c.field(described)
		if err != nil {
			return nil, inField(described.Name, err)
		}
		m.byNumber[f.Number] = i
		m.fields = append(m.fields, f)
		of, _ := strconv.ParseInt(f.Params[nullsParam], 10, 32)
		if k, ok := m.byNumber[protowire.Number(of)]; ok && k < i && f.Kind == protoreflect.Sint32Kind && f.IsRepeated {
			f.isNulls = m.fields[k].IsRepeated && !m.fields[k].isNulls && f.item.Type == connect.TypeInt32
			if f.isNulls {
				m.fields[k].nulls = i
			}
		}
	}
	if !m.asWellKnown(t.Name(), params, field == "" || c.config.Bool("wrapper.for.nullables")) {
		c.asStruct(m, t.Name())
		return m, nil
	}
	unit := time.Millisecond
	if c.isLossless && params[itemPrefix+"name"] == "" && params[itemPrefix+"default"] == "" {
		m.keepMicros(t.Name()) // such params would be about milliseconds
		unit = time.Microsecond
	}
	if t.Name() == timeMessage || t.Name() == timestampMessage {
		m.watchCuts(unit, field, &c.found)
	}
	return m, nil
}

func (c *protobufCompiler) asStruct(m *protoMessage, name string) {
	if !c.config.Bool("enhanced.protobuf.schema.support") {
		name = simpleName(name)
	}
	if strings.HasPrefix(simpleName(name), defaultName) {
		name = ""
	}
	s := &connect.Schema{Type: connect.TypeStruct, Name: name}
	oneofs := map[string]int{}
	for _, f := range m.fields {
		own := connect.Field{Name: f.Name, Schema: f.schema}
		f.slot = len(s.Fields)
		f.branch = -1
		switch slot, isBegun := oneofs[f.Oneof]; {
		case f.isNulls:
		case f.Oneof == "" || c.config.Bool("flatten.unions"):
			s.Fields = append(s.Fields, own)
		case isBegun:
			union := s.Fields[slot].Schema
			f.slot = slot
			f.branch = len(union.Fields)
			union.Fields = append(union.Fields, own)
		default:
			union := connect.Field{Name: f.Oneof, Schema: &connect.Schema{Type: connect.TypeStruct, Optional: true,
				Name: protobufUnionPrefix + f.Oneof, Fields: []connect.Field{own}}}
			if c.config.Bool("generate.index.for.unions") {
				union.Name += "_" + strconv.Itoa(len(oneofs))
			}
			oneofs[f.Oneof] = f.slot
			f.branch = 0
			s.Fields = append(s.Fields, union)
		}
	}
	m.schema = s
	m.pack = m.packStruct
	m.unpack = m.unpackStruct
}

func (c *protobufCompiler) field(described protobuf.TypeField) (f *protoField, err error) {
	defer c.leave()
	if err := c.enter(); err != nil {
		return nil, err
	}
	f = &protoField{TypeField: described}
	c.nodes += len(fmt.Sprint(f.Params, f.Symbols, f.Default)) / attributeBytes
	if f.Kind == protoreflect.MessageKind || f.Kind == protoreflect.GroupKind {
		f.message, err = c.message(f.Message, f.Name, f.Params)
		if err != nil {
			return nil, err
		}
		f.item = f.message.schema
	} else {
		f.item = c.scalar(f)
	}
	f.item.Optional = f.HasPresence && !f.IsRequired
	narrow(f.item, f.Params[itemPrefix+"type"])
	if err := applyParams(f.item, f.Params, itemPrefix); err != nil {
		return nil, err
	}
	f.schema = f.item
	switch {
	case f.IsRepeated && f.isEntry():
		f.schema = &connect.Schema{Type: connect.TypeMap, Keys: f.item.Fields[0].Schema, Items: f.item.Fields[1].Schema}
	case f.IsRepeated:
		f.schema = &connect.Schema{Type: connect.TypeArray, Items: f.item}
	default:
		f.setAbsent()
		return f, nil
	}
	return f, applyParams(f.schema, f.Params, outerPrefix)
}

func (f *protoField) isEntry() bool {
	return f.message != nil && strings.HasSuffix(f.Message.Name(), "Entry") && len(f.item.Fields) == 2 && f.item.Index("key") == 0 &&
		f.item.Index("value") == 1 && f.Params[outerPrefix+"type"] != "array"
}

// setAbsent also applies a default of proto2.
func (f *protoField) setAbsent() {
	switch {
	case f.message != nil:
	case !f.HasPresence:
		f.absent, _ = f.scalar(0, []byte{})
	case f.Default == "":
	case f.item.Type == connect.TypeString:
		f.item.Default = f.Default
		f.absent = f.Default
	case f.item.Type == connect.TypeBytes:
		f.item.Default = []byte(f.Default)
		f.absent = f.item.Default
	default:
		if value, err := readJSON([]byte(f.Default), 0, f.item); err == nil {
			f.item.Default = value
			f.absent = value
		}
	}
	if f.Oneof != "" {
		f.absent = nil
	}
}

func (c *protobufCompiler) scalar(f *protoField) *connect.Schema {
	s := &connect.Schema{Type: connect.TypeInt64}
	switch f.Kind {
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		s.Type = connect.TypeInt32
	case protoreflect.BoolKind:
		s.Type = connect.TypeBoolean
	case protoreflect.FloatKind, protoreflect.DoubleKind, protoreflect.StringKind, protoreflect.BytesKind:
		s.Type = typeNamed(f.Kind.String())
	case protoreflect.EnumKind:
		s = &connect.Schema{Type: connect.TypeString, Name: f.Enum}
		if c.config.Bool("int.for.enums") {
			s.Type = connect.TypeInt32
		}
		setParameter(s, protobufEnumName, f.Enum)
		for _, symbol := range f.Symbols {
			setParameter(s, protobufEnumName+"."+symbol.Name, strconv.Itoa(int(symbol.Number)))
		}
	}
	return s
}

// applyParams reverses protobufDescriber.params.
func applyParams(s *connect.Schema, params map[string]string, prefix string) error {
	version, _ := strconv.Atoi(params[prefix+"version"])
	s.Version = cmp.Or(version, s.Version)
	s.Name = cmp.Or(params[prefix+"name"], s.Name)
	s.Doc = cmp.Or(params[prefix+"doc"], s.Doc)
	if given := params[prefix+"optional"]; slices.Contains([]string{"true", "false"}, given) {
		s.Optional = given == "true"
	}
	for name, value := range params {
		if own, ok := strings.CutPrefix(name, prefix+"parameters."); ok {
			setParameter(s, own, value)
		}
	}
	if given := params[prefix+"default"]; given != "" {
		if value, err := readJSON([]byte(given), 0, s); err == nil {
			s.Default = value
		}
	}
	return checkDecimal(s)
}
