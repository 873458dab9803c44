package schema

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// mayMisread reports whether a comparison finds a changed field, such as a narrowed or renumbered
// one.
func mayMisread(own, writer format.Schema) bool {
	problems, err := own.Compare(writer, format.Comparison{Budget: format.NewBudget(format.CheckSteps)})
	return err != nil || slices.ContainsFunc(problems, func(p format.Problem) bool { return strings.HasPrefix(p.Kind, "FIELD_") })
}

// checkByNames reads a payload with its writer's schema, and refuses it if a field of the same name
// has another value in the decoded message. Protobuf itself cuts numbers off without an error.
func checkByNames(written format.Message, payload []byte, decoded proto.Message) error {
	text, err := written.AppendJSON(nil, payload)
	if err != nil {
		return nil // such as an Any of an unknown type, which decoding leaves alone
	}
	byNames := decoded.ProtoReflect().New()
	options := protojson.UnmarshalOptions{DiscardUnknown: true, AllowPartial: true}
	if err := options.Unmarshal(text, byNames.Interface()); err != nil {
		if strings.Contains(err.Error(), "google.protobuf.Any") || strings.Contains(err.Error(), "unable to resolve") {
			return nil
		}
		return fmt.Errorf("a field has another type in its schema: %.200v", err)
	}
	if field := firstDifference(byNames, decoded.ProtoReflect()); field != nil {
		return fmt.Errorf("the field %s has another type or number in its schema, and would get another value", field.FullName())
	}
	return nil
}

// firstDifference returns a field of want that got has with another value; nil if there is none.
func firstDifference(want, got protoreflect.Message) (found protoreflect.FieldDescriptor) {
	want.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		found = differenceIn(field, value, got.Get(field))
		return found == nil
	})
	return found
}

func differenceIn(field protoreflect.FieldDescriptor, want, got protoreflect.Value) (found protoreflect.FieldDescriptor) {
	switch want := want.Interface().(type) {
	case protoreflect.Message:
		return firstDifference(want, got.Message())
	case protoreflect.List:
		if want.Len() != got.List().Len() {
			if field.Enum() != nil { // JSON leaves out the values that the reader lacks
				return nil
			}
			return field
		}
		for i := 0; i < want.Len() && found == nil; i++ {
			found = differenceIn(field, want.Get(i), got.List().Get(i))
		}
		return found
	case protoreflect.Map:
		want.Range(func(key protoreflect.MapKey, value protoreflect.Value) bool {
			found = field
			if got.Map().Has(key) {
				found = differenceIn(field, value, got.Map().Get(key))
			}
			return found == nil
		})
		return found
	case string: // the writer may have bytes
		if want == base64.StdEncoding.EncodeToString([]byte(got.String())) {
			return nil
		}
	}
	if !want.Equal(got) {
		return field
	}
	return nil
}
