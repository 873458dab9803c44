package recordfile

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf16"
	"unicode/utf8"
)

// elements splits a valid, compact array into its values, or an object into names and values.
// Unlike a map of encoding/json, it keeps their order and shows repeated names.
func elements(text []byte) (all [][]byte) {
	start, depth, inString := 1, 0, false
	for i := 1; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			inString = !inString
		case inString:
		case depth == 0 && i > start && (c == ',' || c == ':' || i == len(text)-1):
			all = append(all, text[start:i:i])
			start = i + 1
		case c == '{', c == '[':
			depth++
		case c == '}', c == ']':
			depth--
		}
	}
	return all
}

// fields are the members of an object, as compact JSON.
type fields map[string][]byte

// fieldsOf refuses unknown names, since a misspelled field would be lost.
func fieldsOf(object []byte, known ...string) (fields, error) {
	f := fields{}
	for member := range slices.Chunk(elements(object), 2) {
		name := string(member[0][1 : len(member[0])-1])
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("the field %.60q is unknown", name)
		}
		if f[name] != nil {
			return nil, fmt.Errorf("the field %q occurs twice", name)
		}
		f[name] = member[1]
	}
	return f, nil
}

// has reports whether a field is present and not null.
func (f fields) has(name string) bool { return f[name] != nil && string(f[name]) != "null" }

func (f fields) isString(name string) bool { return f[name] != nil && f[name][0] == '"' }

// time reads milliseconds since 1970, or a time of ISO 8601. Java can add a zone's name to that.
func (f fields) time(name string) (time.Time, error) {
	written, _, _ := strings.Cut(strings.Trim(string(f[name]), `"`), "[")
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00"} {
		if at, err := time.Parse(layout, written); err == nil && max(at.UnixMilli(), -at.UnixMilli()) <= millisMax {
			return time.UnixMilli(at.UnixMilli()), nil
		}
	}
	millis, err := f.integer(name, -millisMax, millisMax)
	if err != nil {
		return time.Time{}, fmt.Errorf("%w, in milliseconds since 1970, or a time like 2026-11-20T12:00:00Z", err)
	}
	return time.UnixMilli(millis), nil
}

func (f fields) integer(name string, least, most int64) (int64, error) {
	n, err := strconv.ParseInt(strings.Trim(string(f[name]), `"`), 10, 64)
	if err != nil || n < least || n > most {
		return 0, fmt.Errorf("%s must be a whole number from %d to %d", name, least, most)
	}
	return n, nil
}

// content returns the bytes of the field NAME or NAME_base64.
func (f fields) content(name string) ([]byte, error) {
	if spaced := f[name+spacedSuffix]; spaced != nil {
		return spaced, nil
	}
	if !f.has(name + "_base64") {
		return bytesOf(f[name])
	}
	if f.has(name) {
		return nil, fmt.Errorf("both %s and %[1]s_base64 are set: remove one", name)
	}
	encoded, err := bytesOf(f[name+"_base64"])
	if err != nil {
		return nil, err
	}
	decoded, err := base64.StdEncoding.Strict().AppendDecode([]byte{}, encoded)
	if err != nil {
		return nil, fmt.Errorf("%s_base64: %w", name, err)
	}
	return decoded, nil
}

// bytesOf returns nil for null, the content of a string, and the text of any other valid JSON.
//
// kcat prints binary bytes unescaped, and encoding/json would replace them with U+FFFD.
func bytesOf(value []byte) ([]byte, error) {
	if value == nil || string(value) == "null" {
		return nil, nil
	}
	if value[0] != '"' {
		return value, nil
	}
	content := make([]byte, 0, len(value))
	for rest := value[1 : len(value)-1]; ; {
		plain, escape, found := bytes.Cut(rest, []byte{'\\'})
		content = append(content, plain...)
		if !found {
			return content, nil
		}
		if i := strings.IndexByte(`"\/bfnrt`, escape[0]); i >= 0 {
			content = append(content, "\"\\/\b\f\n\r\t"[i])
			rest = escape[1:]
			continue
		}
		r := hexRune(escape[1:5])
		rest = escape[5:]
		if utf16.IsSurrogate(r) {
			if !bytes.HasPrefix(rest, []byte(`\u`)) || utf16.DecodeRune(r, hexRune(rest[2:6])) == utf8.RuneError {
				return nil, fmt.Errorf(`\u%x is half of a surrogate pair: write binary data as base64`, r)
			}
			r = utf16.DecodeRune(r, hexRune(rest[2:6]))
			rest = rest[6:]
		}
		content = utf8.AppendRune(content, r)
	}
}

func hexRune(digits []byte) rune {
	n, _ := strconv.ParseUint(string(digits), 16, 16) // the JSON is valid
	return rune(n)
}

func compact(text []byte) ([]byte, error) {
	var out bytes.Buffer
	if err := json.Compact(&out, text); err != nil {
		return nil, errors.New("the record is not valid JSON: " + err.Error())
	}
	return out.Bytes(), nil
}
