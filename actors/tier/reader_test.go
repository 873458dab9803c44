package tier

import (
	"bytes"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
	"github.com/troupe-broker/troupe/actors/tier/reading"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/remote"
)

const readerCacheBytes = 1 << 20

// readerRig is a reader with a tier. A block has one batch, with one record whose timestamp is 1000
// plus its offset.
type readerRig struct {
	*stagetest.Actor
	t       *testing.T
	reader  *Reader
	store   objstore.Memory
	tier    *logview.Tier
	objects []string
	batches map[int64][]byte
	logged  bytes.Buffer
	// blockBytes above 1 let a block have several batches.
	blockBytes int
}

type loggingContext struct {
	stage.Context
	to *bytes.Buffer
}

func (c loggingContext) Log() *slog.Logger { return slog.New(slog.NewTextHandler(c.to, nil)) }

func newReaderRig(t *testing.T, rate string) *readerRig {
	r := &readerRig{t: t, batches: map[int64][]byte{}}
	static := setting.NewValues(map[string]string{"remote.storage.cache.bytes": "1048576"})
	if rate != "" {
		static = static.With("remote.log.manager.fetch.max.bytes.per.second", rate)
	}
	r.reader = NewReader(&r.store, static, setting.Layers{Static: static}.Number("remote.storage.cache.bytes"))
	logging := stage.ActorFunc(func(c stage.Context) { r.reader.Receive(loggingContext{c, &r.logged}) })
	r.Actor = stagetest.New(message.RemoteReaderAt(1), logging, nil, 1)
	return r
}

func (r *readerRig) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *readerRig) upload(base, next int64, valueBytes int, aborted ...logview.AbortedTxn) {
	b := remote.Builder{PageEntries: 2, BlockBytes: max(r.blockBytes, 1)}
	for offset := base; offset < next; offset++ {
		records := record.NewBuilder(offset)
		records.Add(1000+offset, nil, make([]byte, valueBytes))
		batch, err := records.Build(nil)
		r.check(err)
		r.check(b.Add(batch))
		r.batches[offset] = batch
	}
	earlier, err := remote.ReadManifest(&r.store, r.tier)
	r.check(err)
	name := remote.Name{Base: base, Version: r.tier.OrZero().Version + 1}.After(r.tier)
	object, after, _, err := b.Finish(name, r.tier, earlier, base, aborted, r.Time)
	r.check(err)
	r.check(r.store.Put(name.String(), object))
	r.tier = &after
	r.objects = append(r.objects, name.String())
}

// read returns nil if the answer is not there yet.
func (r *readerRig) read(offset int64) *message.RemoteRead {
	q := &message.ReadRemote{Tier: r.tier, Offset: offset, Limit: 1 << 40, MaxBytes: 1, OneAtLeast: true}
	answer, _ := r.Request(message.ConnectionAt(1, 1), q).(*message.RemoteRead)
	return answer
}

func (r *readerRig) expect(offset int64, code message.Code) {
	r.t.Helper()
	got := r.read(offset)
	if got == nil || got.Code != code {
		r.t.Fatalf("offset %d: %+v, want code %d", offset, got, code)
	}
	if code == message.OK {
		r.checkBatch(got, offset)
	}
}

func (r *readerRig) checkBatch(got *message.RemoteRead, offset int64) {
	r.t.Helper()
	if got.Slice.File == nil {
		r.t.Fatalf("offset %d: %+v", offset, got)
	}
	data := make([]byte, got.Slice.Bytes)
	_, err := got.Slice.File.ReadAt(data, got.Slice.Position)
	r.check(err)
	if !bytes.Equal(data, r.batches[offset]) || got.Slice.First != offset || got.Slice.Next != offset+1 {
		r.t.Fatalf("offset %d: other batches, from %d to %d", offset, got.Slice.First, got.Slice.Next)
	}
}

func (r *readerRig) requests() (sum int) {
	for _, n := range r.store.Requests() {
		sum += n
	}
	return sum
}

func TestReaderReadsAndSearchesThroughPages(t *testing.T) {
	r := newReaderRig(t, "")
	r.expect(0, message.KafkaStorageError)
	aborted := []logview.AbortedTxn{{ProducerID: 7, FirstOffset: 4, LastOffset: 7, LastStableOffset: 8}}
	for base := int64(0); base < 30; base += 3 {
		r.upload(base, base+3, 10, aborted...)
	}
	r.tier.Start = 1
	for offset := int64(1); offset < 30; offset++ {
		r.expect(offset, message.OK)
		if got := r.read(offset).Aborted; slices.Equal(got, aborted) != (offset >= 4 && offset <= 7) {
			t.Errorf("offset %d: aborted %v", offset, got)
		}
	}
	r.expect(0, message.OffsetOutOfRange)
	r.expect(30, message.KafkaStorageError)
	for q, want := range map[message.SearchRemote]int64{{Millis: 0}: 1, {Millis: 1017}: 17, {Millis: 1030}: -1, {Largest: true}: 29} {
		q.Tier = r.tier
		got := r.Request(message.ConnectionAt(1, 1), &q).(*message.RemoteFound)
		if got.Code != message.OK || got.Found != (want >= 0) || got.Found && got.At.Offset != want {
			t.Errorf("%+v: %+v", q, got)
		}
	}
}

// TestThousandReadersStayWithinLimits is T10. The blocks are ten times as large as the cache.
func TestThousandReadersStayWithinLimits(t *testing.T) {
	for _, valueBytes := range []int{100, 100 << 10} {
		r := newReaderRig(t, "")
		for base := int64(0); base < 100; base += 10 {
			r.upload(base, base+10, valueBytes)
		}
		r.HoldWork = true
		before := r.requests()
		for i := range int64(1000) {
			r.read(i % 100)
		}
		for len(r.Work) > 0 {
			used := r.reader.machine.Bytes()
			if used > readerCacheBytes || len(r.Work) > reading.CallsMax(readerCacheBytes) {
				t.Fatalf("%d bytes, %d calls", used, len(r.Work))
			}
			r.Finish(r.Random.IntN(len(r.Work)))
			r.Run()
		}
		readers := map[int64]int{}
		for _, e := range stagetest.Take[*message.RemoteRead](r.Actor) {
			got := e.Message.(*message.RemoteRead)
			r.checkBatch(got, got.Slice.First)
			readers[got.Slice.First]++
		}
		for offset := range int64(100) {
			if readers[offset] != 10 {
				t.Fatalf("offset %d has %d answers", offset, readers[offset])
			}
		}
		if n := r.requests() - before; n > 130 {
			t.Errorf("%d requests for 100 blocks", n)
		}
	}
}

func TestReaderReadsBatchLargerThanCache(t *testing.T) {
	r := newReaderRig(t, "")
	r.upload(0, 1, 2*readerCacheBytes)
	r.expect(0, message.OK)
	if used := r.reader.machine.Bytes(); used > readerCacheBytes {
		t.Errorf("%d bytes stay", used)
	}
}

func TestReaderReadsAheadOnlyInSequence(t *testing.T) {
	r := newReaderRig(t, "")
	r.upload(0, 10, 10)
	r.upload(10, 20, 10)
	before := r.requests()
	r.expect(0, message.OK)
	if n := r.requests() - before; n != 3 {
		t.Errorf("%d requests for a manifest, an index and a block", n)
	}
	r.expect(1, message.OK)
	r.HoldWork = true
	for offset := int64(2); offset < 20; offset++ {
		r.expect(offset, message.OK)
		for len(r.Work) > 0 {
			r.Finish(0)
			r.Run()
		}
	}
}

func TestReaderReadsAheadInRunsAndPassesOnNoDamageOfANeighbour(t *testing.T) {
	r := newReaderRig(t, "")
	r.upload(0, 100, 10)
	r.store.Damage(r.objects[0], func(data []byte) []byte {
		data[50*len(r.batches[0])+70] ^= 1
		return data
	})
	before := r.requests()
	for offset := range int64(100) {
		if offset == 50 {
			r.expect(offset, message.CorruptMessage)
		} else {
			r.expect(offset, message.OK)
		}
	}
	if n := r.requests() - before; n > 40 {
		t.Errorf("%d requests for 100 blocks", n)
	}
}

// countingStore counts the bytes that are read.
type countingStore struct {
	logview.Store
	bytes int
}

func (s *countingStore) ReadAt(name string, into []byte, position int64) error {
	s.bytes += len(into)
	return s.Store.ReadAt(name, into, position)
}

// Blocks of 50 KiB come from the pool, and the cache holds 18 of them.
func TestAnswerKeepsItsBytesWhileMemoryIsReused(t *testing.T) {
	r := newReaderRig(t, "")
	r.upload(0, 200, 50<<10)
	var kept []*message.RemoteRead
	var served []*logview.Memory
	for offset := range int64(200) {
		got := r.read(offset)
		r.checkBatch(got, offset)
		if offset%10 == 0 {
			kept = append(kept, got)
			continue
		}
		served = append(served, got.Slice.File.(*logview.Memory))
		got.Slice.Release()
	}
	for _, got := range kept {
		r.checkBatch(got, got.Slice.First)
	}
	if held := slices.DeleteFunc(served, func(m *logview.Memory) bool { return m.Bytes() == nil }); len(held) > 18 {
		t.Errorf("%d blocks are not released", len(held))
	}
}

func TestReaderAnswersFromAnyPlaceInABlock(t *testing.T) {
	r := newReaderRig(t, "")
	r.blockBytes = 1 << 20
	r.upload(0, 10, 10<<10)
	for offset := range int64(10) {
		r.expect(offset, message.OK)
		q := &message.ReadRemote{Tier: r.tier, Offset: offset, Limit: 10, MaxBytes: 1 << 20}
		s := r.Request(message.ConnectionAt(1, 1), q).(*message.RemoteRead).Slice
		got := s.File.(*logview.Memory).Bytes()[s.Position:][:s.Bytes]
		if !bytes.HasPrefix(got, r.batches[offset]) || !bytes.HasSuffix(got, r.batches[9]) {
			t.Errorf("offset %d: other bytes", offset)
		}
		s.Release()
	}
}

func TestReadThatHasJoinedADamagedRunGetsItsOwnBlock(t *testing.T) {
	r := newReaderRig(t, "")
	r.upload(0, 100, 10)
	r.store.Damage(r.objects[0], func(data []byte) []byte {
		data[50*len(r.batches[0])+70] ^= 1
		return data
	})
	for offset := range int64(30) {
		r.expect(offset, message.OK)
	}
	r.HoldWork = true
	var waiting int
	for offset := int64(30); offset < 60; offset++ {
		if r.read(offset) == nil {
			waiting++
		}
	}
	for len(r.Work) > 0 {
		r.Finish(0)
		r.Run()
	}
	codes := map[message.Code]int{}
	for _, e := range stagetest.Take[*message.RemoteRead](r.Actor) {
		codes[e.Message.(*message.RemoteRead).Code]++
	}
	if codes[message.CorruptMessage] != 1 || codes[message.OK] != waiting-1 {
		t.Errorf("%d reads have waited, and got %v", waiting, codes)
	}
}

// The cache holds about 128 blocks, as by default.
func TestManySequentialReadersDownloadEachBlockAboutOnce(t *testing.T) {
	const blocksEach, blockBytes = 96, 8 << 10
	for _, readers := range []int64{1, 8, 12, 16, 28, 40} {
		r := newReaderRig(t, "")
		for base := int64(0); base < readers*blocksEach; base += 32 {
			r.upload(base, base+32, blockBytes)
		}
		store := &countingStore{Store: &r.store}
		r.reader.store = store
		for i := range readers * blocksEach {
			r.expect(i%readers*blocksEach+i/readers, message.OK)
		}
		if factor := float64(store.bytes) / float64(readers*blocksEach*blockBytes); factor > 1.2 {
			t.Errorf("%d readers download %.1f times their bytes", readers, factor)
		}
	}
}

func TestReaderReadsAheadAgainWhenOthersHaveLeft(t *testing.T) {
	r := newReaderRig(t, "")
	r.upload(0, 200, 8<<10)
	for offset := int64(100); offset < 200; offset += 2 {
		r.expect(offset, message.OK)
	}
	r.Advance(time.Minute)
	before := r.requests()
	for offset := range int64(80) {
		r.expect(offset, message.OK)
	}
	if n := r.requests() - before; n > 30 {
		t.Errorf("%d requests for 80 blocks", n)
	}
}

// T9.
func TestReaderLoadsNoLaterIndexForAbortedTransactions(t *testing.T) {
	r := newReaderRig(t, "")
	aborted := []logview.AbortedTxn{{ProducerID: 7, FirstOffset: 0, LastOffset: 19, LastStableOffset: 20}}
	for base := range int64(20) {
		r.upload(base, base+1, 10, aborted...)
	}
	before := r.requests()
	if got := r.read(18); !slices.Equal(r.read(0).Aborted, aborted) || !slices.Equal(got.Aborted, aborted) {
		t.Errorf("aborted: %v", got.Aborted)
	}
	if n := r.requests() - before; n > 10 {
		t.Errorf("%d requests for a manifest, five pages, two indexes and two blocks", n)
	}
}

func TestReaderReportsDamageOnce(t *testing.T) {
	r := newReaderRig(t, "")
	r.upload(0, 3, 10)
	r.upload(5, 8, 10)
	flip := func(data []byte) []byte {
		data[70] ^= 1
		return data
	}
	r.store.Damage(r.objects[1], flip)
	r.check(r.store.Delete(r.objects[0]))
	for range 2 {
		for offset := range int64(6) { // missing, a hole, damaged
			r.expect(offset, message.CorruptMessage)
		}
		r.expect(6, message.OK)
		r.Advance(reading.DamagePause)
	}
	if n := strings.Count(r.logged.String(), "level=ERROR"); n != 3 {
		t.Errorf("%d lines: %s", n, &r.logged)
	}
	r.store.Damage(r.objects[1], flip)
	r.expect(5, message.OK)
}

func TestReaderSparesStoreThatIsDown(t *testing.T) {
	r := newReaderRig(t, "")
	r.upload(0, 3, 10)
	r.store.SetFaults(func(objstore.Op, string) objstore.Fault { return objstore.Fault{Err: objstore.ErrInjected} })
	before := r.requests()
	for range 10 {
		r.expect(0, message.KafkaStorageError)
	}
	if n := r.requests() - before; n != 1 {
		t.Errorf("%d requests", n)
	}
	r.store.SetFaults(nil)
	r.Advance(reading.FailurePause)
	r.expect(0, message.OK)
}

func TestReaderBoundsWaiters(t *testing.T) {
	r := newReaderRig(t, "")
	r.upload(0, 1, 10)
	r.HoldWork = true
	for range reading.WaitersMax {
		if got := r.read(0); got != nil {
			t.Fatalf("%+v", got)
		}
	}
	r.expect(0, message.KafkaStorageError)
}

func TestReaderKeepsRate(t *testing.T) {
	r := newReaderRig(t, "10000")
	r.upload(0, 50, 10000)
	for offset := int64(49); offset >= 0; offset-- {
		r.read(offset)
	}
	r.Advance(10 * time.Second)
	if n := len(stagetest.Take[*message.RemoteRead](r.Actor)); n < 8 || n > 11 {
		t.Errorf("%d blocks in the time for ten", n)
	}
	r.Advance(reading.QueueTimeout)
	rest := stagetest.Take[*message.RemoteRead](r.Actor)
	if last := rest[len(rest)-1].Message.(*message.RemoteRead); last.Code != message.KafkaStorageError || len(r.Timers) > 0 {
		t.Errorf("the last read has not timed out: %+v", last)
	}
}
