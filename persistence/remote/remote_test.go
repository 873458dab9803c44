package remote

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"flag"
	"math"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/persistence/ids"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

var update = flag.Bool("update", false, "write the golden files")

// bucket is a store that can only be read, and counts its reads.
type bucket struct {
	logview.Store
	objects map[string][]byte
	reads   int
}

func (b *bucket) ReadAt(name string, into []byte, position int64) error {
	b.reads++
	data, ok := b.objects[name]
	if !ok {
		return logview.ErrNoObject
	}
	if position+int64(len(into)) > int64(len(data)) {
		return logview.ErrShortObject
	}
	copy(into, data[position:])
	return nil
}

func (b *bucket) Stat(name string) (logview.Object, error) {
	data, ok := b.objects[name]
	if !ok {
		return logview.Object{}, logview.ErrNoObject
	}
	return logview.Object{Name: name, Size: int64(len(data))}, nil
}

func (b *bucket) List(prefix string, each func(logview.Object) error) (err error) {
	for name := range b.objects {
		if err == nil && strings.HasPrefix(name, prefix) {
			err = each(logview.Object{Name: name, Size: int64(len(b.objects[name]))})
		}
	}
	return err
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func batchOf(base int64, epoch int32, timestamps ...int64) []byte {
	b := record.NewBuilder(base)
	b.LeaderEpoch = epoch
	for _, millis := range timestamps {
		b.Add(millis, nil, []byte("value"))
	}
	return must(b.Build(nil))
}

// partition uploads to a bucket.
type partition struct {
	store    *bucket
	builder  Builder
	tier     logview.Tier
	manifest *Manifest
	aborted  []logview.AbortedTxn
	// rename changes the names of new objects, which otherwise have no links.
	rename func(Name) Name
}

func newPartition(blockBytes, pageEntries int) *partition {
	return &partition{store: &bucket{objects: map[string][]byte{}}, builder: Builder{BlockBytes: blockBytes, PageEntries: pageEntries}}
}

const uploadMillis = 900

func (p *partition) upload(base int64, batches ...[]byte) string {
	p.builder.Reset()
	name := Name{ids.PartitionID{Topic: ids.TopicID{7}, Index: 3}, base, 2, p.tier.Version + 1, 0xabc}
	if p.rename != nil {
		name = p.rename(name)
	}
	err := p.builder.Add(slices.Concat(batches...))
	object, after, m, finishErr := p.builder.Finish(name, &p.tier, p.manifest, p.tier.End, p.aborted, time.UnixMilli(uploadMillis))
	must(0, cmp.Or(err, finishErr))
	p.store.objects[name.String()] = slices.Clone(object)
	p.tier = after
	p.manifest = m
	return name.String()
}

func (p *partition) scan(from int64) (all []byte, err error) {
	err = Scan(p.store, &p.tier, from, func(batches []byte) error {
		all = append(all, batches...)
		return nil
	})
	return all, err
}

func (p *partition) find(offset int64) (Entry, error) {
	e, err := must(ReadManifest(p.store, &p.tier)).Find(offset)
	for err == nil && e.IsPage() {
		e, err = must(ReadPage(p.store, e)).Find(offset)
	}
	return e, err
}

// model is a partition with plain lists of what its tier must have.
type model struct {
	*partition
	start   int64
	objects []modelObject
	batches []record.Batch
	records []logview.TimedOffset
}

type modelObject struct {
	name             string
	next, bytes, age int64
}

func (m *model) uploadAny(t *rapid.T) {
	o := modelObject{next: m.tier.End}
	var batches [][]byte
	for range rapid.IntRange(1, 4).Draw(t, "batches") {
		base, epoch := o.next+rapid.Int64Range(0, 2).Draw(t, "gap"), int32(len(m.batches)/3)
		timestamps := rapid.SliceOfN(rapid.Int64Range(0, 1000), 1, 3).Draw(t, "timestamps")
		for i, millis := range timestamps {
			m.records = append(m.records, logview.TimedOffset{Offset: base + int64(i), Timestamp: millis, LeaderEpoch: epoch})
			o.age = max(o.age, millis)
		}
		b := batchOf(base, epoch, timestamps...)
		batches = append(batches, b)
		m.batches = append(m.batches, b)
		o.next = base + int64(len(timestamps))
		o.bytes += int64(len(b))
	}
	o.name = m.upload(m.tier.End, batches...)
	m.objects = append(m.objects, o)
}

func (m *model) bytes() (sum int64) {
	for _, o := range m.objects {
		sum += o.bytes
	}
	return sum
}

// expireAny also deletes the objects that expire, so a later need of them fails.
func (m *model) expireAny(t *rapid.T) {
	l := Limits{Start: rapid.Int64Range(0, m.tier.End+1).Draw(t, "start"),
		BeforeMillis: rapid.Int64Range(-1, 950).Draw(t, "before"), KeepBytes: -1}
	if rapid.Bool().Draw(t, "by size") {
		l.KeepBytes = m.bytes() - rapid.Int64Range(0, m.bytes()).Draw(t, "excess")
	}
	after, changed, err := Expire(m.store, &m.tier, nil, l)
	for len(m.objects) > 0 {
		o := m.objects[0]
		if o.next > l.Start && o.age >= l.BeforeMillis && (l.KeepBytes < 0 || m.bytes()-o.bytes < l.KeepBytes) {
			break
		}
		delete(m.store.objects, o.name)
		m.start = max(m.start, o.next)
		m.objects = m.objects[1:]
	}
	m.start = max(m.start, l.Start)
	if err != nil || changed != (m.start != m.tier.Start) || changed != (after.Version == m.tier.Version+1) {
		t.Fatalf("%+v became %+v, changed %v, error %v", m.tier, after, changed, err)
	}
	m.tier = after
}

func (m *model) check(t *rapid.T) {
	if m.tier.Start != m.start || m.tier.Bytes != m.bytes() || m.tier.HasRecords() != (len(m.objects) > 0) {
		t.Fatalf("the tier is %+v, want the start %d and %+v", m.tier, m.start, m.objects)
	}
	if len(m.objects) == 0 {
		return
	}
	var walked []modelObject
	must(0, Walk(m.store, &m.tier, func(e Entry) error {
		walked = append(walked, modelObject{e.Section.Object, e.Next, e.Bytes, e.AgeMillis})
		_, _, err := ReadObject(m.store, e, nil)
		return err
	}))
	if !slices.Equal(walked, m.objects) || m.tier.OldestMillis != m.objects[0].age {
		t.Fatalf("%+v has %+v, want %+v", m.tier, walked, m.objects)
	}
	from := rapid.Int64Range(m.start, m.tier.End-1).Draw(t, "from")
	batches := m.batches[slices.IndexFunc(m.batches, func(b record.Batch) bool { return b.NextOffset() > from }):]
	if !bytes.Equal(must(m.scan(from)), slices.Concat(batches...)) {
		t.Fatalf("a scan from %d has other batches", from)
	}
	if epoch := must(ReadIndex(m.store, must(m.find(from)))).EpochAt(batches[0].BaseOffset()); epoch != batches[0].LeaderEpoch() {
		t.Fatalf("the epoch at %d is %d", from, epoch)
	}
	m.checkSearches(t)
}

func (m *model) checkSearches(t *rapid.T) {
	live := m.records[slices.IndexFunc(m.records, func(r logview.TimedOffset) bool { return r.Offset >= m.start }):]
	millis := rapid.Int64Range(0, 1001).Draw(t, "millis")
	i := slices.IndexFunc(live, func(r logview.TimedOffset) bool { return r.Timestamp >= millis })
	if at, found, err := m.manifest.OffsetForTime(m.store, m.start, millis); err != nil || found != (i >= 0) || found && at != live[i] {
		t.Fatalf("the search for %d gives %v, %v, %v among %v", millis, at, found, err, live)
	}
	want := slices.MaxFunc(live, func(a, b logview.TimedOffset) int { return cmp.Compare(a.Timestamp, b.Timestamp) })
	if at, found, err := m.manifest.MaxTimestamp(m.store, m.start); err != nil || !found || at != want {
		t.Fatalf("the largest timestamp is %v, %v, %v, want %v", at, found, err, want)
	}
}

func TestUploadsAndExpiryMatchAModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &model{partition: newPartition(rapid.IntRange(1, 300).Draw(t, "block"), rapid.IntRange(2, 4).Draw(t, "page"))}
		t.Repeat(map[string]func(*rapid.T){"": m.check, "expire": m.expireAny, "upload": m.uploadAny, "upload many": func(t *rapid.T) {
			for range 5 {
				m.uploadAny(t)
			}
		}})
	})
}

// sample returns a tier whose last object has two blocks, two epochs, an abort and a page.
func sample() (p *partition, last string) {
	p = newPartition(100, 2)
	p.aborted = []logview.AbortedTxn{{ProducerID: 5, FirstOffset: 0, LastOffset: 1, LastStableOffset: 2},
		{ProducerID: 6, FirstOffset: 1, LastOffset: 40, LastStableOffset: 41}}
	p.upload(0, batchOf(0, 0, 10))
	p.upload(1, batchOf(1, 0, 20))
	return p, p.upload(2, batchOf(2, 1, 30, 31), batchOf(5, 2, 25))
}

func TestFormat1StaysAsItIs(t *testing.T) {
	p, last := sample()
	pin := Pin{[]logview.Tier{p.tier, {Version: 4, Start: 9, End: 9, LastEpoch: -1}}}
	for file, data := range map[string][]byte{"testdata/object-1": p.store.objects[last], "testdata/pin-1": EncodePin(pin)} {
		if *update {
			must(0, os.WriteFile(file, data, 0o644))
		}
		if !bytes.Equal(data, must(os.ReadFile(file))) {
			t.Errorf("%s is now written differently", file)
		}
	}
	if got := must(DecodePin(EncodePin(pin))); !reflect.DeepEqual(got, pin) {
		t.Errorf("the pin is read as %+v", got)
	}
}

func TestDamageAtEveryByteIsNoticed(t *testing.T) {
	p, last := sample()
	e, object, pin := must(p.find(2)), p.store.objects[last], EncodePin(Pin{[]logview.Tier{p.tier}})
	page, intact := p.manifest.Entries[0].Section, must(p.scan(0))
	for i := range object {
		object[i] ^= 1
		if _, err := CheckObject(e, object); !IsDamaged(err) {
			t.Errorf("a change of byte %d gives %v", i, err)
		}
		isNeeded := i < len(object)-trailerBytes && (int64(i) < page.Position || int64(i) >= page.Position+page.Length)
		if got, err := p.scan(0); IsDamaged(err) != isNeeded || bytes.Equal(got, intact) == isNeeded {
			t.Errorf("a scan with a change of byte %d gives %v", i, err)
		}
		object[i] ^= 1
		if _, err := CheckObject(e, object[:i]); !IsDamaged(err) {
			t.Errorf("a cut at byte %d gives %v", i, err)
		}
	}
	for i := range pin {
		pin[i] ^= 1
		if _, err := DecodePin(pin); err == nil {
			t.Errorf("a change of byte %d of a pin is accepted", i)
		}
		pin[i] ^= 1
	}
}

func TestHolesAndMissingObjectsAreErrorsForTheirRange(t *testing.T) {
	p := newPartition(0, 0)
	first := p.upload(0, batchOf(0, 0, 1))
	p.upload(10, batchOf(10, 0, 1))
	_, found := p.find(4)
	_, scanned := p.scan(0)
	if !errors.Is(found, ErrHole) || !reflect.DeepEqual(scanned, &Damaged{First: 1, Next: 10, Err: ErrHole}) {
		t.Errorf("a hole gives %v and %v", found, scanned)
	}
	delete(p.store.objects, first)
	if _, err := p.scan(0); !reflect.DeepEqual(err, &Damaged{first, 0, 1, logview.ErrNoObject}) {
		t.Errorf("a missing object gives %v", err)
	}
	if len(must(p.scan(10))) == 0 {
		t.Error("the last object has no batches")
	}
	fromOne := Limits{Start: 1, BeforeMillis: -1, KeepBytes: -1}
	if after, _, err := Expire(p.store, &p.tier, nil, fromOne); err != nil || after.Start != 10 {
		t.Errorf("the hole remains in %+v: %v", after, err)
	}
}

// T9: one index has the transactions that touch its object, also those that end later.
func TestAnIndexHasItsAbortedTransactions(t *testing.T) {
	p, _ := sample()
	for offset, want := range map[int64][]logview.AbortedTxn{0: p.aborted[:1], 1: p.aborted, 2: p.aborted[1:]} {
		if got := must(ReadIndex(p.store, must(p.find(offset)))).AbortedTxns(0, 100); !slices.Equal(got, want) {
			t.Errorf("the object at %d has %v, want %v", offset, got, want)
		}
	}
}

func TestManyObjectsNeedFewReads(t *testing.T) {
	p := newPartition(0, 0)
	for i := range int64(20_000) {
		p.upload(i, batchOf(i, 0, i))
		if p.tier.Manifest.Length > 16<<10 {
			t.Fatalf("the manifest of %d objects has %d bytes", i, p.tier.Manifest.Length)
		}
		if i > 200 && i%defaultPageEntries != 0 { // has no page
			delete(p.store.objects, p.tier.Manifest.Object)
		}
	}
	at, _, err := p.manifest.OffsetForTime(p.store, 0, 77)
	if err != nil || at.Offset != 77 || p.store.reads != 4 {
		t.Errorf("the search gives %v, %v with %d reads, want two pages, an index and a block", at, err, p.store.reads)
	}
}

func TestTheBuilderRefusesWhatIsNotTheLog(t *testing.T) {
	good, flipped := batchOf(5, 0, 1), batchOf(5, 0, 1)
	flipped[len(flipped)-2] ^= 1
	for name, data := range map[string][]byte{"checksum": flipped, "cut": good[:len(good)-1], "repeated": slices.Concat(good, good),
		"other offset": batchOf(4, 0, 1), "overflow": batchOf(math.MaxInt64, 0, 1)} {
		err := new(Builder).ReadFrom(logview.Slice{File: bytes.NewReader(data), Bytes: len(data), First: 5, Next: 6})
		if _, ok := errors.AsType[*logview.Damaged](err); !ok {
			t.Errorf("%s: the error is %v", name, err)
		}
	}
	p, _ := sample()
	var b Builder
	must(0, b.ReadFrom(logview.Slice{File: bytes.NewReader(good), Bytes: len(good), First: 5, Next: 6}))
	if _, _, _, err := b.Finish(Name{Base: 6}, &p.tier, p.manifest, 0, nil, time.Time{}); err == nil {
		t.Error("an object may overlap its tier")
	}
}

func TestCut(t *testing.T) {
	a, b, c := batchOf(0, 0, 1, 1), batchOf(4, 0, 1), batchOf(5, 0, 1)
	for _, r := range []struct {
		offset, limit int64
		maxBytes      int
		one           bool
		want          []byte
	}{{1, 9, 999, false, slices.Concat(a, b, c)}, {2, 5, 999, false, b}, {0, 9, 1, true, a}, {0, 9, 1, false, nil}, {6, 9, 999, true, nil}} {
		if got, _, _ := Cut(slices.Concat(a, b, c), r.offset, r.limit, r.maxBytes, r.one); !bytes.Equal(got, r.want) {
			t.Errorf("%+v gives %d bytes", r, len(got))
		}
	}
}

// FuzzDecoders gives the decoders bytes whose checksums match.
func FuzzDecoders(f *testing.F) {
	p, last := sample()
	e, object := must(p.find(2)), p.store.objects[last]
	pin := EncodePin(Pin{[]logview.Tier{p.tier}})
	for _, s := range []logview.Section{e.Section, p.tier.Manifest, p.manifest.Entries[0].Section, {Length: e.Bytes}} {
		f.Add(object[s.Position:][:s.Length])
	}
	f.Add(pin[:len(pin)-4])
	f.Add([]byte(last))
	f.Fuzz(func(t *testing.T, data []byte) {
		own, s := e, logview.Section{Position: e.Bytes, Length: int64(len(data)), CRC: checksum(data)}
		own.Section = s
		if m, err := decodeEntries(s, data); err == nil {
			again := appendEntries(nil, m.Entries)
			if !reflect.DeepEqual(m, must(decodeEntries(logview.Section{Length: int64(len(again)), CRC: checksum(again)}, again))) {
				t.Error("a manifest changes when it is written again")
			}
		}
		if x, err := DecodeIndex(own, data); err == nil {
			x.EpochAt(e.Base)
			_ = checkBlocks(x.Blocks, object)
		}
		if (Block{Section: s, Base: e.Base, Next: e.Next}).Check(data) == nil {
			Cut(data, e.Base, e.Next, len(data), true)
			_ = slices.Collect(Timestamps(data, 0, 0))
		}
		_, _ = DecodePin(binary.BigEndian.AppendUint32(slices.Clone(data), s.CRC))
		if n, ok := ParseName(string(data)); ok && (n.Base < 0 || n.Version < 0) {
			t.Errorf("%q is a name", data)
		}
	})
}

func TestSearchPassesNoHole(t *testing.T) {
	p := newPartition(0, 2)
	for _, offset := range []int64{0, 1, 2, 10, 11, 12, 13, 14, 15} {
		p.upload(offset, batchOf(offset, 0, offset))
	}
	for _, c := range []struct{ start, millis, want int64 }{{0, 2, 2}, {0, 3, -1}, {0, 14, -1}, {0, 99, -1}, {5, 0, -1}, {10, 14, 14}} {
		at, _, err := p.manifest.OffsetForTime(p.store, c.start, c.millis)
		if errors.Is(err, ErrHole) != (c.want < 0) || c.want >= 0 && at.Offset != c.want {
			t.Errorf("%+v gives %v, %v", c, at, err)
		}
	}
	if at, _, err := p.manifest.MaxTimestamp(p.store, 0); !errors.Is(err, ErrHole) {
		t.Errorf("the largest timestamp is %v, %v", at, err)
	}
}
