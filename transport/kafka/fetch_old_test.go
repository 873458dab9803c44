package kafka

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
)

// messageOffsets returns the offsets of a message set, and its format, which is -1 if the set is
// empty.
func messageOffsets(set []byte) (offsets []int64, format int) {
	format = -1
	for len(set) > 0 {
		offsets = append(offsets, int64(binary.BigEndian.Uint64(set)))
		format = int(set[16])
		set = set[12+binary.BigEndian.Uint32(set[8:]):]
	}
	return offsets, format
}

// TestOldVersionsReadMessages checks that versions 0 to 3 return messages in the formats 0 and 1.
func TestOldVersionsReadMessages(t *testing.T) {
	for version := int16(0); version <= 3; version++ {
		h := library(t, 2, func(int) *log { return newLog(2, 3) })
		q := fetchOf(0, 1, "t", 0, 1, 9)
		q.Topics[0].Partitions[0].FetchOffset = 1
		q.MaxBytes = 1 // version 3 obeys it, and still returns one message of each partition
		ps := call(h, q, kmsg.NewPtrFetchResponse(), version).Topics[0].Partitions
		first, format := messageOffsets(ps[0].RecordBatches)
		second, _ := messageOffsets(ps[1].RecordBatches)
		want := 5
		if version == 3 {
			want = 1
		}
		if len(first) != min(want, 4) || first[0] != 1 || len(second) != want || format != int(version/2) {
			t.Errorf("version %d: offsets %v and %v in format %d", version, first, second, format)
		}
		if ps[0].HighWatermark != 5 || ps[2].ErrorCode != int16(message.UnknownTopicOrPartition) || len(ps[2].RecordBatches) > 0 {
			t.Errorf("version %d: %+v", version, ps)
		}
	}
}

// marked returns a log that ends with a transaction marker. Old clients must not get it.
func marked() *log {
	l := newLog()
	l.append(batch(0, func(b *record.Builder) {
		b.ProducerID = 1
		b.ProducerEpoch = 0
		b.AddControl(noon.UnixMilli(), record.Marker{Type: record.Commit})
	}))
	return l
}

// TestOldClientsWaitAfterMarkers checks that a fetch that finds only what the client must not get
// continues to wait after it. The next fetch begins there.
func TestOldClientsWaitAfterMarkers(t *testing.T) {
	l := marked()
	h := library(t, 1, func(int) *log { return l })
	h.ask(fetchOf(500, 1, "t", 0), 2, 1)
	h.silent()
	h.change(0, l.longer(2))
	p := read(h, kmsg.NewPtrFetchResponse(), 2, 1).Topics[0].Partitions[0]
	if got, _ := messageOffsets(p.RecordBatches); len(got) != 2 || got[0] != l.bounds.LogEnd {
		t.Errorf("the offsets are %v, the marker is before %d", got, l.bounds.LogEnd)
	}
	h.change(0, l)
	h.ask(fetchOf(500, 1, "t", 0), 2, 2)
	reads := l.reads
	h.ask(fetchOf(0, 1, "t", 0), 2, 3)
	h.sleep(500 * time.Millisecond)
	for correlation := int32(2); correlation <= 3; correlation++ {
		if p := read(h, kmsg.NewPtrFetchResponse(), 2, correlation).Topics[0].Partitions[0]; p.ErrorCode != 0 || len(p.RecordBatches) > 0 {
			t.Errorf("%+v", p)
		}
	}
	if l.reads != reads {
		t.Errorf("the marker was read %d times again", l.reads-reads)
	}
}

// TestDamageIsReportedToOldClients checks that old clients get CORRUPT_MESSAGE for a damaged log.
func TestDamageIsReportedToOldClients(t *testing.T) {
	l := newLog(1, 1)
	l.bytes[len(l.bytes)-1]++
	h := library(t, 1, func(int) *log { return l })
	q := fetchOf(500, 1, "t", 0)
	q.Topics[0].Partitions[0].FetchOffset = 1
	if p := call(h, q, kmsg.NewPtrFetchResponse(), 1).Topics[0].Partitions[0]; p.ErrorCode != int16(message.CorruptMessage) {
		t.Errorf("%+v", p)
	}
}

// TestConversionNeedsMemory checks that converted messages count for the listener's budget until
// they are sent. While the budget is used up, a conversion waits.
func TestConversionNeedsMemory(t *testing.T) {
	memory := NewMemory(2000, 0)
	b := memory.batches
	h := newHarness(t, cluster(map[string]int{"t": 1}), func(o *Options) { o.Memory = memory })
	h.views[address("t", 0)] = newLog(3)
	b.Add(1000)
	h.ask(fetchOf(0, 1, "t", 0), 1, 1)
	h.sleep(time.Second)
	h.silent()
	b.Release(500)
	h.run()
	got, _ := messageOffsets(read(h, kmsg.NewPtrFetchResponse(), 1, 1).Topics[0].Partitions[0].RecordBatches)
	if len(got) != 3 || b.Bytes() != 500 {
		t.Errorf("%d messages, %d bytes are held", len(got), b.Bytes())
	}
}
