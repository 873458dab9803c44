//go:build integration

package codecs

import (
	"crypto/rand"
	"encoding/json"
	"math"
	"math/big"
	"testing"

	"github.com/troupe-broker/troupe/sdk/schema"
)

func TestJSONRoundsNoNumberAndCutsNoArray(t *testing.T) {
	w := newWorld(t)
	type celsius float32
	type reading struct {
		ID     int64
		Wide   float64
		Quoted float64 `json:",string"`
		Narrow map[string][]*celsius
		Pair   [2]int
	}
	exact, rounding := schema.JSON[reading](w.registry), schema.JSON[reading](w.registry, schema.AllowRounding())
	for _, kept := range []string{`{"Wide":0.1}`, `{"Wide":0.10000000000000001}`, `{"Wide":-1.50000000000000000000E+3}`,
		`{"Wide":1e23}`, `{"Wide":5e-324}`, `{"Wide":0e-999}`, `{"Wide":9007199254740992}`, `{"Pair":[1,2]}`,
		`{"ID":9007199254740993,"other":9007199254740993}`, `{"Narrow":{"a":[21.3,null,16777216]}}`} {
		w.ok(errorOf(exact.Decode([]byte(kept))))
	}
	for _, rounded := range []string{`{"Wide":9007199254740993}`, `{"Wide":0.33333333333333333333}`, `{"Wide":1e-400}`,
		`{"Quoted":"9007199254740993"}`, `{"Narrow":{"a":[16777217]}}`, `{"Narrow":{"a":[0.123456789]}}`} {
		w.fails(errorOf(exact.Decode([]byte(rounded))), nil, "would round the number", "AllowRounding")
		w.ok(errorOf(rounding.Decode([]byte(rounded))))
	}
	w.fails(errorOf(rounding.Decode([]byte(`{"Pair":[1,2,3]}`))), nil, "an array of 3 items", "use a slice")
}

// single is a record with one field.
type single[T any] struct{ V T }

func singleOf(fieldType string) schema.Option {
	return schema.Text(`{"type":"record","name":"Row","fields":[{"name":"V","type":` + fieldType + `}]}`)
}

// writeAs writes a value in a field of a type.
func writeAs[T any](w *world, fieldType string, value T, options ...schema.Option) ([]byte, error) {
	options = append(options, singleOf(fieldType), schema.Subject(rand.Text()))
	return schema.Avro[single[T]](w.registry, options...).Encode(single[T]{value})
}

func TestAvroWritesNoRoundedNumber(t *testing.T) {
	w := newWorld(t)
	const float, double = `"float"`, `"double"`
	for _, kept := range []any{0.1, float64(float32(0.1)), math.Inf(1), math.NaN(), 16777216, json.Number("2.5")} {
		w.ok(errorOf(writeAs(w, float, kept)))
	}
	for _, rounded := range []any{0.123456789, 1e300, 16777217, uint32(16777217), json.Number("0.123456789")} {
		w.fails(errorOf(writeAs(w, float, rounded)), nil, "would round the number", "AllowRounding")
		w.ok(errorOf(writeAs(w, float, rounded, schema.AllowRounding())))
	}
	w.fails(errorOf(writeAs(w, double, int64(1<<53+1))), nil, "would round the number 9007199254740993")
	w.fails(errorOf(writeAs(w, `{"type":"array","items":["null","float"]}`, []*float64{nil, new(0.123456789)})), nil,
		"would round the number")

	subject := schema.Subject(rand.Text())
	must(schema.Avro[single[float32]](w.registry, singleOf(float), subject).Encode(single[float32]{}))
	generic := schema.Avro[map[string]any](w.registry, subject)
	w.ok(errorOf(generic.Encode(map[string]any{"V": 0.1})))
	w.fails(errorOf(generic.Encode(map[string]any{"V": 0.123456789})), nil, "would round the number")
}

func TestAvroReadsNoRoundedNumber(t *testing.T) {
	w := newWorld(t)
	const double, decimal = `"double"`, `{"type":"bytes","logicalType":"decimal","precision":30,"scale":2}`
	narrow := schema.Avro[single[float32]](w.registry, singleOf(double))
	w.same(must(narrow.Decode(must(writeAs(w, double, 0.1)))).V, float32(0.1))
	long := must(writeAs(w, double, 0.123456789))
	w.fails(errorOf(narrow.Decode(long)), nil, "would round the number 0.123456789")
	w.ok(errorOf(schema.Avro[single[float32]](w.registry, singleOf(double), schema.AllowRounding()).Decode(long)))

	amounts := schema.Avro[single[float64]](w.registry, singleOf(decimal))
	w.same(must(amounts.Decode(must(writeAs(w, decimal, big.NewRat(1999, 100))))).V, 19.99)
	large := must(writeAs(w, decimal, big.NewRat(1234567890123456789, 100)))
	w.fails(errorOf(amounts.Decode(large)), nil, "would round the number 12345678901234567.89")
}

func TestAvroPromotesNoIntegerToARoundedFloat(t *testing.T) {
	w := newWorld(t)
	w.same(must(reread[single[float64]](w, single[int64]{1 << 60})).V, float64(1<<60))
	w.fails(errorOf(reread[single[float64]](w, single[int64]{math.MaxInt64})), nil, "the field V", "would round")
	w.fails(errorOf(reread[single[float32]](w, single[int32]{1<<24 + 1})), nil, "16777217", "AllowRounding")
	rounding := schema.Avro[single[float64]](w.registry, schema.Name("Row"), schema.AllowRounding())
	w.same(must(rounding.Decode(must(writeAs(w, `"long"`, int64(1<<53+1))))).V, float64(1<<53))
}
