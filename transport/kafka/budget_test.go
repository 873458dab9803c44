package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
)

// TestRewrittenBatchesShareMemory checks that batches that the broker compresses anew take turns if
// memory is short, also within one request, because a small request can have many large batches.
// Their memory is released even if the client disconnects.
func TestRewrittenBatchesShareMemory(t *testing.T) {
	const most, partitions = 100_000, 10
	for _, stays := range []bool{true, false} {
		memory := NewMemory(2*3*most, 0)
		img := cluster(map[string]int{"t": partitions}, config("t", "compression.type", "uncompressed"), config("t", "max.message.bytes", "100000"))
		h := newHarness(t, img, func(o *Options) { o.Memory = memory })
		var batches [][]byte
		for range partitions {
			batches = append(batches, batch(4000, func(b *record.Builder) { b.Codec = record.Zstd }))
		}
		h.ask(produceOf(-1, "t", batches...), 9, 1)
		answered := 0
		for range 100 {
			if used := memory.batches.Bytes(); used > 3*most || (used == 0 && answered < partitions) {
				t.Fatalf("%d bytes are held after %d answers", used, answered)
			}
			if !stays && answered == 2 {
				h.tell(&Closed{})
				break
			}
			if len(h.asks) > 0 {
				answered++
				h.answer(h.asks[0], &message.Appended{})
			}
		}
		if used := memory.batches.Bytes(); used != 0 {
			t.Errorf("the client stays: %v, and %d bytes are held", stays, used)
		}
		if stays {
			r := read(h, kmsg.NewPtrProduceResponse(), 9, 1)
			for _, p := range r.Topics[0].Partitions {
				if p.ErrorCode != 0 {
					t.Errorf("%+v", p)
				}
			}
		}
	}
}

// A batch reserves by its own size, and waits behind those that have asked before.
func TestRewrittenBatchesReserveTheirSizeInOrder(t *testing.T) {
	img := cluster(map[string]int{"t": 1}, config("t", "compression.type", "lz4"),
		config("t", "max.message.bytes", "50000000"))
	for _, codec := range []record.Codec{record.None, record.Zstd} {
		memory := NewMemory(200_000, 0)
		memory.batches.Add(1000)
		produce := func(records int) *harness {
			h := newHarness(t, img, func(o *Options) { o.Memory = memory })
			h.ask(produceOf(-1, "t", batch(records, func(b *record.Builder) { b.Codec = codec })), 9, 1)
			return h
		}
		first, large, leaving, last := produce(1), produce(10_000), produce(1), produce(1)
		expect := func(when string, want ...int) {
			t.Helper()
			for i, h := range []*harness{first, large, last} {
				if h.run(); len(h.asks) != want[i] {
					t.Fatalf("%s, %s: client %d has %d appends", codec, when, i, len(h.asks))
				}
			}
		}
		expect("beside other batches", 1, 0, 0)
		leaving.tell(&Closed{})
		memory.batches.Release(1000)
		first.answer(first.asks[0], &message.Appended{})
		if len(large.inbox) != 1 || len(last.inbox) != 0 {
			t.Fatalf("%s: the large batch is not the next", codec)
		}
		expect("after them", 0, 1, 1)
		large.tell(&Closed{})
		last.tell(&Closed{})
		if u := memory.batches.Use(nil); u.Bytes != 0 || u.Waits != 3 {
			t.Errorf("%s: at the end: %+v", codec, u)
		}
	}
}
