package tablesync

import (
	"encoding/json"
	"fmt"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// EncodeFill returns the [Column.Fill] for an exact value. It returns nil for a value that is long
// or has parts, and the table must then be read again.
func EncodeFill(value any) json.RawMessage {
	const bytesMax = 4096
	switch v := value.(type) {
	case string:
		if !utf8.ValidString(v) {
			return nil
		}
	case bool, int8, int16, int32, int64, float32, float64, []byte:
	default:
		return nil
	}
	encoded, err := json.Marshal(value)
	if err != nil || len(encoded) > bytesMax || string(encoded) == "null" {
		return nil
	}
	return encoded
}

// FillValue returns Fill as a value of the column's schema.
func (c *Column) FillValue() (any, error) {
	if c.Fill == nil {
		return nil, nil
	}
	decode := map[connect.Type]func([]byte) (any, error){
		connect.TypeInt8: decodeAs[int8], connect.TypeInt16: decodeAs[int16], connect.TypeInt32: decodeAs[int32],
		connect.TypeInt64: decodeAs[int64], connect.TypeFloat32: decodeAs[float32],
		connect.TypeFloat64: decodeAs[float64], connect.TypeBoolean: decodeAs[bool],
		connect.TypeString: decodeAs[string], connect.TypeBytes: decodeAs[[]byte],
	}[c.Schema.Type]
	if decode == nil {
		return nil, fmt.Errorf("the column %.100q cannot have a default", c.Name)
	}
	return decode(c.Fill)
}

func decodeAs[T any](encoded []byte) (any, error) {
	var value T
	err := json.Unmarshal(encoded, &value)
	return value, err
}
