package partition

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

func TestNothingIsAnsweredBeforeItIsSynced(t *testing.T) {
	for _, acks := range []int16{-1, 1, 0} {
		h := newHarness(t)
		m := plain(3)
		m.Acks = acks
		first := h.ask(m)
		second := h.ask(plain(2))
		h.unanswered(first)
		if h.bounds().HighWatermark != 0 {
			t.Errorf("acks %d: the high watermark is %d", acks, h.bounds().HighWatermark)
		}
		h.sync()
		if a := answerTo[*message.Appended](h, first); a.Code != message.OK || a.BaseOffset != 0 || a.LogAppendTime != -1 {
			t.Errorf("acks %d: %+v", acks, a)
		}
		if a := answerTo[*message.Appended](h, second); a.BaseOffset != 3 {
			t.Errorf("acks %d: %+v", acks, a)
		}
		if b := h.bounds(); b.HighWatermark != 5 || b.LogEnd != 5 || !b.IsLeader || b.LeaderEpoch != 5 {
			t.Errorf("acks %d: %+v", acks, b)
		}
	}
}

func TestAnAnswerToAnEarlierIncarnationIsIgnored(t *testing.T) {
	h := newHarness(t)
	id := h.ask(plain(3))
	h.send(&message.Synced{Incarnation: h.commits()[0].Incarnation + 1, End: 3})
	h.send(&message.SyncFailed{Incarnation: h.commits()[0].Incarnation + 1, Err: syscall.EIO})
	h.unanswered(id)
	h.sync()
	answerTo[*message.Appended](h, id)
}

func TestEveryAppendIsOneCommitWithItsBytes(t *testing.T) {
	h := newHarness(t)
	h.ask(plain(3))
	h.ask(plain(2))
	got := h.commits()
	if len(got) != 2 || got[0].BaseOffset != 0 || got[0].LogEnd != 3 || got[1].BaseOffset != 3 || got[1].LogEnd != 5 {
		t.Fatalf("%+v", got)
	}
	for _, m := range got {
		if b := record.Batch(m.Batch); b.BaseOffset() != m.BaseOffset || b.NextOffset() != m.LogEnd || b.LeaderEpoch() != 5 || len(m.Files) == 0 {
			t.Errorf("%+v", m)
		}
	}
}

func replicated(_ *harness, o *message.Leadership) { o.Config.Fsync = false }

func TestReplicatedAnswersFromThePageCacheOneViewPerBurst(t *testing.T) {
	h := newHarness(t, replicated)
	h.ask(&message.WatchLog{HighWatermark: -1})
	views := h.views
	var ids []stage.RequestID
	for range 10 {
		h.number++
		ids = append(ids, h.number)
		h.mailbox = append(h.mailbox, delivery{what: plain(2), from: stage.Caller{Address: message.ConnectionAt(1, 1), Request: h.number}})
	}
	h.run()
	for i, id := range ids {
		if a := answerTo[*message.Appended](h, id); a.BaseOffset != int64(2*i) {
			t.Errorf("%+v", a)
		}
	}
	if h.views != views+1 || h.bounds().HighWatermark != 20 || len(h.commits()) != 0 {
		t.Errorf("%d views, %+v, %d commits", h.views-views, h.bounds(), len(h.commits()))
	}
}

func TestFlushMessagesAndFlushMillisAreHonoured(t *testing.T) {
	h := newHarness(t, replicated, func(_ *harness, o *message.Leadership) {
		o.Config.FlushMessages = 5
		o.Config.FlushMillis = 1000
	})
	h.ask(plain(2))
	h.ask(plain(2))
	if len(h.commits()) != 0 {
		t.Fatal("a flush before it is due")
	}
	h.ask(plain(1))
	if got := h.commits(); len(got) != 1 || got[0].Batch != nil || got[0].LogEnd != 5 || len(got[0].Files) == 0 {
		t.Fatalf("%+v", got)
	}
	h.sync()
	h.ask(plain(1))
	h.sleep(999 * time.Millisecond)
	before := len(h.commits())
	h.sleep(time.Second)
	if before != 0 || len(h.commits()) != 1 {
		t.Errorf("%d flushes before flush.ms, %d after", before, len(h.commits()))
	}
}

func TestFsyncAgainJournalsNothingAboveUnsyncedRecords(t *testing.T) {
	h := newHarness(t, replicated)
	h.ask(plain(2))
	o := testLeadership()
	o.PartitionEpoch = 1
	h.send(o)
	h.ask(plain(2))
	for _, m := range h.commits() {
		if m.Batch != nil {
			t.Errorf("journalled above unsynced bytes: %+v", m)
		}
	}
	h.sync()
	h.ask(plain(2))
	if got := h.commits(); len(got) != 1 || got[0].Batch == nil {
		t.Errorf("%+v", got)
	}
}

// TestADuplicateOfAnUnsyncedBatchWaitsForIt checks that a retry succeeds with the original base
// offset (S21), once the original batch is synced.
func TestADuplicateOfAnUnsyncedBatchWaitsForIt(t *testing.T) {
	h := newHarness(t)
	h.ask(batch(3, 7, 0))
	h.ask(batch(3, 7, 3))
	retry := h.ask(batch(3, 7, 0))
	h.unanswered(retry)
	h.send(&message.Synced{Incarnation: h.commits()[0].Incarnation, End: 3})
	if a := answerTo[*message.Appended](h, retry); a.Code != message.OK || a.BaseOffset != 0 {
		t.Errorf("%+v", a)
	}
	retry = h.ask(batch(3, 7, 0))
	if answerTo[*message.Appended](h, retry).BaseOffset != 0 || len(h.commits()) != 2 {
		t.Errorf("a duplicate of a committed batch was not answered at once, or was appended")
	}
}

func TestRefusals(t *testing.T) {
	for _, c := range []struct {
		claim  string
		change func(o *message.Leadership, m *message.Append)
		want   message.Code
		why    string
	}{
		{"S28: Not leader → NOT_LEADER_OR_FOLLOWER(6)",
			func(o *message.Leadership, _ *message.Append) { o.Leader = 2 }, message.NotLeaderOrFollower, "lead"},
		{"S26: acks=all and |ISR| < min.insync.replicas → NOT_ENOUGH_REPLICAS(19) before append",
			func(o *message.Leadership, _ *message.Append) {
				o.Config.MinInsyncReplicas = 2
				o.Replicas = []message.NodeID{1, 2}
			}, message.NotEnoughReplicas, "min.insync"},
		{"Partition.effectiveMinIsr: more than there are replicas cannot be asked for",
			func(o *message.Leadership, _ *message.Append) { o.Config.MinInsyncReplicas = 2 }, message.OK, ""},
		{"S26: acks=1 ignores min ISR",
			func(o *message.Leadership, m *message.Append) {
				o.Config.MinInsyncReplicas = 2
				o.Replicas = []message.NodeID{1, 2}
				m.Acks = 1
			}, message.OK, ""},
		{"S18: batch size > max.message.bytes → MESSAGE_TOO_LARGE(10)",
			func(o *message.Leadership, m *message.Append) { o.Config.MaxMessageBytes = int32(len(m.Batch)) - 1 }, message.MessageTooLarge, "max.message.bytes"},
		{"S18: the whole batch counts, to the byte",
			func(o *message.Leadership, m *message.Append) { o.Config.MaxMessageBytes = int32(len(m.Batch)) }, message.OK, ""},
		{"S18: > segment.bytes → RECORD_LIST_TOO_LARGE(18)",
			func(o *message.Leadership, m *message.Append) { o.Config.SegmentBytes = int64(len(m.Batch)) - 1 }, message.RecordListTooLarge, "segment.bytes"},
		{"S20: a client sending the LogAppendTime bit → INVALID_TIMESTAMP",
			func(_ *message.Leadership, m *message.Append) { flag(m.Batch, record.LogAppendTime) }, message.InvalidTimestamp, "LogAppendTime"},
		{"S17: Control batches from a client → INVALID_RECORD",
			func(_ *message.Leadership, m *message.Append) { flag(m.Batch, record.Control) }, message.InvalidRecord, "control"},
		{"S27: Producing to internal topics → INVALID_TOPIC_EXCEPTION",
			func(o *message.Leadership, _ *message.Append) { o.Internal = true }, message.InvalidTopicException, "internal"},
		{"S27: but brokers may",
			func(o *message.Leadership, m *message.Append) {
				o.Internal = true
				m.FromClient = false
			}, message.OK, ""},
	} {
		m := plain(2)
		h := newHarness(t, func(h *harness, o *message.Leadership) {
			h.now = noon.Add(10 * time.Millisecond)
			c.change(o, m)
		})
		id := h.ask(m)
		h.sync()
		if a := answerTo[*message.Appended](h, id); a.Code != c.want || !strings.Contains(a.Message, c.why) {
			t.Errorf("%s: %+v", c.claim, a)
		}
	}
}

func flag(b record.Batch, a record.Attributes) {
	b[22] |= byte(a)
	b.UpdateChecksum()
}

// TestLogAppendTime checks that the broker sets the time and the attribute of a LogAppendTime topic
// in the batch's header, and returns the time (S20). A retry gets the original timestamp (S21).
func TestLogAppendTime(t *testing.T) {
	h := newHarness(t, func(h *harness, o *message.Leadership) {
		h.now = noon.Add(time.Hour)
		o.Config.LogAppendTime = true
	})
	m := batch(2, 7, 0)
	id := h.ask(m)
	h.sync()
	want := noon.Add(time.Hour).UnixMilli()
	b := record.Batch(m.Batch)
	if a := answerTo[*message.Appended](h, id); a.LogAppendTime != want || b.MaxTimestamp() != want || !b.Attributes().Has(record.LogAppendTime) || b.CRC() != b.Checksum() {
		t.Errorf("%+v, batch of %d", a, b.MaxTimestamp())
	}
	h.now = noon.Add(2 * time.Hour)
	if a := answerTo[*message.Appended](h, h.ask(batch(2, 7, 0))); a.LogAppendTime != want || a.BaseOffset != 0 {
		t.Errorf("the retry: %+v", a)
	}
}

// TestAFullDiskRefusesAppendsUntilThereIsRoom checks that appends get KAFKA_STORAGE_ERROR while the
// disk is full. Reads continue, and appends work again once there is room.
func TestAFullDiskRefusesAppendsUntilThereIsRoom(t *testing.T) {
	h := newHarness(t)
	h.ask(batch(2, 7, 0))
	h.sync()
	h.fs.SetCapacity(1)
	id := h.ask(batch(2, 7, 2))
	if a := answerTo[*message.Appended](h, id); a.Code != message.KafkaStorageError || h.failed != nil {
		t.Fatalf("%+v, %v", a, h.failed)
	}
	if s, err := h.published.(logview.View).Read(0, 2, 1<<20, true); err != nil || s.Next != 2 {
		t.Errorf("reading: %+v, %v", s, err)
	}
	h.fs.SetCapacity(1 << 30)
	id = h.ask(batch(2, 7, 2))
	h.sync()
	if a := answerTo[*message.Appended](h, id); a.Code != message.OK || a.BaseOffset != 2 {
		t.Errorf("with room again: %+v", a)
	}
}

// TestBatchesAfterARefusedBatchAreRefused checks that batches in flight after a refused batch are
// refused too. This also holds for an unknown producer, and once there is room again. They are
// accepted after the refused batch has been appended.
func TestBatchesAfterARefusedBatchAreRefused(t *testing.T) {
	for known := range int32(2) {
		h := newHarness(t)
		if known > 0 {
			h.ask(batch(2, 7, 0))
			h.sync()
		}
		at := 2 * known
		h.fs.SetCapacity(1)
		first := h.ask(batch(2, 7, at))
		h.fs.SetCapacity(1 << 30)
		second, third := h.ask(batch(2, 7, at+2)), h.ask(batch(2, 7, at+4))
		for i, id := range []stage.RequestID{first, second, third} {
			if a := answerTo[*message.Appended](h, id); a.Code != message.KafkaStorageError {
				t.Errorf("batch %d: %+v", i, a)
			}
		}
		for sequence := at; sequence < at+6; sequence += 2 {
			id := h.ask(batch(2, 7, sequence))
			h.sync()
			if a := answerTo[*message.Appended](h, id); a.Code != message.OK || a.BaseOffset != int64(sequence) {
				t.Errorf("again, sequence %d: %+v", sequence, a)
			}
		}
		if a := answerTo[*message.Appended](h, h.ask(batch(2, 7, at+10))); a.Code != message.OutOfOrderSequenceNumber {
			t.Errorf("a gap that the producer has made: %+v", a)
		}
	}
}

// TestBatchesAfterARefusalByMetadata checks that a batch is refused whose predecessor a connection
// has refused before this replica led, and that both are appended when they are repeated.
func TestBatchesAfterARefusalByMetadata(t *testing.T) {
	h := newHarness(t)
	h.send(&message.AppendRefused{Header: batch(2, 7, 0).Batch[:record.HeaderSize], Code: message.NotLeaderOrFollower})
	if a := answerTo[*message.Appended](h, h.ask(batch(2, 7, 2))); a.Code != message.NotLeaderOrFollower {
		t.Errorf("the next batch: %+v", a)
	}
	for sequence := int32(0); sequence < 4; sequence += 2 {
		id := h.ask(batch(2, 7, sequence))
		h.sync()
		if a := answerTo[*message.Appended](h, id); a.Code != message.OK {
			t.Errorf("again, sequence %d: %+v", sequence, a)
		}
	}
}

func TestABatchThatFollowsALostOneDoesNotBeginItsProducer(t *testing.T) {
	h := newHarness(t)
	for i, sequence := range []int32{2, 0, 2} {
		m := batch(2, 7, sequence)
		m.Follows = sequence > 0
		id, want := h.ask(m), message.NotLeaderOrFollower
		if i > 0 {
			h.sync()
			want = message.OK
		}
		if a := answerTo[*message.Appended](h, id); a.Code != want {
			t.Errorf("batch %d: %+v", i, a)
		}
	}
}

func TestADiskFailureRefusesAllAndRestarts(t *testing.T) {
	h := newHarness(t)
	waits := h.ask(plain(2))
	h.fs.Inject(vfs.Fault{Op: vfs.OpWrite, Path: ""})
	h.recovered.RecoveryPoint = 0
	broken := h.ask(plain(2))
	answerTo[*stage.Down](h, waits) // a commit may still be reading its bytes
	if a := answerTo[*message.Appended](h, broken); a.Code != message.KafkaStorageError {
		t.Errorf("%+v", a)
	}
	if h.failed == nil || h.restarts != 1 {
		t.Errorf("%v, %d restarts", h.failed, h.restarts)
	}
	id := h.ask(plain(2))
	h.sync()
	answerTo[*message.Appended](h, id)
}

// TestAfterAFailedSyncTheLogKeepsItsRecords checks that nothing is truncated. A producer that
// repeats its batch gets the answer for a duplicate.
func TestAfterAFailedSyncTheLogKeepsItsRecords(t *testing.T) {
	h := newHarness(t)
	kept := h.ask(plain(2))
	h.sync()
	answerTo[*message.Appended](h, kept)
	failed := h.ask(batch(3, 7, 0))
	reader := h.askAs(2, &message.WatchLog{HighWatermark: 2, LeaderEpoch: 5})
	h.recovered = message.Recovered{RecoveryPoint: 2, Suspect: true}
	h.send(&message.SyncFailed{Incarnation: h.commits()[0].Incarnation, Err: syscall.EIO})
	if a := answerTo[*message.Appended](h, failed); a.Code != message.KafkaStorageError {
		t.Errorf("%+v", a)
	}
	if a := answerTo[*message.LogChanged](h, reader); a.Code != message.KafkaStorageError {
		t.Errorf("%+v", a)
	}
	again := h.ask(batch(3, 7, 0))
	h.sync()
	if a := answerTo[*message.Appended](h, again); a.Code != message.OK || a.BaseOffset != 2 || h.bounds().HighWatermark != 5 {
		t.Errorf("%+v, %+v", a, h.bounds())
	}
}
