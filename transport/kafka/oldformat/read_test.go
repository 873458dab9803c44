package oldformat

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// disk is a log in memory.
type disk struct {
	bytes []byte
	next  int64
}

// add appends a batch with the records that fill adds.
func (d *disk) add(fill func(b *record.Builder)) record.Batch {
	b := record.NewBuilder(d.next)
	fill(b)
	batch, err := b.Build(nil)
	if err != nil {
		panic(err)
	}
	d.bytes = append(d.bytes, batch...)
	d.next = batch.NextOffset()
	return batch
}

func (d *disk) slice() logview.Slice {
	return logview.Slice{File: bytes.NewReader(d.bytes), Bytes: len(d.bytes), Next: d.next}
}

// read reads a whole log and decodes it with the codec of another library.
func read(t *testing.T, r *Reader, d *disk, from int64, most int) (found []string, next int64) {
	t.Helper()
	r.MaxDecompressedBytes = 1 << 20
	set, next, err := r.Read([]byte("before"), d.slice(), from, most)
	if err != nil {
		t.Fatal(err)
	}
	return decode(t, set[len("before"):], r.Format), next
}

func decode(t *testing.T, set []byte, format int8) (found []string) {
	t.Helper()
	for len(set) > 0 {
		size := 12 + int(set[8])<<24 + int(set[9])<<16 + int(set[10])<<8 + int(set[11])
		one := set[:size]
		set = set[size:]
		var m kmsg.MessageV1
		if format == 0 {
			var old kmsg.MessageV0
			if err := old.ReadFrom(one); err != nil {
				t.Fatal(err)
			}
			m = kmsg.MessageV1{Offset: old.Offset, CRC: old.CRC, Magic: old.Magic, Attributes: old.Attributes, Key: old.Key, Value: old.Value}
		} else if err := m.ReadFrom(one); err != nil {
			t.Fatal(err)
		}
		if m.CRC != int32(crc32.ChecksumIEEE(one[16:])) || m.Magic != format {
			t.Fatalf("message %+v of %x", m, one)
		}
		found = append(found, fmt.Sprintf("%d %q %q %d %d", m.Offset, m.Key, m.Value, m.Timestamp, m.Attributes))
	}
	return found
}

func same(t *testing.T, what string, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("%s:\n%v\nwant\n%v", what, got, want)
	}
}

func TestRecordsBecomeMessages(t *testing.T) {
	for codec := record.None; codec <= record.Zstd; codec++ {
		d := &disk{next: 10}
		d.add(func(b *record.Builder) {
			b.Codec = codec
			b.Add(1000, []byte("k"), []byte("v"), record.Header{Key: []byte("h"), Value: []byte("x")})
			b.Add(1001, nil, nil)
			b.Add(999, []byte{}, []byte{})
		})
		stamped := d.add(func(b *record.Builder) {
			b.Codec = codec
			b.Add(2000, nil, []byte("w"))
		})
		stamped.SetLogAppendTime(3000)
		copy(d.bytes[len(d.bytes)-len(stamped):], stamped)

		got, next := read(t, &Reader{Format: 0}, d, 0, 1<<20)
		same(t, codec.String()+", format 0", got, []string{`10 "k" "v" 0 0`, `11 "" "" 0 0`, `12 "" "" 0 0`, `13 "" "w" 0 0`})
		if next != 14 {
			t.Errorf("next offset %d, want 14", next)
		}
		got, _ = read(t, &Reader{Format: 1}, d, 11, 1<<20)
		same(t, codec.String()+", format 1 from 11 on", got, []string{`11 "" "" 1001 0`, `12 "" "" 999 0`, `13 "" "w" 3000 8`})
	}
}

// TestMessagesEndWhereThereIsNoRoom checks that a response ends when there is no more room, even
// within a batch, but has at least one message.
func TestMessagesEndWhereThereIsNoRoom(t *testing.T) {
	d := &disk{}
	for range 3 {
		d.add(func(b *record.Builder) {
			for range 4 {
				b.Add(1, nil, make([]byte, 100))
			}
		})
	}
	for _, c := range []struct {
		from       int64
		most, want int
	}{{0, 0, 1}, {0, 1, 1}, {0, 2 * 134, 2}, {0, 2*134 + 133, 2}, {0, 5 * 134, 5}, {3, 2 * 134, 2}, {11, 1 << 20, 1}, {0, 1 << 20, 12}} {
		got, next := read(t, &Reader{Format: 1}, d, c.from, c.most)
		if len(got) != c.want || next != c.from+int64(c.want) {
			t.Errorf("%+v: %d messages, next %d", c, len(got), next)
		}
	}
}

func TestControlBatchesAndAbortedRecordsAreLeftOut(t *testing.T) {
	d := &disk{}
	transaction := func(producer int64) {
		d.add(func(b *record.Builder) {
			b.ProducerID = producer
			b.ProducerEpoch = 0
			b.BaseSequence = 0
			b.Flags = record.Transactional
			b.Add(1, nil, []byte(fmt.Sprint(producer)))
		})
	}
	marker := func(producer int64, kind record.ControlType) {
		d.add(func(b *record.Builder) {
			b.ProducerID = producer
			b.ProducerEpoch = 0
			b.AddControl(1, record.Marker{Type: kind})
		})
	}
	transaction(7)                                           // 0, aborted
	transaction(8)                                           // 1
	marker(7, record.Abort)                                  // 2
	transaction(7)                                           // 3
	marker(7, record.Commit)                                 // 4
	d.add(func(b *record.Builder) { b.LastOffsetDelta = 4 }) // 5 to 9, emptied by compaction
	marker(8, record.Commit)                                 // 10
	aborted := []logview.AbortedTxn{{ProducerID: 7, FirstOffset: 0, LastOffset: 2}}
	got, next := read(t, &Reader{Format: 1, Aborted: aborted}, d, 0, 1<<20)
	same(t, "what is committed", got, []string{`1 "" "8" 1 0`, `3 "" "7" 1 0`})
	if next != 11 {
		t.Errorf("next offset %d, want 11", next)
	}
	if got, next := read(t, &Reader{Aborted: aborted}, d, 4, 1<<20); len(got) > 0 || next != 11 {
		t.Errorf("%v, next %d", got, next)
	}
}

// TestDamageIsReported checks that readable messages are returned first. The error follows when no
// message precedes it.
func TestDamageIsReported(t *testing.T) {
	d := &disk{}
	d.add(func(b *record.Builder) { b.Add(1, nil, []byte("good")) })
	good := len(d.bytes)
	d.add(func(b *record.Builder) { b.Add(1, nil, []byte("bad")) })
	d.bytes[len(d.bytes)-2]++
	if got, next := read(t, &Reader{}, d, 0, 1<<20); len(got) != 1 || next != 1 {
		t.Errorf("%v, next %d", got, next)
	}
	r := &Reader{MaxDecompressedBytes: 1 << 20}
	if set, next, err := r.Read(nil, d.slice(), 1, 1<<20); !errors.Is(err, ErrUnreadable) || len(set) > 0 || next != 1 {
		t.Errorf("%x, next %d, %v", set, next, err)
	}
	short := d.slice()
	short.Bytes = good - 1
	if _, _, err := r.Read(nil, short, 0, 1<<20); err == nil {
		t.Error("half a batch was read")
	}
}

// TestBatchesOfAllSizes checks batches that are larger and smaller than windowBytes.
func TestBatchesOfAllSizes(t *testing.T) {
	d := &disk{}
	for i := range 60 {
		d.add(func(b *record.Builder) { b.Add(1, nil, make([]byte, i*i*50)) })
	}
	if got, next := read(t, &Reader{}, d, 0, 1<<30); len(got) != 60 || next != 60 {
		t.Errorf("%d messages, next %d", len(got), next)
	}
}

// TestLongRecords checks that a record longer than pieceBytesInitial is converted like any other.
func TestLongRecords(t *testing.T) {
	for codec := record.None; codec <= record.Zstd; codec++ {
		d := &disk{}
		for i := range 3 {
			d.add(func(b *record.Builder) {
				b.Codec = codec
				b.Add(1, nil, bytes.Repeat([]byte("long"), 300_000*i))
			})
		}
		r := &Reader{MaxDecompressedBytes: 1 << 30}
		set, next, err := r.Read(nil, d.slice(), 1, 0)
		if err != nil || next != 2 || len(set) != 1_200_026 {
			t.Errorf("%s: %d bytes, next %d, %v", codec, len(set), next, err)
		}
		b, refusal := ToBatch(set, 1<<30, 1<<30)
		if refusal != nil || b.Count() != 1 {
			t.Errorf("%s: %v", codec, refusal)
		}
		if codec != record.None && codec != record.Zstd {
			b, refusal = ToBatch(encode(0, int8(codec), 0, 0, nil, compressed(codec, 0, set)), 1<<30, 1<<30)
			if refusal != nil || b.Count() != 1 || b.Attributes().Codec() != codec {
				t.Errorf("%s, compressed: %v", codec, refusal)
			}
		}
	}
}
