package convert

import (
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// tryOpen returns the converter with a simple name. settings are NAME=VALUE.
func tryOpen(name string, use connect.Use, settings ...string) (_ connect.Converter, err error) {
	values := map[string]string{}
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		values[name] = value
	}
	for _, c := range Classes() {
		if simpleName(c.Name) == name+"Converter" {
			use.Config, err = connect.NewConfig(c.Settings, values)
			if err != nil {
				return nil, err
			}
			return c.New(use)
		}
	}
	panic(name)
}

func open(name string, settings ...string) connect.Converter {
	return must(tryOpen(name, connect.Use{}, settings...))
}

// envelope returns data with all attributes of its schema, for comparisons.
func envelope(t testing.TB, d connect.Data) string {
	return string(must(open("Json").Encode(t.Context(), "", d)))
}

func fromEnvelope(t testing.TB, text string) connect.Data {
	return must(open("Json").Decode(t.Context(), "", []byte(text), nil))
}

func readable(d connect.Data) string { return string(must(AppendReadableJSON(nil, d))) }

func equal[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}

func fails(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got the error %v, want one with %q", err, want)
	}
}

const row = `{"type":"struct","fields":[{"type":"int32","optional":false,"field":"id"},{"type":"int8","optional":true,"field":"tiny"},` +
	`{"type":"int16","optional":false,"default":7,"field":"small"},{"type":"float","optional":true,"field":"real"},` +
	`{"type":"double","optional":true,"field":"wide"},{"type":"string","optional":true,"default":"none","field":"note"},` +
	`{"type":"bytes","optional":true,"name":"org.apache.kafka.connect.data.Decimal","version":1,` +
	`"parameters":{"scale":"2","connect.decimal.precision":"10"},"default":"/h3A","field":"price"},` +
	`{"type":"struct","fields":[{"type":"int32","optional":false,"field":"scale"},{"type":"bytes","optional":false,"field":"value"}],` +
	`"optional":true,"name":"io.debezium.data.VariableScaleDecimal","version":1,"doc":"Variable scaled decimal","field":"ratio"},` +
	`{"type":"int64","optional":true,"name":"io.debezium.time.MicroTimestamp","version":1,"field":"at"},` +
	`{"type":"int32","optional":true,"name":"org.apache.kafka.connect.data.Date","version":1,"field":"day"},` +
	`{"type":"int32","optional":false,"name":"org.apache.kafka.connect.data.Time","version":1,"field":"time"},` +
	`{"type":"int64","optional":true,"name":"org.apache.kafka.connect.data.Timestamp","version":1,"field":"stamp"},` +
	`{"type":"string","optional":true,"name":"io.debezium.data.Enum","version":1,"parameters":{"allowed":"sad,\"zwölf\""},"field":"mood"},` +
	`{"type":"array","items":{"type":"int32","optional":true},"optional":true,"field":"list"},` +
	`{"type":"map","keys":{"type":"string","optional":false},"values":{"type":"string","optional":true},"optional":true,"field":"tags"},` +
	`{"type":"map","keys":{"type":"int32","optional":false},"values":{"type":"boolean","optional":false},"optional":false,"field":"flags"}],` +
	`"optional":true,"name":"my-shop.public.items.Value"`

// change is an update as Debezium writes it, with nulls before and values after.
const change = `{"schema":{"type":"struct","fields":[` + row + `,"field":"before"},` + row + `,"field":"after"},` +
	`{"type":"string","optional":false,"field":"op"}],"optional":false,"name":"my-shop.public.items.Envelope","version":2},"payload":` +
	`{"before":{"id":0,"tiny":null,"small":0,"real":null,"wide":null,"note":null,"price":null,"ratio":null,"at":null,"day":null,"time":0,` +
	`"stamp":null,"mood":null,"list":null,"tags":null,"flags":[]},"after":{"id":-1,"tiny":-128,"small":32767,"real":"NaN","wide":1.0E-4,` +
	`"note":"two\nlines \u001F ö","price":"BNI=","ratio":{"scale":5,"value":"BMsv"},"at":9223372036854775807,"day":-1,"time":45296789,` +
	`"stamp":-1,"mood":"","list":[null,1,null,0],"tags":{"b":null,"a":""},"flags":[[2,true],[0,false]]},"op":"u"}}`

// generator makes random schemas and values.
type generator struct {
	*rand.Rand
	// isFlat keeps arrays and maps out of arrays.
	isFlat bool
}

func (g generator) schema(t connect.Type, depth int) *connect.Schema {
	inner := func(last connect.Type) *connect.Schema {
		if depth > 2 {
			last = connect.TypeBytes
		}
		return g.schema(connect.Type(1+g.IntN(int(last))), depth+1)
	}
	s := &connect.Schema{Type: t, Optional: depth > 0 && g.IntN(2) == 0, Name: []string{"", "", "a.Same", "b-c.string", "f0"}[g.IntN(5)]}
	switch t {
	case connect.TypeBytes:
		if g.IntN(2) == 0 {
			s = DecimalSchema(g.IntN(5), s.Optional)
		}
	case connect.TypeArray:
		s.Items = inner(connect.TypeStruct)
		for g.isFlat && (s.Items.Type == connect.TypeArray || s.Items.Type == connect.TypeMap) {
			s.Items = inner(connect.TypeStruct)
		}
	case connect.TypeMap:
		s.Keys = &connect.Schema{Type: []connect.Type{connect.TypeString, connect.TypeInt16}[g.IntN(2)], Optional: g.IntN(4) == 0}
		s.Items = inner(connect.TypeStruct)
	case connect.TypeStruct:
		for i := range 1 + g.IntN(6) {
			s.Fields = append(s.Fields, connect.Field{Name: fmt.Sprint("f", i), Schema: inner(connect.TypeStruct)})
		}
	}
	if depth > 0 && t <= connect.TypeBytes && g.IntN(4) == 0 {
		s.Default = g.value(s)
	}
	return s
}

func (g generator) value(s *connect.Schema) any {
	if s.Optional && g.IntN(3) == 0 {
		return nil
	}
	n := int64(g.Uint64()) >> g.IntN(64) * int64(g.IntN(3)-1)
	switch s.Type {
	case connect.TypeFloat32:
		return math.Float32frombits(uint32(n))
	case connect.TypeFloat64:
		return math.Float64frombits(uint64(n))
	case connect.TypeBoolean:
		return n > 0
	case connect.TypeString:
		return []string{"", "plain", "\"\\\x00\t/", "ö😀\u2028", "{\"payload\":,"}[g.IntN(5)]
	case connect.TypeBytes:
		return DecimalBytes(big.NewInt(n))
	case connect.TypeArray:
		items := []any{}
		for range g.IntN(4) {
			items = append(items, g.value(s.Items))
		}
		return items
	case connect.TypeMap:
		if g.IntN(3) == 0 {
			return connect.Map{}
		}
		return connect.Map{{Key: g.value(s.Keys), Value: g.value(s.Items)}}
	case connect.TypeStruct:
		v := &connect.Struct{Schema: s}
		for _, f := range s.Fields {
			v.Values = append(v.Values, g.value(f.Schema))
		}
		return v
	}
	value, _ := integer(s.Type, n)
	return value
}

// roundTrips checks random data. A record with a changed byte must cause no panic.
func roundTrips(t *testing.T, c connect.Converter, topic string, count int, isFlat bool) {
	g := generator{rand.New(rand.NewPCG(1, 2)), isFlat}
	for i := 0; i < count && !t.Failed(); i++ {
		s, topic := g.schema(connect.TypeStruct, 0), fmt.Sprint(topic, i)
		for range 5 {
			d := connect.Data{Schema: s, Value: g.value(s)}
			data, err := c.Encode(t.Context(), topic, d)
			if err != nil {
				t.Fatal(err, envelope(t, d))
			}
			equal(t, envelope(t, must(c.Decode(t.Context(), topic, data, nil))), envelope(t, d))
			if len(data) > 6 {
				data[6+g.IntN(len(data)-6)] = byte(g.Uint32())
				if broken, err := c.Decode(t.Context(), topic, data, nil); err == nil {
					_, _ = open("Json").Encode(t.Context(), "", broken) // a text can be broken too
				}
			}
		}
	}
}
