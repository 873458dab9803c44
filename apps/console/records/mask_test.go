//go:build integration

package records

import (
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/apps/console/mask"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/protocol"
)

var blockVersion = regexp.MustCompile(`data-version="\d+"`)

// withSecret returns records that have a secret in every format and place.
func (s *site) withSecret(secret string, at time.Time) []*kgo.Record {
	document := `{"id":5,"email":"` + secret + `"}`
	protobuf := sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax="proto3"; message M { int64 id = 1; string email = 2; }`}
	avro := sr.Schema{Schema: `{"type":"record","name":"R","fields":[{"name":"id","type":"int"},{"name":"email","type":"string"}]}`}
	header := func(name, value string) kgo.RecordHeader { return kgo.RecordHeader{Key: name, Value: []byte(value)} }
	records := []*kgo.Record{
		{Key: []byte("plain"), Value: []byte(document)},
		{Key: []byte(document), Value: s.encode("p", protobuf, document)},
		{Key: s.encode("a", avro, document), Value: s.encode("a", avro, document)},
		{Value: append([]byte("\x82\xa2id\x05\xa5email\xd9"), append([]byte{byte(len(secret))}, secret...)...)},
		{Key: []byte("Struct{email=" + secret + "}"), Value: []byte(document[1:])},
		{Key: []byte("\x00\x00\x00\x00\x63" + secret), Value: []byte("\x00\x00\x00\x00\x63" + secret)},
		{Value: []byte(secret)},
		{Headers: []kgo.RecordHeader{header("X-Email", secret), header("context", document), header(reasonHeader, secret)}},
		{Headers: []kgo.RecordHeader{header(protocol.DeadGroupHeader, "mail"),
			header(protocol.DeadMessageHeader, secret), header(protocol.DeadErrorHeader, secret)}},
	}
	for _, r := range records {
		r.Timestamp = at
	}
	return records
}

// Two topics differ only in their masked data, so no answer may differ between them.
func TestNoViewDependsOnMaskedData(t *testing.T) {
	s, now := newSite(t), time.Now()
	s.user.Masks = mask.Rules{{Topics: []string{"masked-*"}, Fields: []string{"email"}}}
	for topic, secret := range map[string]string{"masked-a": "private", "masked-b": "something longer", "open": "private"} {
		s.create(topic, 1)
		s.produce(s.kafka, topic, s.withSecret(secret, now)...)
	}
	compare := func(path string, pairs ...string) {
		view := func(topic string) string {
			page := strings.ReplaceAll(s.get(web.URL(path, append(pairs, "topic", topic)...)), topic, "")
			return blockVersion.ReplaceAllString(page, "")
		}
		if a, b := view("masked-a"), view("masked-b"); a != b || path == "records-export" && a == view("open") {
			t.Errorf("%s %v depends on masked data, or the test proves nothing:\n%s\n%s", path, pairs, a, b)
		}
	}
	for _, format := range formatOptions() {
		compare("records-export", "keys", format.Value, "values", format.Value, "format", "csv")
		for offset := range 9 {
			for _, path := range []string{"record", "record-download", "produce"} {
				compare(path, "partition", "0", "offset", strconv.Itoa(offset), "keys", format.Value, "values", format.Value)
			}
		}
	}
	for _, c := range [][2]string{{"text", "priv"}, {"text", "0x70726976"}, {"key", `{"id":5,"email":"private"}`}, {"filter", "value.email.size() == 7"},
		{"filter", "valueAsText.contains('priv')"}, {"filter", "size == 7"}, {"filter", "headers['X-Email'] == 'private'"}} {
		compare("records-export", c[0], c[1])
		s.expectPlaces(s.search("masked-a", c[0], c[1]), "")
	}
	s.expectPlaces(s.search("masked-a", "filter", "value.id == 5"), "0/3 0/2 0/1 0/0")
	s.expectPlaces(s.search("masked-a", "key", "plain"), "0/0")
}

func TestALiveTailMasksDeadLettersLikeTheirOrigin(t *testing.T) {
	s := newSite(t)
	s.user.Masks = mask.Rules{{Topics: []string{"customers"}, Fields: []string{"email"}}}
	s.create("failed", 1)
	tail := find(`data-events="([^"]*)"`, s.get(web.URL("records", "topic", "failed", "live", "on")))
	s.produce(s.kafka, "failed", &kgo.Record{Value: []byte(`{"city":"Oslo","email":"private"}`),
		Headers: []kgo.RecordHeader{{Key: "__connect.errors.topic", Value: []byte("customers")}}})
	rows := ""
	s.events(tail, func(e event) bool {
		rows += string(e.Rows)
		return !strings.Contains(rows, "Oslo")
	})
	if !strings.Contains(rows, mask.Placeholder) || strings.Contains(rows, "private") {
		t.Error(rows)
	}
}
