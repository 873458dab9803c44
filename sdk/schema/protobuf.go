package schema

import (
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/parse"
	"github.com/troupe-broker/troupe/internal/format/schemas/protobuf"
	"github.com/troupe-broker/troupe/sdk"
)

// Protobuf returns a codec for Protocol Buffers. T is a pointer to a generated type.
//
// The schema is the file that declares T. Each file that it imports is registered with its path as
// the subject, except for the well-known ones. A record is read if its message has the name of T,
// in any package. Fields that T lacks are kept as unknown fields.
func Protobuf[T proto.Message](r *Registry, options ...Option) sdk.Codec[T] {
	// The descriptor has the fields. The description gives only the size of items, as in any dialect.
	return newCodec(r, language[T]{kind: format.Protobuf, dialect: jsonDialect, infer: inferProtobuf[T], bind: bindProtobuf[T]}, options)
}

// messageType returns the type of a generated message.
func messageType[T proto.Message]() (t protoreflect.MessageType, err error) {
	defer func() {
		if recover() != nil { // an interface and a dynamic message have no type without a value
			err = errors.New("the type is no pointer to a generated message")
		}
	}()
	var none T
	t = none.ProtoReflect().Type()
	t.Descriptor().ParentFile()
	return t, nil
}

func inferProtobuf[T proto.Message](_ *description, name string) (format.Source, error) {
	t, err := messageType[T]()
	switch {
	case err != nil:
		return format.Source{}, err
	case name != "":
		return format.Source{}, errors.New("schema.Name has no effect on a message, which has the name in its .proto file")
	}
	var files []format.Import
	if err := addFile(&files, t.Descriptor().ParentFile()); err != nil {
		return format.Source{}, err
	}
	last := len(files) - 1
	return format.Source{Type: format.Protobuf, Text: files[last].Text, Imports: files[:last]}, nil
}

// addFile adds the descriptor of a file after those of its imports.
func addFile(files *[]format.Import, file protoreflect.FileDescriptor) error {
	if file.IsPlaceholder() {
		return fmt.Errorf("the imported file %s is not in the program: import its Go package", file.Path())
	}
	for i := range file.Imports().Len() {
		imported := file.Imports().Get(i)
		added := slices.ContainsFunc(*files, func(f format.Import) bool { return f.Name == imported.Path() })
		if added || protobuf.IsBuiltIn(imported.Path()) {
			continue
		}
		if err := addFile(files, imported.FileDescriptor); err != nil {
			return err
		}
	}
	descriptor, err := proto.MarshalOptions{Deterministic: true}.Marshal(protodesc.ToFileDescriptorProto(file))
	*files = append(*files, format.Import{Name: file.Path(), Text: base64.StdEncoding.EncodeToString(descriptor)})
	return err
}

// protobufRequest returns the request for a source of inferProtobuf. It calls register for each
// import, after those that it imports. Files are sent as text, which all registries accept.
func protobufRequest(source format.Source, register func(name string, file request) (sr.SchemaReference, error)) (request, error) {
	registered := map[string]sr.SchemaReference{}
	requestFor := func(descriptor string, imports []format.Import) (request, error) {
		parsed, err := parse.Schema(format.Source{Type: format.Protobuf, Text: descriptor, Imports: imports})
		if err != nil {
			return request{}, err
		}
		q := request{Schema: parsed.Text(), Type: format.Protobuf}
		var file descriptorpb.FileDescriptorProto
		raw, _ := base64.StdEncoding.DecodeString(descriptor) // addFile has encoded it
		err = proto.Unmarshal(raw, &file)
		for _, name := range file.Dependency {
			if reference, ok := registered[name]; ok {
				q.References = append(q.References, reference)
			}
		}
		return q, err
	}
	for i, file := range source.Imports {
		q, err := requestFor(file.Text, source.Imports[:i])
		if err == nil {
			registered[file.Name], err = register(file.Name, q)
		}
		if err != nil {
			return request{}, fmt.Errorf("the imported file %s: %w", file.Name, err)
		}
	}
	return requestFor(source.Text, source.Imports)
}

type protobufSerializer[T proto.Message] struct {
	message  protoreflect.MessageType
	path     []int
	own      format.Schema
	itemsMax int
}

func bindProtobuf[T proto.Message](d *description, own format.Schema, _ bool) (serializer[T], error) {
	t, err := messageType[T]()
	if err != nil {
		return nil, err
	}
	path, err := own.FindMessage(string(t.Descriptor().FullName()))
	return protobufSerializer[T]{t, path, own, d.itemsMax()}, err
}

func (s protobufSerializer[T]) indexes() []int { return s.path }

func (s protobufSerializer[T]) appendPayload(dst []byte, value T) ([]byte, error) {
	return proto.MarshalOptions{Deterministic: true}.MarshalAppend(dst, value)
}

func (s protobufSerializer[T]) reader(writer format.Schema) (readFunc[T], error) {
	own := s.message.Descriptor()
	usual, err := writer.FindMessage(string(own.FullName()))
	found := err == nil
	doubtful := mayMisread(s.own, writer)
	return func(indexes []int, payload []byte) (none T, err error) {
		if err := checkProtobufItems(payload, own, s.itemsMax); err != nil {
			return none, err
		}
		isUsual := found && (slices.Equal(indexes, usual) || len(indexes) == 0 && slices.Equal(usual, []int{0}))
		if isUsual && !doubtful {
			return s.decodeStored(payload)
		}
		message, err := writer.Message(indexes)
		if err != nil {
			return none, err
		}
		if !isUsual && !strings.HasSuffix("."+message.Name(), "."+string(own.Name())) {
			return none, fmt.Errorf("it is a %s", message.Name())
		}
		value, err := s.decodeStored(payload)
		if err == nil && doubtful {
			err = checkByNames(message, payload, value)
		}
		return value, err
	}, nil
}

func (s protobufSerializer[T]) encodeStored(value T) ([]byte, error) {
	return s.appendPayload(nil, value)
}

func (s protobufSerializer[T]) decodeStored(data []byte) (T, error) {
	value := s.message.New().Interface().(T)
	return value, proto.Unmarshal(data, value)
}
