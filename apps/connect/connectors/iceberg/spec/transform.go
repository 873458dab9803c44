package spec

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/murmur3"
)

// transform derives a partition's value from a column.
type transform struct {
	name string
	// width is the parameter of bucket and truncate.
	width          int
	source, result Type
}

// newTransform binds a stored transform, such as "bucket[8]", to the type of its column.
func newTransform(stored string, source Type) (transform, error) {
	name, parameter, _ := strings.Cut(strings.ToLower(stored), "[")
	width, err := strconv.ParseInt(strings.TrimSuffix(parameter, "]"), 10, 32)
	hasWidth := err == nil && width > 0
	t := transform{name: name, width: int(width), source: source, result: Type{Kind: Int}}
	is := func(kinds ...Kind) bool { return slices.Contains(kinds, source.Kind) }
	fits := true
	switch {
	case name == "identity", name == "void":
		t.result = source
	case name == "bucket" && hasWidth:
		fits = !is(Boolean, Float, Double)
	case name == "truncate" && hasWidth:
		t.result = source
		fits = is(Int, Long, Decimal, String, Binary)
	case name == "year", name == "month":
		fits = is(Date, Timestamp, TimestampTZ)
	case name == "day":
		t.result.Kind = Date
		fits = is(Date, Timestamp, TimestampTZ)
	case name == "hour":
		fits = is(Timestamp, TimestampTZ)
	default:
		return t, fmt.Errorf("the transform %.40q is not supported", stored)
	}
	if !fits || is(Unknown, Struct, List, Map) {
		return t, fmt.Errorf("the transform %s does not apply to a column of type %s", name, source)
	}
	return t, nil
}

// apply returns the partition's value. It shares no bytes with v.
func (t *transform) apply(v any) any {
	if v == nil || t.name == "void" {
		return nil
	}
	switch t.name {
	case "identity":
		if _, ok := v.([]byte); ok {
			return AppendValue([]byte{}, t.source, v)
		}
		return v
	case "bucket":
		return int32(t.hash(v)&math.MaxInt32) % int32(t.width)
	case "truncate":
		return t.truncate(v)
	}
	days, _ := v.(int32)
	if micros, ok := v.(int64); ok {
		if t.name == "hour" {
			return int32(floorDivide(micros, hourMicros))
		}
		days = int32(floorDivide(micros, dayMicros))
	}
	if t.name == "day" {
		return days
	}
	year, month, _ := dayStart(days).Date()
	if t.name == "year" {
		return int32(year - 1970)
	}
	return int32((year-1970)*12 + int(month) - 1)
}

func dayStart(days int32) time.Time { return time.Unix(int64(days)*24*3600, 0).UTC() }

func floorDivide(n, by int64) int64 {
	if n%by < 0 {
		return n/by - 1
	}
	return n / by
}

func (t *transform) hash(v any) uint32 {
	var room [16]byte
	switch v := v.(type) {
	case int32:
		return murmur3.Sum32(binary.LittleEndian.AppendUint64(room[:0], uint64(v)))
	case string:
		return murmur3.StringSum32(v)
	}
	return murmur3.Sum32(AppendValue(room[:0], t.source, v))
}

// truncate rounds down. The least integers wrap around, as in Java.
func (t *transform) truncate(v any) any {
	width := int64(t.width)
	switch v := v.(type) {
	case int32:
		return int32(floorDivide(int64(v), width) * width)
	case int64:
		return floorDivide(v, width) * width
	case string:
		return truncateText(v, t.width)
	case []byte:
		if t.source.Kind == Binary {
			return bytes.Clone(v[:min(len(v), t.width)])
		}
		const size = 17
		n := bigDecimal(v)
		n.Sub(n, new(big.Int).Mod(n, big.NewInt(width)))
		return TrimDecimal(n.Mod(n, new(big.Int).Lsh(big.NewInt(1), 8*size)).FillBytes(make([]byte, size)))
	}
	return nil
}

func truncateText(text string, characters int) string {
	for i := range text {
		if characters == 0 {
			return text[:i]
		}
		characters--
	}
	return text
}

// format returns a partition's value for people.
func (t *transform) format(v any) string {
	n, _ := v.(int32)
	micros, _ := v.(int64)
	data, isBytes := v.([]byte)
	switch kind := t.result.Kind; {
	case v == nil:
		return "null"
	case t.name == "year":
		return fmt.Sprintf("%04d", 1970+n)
	case t.name == "month":
		return dayStart(0).AddDate(0, int(n), 0).Format("2006-01")
	case t.name == "hour":
		return time.Unix(int64(n)*3600, 0).UTC().Format("2006-01-02-15")
	case kind == Date:
		return dayStart(n).Format(time.DateOnly)
	case kind == Time:
		return time.UnixMicro(micros).UTC().Format("15:04:05.999999")
	case kind == Timestamp, kind == TimestampTZ:
		return time.UnixMicro(micros).UTC().Format("2006-01-02T15:04:05.999999")
	case kind == Decimal:
		scale := min(t.result.Scale, PrecisionMax)
		unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil)
		return new(big.Rat).SetFrac(bigDecimal(data), unit).FloatString(scale)
	case kind == UUID && len(data) == 16:
		return fmt.Sprintf("%x-%x-%x-%x-%x", data[:4], data[4:6], data[6:8], data[8:10], data[10:])
	case isBytes:
		return base64.RawURLEncoding.EncodeToString(data)
	}
	return fmt.Sprint(v)
}
