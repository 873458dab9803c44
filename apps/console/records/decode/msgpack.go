package decode

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"time"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

func isMap(code byte) bool {
	return msgpcode.IsFixedMap(code) || code == msgpcode.Map16 || code == msgpcode.Map32
}

func isArray(code byte) bool {
	return msgpcode.IsFixedArray(code) || code == msgpcode.Array16 || code == msgpcode.Array32
}

// beginsMsgpack reports whether bytes begin like a map or an array. Too much looks like the rest.
func beginsMsgpack(data []byte) bool { return len(data) > 0 && (isMap(data[0]) || isArray(data[0])) }

// unpacker writes msgpack as JSON. It builds no values, so claimed lengths cost no memory.
type unpacker struct {
	*msgpack.Decoder
	data   []byte
	source *bytes.Reader
	out    []byte
}

func appendMsgpack(out, data []byte) ([]byte, error) {
	if len(data) > BytesMax {
		return out, errTooLarge
	}
	u := unpacker{Decoder: msgpack.GetDecoder(), data: data, source: bytes.NewReader(data), out: out}
	defer msgpack.PutDecoder(u.Decoder)
	u.Reset(u.source)
	err := u.value(0)
	if err == nil && u.source.Len() > 0 {
		err = errors.New("more bytes follow its first value")
	}
	if err != nil {
		return out, fmt.Errorf("it is not msgpack: %w", err)
	}
	return u.out, nil
}

func (u *unpacker) value(depth int) error {
	code, err := u.PeekCode()
	switch {
	case err != nil:
		return err
	case depth > format.RecordDepthMax:
		return errors.New("it is nested too deeply")
	case isMap(code):
		return u.items(u.DecodeMapLen, "{}", depth)
	case isArray(code):
		return u.items(u.DecodeArrayLen, "[]", depth)
	case msgpcode.IsString(code), msgpcode.IsBin(code):
		content, err := u.cut(u.DecodeBytesLen())
		if msgpcode.IsBin(code) {
			content = hex.AppendEncode([]byte("0x"), content)
		}
		u.out = AppendString(u.out, content)
		return err
	case msgpcode.IsExt(code):
		return u.extension()
	}
	scalar, err := u.DecodeInterfaceLoose()
	switch v := scalar.(type) {
	case nil:
		u.out = append(u.out, "null"...)
	case float64:
		u.float(v, code == msgpcode.Float)
	default:
		u.out = fmt.Append(u.out, v)
	}
	return err
}

func (u *unpacker) float(f float64, isSingle bool) {
	bits := 64
	if isSingle {
		bits = 32
	}
	number := strconv.AppendFloat(nil, f, 'g', -1, bits)
	if math.IsNaN(f) || math.IsInf(f, 0) {
		number = AppendString(nil, number)
	}
	u.out = append(u.out, number...)
}

// cut returns the next bytes.
func (u *unpacker) cut(size int, err error) ([]byte, error) {
	if err != nil || size < 0 || size > u.source.Len() {
		return nil, io.ErrUnexpectedEOF
	}
	content := u.data[len(u.data)-u.source.Len():][:size]
	_, err = u.source.Seek(int64(size), io.SeekCurrent)
	return content, err
}

func (u *unpacker) items(length func() (int, error), brackets string, depth int) error {
	count, err := length()
	u.out = append(u.out, brackets[0])
	for i := 0; err == nil && i < count; i++ {
		if i > 0 {
			u.out = append(u.out, ',')
		}
		if brackets == "{}" {
			err = u.name()
		}
		if err == nil {
			err = u.value(depth + 1)
		}
	}
	u.out = append(u.out, brackets[1])
	return err
}

// name writes the key of a map. JSON needs a string, and quoting nested keys would be exponential.
func (u *unpacker) name() error {
	start := len(u.out)
	if code, _ := u.PeekCode(); isMap(code) || isArray(code) {
		return errors.New("a key is a map or an array")
	}
	if err := u.value(0); err != nil {
		return err
	}
	if u.out[start] != '"' {
		u.out = AppendString(u.out[:start], bytes.Clone(u.out[start:]))
	}
	u.out = append(u.out, ':')
	return nil
}

func (u *unpacker) extension() error {
	const timestamp = -1
	start := len(u.data) - u.source.Len()
	kind, size, err := u.DecodeExtHeader()
	content, err := u.cut(size, err)
	var at time.Time
	if err == nil && kind == timestamp && msgpack.Unmarshal(u.data[start:len(u.data)-u.source.Len()], &at) == nil {
		u.out = AppendString(u.out, at.UTC().AppendFormat(nil, time.RFC3339Nano))
		return nil
	}
	u.out = fmt.Appendf(u.out, `{"extension":%d,"data":"0x%x"}`, kind, content)
	return err
}
