package kafka

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

const remoteWait = 500 * time.Millisecond

// tieredLog has the offsets 0 to 5 in the object store, and 4 to 7 on disk.
func tieredLog(int) *log {
	l := newLog(2, 2, 2, 2)
	l.bounds.LogStart = 4
	l.bounds.Tier = &logview.Tier{Version: 1, End: 6, LastEpoch: 3}
	return l
}

func remoteBatch() *message.RemoteRead {
	b := batch(2)
	return &message.RemoteRead{Slice: logview.Slice{File: bytes.NewReader(b), Bytes: len(b), Next: 2},
		Aborted: []logview.AbortedTxn{{ProducerID: 7, LastOffset: 1}}}
}

func (h *harness) remoteAsks(want int) (found []*asked) {
	h.t.Helper()
	for _, a := range h.asks {
		if a.to == message.RemoteReaderAt(me) {
			found = append(found, a)
		}
	}
	if len(found) != want {
		h.t.Fatalf("%d requests to the remote reader, want %d", len(found), want)
	}
	return found
}

func (h *harness) fetchedPartitions() []kmsg.FetchResponseTopicPartition {
	h.t.Helper()
	return read(h, kmsg.NewPtrFetchResponse(), 12, 1).Topics[0].Partitions
}

func TestFetchReadsObjectStore(t *testing.T) {
	h := library(t, 1, tieredLog)
	q := fetchOf(0, 1, "t", 0)
	q.IsolationLevel = readCommitted
	q.Topics[0].Partitions[0].LastFetchedEpoch = 2 // which the disk does not know
	h.ask(q, 12, 1)
	h.sleep(remoteWait / 2)
	h.silent()
	h.answer(h.remoteAsks(1)[0], remoteBatch())
	p := h.fetchedPartitions()[0]
	if p.ErrorCode != 0 || p.LogStartOffset != 0 || !bytes.Equal(p.RecordBatches, batch(2)) || len(p.AbortedTransactions) != 1 {
		t.Errorf("%+v", p)
	}
	h.ask(q, 12, 1)
	h.answer(h.remoteAsks(1)[0], &message.RemoteRead{Code: message.CorruptMessage})
	if p := h.fetchedPartitions()[0]; p.ErrorCode != int16(message.CorruptMessage) {
		t.Errorf("%+v", p)
	}
}

func TestRecordsFromObjectStoreAreReusedOnceTheyAreSent(t *testing.T) {
	for _, version := range []int16{3, 12} {
		h := library(t, 1, tieredLog)
		h.ask(fetchOf(500, 1, "t", 0), version, 1)
		answer, reused := remoteBatch(), 0
		answer.Slice.File = logview.NewMemory(batch(2), func(data []byte) {
			clear(data)
			reused++
		})
		h.answer(h.remoteAsks(1)[0], answer)
		got := read(h, kmsg.NewPtrFetchResponse(), version, 1).Topics[0].Partitions[0].RecordBatches
		if reused != 1 || len(got) == 0 || version == 12 && !bytes.Equal(got, batch(2)) {
			t.Errorf("version %d: reused %d times, records %x", version, reused, got)
		}
	}
}

func TestOldFetchReadsObjectStore(t *testing.T) {
	h := library(t, 1, tieredLog)
	h.ask(fetchOf(100, 1, "t", 0), 3, 1)
	h.answer(h.remoteAsks(1)[0], remoteBatch())
	if p := read(h, kmsg.NewPtrFetchResponse(), 3, 1).Topics[0].Partitions[0]; p.ErrorCode != 0 || len(p.RecordBatches) == 0 {
		t.Errorf("%+v", p)
	}
}

// TestObjectStoreDelaysNoLocalPartition also checks that a late answer serves the next fetch.
func TestObjectStoreDelaysNoLocalPartition(t *testing.T) {
	h := library(t, 2, tieredLog)
	q := fetchOf(5000, 1, "t", 0, 1)
	q.Topics[0].Partitions[1].FetchOffset = 4
	for range 2 {
		h.ask(q, 12, 1)
		if ps := h.fetchedPartitions(); ps[0].ErrorCode != 0 || len(ps[0].RecordBatches) > 0 || len(ps[1].RecordBatches) == 0 {
			t.Fatalf("%+v", ps)
		}
	}
	h.answer(h.remoteAsks(1)[0], remoteBatch())
	h.ask(q, 12, 1)
	if ps := h.fetchedPartitions(); len(ps[0].RecordBatches) == 0 {
		t.Errorf("%+v", ps)
	}
}

func TestFetchWaitsWhileObjectStoreIsDown(t *testing.T) {
	h := library(t, 1, tieredLog)
	for _, answer := range []any{&message.RemoteRead{Code: message.KafkaStorageError}, &stage.Down{}, &stage.TimedOut{}} {
		h.ask(fetchOf(5000, 1, "t", 0), 12, 1)
		h.answer(h.remoteAsks(1)[0], answer)
		h.sleep(remoteWait - 1)
		h.silent()
		h.remoteAsks(0)
		h.sleep(1)
		if p := h.fetchedPartitions()[0]; p.ErrorCode != 0 || p.HighWatermark != 8 || len(p.RecordBatches) > 0 {
			t.Errorf("%T: %+v", answer, p)
		}
	}
}

func TestSessionReadsAllRemotePartitionsInTurn(t *testing.T) {
	const count = remoteReadsMax + 4
	h := library(t, count, tieredLog)
	q := fetchOf(500, 1, "t")
	for i := range int32(count) {
		q.Topics[0].Partitions = append(q.Topics[0].Partitions, fetchOf(0, 0, "t", i).Topics[0].Partitions...)
	}
	q.SessionEpoch = 0
	served := map[int32]bool{}
	for range 2 * count {
		h.ask(q, 12, 1)
		h.answer(h.remoteAsks(remoteReadsMax)[0], remoteBatch())
		r := read(h, kmsg.NewPtrFetchResponse(), 12, 1)
		for _, p := range r.Topics[0].Partitions {
			if len(p.RecordBatches) > 0 {
				served[p.Partition] = true
			}
		}
		q.Topics = nil
		q.SessionID = r.SessionID
		q.SessionEpoch++
	}
	if len(served) != count {
		t.Errorf("served: %v", served)
	}
}

// The first batch after a gap, which compaction has left, may be the first on disk.
func TestRemoteReadMayPassTheStartOfTheDisk(t *testing.T) {
	h := library(t, 1, tieredLog)
	h.ask(fetchOf(500, 1, "t", 0), 12, 1)
	if q := h.remoteAsks(1)[0].what.(*message.ReadRemote); q.Limit != 8 {
		t.Errorf("%+v", q)
	}
}

// T10: the records that connections hold are bounded, and local partitions do not wait for them.
func TestThousandColdConnectionsShareBoundedMemory(t *testing.T) {
	const slots = 100
	memory, img := NewMemory(1<<30, slots*remoteAnswerBytes), cluster(map[string]int{"t": 2})
	block := &message.RemoteRead{Slice: logview.Slice{File: bytes.NewReader(nil), Bytes: remoteAnswerBytes, Next: 2}}
	q := fetchOf(5000, 1, "t", 0, 1)
	q.Topics[0].Partitions[1].FetchOffset = 4
	var all []*harness
	fetchAll := func() (answered int) {
		for range 1000 {
			h := newHarness(t, img, func(o *Options) { o.Memory = memory })
			all = append(all, h)
			h.views[address("t", 0)] = tieredLog(0)
			h.views[address("t", 1)] = tieredLog(1)
			h.ask(q, 12, 1)
			if ps := h.fetchedPartitions(); ps[0].ErrorCode != 0 || len(ps[1].RecordBatches) == 0 {
				t.Fatalf("%+v", ps)
			}
			for _, a := range slices.Clone(h.asks) {
				if a.to == message.RemoteReaderAt(me) {
					h.answer(a, block)
					answered++
				}
			}
		}
		return answered
	}
	if n := fetchAll(); n != slots || memory.requests.use().Bytes != 0 {
		t.Fatalf("%d connections hold a block, want %d", n, slots)
	}
	for _, h := range all {
		h.sleep(remoteKeepTime)
	}
	if n := fetchAll(); n != slots/2 {
		t.Fatalf("%d connections get the memory of those that pause, want %d", n, slots/2)
	}
	all[slots-1].ask(q, 12, 1)
	if ps := all[slots-1].fetchedPartitions(); len(ps[0].RecordBatches) != remoteAnswerBytes {
		t.Errorf("a kept answer has %d bytes", len(ps[0].RecordBatches))
	}
	for _, h := range all {
		h.tell(&Closed{})
	}
	if used := memory.remote.Bytes(); used != 0 {
		t.Errorf("%d bytes are not returned", used)
	}
}

func TestSmallestCacheLeavesMemoryForTheNextFetch(t *testing.T) {
	memory := NewMemory(1<<30, 1<<20)
	memory.remote.Add(remoteAnswerBytes) // of the last response
	h := newHarness(t, cluster(map[string]int{"t": 1}), func(o *Options) { o.Memory = memory })
	h.views[address("t", 0)] = tieredLog(0)
	h.ask(fetchOf(500, 1, "t", 0), 12, 1)
	h.remoteAsks(1)
}

func TestDeletedFileResetsNoConsumer(t *testing.T) {
	l := tieredLog(0)
	l.failing = logview.ErrOffsetOutOfRange
	h := library(t, 2, func(int) *log { return l })
	q := fetchOf(500, 1, "t", 0, 1)
	q.Topics[0].Partitions[0].FetchOffset = 4
	q.Topics[0].Partitions[1].FetchOffset = 6
	h.ask(q, 12, 1)
	h.remoteAsks(1)
	if ps := h.fetchedPartitions(); ps[0].ErrorCode != 0 || ps[1].ErrorCode != int16(message.NotLeaderOrFollower) {
		t.Errorf("%+v", ps)
	}
}

func TestEpochOfUploadedRecordsEndsWhereDiskBegins(t *testing.T) {
	if found, end := epochEnd(tieredLog(0), 2); found != 2 || end != 4 {
		t.Errorf("epoch %d ends at %d", found, end)
	}
}

func TestListOffsetsCoversBothTiers(t *testing.T) {
	now := noon.UnixMilli()
	at := func(millis int64) *message.RemoteFound {
		return &message.RemoteFound{Found: true, At: logview.TimedOffset{Offset: 1, Timestamp: millis}}
	}
	for _, c := range []struct {
		timestamp int64
		remote    any
		offset    int64
		code      message.Code
	}{
		{earliestTimestamp, nil, 0, 0}, {earliestLocalTimestamp, nil, 4, 0}, {latestTieredTimestamp, nil, 5, 0},
		{earliestPendingUploadTimestamp, nil, 6, 0},
		{5, at(5), 1, 0}, {5, &message.RemoteFound{}, 4, 0}, {5, &stage.Down{}, -1, message.KafkaStorageError},
		{maxTimestamp, at(now), 1, 0}, {maxTimestamp, at(now - 1), 7, 0},
	} {
		h := library(t, 1, tieredLog)
		h.reply = func(message.Address, any) any { return c.remote }
		if p := h.listOffset(c.timestamp); p.Offset != c.offset || p.ErrorCode != int16(c.code) {
			t.Errorf("%+v: %+v", c, p)
		}
	}
}

func TestListOffsetsBeforeFirstUpload(t *testing.T) {
	h := newHarness(t, cluster(map[string]int{"t": 1}, config("t", "remote.storage.enable", "true")),
		func(o *Options) { o.Static = setting.NewValues(map[string]string{setting.RemoteURL: "file:///store"}) })
	h.views[address("t", 0)] = newLog(2)
	for timestamp, want := range map[int64]int64{latestTieredTimestamp: -1, earliestPendingUploadTimestamp: 0} {
		if p := h.listOffset(timestamp); p.Offset != want || p.ErrorCode != 0 {
			t.Errorf("timestamp %d: %+v", timestamp, p)
		}
	}
}

func (h *harness) listOffset(timestamp int64) kmsg.ListOffsetsResponseTopicPartition {
	q, part := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
	part.Timestamp = timestamp
	q.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{part}}}
	return call(h, q, kmsg.NewPtrListOffsetsResponse(), 11).Topics[0].Partitions[0]
}
