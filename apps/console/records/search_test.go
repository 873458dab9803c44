//go:build integration

package records

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"html"
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// encode registers a schema, and returns a value of it.
func (s *site) encode(subject string, schema sr.Schema, value string) []byte {
	_, err := s.registry.API.CreateSchema(s.Context(), subject, schema)
	s.must(err)
	registered, err := s.registry.ByVersion(s.Context(), subject, rest.Latest)
	s.must(err)
	encoder, err := registered.Encoder("")
	s.must(err)
	data, err := encoder.Encode([]byte(value))
	s.must(err)
	return data
}

// shown returns the text of a record's page.
func (s *site) shown(topic string, offset int64, query string) string {
	return html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(s.get(web.RecordURL(topic, 0, offset)+query), ""))
}

func TestRecordsAreDecodedAndFound(t *testing.T) {
	s := newSite(t)
	s.create("t", 1)
	avro := s.encode("t-value", sr.Schema{Schema: `"long"`}, "123456")
	protobuf := s.encode("other", sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax="proto3"; message M { int32 amount = 1; }`},
		`{"amount":4711}`)
	packed, err := msgpack.Marshal(map[string]any{"id": uint64(math.MaxUint64)})
	s.must(err)
	s.produce(s.kafka, "t",
		&kgo.Record{Key: []byte("eu-1"), Value: []byte(`{"id":9007199254740993,"city":"M\u00fcnchen\/S\u00dcD \ud83d\ude00","price":1.10}`)},
		&kgo.Record{Key: []byte{}, Value: []byte(`{"id":9007199254740992}`)},
		&kgo.Record{Key: avro, Value: avro}, // the key is a 64-bit integer that fits the values' schema
		&kgo.Record{Value: protobuf}, &kgo.Record{Value: packed},
		&kgo.Record{Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("one")}, {Key: "h", Value: []byte("two")}, {Key: "n"}}})
	long := fmt.Sprint(binary.BigEndian.Uint64(avro))
	for _, c := range [][3]string{
		{"text", "MÜNCHEN/süd 😀", "0/0"}, {"text", `"price": 1.10`, "0/0"}, {"text", "123456", "0/2"}, {"text", "4711", "0/3"},
		{"text", "18446744073709551615", "0/4"}, {"text", "ONE", "0/5"}, {"key", "eu-1", "0/0"}, {"key", "eu", ""},
		{"filter", "value.id == 9007199254740993", "0/0"}, {"filter", "value.id == 18446744073709551615u", "0/4"},
		{"filter", "value.price > 1 && key.matches('^eu')", "0/0"}, {"filter", "value.amount == 4711", "0/3"},
		{"filter", "value == null && headers.h == 'two' && headers.n == null", "0/5"}, {"filter", "key == ''", "0/1"},
		{"filter", "has(record.value.city) && record.offset == 0 && timestamp.getFullYear('+02:00') > 2000", "0/0"},
	} {
		s.expectPlaces(s.search("t", c[0], c[1]), c[2])
	}
	s.expectPlaces(s.search("t", "key", long, "keys", "int64"), "0/2")
	s.expect(s.shown("t", 0, ""), "{\n  \"id\": 9007199254740993,\n  \"city\": \"München/SÜD 😀\",\n  \"price\": 1.10\n}")
	s.expect(s.shown("t", 1, ""), "Keyempty")
	s.expect(s.shown("t", 2, ""), "Keyhex", "As a 64-bit integer: "+long, "ValueAvrot-value")
	s.expect(s.shown("t", 0, "&values=int32"), "Not decoded: it is no int32")
	s.expect(s.shown("t", 5, ""), "Valuenull", "honehtwonnull")
	s.expect(s.search("t", "filter", "offset > 1 && valeu").text, "column 15: undeclared reference to 'valeu'")

	s.expect(s.get(web.URL("records-export", "topic", "t")), `"key":"","key_format":"text","value":{"id":9007199254740992}`,
		`"value":123456,"value_format":"avro"`, `"headers":[{"name":"h","value":"one"},{"name":"h","value":"two"},{"name":"n","value":null}]}`)
	s.produce(s.kafka, "t", kgo.KeyStringRecord("=cmd()", "+1"))
	s.expect(s.get(web.URL("records-export", "topic", "t", "format", "csv", "key", "=cmd()")), ",'=cmd(),text,'+1,text,[],\n")
}

func TestAFilterCannotDoHarm(t *testing.T) {
	s := newSite(t)
	s.create("t", 1)
	s.produce(s.kafka, "t", values(`{"text":"`+strings.Repeat("a", 500_000)+`","list":[`+strings.Repeat("1,", 5000)+`1]}`)...)
	double := func(start, step string) string {
		return "[" + start + "]" + strings.Repeat(".map(a,"+step+")", 7)
	}
	const costly = "needs too much time or memory"
	for expression, wanted := range map[string]string{
		"value.list.all(a, value.list.all(b, value.list.all(c, a == c)))":        costly,
		double("value.text", "a+a+a+a+a+a+a+a+a+a") + ".size() == 1":             costly,
		double("value.list", "a+a+a+a+a+a+a+a+a+a") + ".exists(a, 2 in a)":       costly,
		double("value.list", "[a,a,a,a,a,a,a,a,a,a]") + ".exists(a, a != a)":     costly,
		"value.list.map(a, value.text + value.text).size() == 1":                 costly,
		"value.list.map(a, value.text.lowerAscii() + string(a)).size() == 1":     costly,
		"value.text.matches('(a?){200}b')":                                       "too long for this regular expression",
		"value.text.matches('(a{30}){30}(b{30}){30}')":                           "too large",
		"key.matches(value.text)":                                                "in quotes",
		"timestamp.getHours('Europe/Berlin') == 1":                               "as an offset",
		strings.Repeat("(", 400) + "true" + strings.Repeat(")", 400) + " && 1+1": "not valid",
	} {
		s.expect(s.search("t", "filter", expression).text, wanted)
	}
}

func TestASearchStopsWhenItsPageIsLeft(t *testing.T) {
	s := newSite(t)
	s.create("t", 1)
	s.produce(s.kafka, "t", values(slices.Repeat([]string{"[" + strings.Repeat("1,", 100) + "1]"}, 50_000)...)...)
	s.events(web.URL("records-search", "topic", "t", "filter", "value.exists(a, value.exists(b, a != b))"), func(e event) bool {
		s.expect(string(e.Footer), "Searching: 0 found in", "of 50,000 records")
		return false
	})
	for deadline := time.Now().Add(20 * time.Second); s.running.Load() > 0; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the search, which takes minutes, goes on")
		}
	}
}

func TestHugeRecordsAndBatchesDoNoHarm(t *testing.T) {
	s := newSite(t)
	s.create("t", 1)
	large := func(codec kgo.CompressionCodec) *kgo.Client {
		return s.newClient(kgo.ProducerBatchMaxBytes(190<<20), kgo.BrokerMaxWriteBytes(200<<20), kgo.ProducerBatchCompression(codec))
	}
	huge := append(bytes.Repeat([]byte("x"), 14<<20), "needle"...)
	s.produce(large(kgo.NoCompression()), "t", &kgo.Record{Value: huge})
	s.produce(large(kgo.ZstdCompression()), "t", &kgo.Record{Value: huge})
	s.produce(large(kgo.ZstdCompression()), "t", &kgo.Record{Value: make([]byte, 130<<20)})
	s.produce(s.kafka, "t", values(strings.Repeat("[", 5000)+strings.Repeat("]", 5000), strings.Repeat("\x91", 500_000)+"\x01",
		"\xdd\xff\xff\xff\xff")...)
	l := s.search("t")
	s.expectPlaces(l, "0/5 0/4 0/3 0/1 0/0")
	s.expect(l.text, "offsets 2 to 2: the batch is larger")
	s.expectPlaces(s.search("t", "text", "needle", "from", "1"), "0/1 0/0")
	s.expect(s.search("t", "filter", "value == 1", "from", "0").text, "Some records were not examined")
	for _, offset := range []int64{0, 3, 4, 5} {
		if page := s.get(web.RecordURL("t", 0, offset)); len(page) > 200_000 || !strings.Contains(page, "Download value") {
			t.Errorf("the page of offset %d has %d bytes: %.2000s", offset, len(page), page)
		}
	}
	if s.get(web.URL("record-download", "topic", "t", "partition", "0", "offset", "1")) != string(huge) {
		t.Error("the download differs")
	}
	s.expect(s.get(web.URL("records-export", "topic", "t", "from", "0")), `"value_format":"omitted"`, `{"incomplete":`)

	s.create("tiny", 1)
	producer := s.newClient(kgo.ProducerBatchMaxBytes(20<<20), kgo.ManualFlushing())
	for range 200_000 {
		producer.Produce(t.Context(), &kgo.Record{Topic: "tiny"}, nil)
	}
	s.must(producer.Flush(t.Context()))
	if l := s.list(s.search("tiny").older); len(l.places) != pageRows || l.places[0] != "0/199949" {
		t.Errorf("the second page has %v", l.places)
	}
}

func BenchmarkSearchForAText(b *testing.B) {
	s := newSite(b)
	s.create("t", 6)
	const count, size = 200_000, 1000
	producer := s.newClient(kgo.ProducerBatchCompression(kgo.NoCompression()))
	for i := range count {
		value := fmt.Appendf(nil, `{"id":%d,"note":"%s`, i, strings.Repeat("A quick brown fox, 17 lazy dogs. ", 40))
		producer.Produce(b.Context(), &kgo.Record{Topic: "t", Partition: int32(i % 6), Value: append(value[:size-2], `"}`...)}, nil)
	}
	s.must(producer.Flush(b.Context()))
	b.SetBytes(count * size)
	for b.Loop() {
		s.expect(s.search("t", "text", "quick silver").text, "0 found in 200,000 records")
	}
}
