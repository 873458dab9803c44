package kafkatools

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// deserializer turns a key, a value or a header into text.
type deserializer struct {
	// size is the one that the bytes must have; zero: any.
	size int
	text func([]byte) string
}

// deserializers has the classes of org.apache.kafka.common.serialization.
var deserializers = map[string]deserializer{
	"StringDeserializer":  {0, func(b []byte) string { return validUTF8(string(b)) }},
	"ShortDeserializer":   {2, func(b []byte) string { return fmt.Sprint(int16(binary.BigEndian.Uint16(b))) }},
	"IntegerDeserializer": {4, func(b []byte) string { return fmt.Sprint(int32(binary.BigEndian.Uint32(b))) }},
	"LongDeserializer":    {8, func(b []byte) string { return fmt.Sprint(int64(binary.BigEndian.Uint64(b))) }},
	"FloatDeserializer": {4, func(b []byte) string {
		return formatFloat(float64(math.Float32frombits(binary.BigEndian.Uint32(b))), 32)
	}},
	"DoubleDeserializer": {8,
		func(b []byte) string { return formatFloat(math.Float64frombits(binary.BigEndian.Uint64(b)), 64) }},
}

const serialization = "org.apache.kafka.common.serialization."

// formatterColumns are in the order of the output. Each has a property print.NAME.
const formatterColumns = "timestamp partition offset delivery epoch headers key value"

// formatter prints records as Kafka's DefaultMessageFormatter does.
type formatter struct {
	columns []string
	// properties has all separators, also those that the user has not set.
	properties map[string]string
}

// newFormatter takes the formatter's properties. A mistake is noted in o.err.
func newFormatter(o *options, given map[string]string) *formatter {
	o.refuseOthers(given, "print."+strings.ReplaceAll(formatterColumns, " ", " print.")+
		" key.separator line.separator headers.separator null.literal key.deserializer value.deserializer headers.deserializer")
	f := &formatter{properties: map[string]string{
		"print.value": "true", "key.separator": "\t", "line.separator": "\n", "headers.separator": ",",
		"null.literal": "null",
	}}
	for name, value := range given {
		f.properties[name] = value
		if strings.HasSuffix(name, ".deserializer") {
			class, isKafkas := strings.CutPrefix(value, serialization)
			o.check(isKafkas && deserializers[class].text != nil, "the deserializer %s is not supported", value)
		}
	}
	for _, column := range strings.Fields(formatterColumns) {
		if isTrue(f.properties["print."+column]) {
			f.columns = append(f.columns, column)
		}
	}
	switch class := o.value("formatter"); class {
	case "", "org.apache.kafka.tools.consumer.DefaultMessageFormatter", "kafka.tools.DefaultMessageFormatter":
	case "org.apache.kafka.tools.consumer.NoOpMessageFormatter", "kafka.tools.NoOpMessageFormatter":
		f.columns = nil
	default:
		o.fail(usagef("the formatter %s is not supported", class))
	}
	return f
}

// appendRecord appends the line of a record. After an error, it has appended the line's start.
func (f *formatter) appendRecord(b []byte, r *kgo.Record) (_ []byte, err error) {
	for i, column := range f.columns {
		b, err = f.appendColumn(b, r, column)
		if err != nil {
			return b, err
		}
		if i < len(f.columns)-1 {
			b = append(b, f.properties["key.separator"]...)
		} else {
			b = append(b, f.properties["line.separator"]...)
		}
	}
	return b, nil
}

func (f *formatter) appendColumn(b []byte, r *kgo.Record, column string) ([]byte, error) {
	switch column {
	case "timestamp":
		switch r.Attrs.TimestampType() {
		case 0:
			return strconv.AppendInt(append(b, "CreateTime:"...), r.Timestamp.UnixMilli(), 10), nil
		case 1:
			return strconv.AppendInt(append(b, "LogAppendTime:"...), r.Timestamp.UnixMilli(), 10), nil
		}
		return append(b, "NO_TIMESTAMP"...), nil
	case "partition":
		return fmt.Appendf(b, "Partition:%d", r.Partition), nil
	case "offset":
		return fmt.Appendf(b, "Offset:%d", r.Offset), nil
	case "delivery":
		return append(b, "Delivery:NOT_PRESENT"...), nil
	case "epoch":
		return append(b, "Epoch:NOT_PRESENT"...), nil // Kafka's tool drops it before it formats
	case "headers":
		return f.appendHeaders(b, r.Headers)
	case "key":
		return f.appendField(b, r.Key, "key.deserializer")
	}
	return f.appendField(b, r.Value, "value.deserializer")
}

func (f *formatter) appendHeaders(b []byte, headers []kgo.RecordHeader) (_ []byte, err error) {
	if len(headers) == 0 {
		return append(b, "NO_HEADERS"...), nil
	}
	for i, h := range headers {
		if i > 0 {
			b = append(b, f.properties["headers.separator"]...)
		}
		b, err = f.appendField(append(b, h.Key+":"...), h.Value, "headers.deserializer")
		if err != nil {
			break
		}
	}
	return b, err
}

// appendField appends bytes with the deserializer that a property names. As in Kafka, the
// deserializer gets the null literal in place of null.
func (f *formatter) appendField(b, field []byte, property string) ([]byte, error) {
	if field == nil {
		field = []byte(f.properties["null.literal"])
	}
	class := strings.TrimPrefix(f.properties[property], serialization)
	d, ok := deserializers[class]
	if !ok {
		return append(b, field...), nil
	}
	if d.size != 0 && d.size != len(field) {
		return b, kafkaErrorf("Size of data received by %s is not %d", class, d.size)
	}
	return append(b, d.text(field)...), nil
}
