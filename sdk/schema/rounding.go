package schema

import (
	"encoding"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"strconv"
	"strings"
)

// roundingRemedy ends the error for a number that a float cannot hold.
const roundingRemedy = "use an exact type, or give the codec schema.AllowRounding"

// digitsOf returns the significant digits of a decimal number.
func digitsOf(number string) string {
	mantissa, _, _ := strings.Cut(strings.ToLower(number), "e")
	return strings.Trim(strings.Replace(mantissa, ".", "", 1), "-+0")
}

// isPrintedAs reports whether a float of a size keeps all digits of a decimal number. So 0.1 is not
// rounded, and neither is 0.10000000000000001, which is the same float64 with more digits.
func isPrintedAs(f float64, bits int, number string) bool {
	const digitsMax = 767 // a float64 has no more
	want := digitsOf(number)
	if want == digitsOf(strconv.FormatFloat(f, 'e', -1, bits)) {
		return true
	}
	return len(want) <= digitsMax && want == digitsOf(strconv.FormatFloat(f, 'e', len(want)-1, bits))
}

// isRounded reports whether a text is a decimal number that a float of a size cannot hold.
func isRounded(number string, bits int) bool {
	f, err := strconv.ParseFloat(number, bits)
	if math.IsInf(f, 0) || math.IsNaN(f) {
		return err != nil // otherwise the text names that value
	}
	return err == nil && !isPrintedAs(f, bits, number)
}

// mayRoundJSON reports whether a payload has a number that a float of a size cannot hold, also in a
// string. It spares most records a second decoding.
func mayRoundJSON(payload []byte, bits int) bool {
	// Each number with this many characters and no exponent is kept.
	safeLength := 15
	if bits == 32 {
		safeLength = 6
	}
	for i := 0; i < len(payload); i++ {
		if payload[i] < '0' || payload[i] > '9' {
			continue
		}
		start, hasExponent := i, false
		for ; i < len(payload) && strings.IndexByte("0123456789.eE+-", payload[i]) >= 0; i++ {
			hasExponent = hasExponent || payload[i] > '9'
		}
		isLong := hasExponent || i-start > safeLength
		if isLong && isRounded(string(payload[start:i]), bits) {
			return true
		}
	}
	return false
}

// decimalOf returns a number of a decoded tree as text, and "" for other values.
func decimalOf(leaf any) string {
	switch leaf := leaf.(type) {
	case json.Number:
		return string(leaf)
	case string: // a field with the option "string" has it
		return leaf
	case float64:
		return strconv.FormatFloat(leaf, 'g', -1, 64)
	case *big.Rat:
		digits, _ := leaf.FloatPrec()
		return leaf.FloatString(digits)
	}
	return ""
}

func isFloat(t reflect.Type) bool { return t.Kind() == reflect.Float32 || t.Kind() == reflect.Float64 }

// checkRead refuses a payload, given as maps and slices, if a Go type would round one of its
// numbers or cut one of its arrays.
func (d *description) checkRead(tree any, t reflect.Type) error {
	t = withoutPointers(t)
	if d.key == "json" && (implements[json.Unmarshaler](t) || implements[encoding.TextUnmarshaler](t)) {
		return nil
	}
	items, _ := tree.([]any)
	members, _ := tree.(object)
	switch t.Kind() {
	case reflect.Float32, reflect.Float64:
		if number := decimalOf(tree); !d.allowsRounding && isRounded(number, t.Bits()) {
			return fmt.Errorf("a %v would round the number %.100s: %s", t, number, roundingRemedy)
		}
	case reflect.Array, reflect.Slice:
		if t.Kind() == reflect.Array && len(items) > t.Len() {
			return fmt.Errorf("a %v would cut off an array of %d items: use a slice", t, len(items))
		}
		for _, item := range items {
			if err := d.checkRead(item, t.Elem()); err != nil {
				return err
			}
		}
	case reflect.Map, reflect.Struct:
		for name, member := range members {
			if inner := d.memberType(t, name); inner != nil {
				if err := d.checkRead(member, inner); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// memberType returns the type that a map or a struct has for a name, or nil.
func (d *description) memberType(t reflect.Type, name string) reflect.Type {
	if t.Kind() == reflect.Map {
		return t.Elem()
	}
	for _, f := range d.structs[t].fields {
		if f.name == name {
			return f.Type
		}
	}
	return d.structs[t].byName[foldCase(name)].Type
}

// avroRounding reports in which directions the Go type of a part of a schema can meet a float.
func avroRounding(part typedNode) (inReading, inWriting bool) {
	kind, node := part.goType.Kind(), part.node
	switch {
	case kind == reflect.Interface, kind == reflect.Map && node.Type == "record":
		return false, true
	case node.Type == "float":
		return false, kind != reflect.Float32
	case node.Type == "double":
		return kind == reflect.Float32, !isFloat(part.goType)
	}
	return isFloat(part.goType) && strings.HasSuffix(node.LogicalType, "decimal"), false
}

// checkWritten refuses a value if its Avro payload, given as maps and slices, has another number in
// a float or a double.
func (d *description) checkWritten(given reflect.Value, tree any) error {
	for given.Kind() == reflect.Pointer || given.Kind() == reflect.Interface {
		given = given.Elem()
	}
	members, _ := tree.(object)
	switch given.Kind() {
	case reflect.Slice, reflect.Array:
		items, _ := tree.([]any)
		for i := range min(given.Len(), len(items)) {
			if err := d.checkWritten(given.Index(i), items[i]); err != nil {
				return err
			}
		}
	case reflect.Map:
		for key, inner := range given.Seq2() {
			member, found := members[key.String()]
			if !found && given.Len() == 1 { // the key names a branch of a union
				member = tree
			}
			if err := d.checkWritten(inner, member); err != nil {
				return err
			}
		}
	case reflect.Struct:
		for i, f := range d.fieldsOf(given.Type(), 0) {
			member := members[f.name]
			if d.promotes(f) {
				member = tree
			}
			if member == nil || !f.isWritten() {
				continue
			}
			if err := d.checkWritten(given.Field(i), member); err != nil {
				return err
			}
		}
	default:
		if written := reflect.ValueOf(tree); written.CanFloat() && !holds(written, given) {
			return fmt.Errorf("the schema would round the number %v to %v: %s", given, tree, roundingRemedy)
		}
	}
	return nil
}

// holds reports whether a float has the value of a number. It is true for what is no number.
func holds(written, given reflect.Value) bool {
	f, bits := written.Float(), written.Type().Bits()
	switch {
	case given.CanInt():
		return new(big.Float).SetInt64(given.Int()).Cmp(big.NewFloat(f)) == 0
	case given.CanUint():
		return new(big.Float).SetUint64(given.Uint()).Cmp(big.NewFloat(f)) == 0
	case given.CanFloat():
		return given.Float() == f || !isRounded(decimalOf(given.Float()), bits)
	case given.Kind() == reflect.String:
		return !isRounded(given.String(), bits)
	}
	return true
}
