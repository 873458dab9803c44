package txn

import (
	"math/rand/v2"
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
	s.electCoordinator()

	code(t, s.init().Code, message.ConcurrentTransactions)
	s.mark(message.InvalidProducerEpoch)
	s.init()
	s.expect("Empty", old.ProducerID+1, 0)
	s.init()
	s.expect("Empty", old.ProducerID+1, 1)
}

// elect records an unclean election of a partition.
func (s *harness) elect(r *message.PartitionRecord) {
	r.Unclean = message.UncleanElections{{LeaderEpoch: 5, Millis: s.now.UnixMilli()}}
	img, _, err := s.txns.image.Apply(2, r)
	if err != nil {
		s.t.Fatal(err)
	}
	s.txns.SetMetadata(img, setting.Layers{})
	s.pass(time.Second)
}

// electCoordinator records one of the coordinator's own partition.
func (s *harness) electCoordinator() {
	own := led(topicA, 1)
	s.txns.env.Partition = own.Partition
	s.elect(own)
}

func TestATransactionThatSpansAnUncleanElectionDoesNotCommit(t *testing.T) {
	losses := map[string]func(*harness){
		"partition": func(s *harness) { s.elect(led(topicA, 0)) },
		"offsets":   func(s *harness) { s.elect(led(topicO, 0)) },
		"partition and a failover": func(s *harness) {
			s.begin()
			s.elect(led(topicA, 0))
		},
		"coordinator": func(s *harness) {
			s.begin()
			s.electCoordinator()
		},
		"known to the partition only": func(s *harness) {
			answer[*message.TxnOutcomeFound](s, &message.FindTxnOutcome{ProducerID: s.described().ProducerID, Partition: a0})
		},
	}
	for name, lose := range losses {
		for _, version := range []int16{0, 2} {
			s := newHarness(t)
			p := s.init()
			s.add(p.ProducerID, 0, a0, o0)
			lose(s)
			ended := s.end(p.ProducerID, 0, true, version)
			if markers := s.mark(message.OK); ended.Code == message.OK || len(markers) != 2 || markers[0].Commit {
				t.Fatalf("%s, version %d: code %d, markers %+v", name, version, ended.Code, markers)
			}
			code(t, s.add(p.ProducerID, 0, a0).Code, message.ProducerFenced)
			p = s.init()
			s.add(p.ProducerID, p.ProducerEpoch, a0, o0)
			code(t, s.end(p.ProducerID, p.ProducerEpoch, true, version).Code, message.OK)
		}
	}
}

func TestACoordinatorThatMayHaveLostABeginFencesTheProducer(t *testing.T) {
	s := newHarness(t)
	p := s.init()
	s.add(p.ProducerID, 0, a0)
	s.end(p.ProducerID, 0, true, 0)
	s.mark(message.OK)
	s.begin()
	s.electCoordinator()
	code(t, s.end(p.ProducerID, 0, true, 0).Code, message.ProducerFenced)
	code(t, s.add(p.ProducerID, 0, a0).Code, message.ProducerFenced)
	p = s.bump(p.ProducerID, 0)
	code(t, s.add(p.ProducerID, p.ProducerEpoch, a0).Code, message.OK)
}

// TestNoOlderCopyCommitsAnAbortedTransaction runs random transactions with failovers, and stops in
// any state. Then a copy of the partition from within any of them asks for its outcome.
func TestNoOlderCopyCommitsAnAbortedTransaction(t *testing.T) {
	for seed := range uint64(2000) {
		r, s := rand.New(rand.NewPCG(seed, 0)), newHarness(t)
		version, p, failedOver := int16(2*r.IntN(2)), s.init(), false
		mayFailOver := func() {
			if r.IntN(8) == 0 {
				s.begin()
				failedOver = true
			}
		}
		var copies []*message.FindTxnOutcome
		var committed []bool
		epoch, n, stop := p.ProducerEpoch, 1+r.IntN(4), r.IntN(3)
		for i := range n {
			s.add(p.ProducerID, epoch, a0)
			copies = append(copies, &message.FindTxnOutcome{ProducerID: p.ProducerID, ProducerEpoch: epoch, Partition: a0, First: int64(2 * i)})
			committed = append(committed, false)
			mayFailOver()
			if i == n-1 && stop == 0 {
				break
			}
			committed[i] = r.IntN(2) == 0
			epoch = s.end(p.ProducerID, epoch, committed[i], version).ProducerEpoch
			mayFailOver()
			if i == n-1 && stop == 1 {
				break
			}
			s.took(s.txns.HandleAnswer(s.now, s.asked[0].Ref, &message.TxnMarkerWritten{Offset: int64(2*i + 1)}))
			s.asked = nil
			mayFailOver()
		}
		i := r.IntN(n)
		got := answer[*message.TxnOutcomeFound](s, copies[i]).Outcome == message.TxnCommitted
		provable := i == n-1 && (version == 2 || stop == 1 && !failedOver)
		if got && !committed[i] || !got && committed[i] && provable {
			t.Fatalf("seed %d, version %d: transaction %d of %v is reported as committed: %t", seed, version, i, committed, got)
		}
	}
}
