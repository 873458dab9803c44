package validation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/actors/registry/catalogview"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/parse"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/persistence/record"
)

var noon = time.UnixMilli(1_700_000_000_000)

const (
	orderSchema  = `{"type":"record","name":"shop.Order","fields":[{"name":"amount","type":"long"},{"name":"note","type":"string"}]}`
	secretSchema = `{"type":"record","name":"Salary","fields":[{"name":"bonus","type":"string"}]}`
	eventsSchema = `syntax = "proto3"; package shop; message Opened { string name = 1; } message Closed { string reason = 1; }`
	order        = "\x02\x02a"
	brokenOrder  = "\x02\x08a"
)

// versions are those of all tests.
var versions = []catalog.Version{
	version("orders-value", 1, 1, format.Avro, orderSchema),
	version("orders-key", 1, 2, format.Avro, `"string"`),
	version("staff-value", 1, 3, format.Avro, secretSchema),
	version("Salary", 1, 3, format.Avro, secretSchema),
	version("orders-shop.Order", 1, 1, format.Avro, orderSchema),
	version("events-value", 1, 4, format.Protobuf, eventsSchema),
	version("shop.Closed", 1, 4, format.Protobuf, eventsSchema),
	version("plain-value", 1, 5, format.JSON, `{"type":"object"}`),
	version("plain-value", 2, 6, format.JSON, `{"type":"object","properties":{"n":{"type":"integer"}}}`),
	deleted(version("plain-value", 3, 7, format.JSON, `{"type":"array"}`)),
	version("orders-A", 1, 8, format.Avro, `[{"type":"record","name":"A","fields":[]},{"type":"record","name":"B","fields":[]},"null"]`),
	version(":.eu:orders-value", 1, 3, format.Avro, orderSchema),
}

func version(subject string, number, id int32, typ format.Type, text string) catalog.Version {
	return catalog.Version{Schema: catalog.NewSchema(typ, text, nil, nil, nil), Subject: subject, Number: number, ID: id}
}

func deleted(v catalog.Version) catalog.Version {
	v.Deleted = true
	return v
}

// parsed keeps every schema that it has parsed.
type parsed map[*catalog.Version]format.Schema

func (p parsed) Kept(_ *catalog.Catalog, v *catalog.Version) format.Schema { return p[v] }

func (p parsed) Parse(c *catalog.Catalog, v *catalog.Version) (format.Schema, error) {
	source, err := c.Source(v)
	if err == nil {
		p[v], err = parse.Schema(source)
	}
	return p[v], err
}

type scene struct {
	Validator
	view    *catalogview.View
	attempt Attempt
}

// newScene returns a scene whose catalog is current.
func newScene(t testing.TB) *scene {
	records := []catalog.Record{catalog.ConfigRecord("renamed-value", catalog.Config{Alias: "orders-value"}),
		catalog.ConfigRecord("probe-value", catalog.Config{Alias: "staff-value"})}
	for i := range versions {
		records = append(records, versions[i].Record())
	}
	editor := catalog.Empty().Edit()
	for offset, r := range records {
		if err := editor.Apply(r, int64(offset), 0); err != nil {
			t.Fatal(err)
		}
	}
	return &scene{Validator: Validator{Schemas: parsed{}}, view: &catalogview.View{Catalog: editor.Catalog(), Confirmed: noon},
		attempt: Attempt{Arrived: noon.Add(-time.Millisecond)}}
}

// check returns a check for a topic, which is written "NAME DEPTH [STRATEGY] [CONTEXT]".
func (s *scene) check(topic string) *Check {
	words := append(strings.Fields(topic), "", "")
	own := map[string]string{"schema.key.validation": words[1], "schema.value.validation": words[1],
		"confluent.value.subject.name.strategy": words[2] + "Strategy", "confluent.schema.validation.context.name": words[3]}
	return s.NewCheck(NewRules(words[0], setting.TopicFrom(own, setting.Layers{}).Schemas), s.view, &s.attempt)
}

// reason returns why a value with these headers for its schema is refused; empty if it is not.
func (s *scene) reason(topic, value string, headers ...string) string {
	var all []record.Header
	for _, h := range headers {
		all = append(all, record.Header{Key: []byte(wire.ValueHeader), Value: []byte(h)})
	}
	if v := s.check(topic).Records([]Record{NewRecord(nil, []byte(value), all)}, OffActor); v.Outcome != Valid {
		return v.Faults[0].Reason
	}
	return ""
}

func id(n int32) string { return string(wire.SchemaID{ID: n}.Append(nil)) }

func guid(v catalog.Version) string {
	return string(wire.SchemaID{IsGUID: true, GUID: v.GUID}.Append(nil))
}

func batchOf(t testing.TB, codec record.Codec, values ...string) record.Batch {
	b := record.NewBuilder(0)
	b.Codec = codec
	for _, v := range values {
		b.Add(0, nil, []byte(v))
	}
	batch, err := b.Build(nil)
	if err != nil {
		t.Fatal(err)
	}
	return batch
}

func TestValues(t *testing.T) {
	orderGUID, secretGUID := guid(versions[0]), guid(versions[2])
	for _, c := range []struct {
		topic, value string
		headers      []string
		// want is a part of the reason; empty: the record passes.
		want string
	}{
		{"orders id", id(1) + brokenOrder, nil, ""},
		{"orders id", orderGUID + order, nil, ""},
		{"orders id", id(3) + order, nil, `id 3, which is no version of the subject "orders-value"`},
		{"orders id", id(99) + order, nil, `id 99, which is no version of the subject "orders-value"`},
		{"orders id", "", nil, "names no schema"},
		{"orders id", "\x00\x00", nil, "names no schema"},
		{"plain id", "{}", nil, "names no schema"},
		{"plain id", id(7), nil, ""},
		{"renamed id", id(1), nil, ""},
		{"orders id TopicName .eu", id(3), nil, ""},
		{"orders id TopicName .eu", id(1), nil, `":.eu:orders-value"`},

		{"orders payload", id(1) + order, nil, ""},
		{"orders payload", id(1) + brokenOrder, nil, `version 1 of the subject "orders-value": field note`},
		{"events payload", id(4) + "\x00\x0a\x01a", nil, ""},
		{"events payload", id(4) + "\x02\x02\x0a\x01\xff", nil, "field reason"},
		{"events payload", id(4) + "\x02\x04", nil, "cannot be read with version 1"},
		{"plain payload", id(5) + `{"n":"one"}`, nil, ""},
		{"plain payload", `{"n":1}`, nil, ""},
		{"plain payload", `{"n":"one"}`, nil, `version 2 of the subject "plain-value": field n`},
		{"orders payload", `{"amount":1}`, nil, "whose schema is AVRO"},
		{"absent payload", `{}`, nil, "has none for plain JSON"},
		{"plain payload RecordName", `{}`, nil, "strategy needs"},

		{"orders id", brokenOrder, []string{orderGUID}, ""},
		{"orders payload", order, []string{id(1), id(1)}, ""},
		{"orders payload", brokenOrder, []string{orderGUID}, "field note"},
		{"events payload", "", []string{id(4) + "\x00"}, ""},
		{"orders id", id(1) + order, []string{secretGUID}, "no version of the subject"},
		{"orders id", id(1) + order, []string{""}, "must have the byte 1"},
		{"orders id", order, []string{orderGUID + "x"}, "must have the byte 1"},
		{"orders id", order, []string{orderGUID, secretGUID}, "different headers"},
		{"orders id", order, []string{secretGUID, orderGUID}, "different headers"},
		{"orders id", id(3) + "\x02a", []string{orderGUID}, "begins with the id of another schema"},
		{"orders id", secretGUID + "\x02a", []string{orderGUID}, "begins with the id of another schema"},
		{"orders id", id(1) + order, []string{orderGUID}, ""},
		{"orders id", "\x00\x06abc", []string{orderGUID}, ""},
		{"orders payload", id(1) + order, []string{orderGUID}, "must have no prefix"},

		{"any id RecordName", id(3), nil, ""},
		{"any id RecordName", id(1), nil, `subject "shop.Order"`},
		{"any id RecordName", id(2), nil, "name of the record's type"},
		{"any id RecordName", id(4) + "\x02\x02", nil, ""},
		{"any id RecordName", id(4) + "\x00", nil, `subject "shop.Opened"`},
		{"orders payload TopicRecordName", order, []string{orderGUID}, ""},
		{"orders id TopicRecordName", id(3), nil, `subject "orders-Salary"`},
		{"orders id TopicRecordName", id(8) + "\x00", nil, ""},
		{"orders id TopicRecordName", id(8) + "\x02", nil, `subject "orders-B"`},
		{"orders id TopicRecordName", id(8) + "\x04", nil, "name of the record's type"},
	} {
		got := newScene(t).reason(c.topic, c.value, c.headers...)
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s, %q with %q: %q, want %q", c.topic, c.value, c.headers, got, c.want)
		}
	}
}

func TestKeysAreCheckedAndNullPasses(t *testing.T) {
	keyHeader := []record.Header{{Key: []byte(wire.KeyHeader), Value: []byte(id(2))}}
	v := newScene(t).check("orders payload").Records([]Record{
		NewRecord(nil, nil, nil), NewRecord([]byte(id(2)+"\x02k"), nil, nil), NewRecord([]byte("\x02k"), nil, keyHeader),
		NewRecord([]byte(id(1)+order), nil, nil)}, OffActor)
	if len(v.Faults) != 1 || v.Faults[0].Index != 3 || !strings.Contains(v.Faults[0].Reason, `"orders-key"`) {
		t.Errorf("%+v", v)
	}
}

func TestRefusalRevealsOnlyReadableSchemas(t *testing.T) {
	s := newScene(t)
	s.Restricted = true
	reasons := func() string {
		return s.reason("probe payload", id(3)+"\x08") + s.reason("any payload RecordName", id(3)+"\x08") +
			s.reason("orders id TopicRecordName", id(3))
	}
	for _, secret := range []string{"bonus", "Salary", "staff"} {
		if strings.Contains(reasons(), secret) {
			t.Errorf("%s is revealed: %s", secret, reasons())
		}
	}
	known, unknown := s.reason("any id RecordName", id(4)+"\x02\x08"), s.reason("any id RecordName", id(9)+"\x02\x08")
	if strings.Replace(known, "4", "9", 1) != unknown {
		t.Errorf("an id that exists: %s; another: %s", known, unknown)
	}
	if own := s.reason("orders payload TopicRecordName", id(1)+brokenOrder); !strings.Contains(own, "field note") {
		t.Errorf("the topic's own schema: %s", own)
	}
	s.attempt.MayDescribe = func(string) bool { return true }
	if strings.Count(reasons(), "field bonus") != 2 {
		t.Errorf("with the right: %s", reasons())
	}
}

func TestOnlyACurrentCatalogRefusesWhatANewerMightAccept(t *testing.T) {
	for _, c := range []struct {
		topic         string
		values        []string
		stale, outage Outcome
	}{
		{"orders payload", []string{id(1) + order}, Valid, Valid},
		{"orders payload", []string{id(1) + brokenOrder}, Invalid, Invalid},
		{"orders id", []string{"text"}, Invalid, Invalid},
		{"orders id", []string{id(1), id(99)}, NeedsSync, Unavailable},
		{"orders id", []string{id(99), "text"}, NeedsSync, Invalid},
		{"plain payload", []string{`{"n":"one"}`}, NeedsSync, Unavailable},
	} {
		s, b := newScene(t), batchOf(t, record.None, c.values...)
		s.attempt.Arrived = noon
		stale := s.check(c.topic).Batch(b, OffActor)
		s.attempt = Attempt{Arrived: noon, ended: true, failed: true}
		outage := s.check(c.topic).Batch(b, OffActor)
		if stale.Outcome != c.stale || outage.Outcome != c.outage || len(outage.Faults) > 1 {
			t.Errorf("%q: %+v, and after a failed sync %+v", c.values, stale, outage)
		}
	}
}

func TestBatchNamesItsInvalidRecords(t *testing.T) {
	good, large := id(1)+order, id(1)+"\x02\x80\x80\x40"+strings.Repeat("a", 1<<19)
	for _, codec := range []record.Codec{record.None, record.Gzip, record.Snappy, record.Lz4, record.Zstd} {
		s := newScene(t)
		v := s.check("orders payload").Batch(batchOf(t, codec, good, "text", large, id(1)+brokenOrder, good), OffActor)
		if len(v.Faults) != 2 || v.Faults[0].Index != 1 || v.Faults[1].Index != 3 || !strings.Contains(v.Summary(), "index 1") {
			t.Errorf("%v: %+v", codec, v)
		}
		if v := s.check("orders id").Batch(batchOf(t, codec, slices.Repeat([]string{"text"}, 500)...), OffActor); len(v.Faults) != faultsMax {
			t.Errorf("%v: %d faults", codec, len(v.Faults))
		}
	}
	huge := batchOf(t, record.Lz4, good, id(1)+string(make([]byte, compressedRecordBytesMax)))
	if v := newScene(t).check("orders id").Batch(huge, OffActor); v.Outcome != Invalid || !strings.Contains(v.Summary(), "index 1") {
		t.Errorf("a record beyond the limit: %+v", v)
	}
}

func TestActorDoesOnlyQuickWork(t *testing.T) {
	s := newScene(t)
	many := func(value string, n int) []string { return slices.Repeat([]string{value}, n) }
	for i, c := range []struct {
		topic string
		batch record.Batch
		want  Outcome
	}{
		{"orders id", batchOf(t, record.None, many(id(1)+order, 10_000)...), Valid},
		{"orders id", batchOf(t, record.Lz4, id(1)), Valid},
		{"orders id", batchOf(t, record.Lz4, many(id(1)+strings.Repeat("a", 1000), 500)...), TooHeavy},
		{"orders payload", batchOf(t, record.None, id(1)+order), TooHeavy}, // not parsed yet
		{"orders payload", batchOf(t, record.None, id(1)+order), Valid},
		{"orders payload", batchOf(t, record.None, many(id(1)+order, 10_000)...), TooHeavy},
		{"plain payload", batchOf(t, record.None, "{}"), TooHeavy},
		{"plain payload", batchOf(t, record.None, "{}"), Valid},
		{"plain payload", batchOf(t, record.None, many("{}", 100)...), TooHeavy},
	} {
		check := s.check(c.topic)
		if on, off := check.Batch(c.batch, OnActor), check.Batch(c.batch, OffActor); on.Outcome != c.want || off.Outcome != Valid {
			t.Errorf("batch %d: %+v on the actor, and %+v off it", i, on, off)
		}
	}
}

func TestOverdueCheckEndsBetweenRecords(t *testing.T) {
	const records, looksAllowed = 30, 3
	// The longer records restart the check of a batch.
	for _, size := range []int{deadlineStepBytes, 2 * smallRecordBytes} {
		value := `{"text":"` + strings.Repeat("a", size) + `"}`
		batch := batchOf(t, record.Lz4, slices.Repeat([]string{value}, records)...)
		for name, run := range map[string]func(*Check) Verdict{
			"batch": func(c *Check) Verdict { return c.Batch(batch, OffActor) },
			"records": func(c *Check) Verdict {
				return c.Records(slices.Repeat([]Record{NewRecord(nil, []byte(value), nil)}, records), OffActor)
			},
			"first pass": func(c *Check) Verdict {
				first := record.Validator{MaxDecompressedBytes: 1 << 30, Passes: c.WhileDecompressing(OffActor)}
				if contents, _ := first.Validate(batch); contents.Passed {
					return Verdict{}
				}
				return c.Batch(batch, OffActor)
			},
		} {
			s, looks := newScene(t), 0
			s.attempt.Began = noon
			s.IsOverdue = func(began time.Time) bool {
				looks++
				return began.Equal(noon) && looks > looksAllowed
			}
			v := run(s.check("plain payload"))
			if v.Outcome != Unavailable || v.Faults[0].Index > looksAllowed || !strings.Contains(v.Summary(), "too long") {
				t.Errorf("%s of %d bytes: %.200v", name, size, v)
			}
		}
	}
	s := newScene(t)
	s.IsOverdue = func(time.Time) bool { return true }
	if got := s.reason("orders payload", id(1)+order); got != overdue.Reason || len(s.Schemas.(parsed)) > 0 {
		t.Errorf("an overdue check has parsed a schema: %q", got)
	}
}

// FuzzRecord checks that no bytes make a check fail, and that a stricter one accepts nothing more.
func FuzzRecord(f *testing.F) {
	f.Add([]byte(id(1)+order), []byte(nil))
	f.Add([]byte(order), []byte(guid(versions[0])))
	f.Add([]byte(id(4)+"\x02\x02\x0a\x01a"), []byte(nil))
	f.Add([]byte("\x00"), []byte(id(8)))
	s := newScene(f)
	f.Fuzz(func(t *testing.T, value, header []byte) {
		var headers []string
		if len(header) > 0 {
			headers = []string{string(header)}
		}
		for _, topic := range []string{"orders DEPTH", "events DEPTH", "any DEPTH RecordName", "orders DEPTH TopicRecordName"} {
			byID := s.reason(strings.Replace(topic, "DEPTH", "id", 1), string(value), headers...)
			byPayload := s.reason(strings.Replace(topic, "DEPTH", "payload", 1), string(value), headers...)
			if byID != "" && byPayload == "" || strings.Contains(byPayload, "validator has failed") {
				t.Errorf("%s: %q by its id, and %q by its payload", topic, byID, byPayload)
			}
		}
	})
}

// BenchmarkID measures the check of a batch of 1 KiB records with one id.
func BenchmarkID(b *testing.B) {
	s := newScene(b)
	rules, batch := s.check("orders id").rules, batchOf(b, record.None, slices.Repeat([]string{id(1) + strings.Repeat("a", 1000)}, 16)...)
	b.SetBytes(int64(len(batch)))
	for b.Loop() {
		if v := s.NewCheck(rules, s.view, &s.attempt).Batch(batch, OnActor); v.Outcome != Valid {
			b.Fatal(v)
		}
	}
}
