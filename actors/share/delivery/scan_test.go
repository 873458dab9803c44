package delivery

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

func headersOf(pairs ...string) (all []record.Header) {
	for pair := range slices.Chunk(pairs, 2) {
		all = append(all, record.Header{Key: []byte(pair[0]), Value: []byte(pair[1])})
	}
	return all
}

func build(t *testing.T, base int64, fill func(b *record.Builder)) record.Batch {
	t.Helper()
	b := record.NewBuilder(base)
	fill(b)
	batch, err := b.Build(nil)
	if err != nil {
		t.Fatal(err)
	}
	return batch
}

func TestHeadersBecomeMarks(t *testing.T) {
	const life = 1_000_000
	rules := setting.ShareIndex{Priority: true, DelayMaxMillis: 60_000, TTLMillis: life}
	marks := func(priority uint8, delay, life int64, malformed uint8) Marks {
		m := Marks{Priority: priority, Expiry: epoch + life, Malformed: malformed}
		if delay > 0 {
			m.Due = epoch + delay
		}
		return m
	}
	held := func(fault Reason, malformed uint8) Marks {
		return Marks{Priority: 4, Due: farthest, Expiry: epoch + life, Malformed: malformed, Fault: fault}
	}
	for _, c := range []struct {
		headers []string
		want    Marks
	}{
		{nil, marks(4, 0, life, 0)},
		{[]string{"troupe-priority", " 31\n", "troupe-delay-ms", "+5", "troupe-ttl-ms", "9"}, marks(31, 5, 9, 0)},
		{[]string{"troupe-priority", "9", "troupe-priority", "0"}, marks(0, 0, life, 0)},
		{[]string{"troupe-priority", "255", "troupe-delay-ms", "-1", "troupe-ttl-ms", "1s"}, marks(31, 0, 1000, 0)},
		{[]string{"troupe-priority", "-1", "troupe-delay-ms", "PT1S", "troupe-ttl-ms", "-1"}, marks(0, 1000, life, 1)},
		{[]string{"troupe-delay-ms", "5", "troupe-deliver-at", ""}, marks(4, 5, life, 0)},
		{[]string{"troupe-delay-ms", "5", "troupe-deliver-at", "None"}, held(UnreadableTime, 1)},
		{[]string{"troupe-priority", "\x00\x09", "troupe-delay-ms", strings.Repeat("0", 999)}, held(UnreadableTime, 2)},
		{[]string{"troupe-delay-ms", "9223372036854775807", "troupe-ttl-ms", "1e30"}, held(DistantTime, 0)},
		{[]string{"troupe-delay-ms", "5", "troupe-deliver-at", "1800000000007"}, marks(4, 7, life, 0)},
		{[]string{"troupe-deliver-at", "2027-01-15T09:00:01.0001+01:00"}, marks(4, 1001, life, 0)},
		{[]string{"troupe-deliver-at", `"2027-01-15T08:00:02.000+00:00"`}, marks(4, 2000, life, 0)},
		{[]string{"troupe-deliver-at", "2001-01-01T00:00:00Z"}, marks(4, 0, life, 0)},
	} {
		for _, codec := range []record.Codec{record.None, record.Gzip, record.Snappy, record.Lz4, record.Zstd} {
			batch := build(t, 0, func(b *record.Builder) {
				b.Codec = codec
				b.Add(epoch, nil, []byte("job"), headersOf(c.headers...)...)
			})
			part := Batches{List: []record.Batch{batch}, Next: 1}
			if got := Scan(part, rules, epoch).Entries; len(got) != 1 || got[0].Marks != c.want {
				t.Errorf("%q with %v gives %+v, want %+v", c.headers, codec, got, c.want)
			}
			ignored := unmarked
			if slices.Contains(c.headers, "troupe-delay-ms") || slices.Contains(c.headers, protocol.DeliverAtHeader) {
				ignored.Malformed = 1
			}
			if got := Scan(part, setting.ShareIndex{KeyOrder: true}, epoch).Entries; got[0].Marks != ignored {
				t.Errorf("%q gives %+v although the additions are off", c.headers, got)
			}
		}
	}
}

func TestScanLeavesOutWhatIsNoJob(t *testing.T) {
	inTxn := func(b *record.Builder) {
		b.Flags = record.Transactional
		b.ProducerID = 7
		b.ProducerEpoch = 0
	}
	part := Batches{Next: 12, Aborted: []logview.AbortedTxn{{ProducerID: 7, FirstOffset: 0, LastOffset: 1}}, List: []record.Batch{
		build(t, 0, func(b *record.Builder) {
			inTxn(b)
			b.Add(epoch, nil, nil)
		}),
		build(t, 1, func(b *record.Builder) {
			inTxn(b)
			b.AddControl(epoch, record.Marker{Type: record.Abort})
		}),
		build(t, 2, func(b *record.Builder) {
			inTxn(b)
			b.Add(epoch, nil, nil)
		}),
		build(t, 5, func(b *record.Builder) {
			b.Add(epoch, nil, nil)
			b.Skip(2)
			b.Add(epoch+9, nil, nil)
		}),
	}}
	want := []Entry{{0, 1, unmarked}, {2, 3, unmarked}, {5, 6, unmarked}, {8, 9, unmarked}}
	if got := Scan(part, setting.ShareIndex{}, epoch); !slices.Equal(got.Entries, want) || got.Next != 12 {
		t.Errorf("read_uncommitted finds %+v", got)
	}
	if got := Scan(part, setting.ShareIndex{ReadCommitted: true}, epoch); !slices.Equal(got.Entries, want[1:]) {
		t.Errorf("read_committed finds %+v", got)
	}
	if got := DueSince(part, 6, setting.ShareIndex{}, epoch); got != epoch+9 {
		t.Errorf("the timestamp is %d", got)
	}
}

func TestLettersKeepTheirRecordsWhereTheyCan(t *testing.T) {
	source := build(t, 10, func(b *record.Builder) {
		b.Codec = record.Zstd
		b.Add(epoch, []byte("k"), []byte("v"),
			headersOf("own", "1", protocol.DeadGroupHeader, "forged", protocol.DeadTopicHeader, "first")...)
		b.Skip(1)
		b.Add(epoch, nil, make([]byte, inflatedBytesMax+letterHeadroom))
	})
	l := Letters{Group: "g", Topic: "jobs", Partition: 2, BytesMax: 2000, Now: epoch + 1,
		Dead: []DeadRecord{{10, 1, Rejected, ""}, {11, 5, Exhausted, ""}, {12, 0, Expired, ""}, {99, 1, Rejected, ""}}}
	var got []string
	for range 2 {
		out := l.BuildWithRecords(Batches{List: []record.Batch{source}, Next: 13})
		for r, err := range record.All(out.Batch, math.MaxInt32) {
			text := string(r.Key) + ":" + string(r.Value)
			for h := (record.Header{}); err == nil && r.Headers.Next(&h); {
				text += " " + strings.TrimPrefix(string(h.Key), protocol.DeadHeaderPrefix) + "=" + string(h.Value)
			}
			got = append(got, text)
		}
		l.Dead = l.Dead[len(out.Dead):]
	}
	want := []string{
		"k:v own=1 troupe-origin-topic=first" +
			" topic=jobs partition=2 offset=10 group=g delivery.count=1 message=Offset rejected by client.",
		": topic=jobs partition=2 offset=11 group=g delivery.count=5 message=Offset delivery count exceeded the threshold." +
			" omitted=The record was compacted away or cannot be read.",
		": topic=jobs partition=2 offset=12 group=g delivery.count=0 message=Offset expired." +
			" omitted=The record is larger than max.message.bytes of this topic.",
	}
	if !slices.Equal(got, want) || len(l.Dead) != 1 {
		t.Errorf("the letters are\n%s\nand %v remain", strings.Join(got, "\n"), l.Dead)
	}
}
