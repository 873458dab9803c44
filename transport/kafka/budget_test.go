package kafka

import (
	"testing"
	"time"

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
			if used := memory.batches.used.Load(); used > 3*most || used == 0 && answered < partitions {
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
			h.sleep(memoryBackoff + time.Millisecond)
		}
		if used := memory.batches.used.Load(); used != 0 {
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
