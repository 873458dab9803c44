package kafka

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/actors/registry/catalogview"
	"github.com/troupe-broker/troupe/actors/registry/validation"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	schemawire "github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/persistence/record"
)

// schemaHarness is a connection to a node whose topic t validates the ids of values.
type schemaHarness struct {
	*harness
	memory  *Memory
	refused map[validation.Outcome]int
}

func newSchemaHarness(t *testing.T, more ...message.MetadataRecord) *schemaHarness {
	h := &schemaHarness{memory: NewMemory(1<<30, 0), refused: map[validation.Outcome]int{}}
	img := cluster(map[string]int{"t": 2}, append(more, config("t", "confluent.value.schema.validation", "true"))...)
	h.harness = newHarness(t, img, func(o *Options) {
		o.Memory = h.memory
		o.Validator = &validation.Validator{Count: func(why validation.Outcome, records int) { h.refused[why] += records }}
	})
	h.publishCatalog(1)
	return h
}

// publishCatalog publishes a catalog of this moment, in which the topic's subject has these ids.
func (h *schemaHarness) publishCatalog(ids ...int32) {
	editor := catalog.Empty().Edit()
	for _, id := range ids {
		schema := catalog.NewSchema(format.Avro, strings.Repeat(" ", int(id))+`"null"`, nil, nil, nil)
		v := catalog.Version{Schema: schema, Subject: "t-value", Number: id, ID: id}
		if err := editor.Apply(v.Record(), int64(id), 0); err != nil {
			h.t.Fatal(err)
		}
	}
	h.views[message.RegistryAt(me)] = &catalogview.View{Catalog: editor.Catalog(), Confirmed: h.now}
}

// onlySync returns the request to the registry, which must be the only one without an answer.
func (h *schemaHarness) onlySync() *asked {
	h.t.Helper()
	if len(h.asks) != 1 || h.asks[0].to != message.RegistryAt(me) {
		h.t.Fatalf("%d requests are open, want one sync", len(h.asks))
	}
	return h.asks[0]
}

// batchWithIDs returns a batch of producer 7 with a record for each schema id.
func batchWithIDs(sequence int32, ids ...int32) record.Batch {
	return batch(0, func(b *record.Builder) {
		b.ProducerID = 7
		b.ProducerEpoch = 0
		b.BaseSequence = sequence
		for _, id := range ids {
			b.Add(noon.UnixMilli(), nil, schemawire.SchemaID{ID: id}.Append(nil))
		}
	})
}

func TestBatchesKeepTheirOrderWhileOneWaitsForItsSchema(t *testing.T) {
	h := newSchemaHarness(t)
	h.ask(produceOf(-1, "t", batchWithIDs(0, 2)), 9, 1)
	h.ask(produceOf(-1, "t", batchWithIDs(1, 1)), 9, 2)
	sync := h.onlySync()
	h.publishCatalog(1, 2)
	h.answer(sync, &message.SchemasSynced{})
	if len(h.asks) != 2 {
		t.Fatalf("%d appends", len(h.asks))
	}
	for i, a := range h.asks {
		if got := record.Batch(a.what.(*message.Append).Batch).BaseSequence(); got != int32(i) {
			t.Errorf("append %d has the sequence %d", i, got)
		}
	}
}

func TestInvalidBatchesShareASync(t *testing.T) {
	h := newSchemaHarness(t, config("t", "compression.type", "gzip"))
	for i := range int32(3) {
		h.ask(produceOf(-1, "t", batchWithIDs(0, 1, 2, 1, 3)), 9, i)
	}
	sync := h.onlySync()
	h.sleep(time.Millisecond)
	h.publishCatalog(1)
	h.answer(sync, &message.SchemasSynced{})
	for i := range int32(3) {
		p := read(h.harness, kmsg.NewPtrProduceResponse(), 9, i).Topics[0].Partitions[0]
		if message.Code(p.ErrorCode) != message.InvalidRecord || len(p.ErrorRecords) != 2 || p.ErrorRecords[1].RelativeOffset != 3 ||
			!strings.Contains(*p.ErrorMessage, "index 1") {
			t.Errorf("response %d: %+v", i, p)
		}
	}
	if len(h.asks) > 0 || h.refused[validation.Invalid] != 12 || h.memory.batches.Bytes() != 0 {
		t.Errorf("%d requests are open, %v refused, %d bytes held", len(h.asks), h.refused, h.memory.batches.Bytes())
	}
}

func TestKnownSchemasPassWhileTheRegistryIsUnreachable(t *testing.T) {
	h := newSchemaHarness(t)
	h.sleep(time.Minute)
	h.reply = func(to message.Address, _ any) any {
		if to == message.RegistryAt(me) {
			return &stage.TimedOut{}
		}
		return &message.Appended{}
	}
	r := call(h.harness, produceOf(-1, "t", batchWithIDs(0, 1), batchWithIDs(0, 2)), kmsg.NewPtrProduceResponse(), 9)
	if p := r.Topics[0].Partitions; p[0].ErrorCode != 0 || message.Code(p[1].ErrorCode) != message.NotEnoughReplicas {
		t.Errorf("%+v", p)
	}
	if len(h.sent) != 1 || h.sent[0].to != address("t", 1) || h.sent[0].what.(*message.AppendRefused).Code != message.NotEnoughReplicas {
		t.Errorf("the partition does not learn of the refusal: %+v", h.sent)
	}
}

func TestCompressedBatchesAreValidated(t *testing.T) {
	for _, codec := range []record.Codec{record.Gzip, record.Snappy, record.Lz4, record.Zstd} {
		for _, size := range []int{0, 100_000, 200_000} { // on the actor, off it, and in a second pass
			for last, want := range map[string]message.Code{"\x00\x00\x00\x00\x01": message.OK, "text": message.InvalidRecord} {
				h := newSchemaHarness(t)
				h.reply = func(message.Address, any) any { return &message.Appended{} }
				b := batch(0, func(b *record.Builder) {
					b.Codec = codec
					for range 2 {
						b.Add(noon.UnixMilli(), nil, append(schemawire.SchemaID{ID: 1}.Append(nil), make([]byte, size)...))
					}
					b.Add(noon.UnixMilli(), nil, []byte(last))
				})
				p := call(h.harness, produceOf(1, "t", b), kmsg.NewPtrProduceResponse(), 9).Topics[0].Partitions[0]
				if message.Code(p.ErrorCode) != want {
					t.Errorf("%v, records of %d bytes, then %q: code %d", codec, size, last, p.ErrorCode)
				}
			}
		}
	}
}

func TestOldMessagesAreValidated(t *testing.T) {
	h := newSchemaHarness(t)
	r := call(h.harness, produceOf(1, "t", oldMessage(noon.UnixMilli(), nil, []byte("text"))), kmsg.NewPtrProduceResponse(), 2)
	if code := message.Code(r.Topics[0].Partitions[0].ErrorCode); code != message.InvalidRecord {
		t.Errorf("code %d", code)
	}
}

func TestRecordsWithoutAcknowledgementOutliveTheirConnection(t *testing.T) {
	h := newSchemaHarness(t)
	h.ask(produceOf(0, "t", batchWithIDs(0, 2)), 9, 1)
	h.ask(produceOf(0, "t", batchWithIDs(1, 2)), 9, 2)
	h.tell(&Closed{})
	h.publishCatalog(2)
	h.answer(h.onlySync(), &message.SchemasSynced{})
	if len(h.asks) != 2 || !h.stopped {
		t.Errorf("%d appends, stopped: %t", len(h.asks), h.stopped)
	}
}
