package recordfile

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/partitioner"
)

func TestExportsOfOtherTools(t *testing.T) {
	const (
		whole     = `1795176000123 "k" "{\"a\":1}" [{h v}]`
		tombstone = `1795176000123 "k" null []`
		iso       = `"2026-11-20T13:00:00.123+01:00"`
	)
	for _, c := range []struct{ text, want string }{
		// rpk
		{`{"topic":"t","key":"k","value":"{\"a\":1}","headers":[{"key":"h","value":"v"}],"timestamp":1795176000123,"partition":1,"offset":2}`, whole},
		{`{"topic":"t","key":"k","timestamp":1795176000123,"partition":1,"offset":2}`, tombstone},
		// kaf
		{`{"headers":[{"Key":"aA==","Value":"dg=="}],"key":"k","offset":2,"partition":1,"payload":{"a":1},"timestamp":@}`, whole},
		{`{"key":"","offset":2,"partition":1,"payload":"v","timestamp":@}`, `1795176000123 null "v" []`},
		{`{"key":"k","offset":2,"partition":1,"payload":"","timestamp":@}`, "kaf prints a tombstone like"},
		// kafkactl and kafbat
		{`{"Partition":1,"Offset":2,"Headers":{"h":"v"},"Key":"k","Value":"{\"a\":1}","Timestamp":@}`, whole},
		{`{"Offset":2,"Key":"k","Partition":1,"Headers":{},"Timestamp":@}`, tombstone},
		// AKHQ
		{`{"partition":1,"offset":2,"timestamp":"2026-11-20T12:00:00.123Z[UTC]","keySchemaId":null,"headers":[{"key":"h","value":"v"}],"key":"k","value":"{\"a\":1}"}`, whole},
		{`{"valueSchemaId":"7","value":"{}"}`, "name the schema with --schema"},
		{`{"truncated":true,"value":"{"}`, "cut this record short"},
		// The console, also that of 0.6.0
		{`{"time":@,"key":"aw==","key_format":"base64","value":{"a":1},"value_format":"json","headers":[{"name":"h","base64":"dg=="}]}`, whole},
		{`{"time":@,"key":"k","key_format":"text","value":null,"value_format":"json"}`, tombstone},
		{`{"time":@,"value":"k","value_format":"json"}`, `1795176000123 null "\"k\"" []`},
		{`{"value":{"a":1},"value_format":"avro"}`, "names no schema ID"},
		{`{"value":{"a":1},"value_format":"msgpack"}`, "cannot be encoded as msgpack"},
		{`{"value":null,"value_format":"omitted"}`, "too large for the console"},
		{`{"value":"[masked]","masked":true}`, "has masked this record"},
		{`{"value":"v","note":"aborted"}`, "aborted"},
		{`{"incomplete":"partition 1 cannot be read"}`, "partition 1 cannot be read"},
		// queue peek
		{`{"timestamp":@,"key":"k","value":null,"id":"t/0@1","priority":null,"deliveries":null}`, tombstone},
		{`{"topic":"t","partition":1,"offset":2,"timestamp":1,"key":"k"}`, "has no value"},
	} {
		records, err := readAll(t, strings.Replace(c.text, ":@", ":"+iso, 1))
		got := fmt.Sprint(err)
		if err == nil {
			r := records[0]
			got = fmt.Sprintf("%d %s %s %s", r.Timestamp.UnixMilli(), quoted(r.Key), quoted(r.Value), r.Headers)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s\ngives %s, want %s", c.text, got, c.want)
		}
	}
}

func quoted(b []byte) string {
	if b == nil {
		return "null"
	}
	return fmt.Sprintf("%q", b)
}

func TestSpacingIsRestoredUnlessAnEditHasMovedIt(t *testing.T) {
	for _, stored := range []string{"null", " null\n", `{"a": "b \" c", "d": [1, 2]}`, "{\r\n\t\"a\" : 1\r\n}\n", "7"} {
		shown, _ := compact([]byte(stored))
		spacing := AppendSpacing(nil, "value", []byte(stored), shown)
		line := fmt.Sprintf(`{"value":%s,"value_format":"json"%s}`, shown, spacing)
		if got, err := readAll(t, line); err != nil || string(got[0].Value) != stored {
			t.Errorf("%s gives %v, %v", line, got, err)
		}
	}
	got, err := readAll(t, `{"value":{"longer":1},"value_format":"json","value_spacing":"5 "}`)
	if err != nil || string(got[0].Value) != `{"longer":1}` {
		t.Error(got, err)
	}
}

// export returns a file of a topic whose keys a partitioner has placed.
func export(topic string, place func([]byte, int32) int32, partitions int32, keys int) string {
	var file strings.Builder
	for i := range keys {
		key := fmt.Append(nil, "customer-", i)
		fmt.Fprintf(&file, `{"topic":%q,"partition":%d,"key":%q,"value":1}`, topic, place(key, partitions), key)
	}
	return file.String()
}

func TestImportPlacesKeysLikeTheirProducers(t *testing.T) {
	custom := func(key []byte, partitions int32) int32 { return int32(key[len(key)-1]) % partitions }
	for name, c := range map[string]struct{ file, want string }{
		"repair":             {export("t", partitioner.CRC32, 6, 20), "crc32"},
		"small repair":       {export("t", partitioner.CRC32, 6, 3), "crc32"},
		"Sarama":             {export("other", partitioner.FNV1a, 6, 20), "fnv1a"},
		"fewer partitions":   {export("other", partitioner.CRC32, 3, 40), "crc32"},
		"Java":               {export("t", partitioner.Murmur2, 12, 40), "murmur2"},
		"one partition":      {export("t", partitioner.CRC32, 1, 40), "murmur2"},
		"too few keys":       {export("other", partitioner.CRC32, 6, 3), "murmur2"},
		"unknown":            {export("other", custom, 6, 40), "--keep-partitions keeps it there"},
		"unknown and unsafe": {export("t", custom, 6, 40), "refused after 0"},
	} {
		got, sent := "", 0
		im := Import{Target: Target{"t", 6, true, nil}, Note: func(note string) { got += note }}
		_, err := im.Run(t.Context(), strings.NewReader(c.file), nil, func(*kgo.Record, Origin) bool {
			sent++
			return true
		})
		got += im.Partitioner
		if err != nil {
			got = fmt.Sprint("refused after ", sent)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestOrderByTimeKeepsEachPartitionsOrderAndAllDigits(t *testing.T) {
	const file = `{"partition":1,"offset":1,"timestamp":1,"key":"k","value":"d"}
		{"partition":1,"offset":0,"timestamp":5,"key":"k","value":1234567890123456789}
		{"partition":0,"offset":0,"timestamp":2,"key":"k","value":"a"}` +
		"{\"partition\":0,\"offset\":1,\"ts\":4,\"key\":\"k\",\"payload\":\"\xff\"}"
	got := ""
	im := Import{OrderByTime: true, Note: func(string) {}}
	_, err := im.Run(t.Context(), strings.NewReader(file), nil, func(r *kgo.Record, from Origin) bool {
		got += fmt.Sprint(from.Line, "=", string(r.Value), " ")
		return true
	})
	if err != nil || got != "3=a 3=\xff 2=1234567890123456789 1=d " {
		t.Errorf("%q, %v", got, err)
	}
}

func TestImportFromAPipeWaitsForNoFullSample(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in, out := io.Pipe()
		sent := make(chan string)
		go new(Import).Run(t.Context(), in, nil, func(r *kgo.Record, _ Origin) bool {
			sent <- string(r.Value)
			return true
		})
		for _, value := range []string{"1", "2", "3"} {
			fmt.Fprintf(out, `{"value":%s}`, value)
			if got := <-sent; got != value {
				t.Errorf("got %s, want %s", got, value)
			}
		}
		out.Close()
	})
}

// outcome returns the notes and the partitioner of an import, or its error.
func outcome(t *testing.T, im Import, file string) (got string) {
	sent := 0
	im.Note = func(note string) { got += note + "; " }
	_, err := im.Run(t.Context(), strings.NewReader(file), nil, func(*kgo.Record, Origin) bool {
		sent++
		return true
	})
	if err != nil {
		return fmt.Sprintf("refused after %d: %v", sent, err)
	}
	return got + "written with " + im.Partitioner
}

func TestImportFollowsTheKeysOfItsTarget(t *testing.T) {
	custom := func(key []byte, partitions int32) int32 { return int32(key[len(key)-1]) % partitions }
	const tombstone = `{"key":"customer-1","value":null}`
	for name, c := range map[string]struct {
		place       func([]byte, int32) int32
		isCompacted bool
		file, want  string
	}{
		"no partitions":     {partitioner.CRC32, true, tombstone, "as in t; written with crc32"},
		"other partitioner": {partitioner.Murmur2, true, export("other", partitioner.CRC32, 6, 40), "with murmur2"},
		"unknown":           {custom, true, tombstone, "refused after 0: the keys in t follow no single"},
		"not compacted":     {custom, false, tombstone, "uses the file's numbers; written with murmur2"},
		"repair":            {custom, true, export("t", partitioner.CRC32, 6, 20), "written with crc32"},
	} {
		keys, err := readAll(t, export("t", c.place, 6, 40))
		got := outcome(t, Import{Target: Target{"t", 6, c.isCompacted, keys}}, c.file)
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q: %v", name, got, c.want, err)
		}
	}
}

func TestImportRefusesFallingOffsets(t *testing.T) {
	newestFirst := func(count, keys int) (file string) {
		for offset := count; offset > 0; offset-- {
			file += fmt.Sprintf(`{"offset":%d,"timestamp":%[1]d,"key":"%d","value":1}`, offset, offset%keys)
		}
		return file
	}
	const refusal = "refused after 0: offset"
	for name, c := range map[string]struct {
		im         Import
		file, want string
	}{
		"one key":           {Import{}, newestFirst(3, 1), refusal},
		"kept partitions":   {Import{KeepPartitions: true}, newestFirst(3, 1), refusal},
		"beyond the sample": {Import{}, newestFirst(1200, 1100), refusal},
		"different keys":    {Import{}, newestFirst(3, 3), "written"},
		"sorted":            {Import{OrderByTime: true}, newestFirst(3, 1), "written"},
		"accepted":          {Import{AnyOrder: true}, newestFirst(3, 1), "written"},
	} {
		if got := outcome(t, c.im, c.file); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestRepairedLetterLosesTheHeadersOfItsFailure(t *testing.T) {
	const letter = `{"topic":"t-dlt","value":1,"headers":["kafka_original-topic","t","kafka_original-offset","0",` +
		`"retry_topic-attempts","3","kafka_dlt-original-consumer-group","g","trace","x"]}`
	for target, want := range map[string]int{"t": 1, "t-dlt": 5, "archive": 5} {
		var got []kgo.RecordHeader
		im := Import{Target: Target{Name: target}, Note: func(string) {}}
		_, err := im.Run(t.Context(), strings.NewReader(letter), nil, func(r *kgo.Record, _ Origin) bool {
			got = r.Headers
			return true
		})
		if err != nil || len(got) != want || got[want-1].Key != "trace" {
			t.Errorf("%s gets %s: %v", target, got, err)
		}
	}
}
