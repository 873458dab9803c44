package txn

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

func TestACommitIsReportedOnlyForItsOwnTransaction(t *testing.T) {
	for _, version := range []int16{0, 2} {
		s := newHarness(t)
		want := func(producer int64, epoch int16, outcome message.TxnOutcome) {
			t.Helper()
			got := answer[*message.TxnOutcomeFound](s, &message.FindTxnOutcome{ProducerID: producer, ProducerEpoch: epoch, Partition: a0})
			if got.Outcome != outcome {
				t.Errorf("version %d, %s: epoch %d has outcome %d, want %d", version, s.described().State, epoch, got.Outcome, outcome)
			}
		}
		s.init()
		p := s.init()
		s.add(p.ProducerID, 1, a0)
		want(p.ProducerID+1, 1, message.TxnOfOtherCoordinator)
		want(p.ProducerID, 1, message.TxnOngoing)
		s.end(p.ProducerID, 1, true, version)
		want(p.ProducerID, 0, message.TxnForgotten)
		want(p.ProducerID, 1, message.TxnCommitted)
		s.mark(message.OK)
		want(p.ProducerID, 2, message.TxnForgotten)
		if version < 2 {
			want(p.ProducerID, 1, message.TxnForgotten)
		} else {
			want(p.ProducerID, 1, message.TxnCommitted)
		}
	}
}

func TestACoordinatorThatWasBehindGivesANewProducerID(t *testing.T) {
	s := newHarness(t)
	old := s.init()
	s.add(old.ProducerID, 0, a0)
	own := led(topicA, 1)
	own.Unclean = message.UncleanElections{{LeaderEpoch: 5, Millis: s.now.UnixMilli()}}
	img, _, err := s.txns.image.Apply(2, own)
	if err != nil {
		t.Fatal(err)
	}
	s.txns.env.Partition = own.Partition
	s.txns.SetMetadata(img, setting.Layers{})
	s.pass(time.Second)

	code(t, s.init().Code, message.ConcurrentTransactions)
	s.mark(message.InvalidProducerEpoch)
	s.init()
	s.expect("Empty", old.ProducerID+1, 0)
	s.init()
	s.expect("Empty", old.ProducerID+1, 1)
}
