package protobuf

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// step decides how the value after a tag is checked.
type step uint8

const (
	unexpected step = iota // an unknown number, a wrong wire type, or the end of a group
	varintStep
	enumStep // of a closed enum
	fixed32Step
	fixed64Step
	groupStep
	// The values of the steps from here on begin with their length.
	bytesStep
	stringStep
	messageStep
	packedVarintStep
	packedEnumStep
	packedFixed32Step
	packedFixed64Step
)

// layout is a message in the form that the validator reads.
type layout struct {
	message *message
	// dense is indexed by field number. Its length is in proportion to the number of fields.
	dense []slot
	// sparse has the higher numbers.
	sparse   map[uint64]*slot
	required []*field
	// requiredBits has a bit for each of the first 64 required fields.
	requiredBits uint64
	extensible   []span
}

// slot has the rules for one field number. The zero value stands for an unknown one.
type slot struct {
	// steps is indexed by wire type.
	steps       [8]step
	requiredBit uint64
	// required is the position among the required fields, from 1; 0 for another field.
	required int
	inner    *layout
	// values has the numbers of a closed enum.
	values *numberSet
	field  *field
}

type numberSet struct {
	// low has a bit for each number from 0 to 63.
	low    uint64
	others map[int32]bool
}

func (s *numberSet) has(n uint64) bool {
	if n < 64 {
		return s.low>>n&1 != 0
	}
	return int64(n) == int64(int32(n)) && s.others[int32(n)]
}

var (
	unknownSlot slot
	tooDeep     = fmt.Sprintf("values nest deeper than %d levels", format.RecordDepthMax)
)

const truncated = "the value is cut off, or is a varint of more than 64 bits"

func newLayouts(files []*file) map[*message]*layout {
	layouts, closed := map[*message]*layout{}, map[*enum]*numberSet{}
	for _, f := range files {
		f.eachMessage(func(m *message) {
			highest := int64(0)
			for _, f := range usable(m.fields) {
				if f.number <= int64(4*len(m.fields)+16) {
					highest = max(highest, f.number)
				}
			}
			layouts[m] = &layout{message: m, dense: make([]slot, highest+1), extensible: sortedSpans(m.extensionRanges)}
		})
		f.walk(func(d *declarations) {
			for _, e := range d.enums {
				if e.closed {
					closed[e] = numbersOf(e)
				}
			}
		})
	}
	add := func(m *message, fields []*field) {
		for _, f := range usable(fields) {
			layouts[m].add(newSlot(f, layouts[f.message], closed[f.enum]))
		}
	}
	for _, f := range files {
		f.eachMessage(func(m *message) { add(m, m.fields) })
		f.walk(func(d *declarations) {
			for _, x := range d.extends {
				add(x.extendee.message, x.fields)
			}
		})
	}
	return layouts
}

func numbersOf(e *enum) *numberSet {
	s := &numberSet{others: map[int32]bool{}}
	for _, v := range e.values {
		if v.number >= 0 && v.number < 64 {
			s.low |= 1 << v.number
		} else {
			s.others[int32(v.number)] = true
		}
	}
	return s
}

func newSlot(f *field, inner *layout, values *numberSet) slot {
	s := slot{field: f, inner: inner, values: values}
	single, packed := varintStep, packedVarintStep
	wire := wireType(f.kind)
	switch {
	case values != nil:
		single, packed = enumStep, packedEnumStep
	case wire == protowire.Fixed32Type:
		single, packed = fixed32Step, packedFixed32Step
	case wire == protowire.Fixed64Type:
		single, packed = fixed64Step, packedFixed64Step
	case f.kind == protoreflect.GroupKind:
		single = groupStep
	case f.kind == protoreflect.MessageKind:
		single = messageStep
	case f.kind == protoreflect.StringKind && !f.features.anyBytes:
		single = stringStep
	case wire == protowire.BytesType:
		single = bytesStep
	}
	s.steps[wire] = single
	if f.isPackable() { // readers accept both forms, whatever the schema declares
		s.steps[protowire.BytesType] = packed
	}
	return s
}

func (l *layout) add(s slot) {
	number := uint64(s.field.number)
	if l.slot(number).field != nil {
		return
	}
	if s.field.isRequired() {
		s.requiredBit = 1 << len(l.required)
		l.requiredBits |= s.requiredBit
		l.required = append(l.required, s.field)
		s.required = len(l.required)
	}
	if number < uint64(len(l.dense)) {
		l.dense[number] = s
		return
	}
	if l.sparse == nil {
		l.sparse = map[uint64]*slot{}
	}
	l.sparse[number] = &s
}

func (l *layout) slot(number uint64) *slot {
	if number < uint64(len(l.dense)) {
		return &l.dense[number]
	}
	if s := l.sparse[number]; s != nil {
		return s
	}
	return &unknownSlot
}

// validator checks payloads on the wire, and allocates only for a fault.
type validator struct {
	// skipUnknown accepts fields that the schema lacks. Without it, almost any message would pass
	// for any other.
	skipUnknown bool
}

func (v validator) validate(l *layout, payload []byte) error {
	if _, invalid := v.fields(l, payload, 1, 0); invalid != nil {
		return invalid
	}
	return nil
}

// fields checks a message, and returns its length. A group ends with endTag; others have 0 for it,
// and end with b.
func (v validator) fields(l *layout, b []byte, depth int, endTag uint64) (int, *format.InvalidRecord) {
	if depth > format.RecordDepthMax {
		return 0, &format.InvalidRecord{Reason: tooDeep}
	}
	var seen uint64
	var seenAll []bool // by slot.required, if the bits do not suffice
	if len(l.required) > 64 {
		seenAll = make([]bool, 1+len(l.required))
	}
	for i := 0; i < len(b); {
		start := i
		tag := uint64(b[i])
		i++
		if tag >= 0x80 {
			tag, i = varintAt(b, start)
			if i < 0 {
				return 0, &format.InvalidRecord{Reason: "a tag is cut off or invalid"}
			}
		}
		s := l.slot(tag >> 3)
		seen |= s.requiredBit
		if seenAll != nil {
			seenAll[s.required] = true
		}
		step := s.steps[tag&7]
		if step >= bytesStep {
			var size uint64
			if i < len(b) && b[i] < 0x80 {
				size = uint64(b[i])
				i++
			} else {
				size, i = varintAt(b, i)
			}
			if i < 0 || size > uint64(len(b)-i) {
				return 0, s.fault(b[:start], truncated)
			}
			value := b[i : i+int(size)]
			i += int(size)
			switch step {
			case bytesStep:
			case stringStep:
				if !isShortASCII(value) && !utf8.Valid(value) {
					return 0, s.fault(b[:start], "the string is not UTF-8")
				}
			case messageStep:
				if _, invalid := v.fields(s.inner, value, depth+1, 0); invalid != nil {
					return 0, s.enclose(b[:start], invalid)
				}
			default:
				if reason := s.checkPacked(step, value); reason != "" {
					return 0, s.fault(b[:start], reason)
				}
			}
			continue
		}
		switch step {
		case varintStep:
			if i < len(b) && b[i] < 0x80 {
				i++
				continue
			}
			i = skipVarint(b, i)
		case fixed32Step:
			i += 4
		case fixed64Step:
			i += 8
		case enumStep:
			var number uint64
			number, i = varintAt(b, i)
			if i >= 0 && !s.values.has(number) {
				return 0, s.fault(b[:start], s.notInEnum())
			}
		case groupStep:
			size, invalid := v.fields(s.inner, b[i:], depth+1, tag+1)
			if invalid != nil {
				return 0, s.enclose(b[:start], invalid)
			}
			i += size
		default:
			if tag == endTag && endTag != 0 {
				return i, l.checkRequired(seen, seenAll)
			}
			size, invalid := v.unexpected(l, tag, b[:start], b[i:])
			if invalid != nil {
				return 0, invalid
			}
			i += size
		}
		if uint(i) > uint(len(b)) {
			return 0, s.fault(b[:start], truncated)
		}
	}
	if endTag != 0 {
		return 0, &format.InvalidRecord{Reason: "the group does not end"}
	}
	if l.requiredBits == 0 {
		return len(b), nil
	}
	return len(b), l.checkRequired(seen, seenAll)
}

// highBits has the bit of each byte that continues a varint, and that ASCII lacks.
const highBits = 0x8080808080808080

// varintAt returns a varint and the offset after it, which is -1 if it is invalid.
func varintAt(b []byte, i int) (uint64, int) {
	v, size := protowire.ConsumeVarint(b[i:])
	if size < 0 {
		return 0, -1
	}
	return v, i + size
}

// skipVarint is varintAt without the value.
func skipVarint(b []byte, i int) int {
	if len(b)-i >= 8 {
		if ends := ^binary.LittleEndian.Uint64(b[i:]) & highBits; ends != 0 {
			return i + bits.TrailingZeros64(ends)/8 + 1
		}
	}
	_, i = varintAt(b, i)
	return i
}

// isShortASCII settles most names and codes without a call.
func isShortASCII(b []byte) bool {
	return len(b) >= 8 && len(b) <= 16 && (binary.LittleEndian.Uint64(b)|binary.LittleEndian.Uint64(b[len(b)-8:]))&highBits == 0
}

// checkPacked returns the reason why packed values are invalid, if they are.
func (s *slot) checkPacked(step step, b []byte) string {
	i := 0
	switch step {
	case packedFixed32Step:
		i = len(b) &^ 3
	case packedFixed64Step:
		i = len(b) &^ 7
	case packedVarintStep:
		for i >= 0 && len(b)-i >= 8 { // all varints that end within 8 bytes are valid
			if ends := ^binary.LittleEndian.Uint64(b[i:]) & highBits; ends != 0 {
				i += 8 - bits.LeadingZeros64(ends)/8
			} else {
				_, i = varintAt(b, i)
			}
		}
		if i >= 0 && i < len(b) && b[len(b)-1] < 0x80 {
			i = len(b)
		}
	case packedEnumStep:
		for i >= 0 && i < len(b) {
			var number uint64
			number, i = varintAt(b, i)
			if i >= 0 && !s.values.has(number) {
				return s.notInEnum()
			}
		}
	}
	if i != len(b) {
		return truncated
	}
	return ""
}

func (s *slot) notInEnum() string { return "the number is no value of enum " + s.field.enum.fullName }

// unexpected returns the length of a value that may be skipped. The tag is between before and
// after.
func (v validator) unexpected(l *layout, tag uint64, before, after []byte) (int, *format.InvalidRecord) {
	number, wire := protowire.DecodeTag(tag)
	var reason string
	switch s := l.slot(tag >> 3); {
	case !number.IsValid() || wire == protowire.EndGroupType || wire > protowire.Fixed32Type:
		reason = "a tag is invalid"
	case s.field != nil:
		return 0, s.fault(before, fmt.Sprintf("the value has the wire type %s, and %s has %s",
			wireTypeNames[wire], s.field.describeType(), wireTypeNames[wireType(s.field.kind)]))
	case !v.skipUnknown && !covers(l.extensible, int64(number)):
		reason = fmt.Sprintf("%s has no field with the number %d", l.message.fullName, number)
	default:
		if size := protowire.ConsumeFieldValue(number, wire, after); size >= 0 {
			return size, nil
		}
		reason = fmt.Sprintf("the value with the field number %d is cut off or invalid", number)
	}
	return 0, &format.InvalidRecord{Reason: reason}
}

var wireTypeNames = [...]string{"VARINT", "I64", "LEN", "SGROUP", "EGROUP", "I32"}

// checkRequired gets the required fields that a message has: as bits, or all of them as a list.
func (l *layout) checkRequired(seen uint64, seenAll []bool) *format.InvalidRecord {
	missing := -1
	if seenAll != nil {
		missing = slices.Index(seenAll[1:], false)
	} else if seen != l.requiredBits {
		missing = bits.TrailingZeros64(^seen)
	}
	if missing < 0 {
		return nil
	}
	return &format.InvalidRecord{Field: l.required[missing].name, Reason: "it is required and missing"}
}

// countField counts the values with a number among valid fields.
func countField(b []byte, wanted int64) (count int) {
	for {
		number, _, size := protowire.ConsumeField(b)
		if size < 0 {
			return count
		}
		if int64(number) == wanted {
			count++
		}
		b = b[size:]
	}
}

func (s *slot) fault(before []byte, reason string) *format.InvalidRecord {
	return s.enclose(before, &format.InvalidRecord{Reason: reason})
}

// enclose puts the field at the start of the path of a fault. The fields before it give its index.
func (s *slot) enclose(before []byte, invalid *format.InvalidRecord) *format.InvalidRecord {
	name := s.field.name
	if s.field.isRepeated() && !s.field.isPackable() {
		name = fmt.Sprintf("%s[%d]", name, countField(before, s.field.number))
	}
	invalid.Field = shortPath(strings.TrimSuffix(name+"."+invalid.Field, "."))
	return invalid
}

// shortPath cuts the path of a deep value.
func shortPath(path string) string {
	const bytesMax = 300
	if len(path) <= bytesMax {
		return path
	}
	return strings.ToValidUTF8(path[:bytesMax-3], "") + "..."
}
