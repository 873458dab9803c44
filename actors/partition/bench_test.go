package partition

import (
	"bytes"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// discardFS is a disk that accepts everything and keeps nothing, so that only the partition's own
// cost is measured.
type discardFS struct{ *vfs.MemoryFS }

type discardFile struct{ vfs.File }

func (n discardFS) Create(path string) (vfs.File, error) {
	f, err := n.MemoryFS.Create(path)
	return discardFile{f}, err
}

func (discardFile) WriteAt(b []byte, _ int64) (int, error) { return len(b), nil }
func (discardFile) Truncate(int64) error                   { return nil }
func (discardFile) WriteVec(pieces [][]byte, _ int64) (n int, err error) {
	for _, p := range pieces {
		n += len(p)
	}
	return n, nil
}

// BenchmarkAppend sends batches of ten records of 100 bytes through the partition; with fsync
// sixteen of them share a sync. It allocates the Commit and the Appended, and a view for each sync.
func BenchmarkAppend(b *testing.B) {
	for name, fsync := range map[string]bool{"fsync": true, "replicated": false} {
		b.Run(name, func(b *testing.B) { benchmarkAppend(b, fsync, -1) })
	}
	b.Run("idempotent", func(b *testing.B) { benchmarkAppend(b, true, 7) })
}

func benchmarkAppend(b *testing.B, fsync bool, producer int64) {
	h := newHarness(b, func(h *harness, o *message.Leadership) {
		h.fsOverride = discardFS{h.fs}
		h.discardAnswers = true
		o.Config.Fsync = fsync
		o.Config.SegmentBytes = 1 << 30
	})
	builder := record.NewBuilder(0)
	for range 10 {
		builder.Add(noon.UnixMilli(), nil, bytes.Repeat([]byte("x"), 100))
	}
	batch, err := builder.Build(nil)
	if err != nil {
		b.Fatal(err)
	}
	m := &message.Append{Batch: batch, Acks: -1, FromClient: true}
	asked := delivery{what: m, from: stage.Caller{Address: message.ConnectionAt(1, 1), Request: 1}}
	h.mailbox = append(h.mailbox, asked)
	h.run()
	synced := &message.Synced{Incarnation: h.actor.(*Partition).commits.incarnation}
	var what any = synced
	mail := h.mailbox[:0]
	b.ReportAllocs()
	b.SetBytes(int64(len(batch)))
	for n := 0; b.Loop(); n++ {
		if producer >= 0 {
			number(batch, producer, int32(10*n))
		}
		h.mailbox = append(mail, asked)
		if n%16 == 15 {
			synced.End = h.actor.(*Partition).log.End()
			h.mailbox = append(h.mailbox, delivery{what: what})
		}
		h.run()
	}
	if h.failed != nil {
		b.Fatal(h.failed)
	}
}

// number gives a batch its producer and sequence.
func number(b record.Batch, producer int64, sequence int32) {
	for i := range 8 {
		b[43+i] = byte(producer >> (56 - 8*i))
	}
	b[51], b[52] = 0, 0
	for i := range 4 {
		b[53+i] = byte(sequence >> (24 - 8*i))
	}
}
