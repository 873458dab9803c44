package bounded

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const mib = 1 << 20

// SetShare gives the readers of the process a share until the test ends.
func SetShare(t *testing.T, bytes int64) {
	usual := process
	process = budgetOf(bytes)
	t.Cleanup(func() { process = usual })
}

func budgetOf(share int64) *budget { return &budget{share: func() int64 { return share }} }

const batches, valueBytes = 20, 100_000

// compressedPartition has batches of one record each.
func compressedPartition(t *testing.T) *kmsg.FetchResponseTopicPartition {
	compressor, err := kgo.DefaultCompressor(kgo.GzipCompression())
	if err != nil {
		t.Fatal(err)
	}
	record := kmsg.Record{Value: make([]byte, valueBytes)}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	compressed, codec := compressor.Compress(new(bytes.Buffer), record.AppendTo(nil))
	var response kmsg.FetchResponseTopicPartition
	for offset := range int64(batches) {
		header := kmsg.RecordBatch{FirstOffset: offset, Magic: 2, Attributes: int16(codec), NumRecords: 1,
			Records: compressed}
		batch := header.AppendTo(nil)
		binary.BigEndian.PutUint32(batch[8:], uint32(len(batch)-12))
		response.RecordBatches = append(response.RecordBatches, batch...)
	}
	return &response
}

var unchecked = kgo.ProcessFetchPartitionOpts{DisableCRCValidation: true}

func TestAPartitionIsDecodedOnlyUpToItsLimit(t *testing.T) {
	for bytes, want := range map[int64]int{1: 1, valueBytes * 5 / 2: 3, valueBytes * 100: batches} {
		r := budgetOf(1024 * mib).newReader(kgo.DefaultDecompressor())
		r.PartitionBytes = bytes
		parsed, next := r.NewFetch(1).Decode(unchecked, compressedPartition(t))
		if parsed.Err != nil || len(parsed.Records) != want || next != int64(want) {
			t.Errorf("a limit of %d bytes gives %d records and the offset %d, want %d: %v",
				bytes, len(parsed.Records), next, want, parsed.Err)
		}
		if got := int64(r.NewFetch(1).PartitionMaxBytes(1 << 30)); got < 1 || got > max(bytes/100, 1) {
			t.Errorf("a limit of %d bytes asks for %d compressed ones", bytes, got)
		}
	}
}

func TestReadersDivideTheShare(t *testing.T) {
	b := budgetOf(2 * mib)
	r, other := b.newReader(kgo.DefaultDecompressor()), b.newReader(nil)
	decode := func(wants ...int64) {
		t.Helper()
		fetch := r.NewFetch(1)
		for _, want := range wants {
			if parsed, next := fetch.Decode(unchecked, compressedPartition(t)); parsed.Err != nil || next != want {
				t.Errorf("a partition is read up to offset %d, want %d: %v", next, want, parsed.Err)
			}
		}
	}
	decode(6, 0)
	other.Close()
	decode(11, 0)
}

func TestWithMemoryToSpareFetchesKeepTheirSize(t *testing.T) {
	r := budgetOf(1024 * mib).newReader(nil)
	if got := r.NewFetch(1).MaxBytes(4 * mib); got != 4*mib {
		t.Errorf("a fetch asks for %d bytes", got)
	}
}

func TestATooLargeBatchIsRefusedByName(t *testing.T) {
	refuses := func([]byte, kgo.CompressionCodecType) ([]byte, error) { return nil, kgo.ErrMaxDecompress }
	options := kgo.ProcessFetchPartitionOpts{DisableCRCValidation: true, Offset: 7}
	parsed, _ := budgetOf(mib).newReader(decompressFunc(refuses)).NewFetch(1).Decode(options, compressedPartition(t))
	if !errors.Is(parsed.Err, kgo.ErrMaxDecompress) || !strings.Contains(parsed.Err.Error(), "offset 7 is too large") {
		t.Errorf("the error is %v", parsed.Err)
	}
}

func TestWhichResponsesAreAdmitted(t *testing.T) {
	const share = 10 * mib
	now := time.Unix(100, 0)
	for name, c := range map[string]struct {
		held, need int64
		isLater    bool
		turnAge    time.Duration // zero if nobody has the turn
		want       admission
	}{
		"it fits":                  {held: 5 * mib, need: 5 * mib, turnAge: 1, want: admitted},
		"an older one waits":       {need: mib, isLater: true, want: mustWait},
		"a small one passes":       {held: share, need: smallBytes, isLater: true, turnAge: 1, want: admitted},
		"a huge one is read alone": {need: 100 * share, want: admittedWithTurn},
		"another has the turn":     {held: share, need: mib, turnAge: 1, want: mustWait},
		"that one stands still":    {held: share, need: mib, turnAge: turnTime, want: admittedWithTurn},
		"that one holds too much":  {held: 2 * share, need: 1, turnAge: time.Hour, want: mustWait},
	} {
		b := &budget{held: c.held, turnAt: now.Add(-c.turnAge)}
		if c.turnAge > 0 {
			b.turn = &account{}
		}
		if got := b.decide(c.need, share, !c.isLater, now); got != c.want {
			t.Errorf("%s: the decision is %d, want %d", name, got, c.want)
		}
	}
}

func TestResponsesThatWereAdmittedTogetherStopAtTwiceTheShare(t *testing.T) {
	b := budgetOf(4 * mib)
	b.setHeld(&account{}, 7*mib)
	expand := func([]byte, kgo.CompressionCodecType) ([]byte, error) { return make([]byte, mib), nil }
	var consumers []*Consumer
	for range 10 {
		c := &Consumer{budget: b, decompressor: decompressFunc(expand)}
		client, err := kgo.NewClient(c.Options()...) // it never connects
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		c.arrive(1, 2*emptyResponseMax)
		consumers = append(consumers, c)
	}
	decoded := 0
	for _, c := range consumers {
		if _, err := c.decompress(nil, kgo.CodecZstd); err == nil {
			decoded++
		}
	}
	if decoded != 1 {
		t.Errorf("%d batches are decoded, and the consumers hold %d bytes", decoded, b.held)
	}
}

func TestBuffersShrinkInProportion(t *testing.T) {
	for wanted, want := range map[int64]int64{192 * mib: 64 * mib, 768 * mib: 16 * mib, 1 << 40: 2 * mib} {
		if got := shrink(64*mib, wanted, 192*mib); got != want {
			t.Errorf("among %d bytes a buffer has %d, want %d", wanted, got, want)
		}
	}
	if NewBuffer(t.Context(), 1<<50, true).Bytes() != 1<<50 || NewBuffer(t.Context(), 64*mib, false).Bytes() != 2*mib {
		t.Error("a fixed buffer must keep its size, and count for the others")
	}
}
