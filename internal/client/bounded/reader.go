package bounded

import (
	"errors"
	"fmt"
	"sync"
	"unsafe"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/memory"
)

const (
	// partMin keeps a fetch worth its round trip, and more than partMax makes no reader faster.
	partMin = 256 << 10
	partMax = 256 << 20
	// firstExpansion is the ratio of decoded to fetched bytes that a new reader expects.
	firstExpansion = 16
	// recordOverhead is the memory of a decoded record, without its key, value and headers.
	recordOverhead = int64(unsafe.Sizeof(kgo.Record{}) + unsafe.Sizeof(&kgo.Record{}))
	batchHeader    = 61
)

// errEnough makes franz-go stop before a batch. It keeps the partition's offset there.
var errEnough = errors.New("the fetch has enough records")

// BatchLimit is the option with which a client refuses a batch that would get the process killed.
// Decompression can take twice the size of its result in addition.
func BatchLimit() kgo.Opt { return kgo.MaxDecompressBatchBytes(int(min(memory.Available()/3, 1<<30))) }

// decompressorOf returns the decompressor that a client's options have chosen.
func decompressorOf(client *kgo.Client) kgo.Decompressor {
	return client.OptValue(kgo.WithDecompressor).(kgo.Decompressor)
}

// expansion learns how much memory a fetched byte takes when it is decoded.
type expansion struct {
	mu               sync.Mutex
	fetched, decoded int64
}

// add counts a batch, and returns its memory.
func (e *expansion) add(batch kgo.FetchBatchMetrics) int64 {
	if batch.NumRecords == 0 {
		return 0
	}
	decoded := int64(batch.UncompressedBytes) + int64(batch.NumRecords)*recordOverhead
	e.mu.Lock()
	defer e.mu.Unlock()
	e.fetched += int64(batch.CompressedBytes) + batchHeader
	e.decoded += decoded
	return decoded
}

// age halves the weight of the batches so far.
func (e *expansion) age() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.fetched > 2*batchHeader {
		e.fetched /= 2
		e.decoded /= 2
	}
}

func (e *expansion) ratio() float64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.fetched == 0 {
		return firstExpansion
	}
	return max(float64(e.decoded)/float64(e.fetched), 1)
}

// fetchBytes returns how many of the brokers' bytes decode to about so many, but at most most.
func (e *expansion) fetchBytes(decoded int64, most int32) int32 {
	return int32(min(max(int64(float64(decoded)/e.ratio()), 1), int64(most)))
}

// Reader bounds the responses to the fetches that its owner sends. Any goroutine can use it.
//
// It never waits for other readers, since they may wait for it: the handler of a group can read a
// table, and a task its offsets.
type Reader struct {
	budget       *budget
	decompressor kgo.Decompressor
	expansion    expansion
	// PartitionBytes also bounds the memory of each partition in a response, unless it is zero.
	PartitionBytes int64
}

// NewReader returns a reader that decompresses like a client. It must be closed, once.
func NewReader(like *kgo.Client) *Reader { return process.newReader(decompressorOf(like)) }

func (b *budget) newReader(decompressor kgo.Decompressor) *Reader {
	b.readers.Add(1)
	return &Reader{budget: b, decompressor: decompressor}
}

// Close gives the reader's part to the others.
func (r *Reader) Close() { r.budget.readers.Add(-1) }

// Fetch is the bound of one fetch. One goroutine uses it.
type Fetch struct {
	reader *Reader
	// part is the fetch's part of the share, and decoded what its response has taken so far.
	part, decoded int64
	// end is the value of decoded at which the current partition stops.
	end int64
}

// NewFetch returns the bound for one of so many fetches that the reader has at a time.
func (r *Reader) NewFetch(concurrent int) *Fetch {
	return &Fetch{reader: r, part: r.budget.part() / int64(max(concurrent, 1))}
}

// MaxBytes returns how many bytes to ask for.
func (f *Fetch) MaxBytes(most int32) int32 { return f.reader.expansion.fetchBytes(f.part/3, most) }

// PartitionMaxBytes returns how many bytes of a partition to ask for.
func (f *Fetch) PartitionMaxBytes(most int32) int32 {
	if f.reader.PartitionBytes > 0 {
		most = f.reader.expansion.fetchBytes(f.reader.PartitionBytes, most)
	}
	return f.MaxBytes(most)
}

// Decode is kgo.ProcessFetchPartition, except that it leaves the batches beyond the bound to the
// next fetch. It decodes the first batch of a response, but later partitions may get none.
func (f *Fetch) Decode(options kgo.ProcessFetchPartitionOpts,
	from *kmsg.FetchResponseTopicPartition) (_ kgo.FetchPartition, next int64) {
	if f.decoded == 0 && len(from.RecordBatches) > 0 {
		f.reader.expansion.age()
	}
	f.end = f.part/2 + 1 // the owner still has the response before
	if f.reader.PartitionBytes > 0 {
		f.end = min(f.end, f.decoded+f.reader.PartitionBytes)
	}
	count := func(batch kgo.FetchBatchMetrics) { f.decoded += f.reader.expansion.add(batch) }
	parsed, next := kgo.ProcessFetchPartition(options, from, decompressFunc(f.decompress), count)
	parsed.Err = lasting(parsed.Err)
	return parsed, next
}

func (f *Fetch) decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if f.decoded >= f.end {
		return nil, errEnough
	}
	return f.reader.decompressor.Decompress(src, codec)
}

// lasting returns a partition's error for the caller: nil if only the bound has stopped it.
func lasting(err error) error {
	if errors.Is(err, errEnough) {
		return nil
	}
	if batch, isTooLarge := errors.AsType[*kgo.ErrDecompressTooLarge](err); isTooLarge {
		return tooLargeError{batch}
	}
	return err
}

// tooLargeError replaces the text of franz-go, whose remedy is a method of its client.
type tooLargeError struct{ batch *kgo.ErrDecompressTooLarge }

func (e tooLargeError) Unwrap() error { return e.batch }

func (e tooLargeError) Error() string {
	return fmt.Sprintf("the batch at offset %d is too large to decompress (by default the limit is a third of the "+
		"program's memory, at most 1 GiB): add memory, or continue at offset %d", e.batch.Offset, e.batch.NextOffset)
}

type decompressFunc func([]byte, kgo.CompressionCodecType) ([]byte, error)

// Decompress implements kgo.Decompressor.
func (f decompressFunc) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	return f(src, codec)
}
