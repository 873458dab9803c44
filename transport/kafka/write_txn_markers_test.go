package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// TestReadCommittedGetsAbortedTransactions checks that a response has the aborted transactions with
// read_committed, and null with read_uncommitted (S34).
func TestReadCommittedGetsAbortedTransactions(t *testing.T) {
	for version := int16(4); version <= 18; version++ {
		for _, committed := range []int8{0, 1} {
			l := newLog(1, 1)
			l.aborted = []logview.AbortedTxn{{ProducerID: 7, FirstOffset: 0, LastOffset: 1, LastStableOffset: 2}}
			h := library(t, 1, func(int) *log { return l })
			q := fetchOf(0, 1, "t", 0)
			q.IsolationLevel = committed
			p := call(h, q, kmsg.NewPtrFetchResponse(), version).Topics[0].Partitions[0]
			switch {
			case len(p.RecordBatches) != len(l.bytes):
				t.Errorf("version %d: %+v", version, p)
			case committed == 0 && p.AbortedTransactions != nil:
				t.Errorf("version %d: %+v", version, p.AbortedTransactions)
			case committed == 1 && (len(p.AbortedTransactions) != 1 || p.AbortedTransactions[0].ProducerID != 7 || p.AbortedTransactions[0].FirstOffset != 0):
				t.Errorf("version %d: %+v", version, p.AbortedTransactions)
			}
		}
	}
}

// TestATransactionalProduce checks that the append has the request's transactional id (S92). From
// version 12 on the partition adds itself to the transaction. Versions without
// TRANSACTION_ABORTABLE get INVALID_TXN_STATE.
func TestATransactionalProduce(t *testing.T) {
	id := "mine"
	for version := int16(3); version <= 13; version++ {
		h := newHarness(t, cluster(map[string]int{"t": 1}))
		q := produceOf(-1, "t", flagged(record.Transactional))
		q.TransactionID = &id
		h.ask(q, version, 1)
		a := h.asks[0].what.(*message.Append)
		if a.TransactionalID != id || a.TxnV2 != (version >= 12) {
			t.Errorf("version %d: %+v", version, a)
		}
		h.answer(h.asks[0], &message.Appended{Code: message.TransactionAbortable, BaseOffset: -1})
		want := message.TransactionAbortable
		if version < 11 {
			want = message.InvalidTxnState
		}
		if p := read(h, kmsg.NewPtrProduceResponse(), version, 1).Topics[0].Partitions[0]; message.Code(p.ErrorCode) != want {
			t.Errorf("version %d: code %d", version, p.ErrorCode)
		}
	}
}

// TestWriteTxnMarkers checks markers with coordinator epoch 0, as Admin.abortTransaction sends them
// (S128). The marker for a partition of committed offsets goes to its coordinator.
func TestWriteTxnMarkers(t *testing.T) {
	h := newHarness(t, cluster(map[string]int{"t": 1, groupTopic: 1}))
	q := kmsg.NewPtrWriteTxnMarkersRequest()
	q.Markers = []kmsg.WriteTxnMarkersRequestMarker{{ProducerID: 7, ProducerEpoch: 3, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{
		{Topic: "t", Partitions: []int32{0, 9}}, {Topic: groupTopic, Partitions: []int32{0}}}}}
	h.ask(q, 1, 1)
	if len(h.asks) != 2 || *h.asks[0].what.(*message.WriteTxnMarker) != (message.WriteTxnMarker{ProducerID: 7, ProducerEpoch: 3}) || h.asks[0].to != address("t", 0) ||
		h.asks[1].to != message.CoordinatorAt(me, at(groupTopic, 0)) {
		t.Fatalf("%+v", h.asks)
	}
	h.answer(h.asks[0], &message.TxnMarkerWritten{Offset: 4})
	h.answer(h.asks[0], &message.CoordinatorInactive{Code: message.NotCoordinator})
	r := read(h, kmsg.NewPtrWriteTxnMarkersResponse(), 1, 1)
	got := []int16{r.Markers[0].Topics[0].Partitions[0].ErrorCode, r.Markers[0].Topics[0].Partitions[1].ErrorCode, r.Markers[0].Topics[1].Partitions[0].ErrorCode}
	if got[0] != 0 || message.Code(got[1]) != message.UnknownTopicOrPartition || message.Code(got[2]) != message.NotLeaderOrFollower {
		t.Errorf("%v", got)
	}
}
