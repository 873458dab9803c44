package kafka

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/transport/kafka/excerpt"
)

// jobBatch is a file with one batch that counts the reads and their bytes.
type jobBatch struct {
	record.Batch
	reads, read int
}

func (b *jobBatch) ReadAt(into []byte, at int64) (int, error) {
	b.reads++
	b.read += len(into)
	return bytes.NewReader(b.Batch).ReadAt(into, at)
}

// newJobBatch has 1,000 records from offset 100 on, with a gap of so many offsets before each.
func newJobBatch(t *testing.T, codec record.Codec, flags record.Attributes, gap int32) *jobBatch {
	builder := record.NewBuilder(100)
	builder.Codec = codec
	builder.Flags = flags
	builder.ProducerID = 7
	for i := range 1000 {
		key := fmt.Append(nil, i)
		builder.Skip(gap)
		builder.Add(int64(5000+i), key, fmt.Appendf(nil, "%x %100d", sha256.Sum256(key), i), record.Header{Key: key})
	}
	b, err := builder.Build(nil)
	if err != nil {
		t.Fatal(err)
	}
	return &jobBatch{Batch: b}
}

// excerptOf returns the batch for a response; nil if that is the original in its file.
func (b *jobBatch) excerptOf(indexes *batchIndexes, ranges ...message.AcquiredRange) record.Batch {
	part := &excerptPart{records: message.RecordsAcquired{Ranges: ranges,
		Slices: []logview.Slice{{File: b, Bytes: len(b.Batch), First: b.BaseOffset(), Next: b.NextOffset()}}}}
	(&excerpts{indexes: indexes, parts: []*excerptPart{part}}).cutAll()
	if m, is := part.records.Slices[0].File.(*logview.Memory); is {
		return m.Bytes()
	}
	return nil
}

func acquiredRun(first, n int64) message.AcquiredRange {
	return message.AcquiredRange{First: first, Last: first + n - 1}
}

// jobsOf returns all that a client sees of each record, by offset.
func jobsOf(t *testing.T, b record.Batch) map[int64]string {
	if _, err := record.Check(b); err != nil || b.Size() != len(b) {
		t.Fatalf("a batch of %d bytes: %v", len(b), err)
	}
	all := map[int64]string{}
	for r, err := range record.All(b, 1<<20) {
		if err != nil {
			t.Fatal(err)
		}
		all[b.BaseOffset()+int64(r.OffsetDelta)] = fmt.Sprintf("%d %d %d %s %s %s",
			b.Attributes()>>3, b.ProducerID(), r.Timestamp, r.Key, r.Value, r.Headers.Raw())
	}
	return all
}

func TestExcerptsHaveTheAcquiredRecordsAndReadTheBatchOnce(t *testing.T) {
	for name, b := range map[string]*jobBatch{
		"plain":           newJobBatch(t, record.None, 0, 0),
		"gzip":            newJobBatch(t, record.Gzip, 0, 0),
		"snappy":          newJobBatch(t, record.Snappy, 0, 0),
		"lz4":             newJobBatch(t, record.Lz4, 0, 0),
		"zstd":            newJobBatch(t, record.Zstd, 0, 0),
		"transactional":   newJobBatch(t, record.Snappy, record.Transactional, 0),
		"log append time": newJobBatch(t, record.None, record.LogAppendTime, 0),
		"compacted":       newJobBatch(t, record.Snappy, record.DeleteHorizon, 1),
	} {
		var indexes batchIndexes
		got, half, sent := map[int64]string{}, (b.NextOffset()-100)/2, 0
		for first := int64(100); first < 100+half; first += 5 {
			ranges := []message.AcquiredRange{acquiredRun(0, 9), acquiredRun(first, 5), acquiredRun(first+half, 5)}
			out := b.excerptOf(&indexes, ranges...)
			sent += len(out)
			for offset, job := range jobsOf(t, out) {
				if _, n := excerpt.Within(ranges, offset, offset+1); n != 1 {
					t.Fatalf("%s: the excerpt for %v has offset %d", name, ranges, offset)
				}
				got[offset] = job
			}
		}
		if !maps.Equal(got, jobsOf(t, b.Batch)) {
			t.Errorf("%s: the %d records of the excerpts differ from those of the batch", name, len(got))
		}
		if size := len(b.Batch); sent > 3*size || b.read > size*21/10 {
			t.Errorf("%s: %d bytes were sent and %d read for a batch of %d", name, sent, b.read, size)
		}
	}
}

// Priorities and delays scatter the records that a member acquires.
func TestNearRecordsOfAnExcerptShareARead(t *testing.T) {
	for _, c := range []struct {
		every, length int64
		reads         int
	}{{3, 1, 3}, {20, 2, 3}, {100, 1, 10}, {1000, 450, 1}} {
		var indexes batchIndexes
		var ranges []message.AcquiredRange
		b := newJobBatch(t, record.None, 0, 0)
		for first := int64(100); first < b.NextOffset(); first += c.every {
			ranges = append(ranges, acquiredRun(first, c.length))
		}
		want := jobsOf(t, b.Batch)
		maps.DeleteFunc(want, func(offset int64, _ string) bool { return (offset-100)%c.every >= c.length })
		got := jobsOf(t, b.excerptOf(&indexes, ranges...))
		const others = 2 // the header, and the batch for its index
		if !maps.Equal(got, want) || b.reads-others != c.reads {
			t.Errorf("%+v: %d of %d records after %d reads", c, len(got), len(want), b.reads-others)
		}
	}
}

func TestMostOfABatchNeedsNoExcerpt(t *testing.T) {
	b := newJobBatch(t, record.None, 0, 0)
	if out := b.excerptOf(&batchIndexes{}, acquiredRun(100, 501)); out != nil || b.read > 0 {
		t.Errorf("%d bytes were read and %d copied", b.read, len(out))
	}
}

func TestDamagedBytesGetNoExcerpt(t *testing.T) {
	for _, at := range []int{30, record.HeaderSize + 20} { // a timestamp, and a value
		for _, isIndexed := range []bool{false, true} {
			var indexes batchIndexes
			b := newJobBatch(t, record.None, 0, 0)
			if isIndexed {
				b.excerptOf(&indexes, acquiredRun(500, 1))
			}
			b.Batch[at]++
			damaged := b.excerptOf(&indexes, acquiredRun(100, 1))
			b.Batch[at]--
			if repaired := b.excerptOf(&indexes, acquiredRun(100, 1)); damaged != nil || repaired == nil {
				t.Errorf("byte %d, indexed %t: excerpts of %d bytes before the repair and %d after it",
					at, isIndexed, len(damaged), len(repaired))
			}
		}
	}
}

func TestIndexesForExcerptsAreBounded(t *testing.T) {
	var indexes batchIndexes
	index, now, loads := excerpt.NewIndex(newJobBatch(t, record.Snappy, 0, 0).Batch), time.Unix(1, 0), 0
	get := func(partition int32) bool {
		x, _ := indexes.get(now, batchKey{partition: message.PartitionID{Index: partition}},
			func() (*excerpt.Index, error) {
				loads++
				return index, nil
			})
		return x != nil
	}
	for i := range int32(5000) {
		get(i % 1000)
	}
	if kept := len(indexes.byKey); loads != kept || kept*index.Bytes() > indexes.bytesMax() {
		t.Errorf("%d indexes of %d bytes were loaded, and %d are kept", loads, index.Bytes(), kept)
	}
	now = now.Add(batchIndexBusy)
	if !get(999) {
		t.Error("unused indexes keep a new one out")
	}
	indexes.dropUnused(now.Add(batchIndexKept), batchIndexKept)
	if indexes.bytes != 0 || len(indexes.byKey) != 0 {
		t.Errorf("%d bytes are left", indexes.bytes)
	}
}
