//go:build integration

package records

import (
	"bytes"
	"io"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/apps/console/web"
)

func TestSearchesTakeWhatPeopleSee(t *testing.T) {
	s := newSite(t)
	s.create("t", 1)
	protobuf := sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax="proto3"; enum E { A = 0; }
		message M { int64 id = 1; bool ok = 2; int32 n = 3; repeated M more = 4; map<string, uint64> by = 5; E e = 6; M unset = 7; }`}
	avro := sr.Schema{Schema: `{"type":"record","name":"R","fields":[{"name":"quantity","type":"int"},
		{"name":"placed","type":{"type":"long","logicalType":"timestamp-millis"}}]}`}
	s.produce(s.kafka, "t",
		&kgo.Record{Key: []byte(`{"id":1,"to":"\u00fc"}`), Value: s.encode("p", protobuf, `{"id":5,"more":[{"id":6}],"by":{"a":7}}`)},
		&kgo.Record{Key: []byte{0, 0, 0, 7}, Value: s.encode("a", avro, `{"quantity":2,"placed":"2026-02-01T00:00:00Z"}`)})
	for _, c := range [][3]string{
		{"key", `{"id": 1, "to": "ü"}`, "0/0"}, {"text", `{"id": 1, "to"`, "0/0"}, {"text", "0x00000007", "0/1"},
		{"filter", "value.id == 5 && !value.ok && value.n == 0 && value.e == 'A' && !has(value.unset)", "0/0"},
		{"filter", "value.more[0].id == 6 && value.more[0].more == [] && value.by.a > 6", "0/0"},
		{"filter", "value.placed > timestamp('2026-01-01T00:00:00Z') && value.quantity * 1.5 == 3.0 && offset < 1.5", "0/1"},
	} {
		s.expectPlaces(s.search("t", c[0], c[1]), c[2])
	}
	s.expect(s.search("t", "filter", "value.quantity > timestamp").text, "int > timestamp", "x / 1000")
}

func TestALateTimestampHidesNoRecords(t *testing.T) {
	s := newSite(t)
	s.create("t", 1)
	var records []*kgo.Record
	for i := range 5000 {
		records = append(records, &kgo.Record{Timestamp: time.Date(2026, 1, 1, 0, i, 0, 0, time.UTC)})
	}
	records[3].Timestamp = records[4999].Timestamp.Add(time.Minute)
	s.produce(s.kafka, "t", records...)
	for from, want := range map[string]string{"2026-01-01T02:30:00+0100": "0/90", "2026-01-03 00:00 UTC": "0/2880"} {
		l := s.search("t", "from", from)
		if len(l.places) == 0 || l.places[0] != want {
			t.Errorf("from %s the list has %v, want %s first", from, l.places, want)
		}
		s.expect(l.text, "out of order")
	}
}

func TestNoLinkLeadsToAPageOfMarkers(t *testing.T) {
	s := newSite(t)
	s.create("t", 1)
	producer := s.newClient(kgo.TransactionalID("x"))
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit, kgo.TryCommit, kgo.TryAbort} {
		s.must(producer.BeginTransaction())
		s.produce(producer, "t", values(make([]string, pageRows)...)...)
		s.must(producer.EndTransaction(t.Context(), end))
	}
	_, oldest := s.walk(s.search("t"), older)
	if _, newest := s.walk(oldest, newer); len(oldest.places) == 0 || len(newest.places) == 0 {
		t.Errorf("the pages at the ends have %d and %d records", len(oldest.places), len(newest.places))
	}
}

func TestAStalledDownloadKeepsNobodyWaiting(t *testing.T) {
	s := newSite(t)
	s.create("t", 1)
	huge := bytes.Repeat([]byte("0123456"), 4<<20)
	s.produce(s.newClient(kgo.ProducerBatchMaxBytes(50<<20), kgo.ProducerBatchCompression(kgo.ZstdCompression())), "t",
		&kgo.Record{Value: huge})
	download := s.open(web.URL("record-download", "topic", "t", "partition", "0", "offset", "0"))
	defer download.Close()
	s.expectPlaces(s.search("t"), "0/0")
	if got, err := io.ReadAll(download); err != nil || !bytes.Equal(got, huge) {
		t.Errorf("the download has %d bytes, and differs: %v", len(got), err)
	}
}
