package convert

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// anythingName is that of the record in which Confluent's connectors write a value without a
// schema. It has an optional field for each type, and at most one of them is set.
const anythingName = avroNamespace + "Anything"

// anythingTypes are those of its fields.
var anythingTypes = [...]connect.Type{connect.TypeBoolean, connect.TypeBytes, connect.TypeFloat64, connect.TypeFloat32, connect.TypeInt32,
	connect.TypeInt64, connect.TypeString, connect.TypeArray, connect.TypeMap}

func anythingSchema() string {
	const entry = `{"type":"record","name":"MapEntry","fields":[{"name":"key","type":"Anything"},{"name":"value","type":"Anything"}]}`
	collections := map[string]string{"array": `{"type":"array","items":"Anything"}`, "map": `{"type":"array","items":` + entry + "}"}
	var fields []string
	for name := range strings.FieldsSeq("boolean bytes double float int long string array map") {
		fields = append(fields, fmt.Sprintf(`{"name":%q,"type":["null",%s],"default":null}`, name, cmp.Or(collections[name], strconv.Quote(name))))
	}
	return fmt.Sprintf(`{"type":"record","name":"Anything","namespace":%q,"fields":[%s]}`, namespaceOf(anythingName), strings.Join(fields, ","))
}

func appendAnything(dst []byte, value any) (_ []byte, err error) {
	switch v := value.(type) {
	case nil:
		return append(dst, make([]byte, len(anythingTypes))...), nil
	case int8, int16:
		n, _ := Int64(v)
		value = int32(n)
	case connect.Number:
		value, err = strconv.ParseFloat(string(v), 64)
	}
	field := slices.Index(anythingTypes[:], typeOf(value))
	if err != nil || field < 0 {
		return nil, errors.New("it has no schema, and a value that is out of range for Avro")
	}
	dst = appendLong(append(dst, make([]byte, field)...), 1)
	switch v := value.(type) {
	case []any:
		dst, err = appendBlock(dst, v, appendAnything)
	case connect.Map:
		dst, err = appendBlock(dst, v, appendAnyEntry)
	default:
		dst, err = (&avroType{schema: scalarSchemas()[typeOf(v)]}).appendValue(dst, v)
	}
	return append(dst, make([]byte, len(anythingTypes)-1-field)...), err
}

func appendAnyEntry(dst []byte, e connect.Entry) ([]byte, error) {
	dst, err := appendAnything(dst, e.Key)
	if err != nil {
		return nil, err
	}
	return appendAnything(dst, e.Value)
}

func (r *avroReader) anything(depth int) (value any) {
	for _, t := range anythingTypes {
		switch branch := r.long(); {
		case branch == 0, !r.require(branch == 1 && value == nil && depth <= depthMax):
		case t == connect.TypeArray:
			items := []any{}
			r.blocks(func() { items = append(items, r.anything(depth+1)) })
			value = items
		case t == connect.TypeMap:
			entries := connect.Map{}
			r.blocks(func() {
				entries = append(entries, connect.Entry{Key: r.anything(depth + 1), Value: r.anything(depth + 1)})
			})
			value = entries
		case t == connect.TypeInt32:
			value = r.long()
		case t == connect.TypeFloat32:
			value = float64(math.Float32frombits(binary.LittleEndian.Uint32(r.bytes(4))))
		default:
			value = r.value(&avroType{schema: scalarSchemas()[t]})
		}
	}
	return value
}
