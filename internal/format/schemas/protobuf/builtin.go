package protobuf

import (
	_ "embed"
	"strings"
	"sync"

	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/apipb"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/fieldmaskpb"
	"google.golang.org/protobuf/types/known/sourcecontextpb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"google.golang.org/protobuf/types/known/typepb"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// metaPath declares Confluent's options.
const metaPath = "confluent/meta.proto"

// builtInFiles declares the types of google/type and confluent. Each file follows a line with
// "// file " and its path.
//
//go:embed builtin.txt
var builtInFiles string

// IsBuiltIn reports whether a schema can import a file without a reference.
func IsBuiltIn(path string) bool { return builtInTexts()[path] != nil }

func builtInText(path string) (string, bool) {
	if !IsBuiltIn(path) {
		return "", false
	}
	return builtInTexts()[path](), true
}

var builtInTexts = sync.OnceValue(func() map[string]func() string {
	texts := map[string]func() string{}
	for _, part := range strings.Split(builtInFiles, "// file ")[1:] {
		path, text, _ := strings.Cut(part, "\n")
		texts[strings.TrimSpace(path)] = func() string { return `syntax = "proto3";` + text }
	}
	for _, d := range wellKnownFiles() {
		texts[d.Path()] = sync.OnceValue(func() string {
			f := new(descriptorReader).file(protodesc.ToFileDescriptorProto(d))
			text, _ := printFile(f, style{}) // it is short
			return text
		})
	}
	return texts
})

func wellKnownFiles() []protoreflect.FileDescriptor {
	return []protoreflect.FileDescriptor{
		anypb.File_google_protobuf_any_proto,
		apipb.File_google_protobuf_api_proto,
		descriptorpb.File_google_protobuf_descriptor_proto,
		durationpb.File_google_protobuf_duration_proto,
		emptypb.File_google_protobuf_empty_proto,
		fieldmaskpb.File_google_protobuf_field_mask_proto,
		sourcecontextpb.File_google_protobuf_source_context_proto,
		structpb.File_google_protobuf_struct_proto,
		timestamppb.File_google_protobuf_timestamp_proto,
		typepb.File_google_protobuf_type_proto,
		wrapperspb.File_google_protobuf_wrappers_proto,
	}
}
