package avro

import (
	"encoding/binary"
	"math"
	"strconv"
	"strings"
	"unicode"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
)

func (m *message) AppendPayload(dst, json []byte) ([]byte, error) {
	return m.encode(dst, json, false)
}

var _ format.Strict = (*message)(nil)

func (m *message) AppendStrictPayload(dst, json []byte) ([]byte, error) {
	return m.encode(dst, json, true)
}

func (m *message) encode(dst, json []byte, isStrict bool) ([]byte, error) {
	v, err := scanRecord(string(json))
	if err != nil {
		return dst, &format.InvalidRecord{Reason: err.Error()}
	}
	e := newEncoder(dst, len(json))
	e.isStrict = isStrict
	if !e.value(m.root, &v, 0) {
		return dst, e.invalidRecord()
	}
	if m.isRaw() {
		_, size := binary.Varint(e.out[len(dst):])
		return append(e.out[:len(dst)], e.out[len(dst)+size:]...), nil
	}
	return e.out, nil
}

// encoder writes JSON values as a payload. Its methods report false if a value does not fit.
type encoder struct {
	fault
	out []byte
	// budget counts bytes and attempts. Defaults can contain defaults, and a value is tried on several
	// branches of a union, either of which can be exponential.
	budget *format.Budget
	// inDefault is set within a default, which has no wrappers and ignores logical types.
	inDefault bool
	// isStrict takes a decimal's string as bytes, as Avro's JSON encoding does, but refuses "1.5".
	isStrict bool
}

const (
	valueCost        = 4
	reasonTooComplex = "takes too much work to encode, for its defaults or the branches of its unions"
)

func newEncoder(dst []byte, inputBytes int) *encoder {
	return &encoder{out: dst, budget: format.NewBudget(allowance(inputBytes))}
}

func (e *encoder) fail(reason string) bool {
	e.fault = fault{reason: reason}
	return false
}

func (e *encoder) mismatch(n *node, v *value) bool {
	return e.fail("is " + v.kind.String() + ", but its type is " + describe(n))
}

func (e *encoder) long(n int64) { e.out = binary.AppendVarint(e.out, n) }

func (e *encoder) string(s string) {
	e.long(int64(len(s)))
	e.out = append(e.out, s...)
}

func (e *encoder) value(n *node, v *value, depth int) bool {
	if !e.budget.Spend(valueCost + len(v.text) + len(v.key)) {
		return e.fail(reasonTooComplex)
	}
	if n.kind == kindUnion {
		return e.union(n, v, depth)
	}
	if usual, other := n.jsonKinds(); v.kind != usual && v.kind != other {
		return e.mismatch(n, v)
	}
	switch n.kind {
	case kindBoolean:
		e.out = append(e.out, 0)
		if v.text == "true" {
			e.out[len(e.out)-1] = 1
		}
	case kindInt, kindLong:
		return e.integer(n, v)
	case kindFloat, kindDouble:
		return e.float(n, v)
	case kindString:
		e.string(v.text)
	case kindEnum:
		index, ok := n.index[v.text]
		if !ok {
			return e.fail("is none of the symbols " + list(n.symbols))
		}
		e.long(int64(index))
	case kindBytes, kindFixed:
		return e.bytes(n, v)
	case kindRecord, kindArray, kindMap:
		if depth >= format.RecordDepthMax {
			return e.fail(reasonTooDeep)
		}
		if n.kind == kindRecord {
			return e.record(n, v, depth+1)
		}
		return e.block(n, v, depth+1)
	}
	return true
}

func (e *encoder) integer(n *node, v *value) bool {
	if v.kind == jsonString {
		if e.inDefault {
			return e.mismatch(n, v)
		}
		count, reason := n.logical.parseTime(v.text)
		e.long(count)
		return reason == "" || e.fail(reason)
	}
	number, ok := v.integer(n.bits())
	if !ok {
		number, ok = parseWholeNumber(v.text, n.bits())
	}
	e.long(number)
	return ok || e.fail("is no integer in the range of "+n.kind.String())
}

// parseWholeNumber parses an integer with a fraction or an exponent, such as 2.0 or 1e3.
func parseWholeNumber(number string, bits int) (int64, bool) {
	const longDigits = 19
	d, ok := parseDecimal(number)
	d, reason := d.rescale(longDigits, 0)
	n, err := strconv.ParseInt(string(d.appendJSON(nil)), 10, bits)
	return n, ok && reason == "" && err == nil
}

func (e *encoder) float(n *node, v *value) bool {
	f, err := strconv.ParseFloat(v.text, n.bits())
	switch {
	case v.kind == jsonString && !isNonFiniteName(v.text):
		return e.mismatch(n, v)
	case err != nil:
		return e.fail("is outside the range of " + n.kind.String())
	case math.IsNaN(f):
		f = math.Float64frombits(0x7ff8 << 48) // Go's NaN has another bit set than Java's and C's
	}
	if n.kind == kindFloat {
		e.out = binary.LittleEndian.AppendUint32(e.out, math.Float32bits(float32(f)))
	} else {
		e.out = binary.LittleEndian.AppendUint64(e.out, math.Float64bits(f))
	}
	return true
}

func (e *encoder) bytes(n *node, v *value) bool {
	var b []byte
	var reason string
	switch {
	case e.inDefault && v.kind != jsonString:
		return e.mismatch(n, v)
	case e.inDefault:
		b, reason = latin1(v.text)
	default:
		b, reason = e.bytesOf(n, v)
	}
	switch {
	case reason != "":
		return e.fail(reason)
	case n.kind == kindBytes:
		e.long(int64(len(b)))
	case len(b) != n.size:
		return e.fail("does not have the " + strconv.Itoa(n.size) + " bytes of " + describe(n))
	}
	e.out = append(e.out, b...)
	return true
}

// bytesOf returns the content of a bytes or fixed value, or the reason why it has none.
func (e *encoder) bytesOf(n *node, v *value) (b []byte, reason string) {
	switch {
	case v.kind == jsonNumber:
		return encodeDecimal(n, v.text)
	case v.kind == jsonObject:
		return encodeDuration(v)
	case n.logical.kind == logicalUUID && len(v.text) > 2*uuidBytes:
		id, ok := wire.ParseGUID(v.text)
		if !ok {
			return nil, "is no UUID"
		}
		return id[:], ""
	case n.logical.isDecimal() && e.isStrict && !looksLikeAmount(v.text):
	case n.logical.isDecimal() && !v.onlyEscapes && !strings.ContainsFunc(v.text, isBinary):
		// People quote decimals, and Avro's JSON encoding has their bytes in a string. Text such as "1,5"
		// must not pass for bytes, since it would become another amount.
		whole, fraction, _ := strings.Cut(strings.TrimPrefix(v.text, "-"), ".")
		if !e.isStrict && isDigits(whole) && isDigits(fraction) && len(v.text) <= numberBytesMax {
			return encodeDecimal(n, v.text)
		}
		return nil, `is a string that could be a number or its bytes: write a number such as 12.30 without quotes, or each byte as \u00XX`
	}
	return latin1(v.text)
}

// looksLikeAmount reports whether a text is far more likely a quoted number than a number's bytes.
// Below three bytes it is not: "12" is 125.94, as are many small amounts.
func looksLikeAmount(text string) bool {
	digits := strings.Trim(text, "+-")
	return len(text) >= 3 && digits != "" && strings.Trim(digits, "0123456789., ") == ""
}

// isBinary reports whether a character is one that nobody types in a number.
func isBinary(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) }

func isDigits(text string) bool { return text != "" && strings.Trim(text, "0123456789") == "" }

func latin1(text string) (b []byte, reason string) {
	for _, r := range text {
		if r > math.MaxUint8 {
			return nil, `has a character above \u00FF, but each character stands for one byte`
		}
		b = append(b, byte(r))
	}
	return b, ""
}

func encodeDuration(v *value) (b []byte, reason string) {
	reason = "is no duration, which has the whole numbers " + list(durationKeys[:])
	if len(v.items) != len(durationKeys) {
		return nil, reason
	}
	for _, key := range durationKeys {
		n, ok := v.member(key).integer(64)
		if !ok || n < 0 || n > math.MaxUint32 {
			return nil, reason
		}
		b = binary.LittleEndian.AppendUint32(b, uint32(n))
	}
	return b, ""
}

// block writes an array or a map.
func (e *encoder) block(n *node, v *value, depth int) bool {
	if len(v.items) > 0 {
		e.long(int64(len(v.items)))
	}
	for i := range v.items {
		item := &v.items[i]
		if n.kind == kindMap {
			e.string(item.key)
		}
		if e.value(n.children[0], item, depth) {
			continue
		}
		if n.kind == kindMap {
			e.inEntry(item.key)
		} else {
			e.inItem(i)
		}
		return false
	}
	e.long(0)
	return true
}

func (e *encoder) record(n *node, v *value, depth int) bool {
	if !e.budget.Spend(len(n.fields) + len(v.items)) {
		return e.fail(reasonTooComplex)
	}
	given := make([]*value, len(n.fields))
	for i := range v.items {
		member := &v.items[i]
		switch at, known := n.index[member.key]; {
		case known && given[at] == nil:
			given[at] = member
		case known:
			return e.failField(member.key, "occurs twice")
		case !e.inDefault:
			return e.failField(member.key, "is no field of "+describe(n))
		}
	}
	for i := range n.fields {
		f := &n.fields[i]
		switch {
		case given[i] == nil && f.byDefault == nil:
			return e.failField(f.name, "is missing and has no default")
		case given[i] == nil && !e.defaultValue(f, depth):
			return e.failField(f.name, "is missing, and the schema's default for it cannot be used")
		case given[i] != nil && !e.value(f.typ, given[i], depth):
			e.inField(f.name)
			return false
		}
	}
	return true
}

// failField refuses a field, whose name may be any key of the input.
func (e *encoder) failField(name, reason string) bool {
	const shownMax = 100
	e.fail(reason)
	if quoted := strconv.Quote(name[:min(len(name), shownMax)]); len(quoted) == len(name)+2 && name != "" {
		e.inField(name)
	} else {
		e.inEntry(name)
	}
	return false
}

func (e *encoder) defaultValue(f *field, depth int) bool {
	outer := e.inDefault
	e.inDefault = true
	ok := e.value(f.typ, f.byDefault, depth)
	e.inDefault = outer
	return ok
}

func (e *encoder) canEncodeDefault(f *field) bool {
	e.out = e.out[:0]
	return e.defaultValue(f, 0)
}

// union writes a value with or without a wrapper.
func (e *encoder) union(n *node, v *value, depth int) bool {
	if !e.budget.Spend(len(n.children) / 8) {
		return e.fail(reasonTooComplex)
	}
	start := len(e.out)
	var chosen fault
	attempts, wrapped := 0, false
	for index, content := range candidates(n, v, e.inDefault) {
		e.long(int64(index))
		if e.value(n.children[index], content, depth) {
			return true
		}
		if !e.budget.Spend(len(e.reason)) {
			return e.fail(reasonTooComplex)
		}
		e.out = e.out[:start]
		attempts++
		if !wrapped { // a wrapper shows which branch is meant
			chosen = e.fault
			wrapped = content != v
		}
	}
	switch {
	case attempts == 0:
		return e.mismatch(n, v)
	case attempts > 1 && !wrapped:
		return e.fail("fits no branch of " + describe(n) + `: to see why, name one as in {"branch": value}`)
	}
	e.fault = chosen
	return false
}
