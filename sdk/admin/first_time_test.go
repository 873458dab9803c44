package admin

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"hash/crc32"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// gzippedBatch returns a batch whose records have the timestamps 1000, 1001 and so on.
func gzippedBatch(count, valueBytes int) []byte {
	var packed bytes.Buffer
	out, _ := gzip.NewWriterLevel(&packed, gzip.BestSpeed)
	for i := range count {
		r := kmsg.Record{OffsetDelta: int32(i), TimestampDelta64: int64(i), Value: make([]byte, valueBytes)}
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		out.Write(r.AppendTo(nil))
	}
	out.Close()
	b := (&kmsg.RecordBatch{Length: int32(batchHeaderSize - batchLengthEnd + packed.Len()), Magic: 2, Attributes: 1, FirstTimestamp: 1000,
		MaxTimestamp: int64(999 + count), LastOffsetDelta: int32(count - 1), NumRecords: int32(count), Records: packed.Bytes()}).AppendTo(nil)
	binary.BigEndian.PutUint32(b[batchMagicAt+1:], crc32.Checksum(b[batchAttributesAt:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}

func TestAnAgeCostsNoUnboundedMemory(t *testing.T) {
	for name, c := range map[string]struct {
		batch []byte
		want  int64
	}{
		"a usual batch":       {gzippedBatch(3, 10), 1002},
		"a large one":         {gzippedBatch(3, timedBytesMax/2), 1000},
		"one of many records": {gzippedBatch(timedRecordsMax+1, 0), 1000},
	} {
		at, isKnown := firstTime(&kmsg.FetchResponseTopicPartition{RecordBatches: c.batch}, 2)
		if !isKnown || at.UnixMilli() != c.want {
			t.Errorf("%s has the time %d (%t), want %d", name, at.UnixMilli(), isKnown, c.want)
		}
	}
}
