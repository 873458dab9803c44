package proxy

import (
	"bytes"
	"encoding/base64"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// embedding is how a key or a value appears in JSON. Confluent calls it the embedded format.
type embedding struct {
	name string
	// schemaType is empty for a format without schemas, which has the three functions.
	schemaType format.Type
	// key and value turn JSON into a record's bytes, and show appends such bytes as JSON.
	key, value func([]byte) ([]byte, error)
	show       func(dst, data []byte) ([]byte, error)
}

var embeddings = map[string]*embedding{
	"binary":     {name: "binary", key: fromBase64, value: fromBase64, show: showBase64},
	"json":       {name: "json", key: javaKey, value: compact, show: showJSON},
	"text":       {name: "text", key: fromText, value: fromText, show: showText},
	"avro":       {name: "avro", schemaType: format.Avro},
	"jsonschema": {name: "jsonschema", schemaType: format.JSON},
	"protobuf":   {name: "protobuf", schemaType: format.Protobuf},
}

const embeddingNames = "json, binary, text, avro, jsonschema or protobuf"

// embeddingIn returns the first format in a Content-Type or Accept header; nil if there is none.
// Version 1 has the same records as version 2.
func embeddingIn(header string) *embedding {
	for entry := range strings.SplitSeq(strings.ToLower(header), ",") {
		entry, _, _ = strings.Cut(entry, ";")
		entry, isKafka := strings.CutPrefix(strings.TrimSpace(entry), "application/vnd.kafka.")
		name, version, _ := strings.Cut(entry, ".")
		if isKafka && (version == "v2+json" || version == "v1+json") && embeddings[name] != nil {
			return embeddings[name]
		}
	}
	return nil
}

func fromText(given []byte) ([]byte, error) {
	if len(given) == 0 || given[0] != '"' {
		return nil, fmt.Errorf("%.50s is not a string", given)
	}
	if bytes.IndexByte(given, '\\') < 0 {
		return given[1 : len(given)-1], nil
	}
	return jsontext.AppendUnquote(nil, given)
}

var strictBase64 = base64.RawStdEncoding.Strict()

// fromBase64 needs no padding, and skips the line breaks of the base64 command. It refuses unused
// bits that no encoder sets, since plain "user42" and "user43" would become the same bytes.
func fromBase64(given []byte) ([]byte, error) {
	data, err := fromText(given)
	if err == nil {
		data, err = strictBase64.AppendDecode([]byte{}, bytes.TrimRight(data, "=\r\n"))
	}
	if err != nil {
		return nil, fmt.Errorf("%.50s is not a string in Base64", given)
	}
	return data, nil
}

// compact removes the space between tokens, in place. Strings and numbers stay as they are.
func compact(given []byte) ([]byte, error) {
	hasSpace := slices.ContainsFunc([]byte(" \n\r\t"), func(c byte) bool { return bytes.IndexByte(given, c) >= 0 })
	if !hasSpace || given[0] == '"' {
		return given, nil
	}
	value := jsontext.Value(given)
	err := value.Compact()
	return value, err
}

// javaKey spells the strings in a key as Jackson does for Confluent. The key's bytes choose its
// partition, and Python sends "\u00fc" and PHP "\/" where other languages send "ü" and "/".
func javaKey(given []byte) ([]byte, error) {
	given, err := compact(given)
	if err != nil || !slices.ContainsFunc(given, func(c byte) bool { return c == '\\' || c >= utf8.RuneSelf }) {
		return given, err
	}
	const escaped, letters = "\"\\\b\f\n\r\t", `"\bfnrt`
	var key []byte
	for len(given) > 0 {
		r, size := utf8.DecodeRune(given)
		switch {
		case r > math.MaxUint16:
			high, low := utf16.EncodeRune(r)
			key = fmt.Appendf(key, `\u%04X\u%04X`, high, low)
		case r != '\\':
			key = append(key, given[:size]...)
		case given[1] == '/':
			key, size = append(key, '/'), 2
		case given[1] != 'u':
			key, size = append(key, given[:2]...), 2
		default:
			unit, _ := strconv.ParseUint(string(given[2:6]), 16, 16) // the JSON is valid
			r, size = rune(unit), 6
			if i := strings.IndexRune(escaped, r); i >= 0 {
				key = append(key, '\\', letters[i])
			} else if r < ' ' || utf16.IsSurrogate(r) {
				key = fmt.Appendf(key, `\u%04X`, r)
			} else {
				key = utf8.AppendRune(key, r)
			}
		}
		given = given[size:]
	}
	return key, nil
}

func showBase64(dst, data []byte) ([]byte, error) {
	return append(base64.StdEncoding.AppendEncode(append(dst, '"'), data), '"'), nil
}

func showText(dst, data []byte) ([]byte, error) {
	if !utf8.Valid(data) {
		return dst, errors.New("it is not UTF-8")
	}
	return appendString(dst, data), nil
}

func showJSON(dst, data []byte) ([]byte, error) {
	if !jsontext.Value(data).IsValid(jsontext.AllowDuplicateNames(true)) {
		return dst, errors.New("it is not JSON")
	}
	return append(dst, data...), nil
}
