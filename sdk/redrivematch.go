package sdk

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
)

// countChanges counts the values in a letter's key or value that differ from an original's, beyond
// what serializing anew explains. Parts in different formats cannot be compared, and have none.
func countChanges(letter, original []byte) int {
	if len(letter) == 0 || len(original) == 0 || bytes.Equal(letter, original) {
		return oneIf(len(letter) != len(original))
	}
	serialized, isJSON := parseJSON(letter)
	if !isJSON {
		return oneIf(!haveOtherSchemas(letter, original))
	}
	value, _ := parseJSON(original)
	if text, isQuoted := serialized.(string); isQuoted {
		return oneIf(text != value && text != string(original) && text != base64.StdEncoding.EncodeToString(original))
	}
	return countChangedValues(serialized, value)
}

func oneIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
}

func parseJSON(text []byte) (value any, isJSON bool) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	isJSON = json.Valid(text) && decoder.Decode(&value) == nil
	return value, isJSON
}

// haveOtherSchemas reports whether two parts begin with different IDs of a schema registry.
func haveOtherSchemas(a, b []byte) bool {
	first, _, hasFirst := wire.Cut(a)
	second, _, hasSecond := wire.Cut(b)
	return hasFirst && hasSecond && first != second
}

// countChangedValues compares only values of the same JSON type at the same place, since a class
// can lack or add fields, and give them other types.
func countChangedValues(a, b any) (count int) {
	switch a := a.(type) {
	case map[string]any:
		fields, _ := b.(map[string]any)
		for name, value := range a {
			count += countChangedValues(value, fields[name])
		}
	case []any:
		items, isArray := b.([]any)
		count = oneIf(isArray && len(a) != len(items))
		for i := range min(len(a), len(items)) {
			count += countChangedValues(a[i], items[i])
		}
	case json.Number:
		return oneIf(isOther(a, b) && !isRespelled(a, b.(json.Number)))
	case string:
		return oneIf(isOther(a, b))
	case bool:
		return oneIf(isOther(a, b))
	}
	return count
}

func isOther[T comparable](a T, b any) bool {
	typed, hasType := b.(T)
	return hasType && a != typed
}

// isRespelled reports whether a number is the other one after it has passed through a double.
func isRespelled(a, b json.Number) bool {
	x, _ := a.Float64()
	y, _ := b.Float64()
	return x == y && strings.ContainsAny(string(a+b), ".eE")
}
