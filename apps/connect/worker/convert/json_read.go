package convert

import (
	"bytes"
	"encoding/base64"
	"math"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// ParseJSON returns the value of a JSON text without a schema: nil, or a bool, string, int64,
// connect.Number, []any or connect.Map. Of two members with one name the last counts. A byte order
// mark is skipped. An error is a *[JSONError]. The value keeps no reference to data.
func ParseJSON(data []byte) (any, error) {
	return readJSON(withoutMark(data), 0, nil)
}

func withoutMark(data []byte) []byte { return bytes.TrimPrefix(data, []byte("\uFEFF")) }

// readJSON reads the value that fills data[start:]. The schema can be nil.
func readJSON(data []byte, start int, s *connect.Schema) (any, error) {
	return new(jsonReader).read(data, start, s)
}

func (r *jsonReader) read(data []byte, start int, s *connect.Schema) (any, error) {
	r.text = string(data[start:])
	r.before = data[:start]
	r.allowance = allowanceFor(data)
	value, err := r.value(s)
	if err != nil {
		return nil, err
	}
	return value, r.end()
}

type jsonReader struct {
	scanner
	allowance
	prefersDefault bool
	// fillsAbsent gives the fields that an object omits their defaults.
	fillsAbsent bool
	// field is the name of the member that is being read.
	field string
	found recordLosses
}

// writtenNull distinguishes a member that is null from an absent one, until its object has been
// read.
type writtenNull struct{}

func (r *jsonReader) value(s *connect.Schema) (any, error) {
	if r.peek() == 'n' && r.accept("null") {
		return checked(s, nil, r.prefersDefault)
	}
	if s == nil {
		return r.schemaless()
	}
	switch s.Type {
	case connect.TypeString:
		return r.quoted()
	case connect.TypeBoolean:
		return r.boolean()
	case connect.TypeFloat32:
		f, err := r.float(32)
		return float32(f), err
	case connect.TypeFloat64:
		return r.float(64)
	case connect.TypeBytes:
		return r.bytes(s)
	case connect.TypeArray:
		return r.array(s.Items)
	case connect.TypeMap:
		if r.peek() == '[' || s.Keys.Type != connect.TypeString {
			return r.pairs(s)
		}
		return r.object(s.Items)
	case connect.TypeStruct:
		return r.fields(s)
	}
	return r.integer(s.Type)
}

func (r *jsonReader) schemaless() (any, error) {
	switch r.peek() {
	case '"':
		return r.quoted()
	case '{':
		return r.object(nil)
	case '[':
		return r.array(nil)
	case 't', 'f':
		return r.boolean()
	}
	number, isWhole, err := r.number("a value")
	if isWhole && number != "-0" {
		if n, err := strconv.ParseInt(number, 10, 64); err == nil {
			return n, nil
		}
	}
	return connect.Number(number), err
}

func (r *jsonReader) boolean() (bool, error) {
	switch {
	case r.accept("true"):
		return true, nil
	case r.accept("false"):
		return false, nil
	}
	return false, r.expected("true or false")
}

func (r *jsonReader) integer(t connect.Type) (any, error) {
	number, isWhole, err := r.number("an integer")
	if err != nil {
		return nil, err
	}
	digits := number
	if !isWhole && len(number) < 40 {
		if unscaled, err := ParseDecimal(number, 0); err == nil && len(unscaled) <= 8 {
			digits = DecimalText(unscaled, 0)
		}
	}
	n, err := strconv.ParseInt(digits, 10, 64)
	value, fits := integer(t, n)
	if err != nil || !fits {
		return nil, r.fault("%s is no %v", text.Clip(number, 40), t)
	}
	return value, nil
}

func (r *jsonReader) float(bits int) (float64, error) {
	switch {
	case r.peek() != '"':
	case r.accept(`"NaN"`):
		return math.NaN(), nil
	case r.accept(`"Infinity"`):
		return math.Inf(1), nil
	case r.accept(`"-Infinity"`):
		return math.Inf(-1), nil
	}
	number, _, err := r.number("a number")
	if err != nil {
		return 0, err
	}
	f, err := strconv.ParseFloat(number, bits)
	if err != nil {
		return 0, r.fault("%s is no float%d", text.Clip(number, 40), bits)
	}
	if !IsFloatText(number, f, bits) {
		r.found.add(r.field, roundedFloat)
	}
	return f, nil
}

func (r *jsonReader) bytes(s *connect.Schema) ([]byte, error) {
	if scale, isDecimal := DecimalScale(s); isDecimal && r.peek() != '"' {
		number, _, err := r.number("a decimal")
		if err != nil {
			return nil, err
		}
		return ParseDecimal(number, scale)
	}
	encoded, err := r.quoted()
	if err != nil {
		return nil, err
	}
	decoded, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		return nil, r.fault("%q is no base64", text.Clip(encoded, 40))
	}
	return decoded, nil
}

func (r *jsonReader) array(s *connect.Schema) ([]any, error) {
	items := []any{}
	err := r.members('[', func(string) error {
		item, err := r.value(s)
		items = append(items, item)
		return err
	})
	return items, err
}

func (r *jsonReader) object(s *connect.Schema) (connect.Map, error) {
	var buffer [16]connect.Entry
	entries := buffer[:0]
	err := r.members('{', func(name string) error {
		value, err := r.value(s)
		entries = append(entries, connect.Entry{Key: name, Value: value})
		return err
	})
	return distinct(entries), err
}

// distinct returns a copy of entries, in which the last value of a key has the place of its first.
func distinct(entries connect.Map) connect.Map {
	const searchedMax = 32
	kept := make(connect.Map, 0, len(entries))
	var places map[string]int
	if len(entries) > searchedMax {
		places = make(map[string]int, len(entries))
	}
	for _, e := range entries {
		name := e.Key.(string)
		i := places[name] - 1
		if places == nil {
			i = slices.IndexFunc(kept, func(k connect.Entry) bool { return k.Key.(string) == name })
		}
		if i >= 0 {
			kept[i] = e
			continue
		}
		kept = append(kept, e)
		if places != nil {
			places[name] = len(kept)
		}
	}
	return kept
}

func (r *jsonReader) pairs(s *connect.Schema) (connect.Map, error) {
	entries := connect.Map{}
	entry := entrySchema(s)
	err := r.members('[', func(string) error {
		pair, err := r.pair(entry)
		if err == nil {
			entries = append(entries, connect.Entry{Key: pair[0], Value: pair[1]})
		}
		return err
	})
	return entries, err
}

// pair reads an entry of a map: an array of two, or an object of "key" and "value".
func (r *jsonReader) pair(entry *connect.Schema) (pair []any, err error) {
	if r.peek() == '{' {
		object, err := r.fields(entry)
		if err != nil {
			return nil, err
		}
		return object.Values, nil
	}
	err = r.members('[', func(string) error {
		value, err := r.value(entry.Fields[len(pair)%2].Schema)
		pair = append(pair, value)
		return err
	})
	if err == nil && len(pair) != 2 {
		err = r.fault("an entry of a map is an array of a key and a value")
	}
	return pair, err
}

// fields reads a struct. A member that the schema lacks is a loss, unless it is null.
func (r *jsonReader) fields(s *connect.Schema) (*connect.Struct, error) {
	if err := r.spend(len(s.Fields)); err != nil {
		return nil, err
	}
	values := make([]any, len(s.Fields))
	next := 0
	err := r.members('{', func(name string) (err error) {
		i := next
		if i >= len(s.Fields) || s.Fields[i].Name != name {
			if err := r.spend(len(s.Fields) / 32); err != nil {
				return err
			}
			i = s.Index(name)
		}
		if i < 0 {
			value, err := r.value(nil)
			if value != nil {
				r.found.add(name, skippedField)
			}
			return err
		}
		next = i + 1
		r.field = name
		values[i], err = r.value(s.Fields[i].Schema)
		if err != nil {
			return inField(name, err)
		}
		if values[i] == nil {
			values[i] = writtenNull{}
		}
		return nil
	})
	for i := 0; i < len(values) && err == nil; i++ {
		switch values[i].(type) {
		case writtenNull:
			values[i] = nil
		case nil:
			values[i], err = checked(s.Fields[i].Schema, nil, r.prefersDefault || r.fillsAbsent)
		}
		if err != nil {
			return nil, inField(s.Fields[i].Name, err)
		}
	}
	return &connect.Struct{Schema: s, Values: values}, err
}
