package protobuf

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// anyDepthMax limits how deep values of the type Any nest in JSON. Each level copies all below it.
const anyDepthMax = 16

// newValue returns an empty value of a message.
func (t *dynamicTypes) newValue(m *message) (proto.Message, error) {
	found, err := t.types.FindMessageByName(protoreflect.FullName(m.fullName))
	if err != nil {
		return nil, fmt.Errorf("records of the schema have no form in JSON: %w", errors.Join(t.err, err))
	}
	return found.New().Interface(), nil
}

func (t *dynamicTypes) unmarshal(payload []byte, into proto.Message) error {
	return proto.UnmarshalOptions{Resolver: t, AllowPartial: true, DiscardUnknown: true, RecursionLimit: 2 * format.RecordDepthMax}.
		Unmarshal(payload, into)
}

// appendJSON converts a payload that has been validated.
func (t *dynamicTypes) appendJSON(dst []byte, m *message, payload []byte) ([]byte, error) {
	value, err := t.newValue(m)
	if err != nil {
		return dst, err
	}
	var text []byte
	reason := "a value has no form in JSON, such as a Timestamp out of range or a string that is not UTF-8"
	err = guarded(func() (err error) {
		if err := t.unmarshal(payload, value); err != nil {
			return err
		}
		if !t.canExpand(value.ProtoReflect(), 0) {
			reason = fmt.Sprintf("an Any has a type that the schema lacks, does not fit its type, or nests deeper than %d levels", anyDepthMax)
			return errors.ErrUnsupported
		}
		text, err = protojson.MarshalOptions{Resolver: t, AllowPartial: true, UseProtoNames: true}.Marshal(value)
		return err
	})
	// The library varies its spaces from build to build.
	out := bytes.NewBuffer(dst)
	if err != nil || json.Compact(out, text) != nil {
		return dst, &format.InvalidRecord{Reason: reason}
	}
	return out.Bytes(), nil
}

// canExpand reports whether each Any in a value has a known type that it fits, at a bounded depth.
func (t *dynamicTypes) canExpand(m protoreflect.Message, depth int) bool {
	if d := m.Descriptor(); d.FullName() == "google.protobuf.Any" {
		url, payload := m.Get(d.Fields().ByNumber(1)).String(), m.Get(d.Fields().ByNumber(2)).Bytes()
		if url == "" && len(payload) == 0 {
			return true
		}
		found, err := t.FindMessageByURL(url)
		if err != nil || depth == anyDepthMax {
			return false
		}
		inner := found.New()
		return t.unmarshal(payload, inner.Interface()) == nil && t.canExpand(inner, depth+1)
	}
	ok := true
	for f, v := range m.Range {
		switch {
		case f.Message() == nil || f.IsMap() && f.MapValue().Message() == nil:
		case f.IsMap():
			for _, item := range v.Map().Range {
				ok = ok && t.canExpand(item.Message(), depth)
			}
		case f.IsList():
			for i := range v.List().Len() {
				ok = ok && t.canExpand(v.List().Get(i).Message(), depth)
			}
		default:
			ok = ok && t.canExpand(v.Message(), depth)
		}
	}
	return ok
}

// appendPayload leaves required fields and closed enums to the validator.
func (t *dynamicTypes) appendPayload(dst []byte, m *message, text []byte) ([]byte, error) {
	value, err := t.newValue(m)
	if err != nil {
		return dst, err
	}
	var out []byte
	err = guarded(func() (err error) {
		how := protojson.UnmarshalOptions{Resolver: t, AllowPartial: true, RecursionLimit: 2 * format.RecordDepthMax}
		if err := how.Unmarshal(text, value); err != nil {
			return err
		}
		out, err = proto.MarshalOptions{Deterministic: true, AllowPartial: true}.MarshalAppend(dst, value)
		return err
	})
	if err != nil {
		return dst, explainJSON(err.Error(), text)
	}
	return out, nil
}

// explainJSON restates an error of protojson, which has a place instead of a field, and repeats
// values.
func explainJSON(complaint string, text []byte) error {
	if !json.Valid(text) {
		return &format.InvalidRecord{Reason: "the value is not valid JSON"}
	}
	invalid := &format.InvalidRecord{Reason: "the value does not fit the type"}
	var line, column int
	if _, place, ok := strings.Cut(complaint, "(line "); ok {
		if _, err := fmt.Sscanf(place, "%d:%d", &line, &column); err == nil {
			invalid.Field = pathAt(text, offsetOf(text, line, column))
		}
		_, complaint, _ = strings.Cut(place, "): ")
	}
	words := strings.Fields(complaint)
	switch starts := func(s string) bool { return strings.HasPrefix(complaint, s) }; {
	case starts("invalid value for ") && len(words) > 3:
		invalid.Reason = "the value is no valid " + words[3]
	case starts("invalid google.protobuf."):
		invalid.Reason = "the value is no valid " + words[1]
	case starts("unknown field"):
		invalid.Reason = "the schema has no such field"
	case starts("duplicate "):
		invalid.Reason = "it occurs twice"
	case starts("error parsing ") && strings.HasSuffix(complaint, "is already set"):
		invalid.Reason = "another field of its oneof is set"
	case starts("unable to resolve"):
		invalid.Reason = "the schema has no such type"
	case strings.HasSuffix(complaint, "exceeded max recursion depth"):
		invalid.Reason = tooDeep
	}
	return invalid
}

// offsetOf returns the offset of a place. Columns count characters.
func offsetOf(text []byte, line, column int) (offset int) {
	for range line - 1 {
		offset += bytes.IndexByte(text[offset:], '\n') + 1
	}
	for range column - 1 {
		_, size := utf8.DecodeRune(text[offset:])
		offset += size
	}
	return offset
}

// pathAt returns the path of the key or value that begins at an offset of valid JSON.
func pathAt(text []byte, offset int) string {
	type level struct {
		isArray bool
		key     string
		// tokens counts the keys and values that have begun.
		tokens int
	}
	var levels []level
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	for {
		token, err := d.Token()
		if err != nil {
			break
		}
		if token == json.Delim('}') || token == json.Delim(']') {
			levels = levels[:len(levels)-1]
		} else if len(levels) > 0 {
			top := &levels[len(levels)-1]
			if !top.isArray && top.tokens%2 == 0 {
				top.key, _ = token.(string)
			}
			top.tokens++
		}
		if d.InputOffset() > int64(offset) {
			break
		}
		if token == json.Delim('{') || token == json.Delim('[') {
			levels = append(levels, level{isArray: token == json.Delim('[')})
		}
	}
	var path strings.Builder
	for _, l := range levels {
		if l.isArray {
			fmt.Fprintf(&path, "[%d]", l.tokens-1)
		} else {
			fmt.Fprintf(&path, ".%.60s", l.key)
		}
	}
	return shortPath(strings.TrimPrefix(path.String(), "."))
}
