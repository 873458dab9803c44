package spec

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"

	"github.com/klauspost/compress/flate"
	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"
)

// Writers disagree on the names of fields in manifests, but not on their ids. The library works
// by name, so it gets schemas in which the field with the id 100 is named f100.

// decodedBytesMax bounds the memory for the records of one file.
const decodedBytesMax = 1 << 30

var errTooLarge = errors.New("it needs more than 1 GiB of memory")

// avroHeader is the start of a container file.
type avroHeader struct {
	Magic [4]byte           `avro:"magic"`
	Meta  map[string][]byte `avro:"meta"`
}

var headerSchema = sync.OnceValue(func() *avro.Schema {
	return avro.MustParse(`{"type": "record", "name": "header", "fields": [
		{"name": "magic", "type": {"type": "fixed", "name": "magic", "size": 4}},
		{"name": "meta", "type": {"type": "map", "values": "bytes"}}]}`)
})

// schemaByID returns a schema with fields that are named by id, and without logical types.
func schemaByID(schema []byte) ([]byte, error) {
	var tree any
	if err := json.Unmarshal(schema, &tree); err != nil {
		return nil, err
	}
	renameFields(tree)
	return json.Marshal(tree)
}

func renameFields(tree any) {
	switch tree := tree.(type) {
	case []any:
		for _, item := range tree {
			renameFields(item)
		}
	case object:
		id, hasID := tree["field-id"].(float64)
		isPair := tree["name"] == "key" || tree["name"] == "value"
		if hasID && (!isPair || id >= firstPartitionID) {
			tree["name"] = fieldName(int(id))
		}
		delete(tree, "logicalType")
		delete(tree, "default")
		renameFields([]any{tree["type"], tree["fields"], tree["items"]})
	}
}

func fieldName(id int) string { return fmt.Sprintf("f%d", id) }

// readAvro calls next until it fails or the file ends. next returns the memory that it has kept.
func readAvro(data []byte, next func(*ocf.Reader) (int, error)) error {
	var header avroHeader
	blocks, err := headerSchema().Decode(data, &header)
	if err != nil {
		return errors.New("it is no Avro file")
	}
	schema, err := schemaByID(header.Meta["avro.schema"])
	if err != nil {
		return fmt.Errorf("its schema: %w", err)
	}
	codec := cmp.Or(string(header.Meta["avro.codec"]), "null")
	header.Meta = map[string][]byte{"avro.schema": schema, "avro.codec": []byte(codec)}
	start, err := headerSchema().Encode(&header)
	if err != nil {
		return err
	}
	r, err := ocf.NewReader(io.MultiReader(bytes.NewReader(start), bytes.NewReader(blocks)),
		ocf.WithMaxBlockBytes(int64(len(data))), ocf.WithDecodeOpts(avro.SkipUnknown()))
	if err != nil {
		return err
	}
	defer r.Close()
	for total := 0; total < decodedBytesMax; {
		size, err := next(r)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		total += size
	}
	return errTooLarge
}

// writeAvro returns a container file. The schema must have each field that the records set.
func writeAvro(schema, metadata object, records []any) ([]byte, error) {
	text, _ := json.Marshal(schema) // plain values
	renamed, _ := schemaByID(text)
	compiled, err := avro.Parse(string(renamed))
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	w, err := ocf.NewWriter(&out, compiled, ocf.WithMetadata(headerValues(metadata)),
		ocf.WithCodec(ocf.DeflateCodec(flate.BestSpeed)))
	if err != nil {
		return nil, err
	}
	for _, r := range records {
		err = cmp.Or(err, w.Encode(r))
	}
	if err := cmp.Or(err, w.Close()); err != nil {
		return nil, err
	}
	return withSchemaText(out.Bytes(), text)
}

// withSchemaText replaces the schema in the header of a container file by one with the same
// encoding. The library refuses to write other names than it works with.
func withSchemaText(file, schema []byte) ([]byte, error) {
	var header avroHeader
	blocks, err := headerSchema().Decode(file, &header)
	if err != nil {
		return nil, err
	}
	header.Meta["avro.schema"] = schema
	start, err := headerSchema().Encode(&header)
	return append(start, blocks...), err
}

// headerValues turns all values but strings into JSON.
func headerValues(metadata object) map[string][]byte {
	values := map[string][]byte{}
	for name, v := range metadata {
		if text, ok := v.(string); ok {
			values[name] = []byte(text)
		} else {
			values[name], _ = json.Marshal(v) // plain values
		}
	}
	return values
}

// avroRecord returns a record of the fields that are not nil.
func avroRecord(name string, fields ...object) object {
	present := []object{}
	for _, f := range fields {
		if f != nil {
			present = append(present, f)
		}
	}
	return object{"type": "record", "name": name, "fields": present}
}

func required(id int, name string, t any) object {
	return object{"field-id": id, "name": name, "type": t}
}

func optional(id int, name string, t any) object {
	return object{"field-id": id, "name": name, "type": []any{"null", t}, "default": nil}
}

// only returns the field if a condition holds, and otherwise nil.
func only(holds bool, field object) object {
	if holds {
		return field
	}
	return nil
}

func avroList(elementID int, items any) object {
	return object{"type": "array", "element-id": elementID, "items": items}
}

func avroMap(keyID int, values string) object {
	return object{"type": "array", "logicalType": "map", "items": avroRecord(fmt.Sprintf("k%d_v%d", keyID, keyID+1),
		required(keyID, "key", "int"), required(keyID+1, "value", values))}
}

// avroType returns the type of a partition field.
func avroType(t Type, id int) any {
	switch t.Kind {
	case Binary:
		return "bytes"
	case Date:
		return object{"type": "int", "logicalType": "date"}
	case Time:
		return object{"type": "long", "logicalType": "time-micros"}
	case Timestamp, TimestampTZ:
		return object{"type": "long", "logicalType": "timestamp-micros", "adjust-to-utc": t.Kind == TimestampTZ}
	case UUID, Fixed, Decimal:
		o := object{"type": "fixed", "name": fmt.Sprintf("fixed_%d", id), "size": t.FixedBytes()}
		if t.Kind != Fixed {
			o["logicalType"] = kindNames[t.Kind]
		}
		if t.Kind == Decimal {
			o["precision"] = t.Precision
			o["scale"] = t.Scale
		}
		return o
	}
	return t.String()
}

// avroName replaces the characters that Avro does not allow in a name.
func avroName(name string) string {
	var b strings.Builder
	if name == "" || (name[0] >= '0' && name[0] <= '9') {
		b.WriteByte('_')
	}
	for _, r := range name {
		if isWordCharacter(r) {
			b.WriteRune(r)
		} else {
			fmt.Fprintf(&b, "_x%X", r)
		}
	}
	return b.String()
}

// nonZero returns nil for the zero value.
func nonZero[T comparable](v T) *T {
	if v == *new(T) {
		return nil
	}
	return &v
}

// nonNil returns nil for a nil slice, and a pointer to any other.
func nonNil[T any](v []T) *[]T {
	if v == nil {
		return nil
	}
	return &v
}

func valueOr[T any](v *T, fallback T) T {
	if v == nil {
		return fallback
	}
	return *v
}
