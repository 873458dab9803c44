package recordfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/text/encoding/unicode"

	"github.com/troupe-broker/troupe/internal/registry/rest"
)

func readAll(t *testing.T, text string) (all []*kgo.Record, err error) {
	parser := Parser{Registry: func() (*rest.Client, error) { return nil, rest.ErrNoURL }}
	for objects := NewScanner(strings.NewReader(text)); ; {
		object, line, err := objects.Next()
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		var r *kgo.Record
		if err == nil {
			r, err = parser.Parse(t.Context(), object)
		}
		if err != nil {
			return all, fmt.Errorf("line %d: %w", line, err)
		}
		all = append(all, r)
	}
}

func TestFormsOfFiles(t *testing.T) {
	const a = `{"key":"é\ud83d\ude00}\\","value":null,"timestamp":-1,"headers":{"h":"","h":null}}`
	const b = `{"key":null,"key_base64":"/w==","value":{"n": [9007199254740993]},"headers":[]}`
	want := []*kgo.Record{
		{Key: []byte(`é😀}\`), Timestamp: time.UnixMilli(-1), Partition: -1, Offset: -1,
			Headers: []kgo.RecordHeader{{Key: "h", Value: []byte{}}, {Key: "h"}}},
		{Key: []byte{0xff}, Value: []byte(`{"n":[9007199254740993]}`), Partition: -1, Offset: -1},
	}
	forms := []string{a + b, "\ufeff" + a + "\r\n\r\n\ufeff" + b + "\r\n", "[" + a + ",\n" + b + "]\n",
		strings.ReplaceAll(a+"\n"+b, ",", " ,\n\t")}
	for _, form := range forms {
		for _, order := range []unicode.Endianness{unicode.LittleEndian, unicode.BigEndian} {
			wide, _ := unicode.UTF16(order, unicode.IgnoreBOM).NewEncoder().String(form)
			forms = append(forms, wide)
		}
	}
	for _, form := range forms {
		if got, err := readAll(t, form); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %v, %v", form, got, err)
		}
	}
}

var badRecords = map[string]string{
	`hello`:                                `found 'h'`,
	`[`:                                    "before the ]",
	`{"value":"a"`:                         "no closing }",
	"{\"value\":\"a}\n":                    "not closed",
	`{"value":"a",}`:                       "not valid JSON",
	`{"id":1,"value":2}`:                   `"id" is unknown`,
	`{"value":1,"value":2}`:                "twice",
	`{"key":"a"}`:                          "no value",
	`{"value":"a","payload":"b"}`:          "both",
	`{"value":"a","value_base64":"YQ=="}`:  "both",
	`{"value_base64":"?"}`:                 "illegal base64",
	"{\"value\":\"\xe9\"}":                 "not UTF-8",
	`{"value":"\udc80"}`:                   "surrogate",
	`{"value":"","ts":1795176000000000}`:   "milliseconds",
	`{"value":"","headers":["a"]}`:         "the headers",
	`{"value":"","headers":{"a":["b"]}}`:   "the headers",
	`{"payload":null,"payload_error":"x"}`: "kcat could not decode",
}

func TestBadRecordsNameTheirLine(t *testing.T) {
	for bad, want := range badRecords {
		before, err := readAll(t, "{\n\"value\":1}\r\n\n"+bad)
		got := fmt.Sprint(err)
		if len(before) != 1 || !strings.HasPrefix(got, "line 4:") || !strings.Contains(got, want) {
			t.Errorf("%s: %v, want line 4 and %q", bad, err, want)
		}
	}
}

// FuzzRecords checks that no input panics, and that strings are read as encoding/json reads them.
func FuzzRecords(f *testing.F) {
	f.Add(`"\/\b\f\n\r\t\u00e9\ud83d\ude00"`)
	for bad := range badRecords {
		f.Add(bad)
	}
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = readAll(t, text)
		var want string
		if json.Unmarshal([]byte(text), &want) != nil || strings.ContainsRune(want, utf8.RuneError) {
			return
		}
		if got, err := readAll(t, `{"value":`+text+`}`); err != nil || string(got[0].Value) != want {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	})
}
