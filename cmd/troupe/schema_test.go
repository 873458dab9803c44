package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/recordfile"
	schemaformat "github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

func TestSubjectsAndVersions(t *testing.T) {
	for text, want := range map[string]subjectVersion{
		"a": {"a", 0}, "a:3": {"a", 3}, "a:Latest": {"a", -1}, "a:-1": {"a", -1}, "a:3:": {"a:3", 0}, "urn:x": {"urn:x", 0}, "a:1:2": {"a:1", 2},
		":.test:5": {":.test:5", 0}, ":.test:a:5": {":.test:a", 5}, "a/b.proto": {"a/b.proto", 0},
		"": {}, ":": {}, ":3": {}, "..": {}, ":.test:": {}, "a:0": {}, "a:-2": {}, "a:99999999999": {},
	} {
		got, err := new(registryFlags).parseSubjectVersion(text)
		if (err != nil) != (want.subject == "") || err == nil && got != want {
			t.Errorf("%q is %v, %v, want %v", text, got, err, want)
		}
	}
}

func TestSchemaFiles(t *testing.T) {
	const record = `{"type":"record","name":"A","fields":[{"name":"properties","type":"int"}]}`
	for text, want := range map[string]string{
		record: "AVRO", "\ufeff/* old */\r\n" + record + "\r\n": "AVRO", `"string"`: "AVRO", `["null","int"]`: "AVRO",
		`{"type":"array","items":` + record + `}`:                    "AVRO",
		`{"type":"object","properties":{"type":{"const":"record"}}}`: "JSON",
		`{"$schema":"x","type":"string"}`:                            "JSON",
		`{"type":"array","items":{"type":"integer"}}`:                "JSON",
		"// a\r\nsyntax = \"proto3\";\r\n":                           "PROTOBUF",
		`{"type":"string"}`:                                          "is not clear",
		`{"schema":"\"int\"","schemaType":"AVRO"}`:                   "request or a response",
		"\xff\xfe\"\x00i\x00":                                        "UTF-16",
		"\"\x00i\x00n\x00t\x00\"\x00":                                "UTF-16",
		"{\"doc\":\"caf\xe9\"}":                                      "not UTF-8",
		"Obj\x01\x04":                                                "Avro data file",
		"\ufeff \r\n":                                                "empty",
	} {
		f, err := readSchemaFile(strings.NewReader(text), "-", "")
		if err != nil && !strings.Contains(err.Error(), want) ||
			err == nil && (f.typ != schemaformat.Type(want) || strings.ContainsAny(f.text, "\r\ufeff")) {
			t.Errorf("%q gives %#v, %v, want %s", text, f, err, want)
		}
	}
}

// otherRegistry serves responses by method and path, and status 404 for the other requests.
func otherRegistry(t *testing.T, responses map[string]any) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response, known := responses[r.Method+" "+r.URL.Path]
		if !known {
			w.WriteHeader(http.StatusNotFound)
			response = map[string]any{"error_code": 404, "message": "not found\x1b[2J"}
		}
		_ = json.NewEncoder(w).Encode(response)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func writeSchema(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "new.avsc")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// A registry without the route for all versions still gets a transitive check.
func TestCheckWithOlderRegistry(t *testing.T) {
	address := otherRegistry(t, map[string]any{
		"GET /subjects/s/versions":   []int{1, 2},
		"GET /subjects/s/versions/1": schemaEntity{Version: 1, Text: `"string"`},
		"GET /subjects/s/versions/2": schemaEntity{Version: 2, Text: `"int"`},
		"GET /config/s":              map[string]string{"compatibilityLevel": "BACKWARD_TRANSITIVE"},

		"POST /compatibility/subjects/s/versions/2": struct{}{},
	})
	file := writeSchema(t, `"long"`)
	code, out, problems := command("schema", "check", "s", file, "--registry", address)
	if code != exitIncompatible || !strings.Contains(out, "s:1") {
		t.Errorf("exit code %d with\n%s%s", code, out, problems)
	}
	if code, _, problems := command("schema", "check", "s:2", file, "--registry", address); code != exitFailed {
		t.Errorf("a response without a verdict gives the exit code %d with %s", code, problems)
	}
}

func TestRegistryTextStaysText(t *testing.T) {
	const controls = "\x1b[2J\u009b\u202e"
	doc, _ := json.Marshal(controls)
	address := otherRegistry(t, map[string]any{
		"GET /subjects":                                  []string{controls},
		"GET /subjects/s/versions":                       []int{1},
		"GET /subjects/" + controls + "/versions/latest": schemaEntity{Subject: controls, Version: 1, Text: `{"doc":` + string(doc) + `}`},
		"GET /schemas/ids/1":                             schemaEntity{Type: schemaformat.Protobuf, GUID: controls, Text: "// " + controls},
		"GET /config":                                    map[string]string{"compatibilityLevel": controls},
		"GET /mode":                                      map[string]string{"mode": controls},
		"POST /compatibility/subjects/s/versions":        map[string]any{"is_compatible": false, "messages": []string{controls}},
	})
	for _, args := range [][]string{{"list"}, {"get", controls}, {"get", "--id", "1"}, {"get", "none"}, {"config"},
		{"check", "s", writeSchema(t, `"int"`)}} {
		for _, style := range []string{"--json=false", "--json"} {
			_, out, problems := command(slices.Concat([]string{"schema"}, args, []string{style, "--registry", address})...)
			if all := out + problems; strings.ContainsAny(all, "\x1b\u009b\u202e") || !strings.Contains(all, "[2J") {
				t.Errorf("%q %s prints %q", args, style, all)
			}
		}
	}
}

// The decoder reads headers, keeps its schemas through an outage, and prints every record.
func TestDecoder(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if !strings.HasPrefix(r.URL.Path, "/schemas/guids/") {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		_, _ = io.WriteString(w, `{"schema":"\"long\""}`)
	}))
	defer server.Close()
	client, err := rest.Open(rest.Config{URL: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	header := []kgo.RecordHeader{{Key: wire.ValueHeader, Value: wire.SchemaID{IsGUID: true, GUID: wire.GUID{7}}.Append(nil)}}
	var out, problems bytes.Buffer
	decoder := recordfile.NewDecoder(client, "t", func(err error) { problems.WriteString("warning: " + err.Error()) })
	write := format(writeValue).decoding(context.Background(), decoder, "value", nil)
	for _, r := range []*kgo.Record{
		{Value: []byte{2}, Headers: header}, {Key: make([]byte, 8), Value: []byte("plain")}, {Value: []byte("\x00\x00\x00\x00\x01a")},
		{Value: []byte("\x00\x00\x00\x00\x02b")}, {Value: []byte{4}, Headers: header}, {Value: []byte("\x02c"), Headers: header},
		{Headers: header},
	} {
		if err := write(&out, r); err != nil {
			t.Fatal(err)
		}
	}
	if want := "1\nplain\n\x00\x00\x00\x00\x01a\n\x00\x00\x00\x00\x02b\n2\n\x02c\n\n"; out.String() != want {
		t.Errorf("it prints %q, want %q", out.String(), want)
	}
	if strings.Count(problems.String(), "warning") != 1 || requests.Load() != 2 {
		t.Errorf("it sends %d requests, want 2, and warns: %s", requests.Load(), problems.String())
	}
}

func TestJSONRemedies(t *testing.T) {
	for text, want := range map[string]string{
		"null": "--null null", "[{}]": "jq -c '.[]'", "{}\r{}": "tr ", "{": "one line", "{}": "refused",
	} {
		if err := withJSONRemedy(errors.New("refused"), []byte(text)); !strings.Contains(err.Error(), want) {
			t.Errorf("%q gives %q, want %q", text, err, want)
		}
	}
}

// The index in a refusal counts the records of one partition.
func TestInvalidRecordNamesItsLine(t *testing.T) {
	s := &recordSender{produce: &produceFlags{clusterAddress: clusterAddress{wait: &brokerWait{}}}, topic: "t"}
	s.refusals.Add(&kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Topic: "t", Partitions: []kmsg.ProduceResponseTopicPartition{{
		Partition: 1, ErrorCode: kerr.InvalidRecord.Code,
		ErrorRecords: []kmsg.ProduceResponseTopicPartitionErrorRecord{{RelativeOffset: 1, ErrorMessage: new("it is odd")}},
	}}}}})
	for i, partition := range []int32{1, 0, 1, 1} {
		s.recordDone(failedRecord{recordfile.Origin{Line: i + 1}, i, partition, kerr.InvalidRecord},
			&kgo.Record{Partition: partition})
	}
	s.sent = 7
	const counts = "Records sent: 3. Any further input was not read. 3 of them come after"
	if err := s.result(nil); !strings.Contains(err.Error(), counts) {
		t.Error(err)
	}
	if err := s.result(errors.New("ignored")); !strings.Contains(err.Error(), "refused line 3 of the standard input: it is odd") {
		t.Error(err)
	}
}
