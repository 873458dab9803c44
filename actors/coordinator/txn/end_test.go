package txn

import (
	"math"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// TestEachTransactionHasItsOwnEpoch checks that each transaction of version 2 has an epoch of its
// own (S94, S129). The request that ends it may be repeated.
func TestEachTransactionHasItsOwnEpoch(t *testing.T) {
	s := newHarness(t)
	s.init()
	for epoch := range int16(3) {
		s.add(100, epoch, a0, a1)
		if a := s.end(100, epoch, true, 2); a.Code != message.OK || a.ProducerID != 100 || a.ProducerEpoch != epoch+1 {
			t.Fatalf("%+v", a)
		}
		s.expect("PrepareCommit", 100, epoch+1)
		code(t, s.end(100, epoch, true, 2).Code, message.ConcurrentTransactions)
		// the end of the next transaction, which has not begun
		code(t, s.end(100, epoch+1, false, 2).Code, message.ConcurrentTransactions)
		code(t, s.add(100, epoch+1, a0).Code, message.ConcurrentTransactions)
		code(t, s.init().Code, message.ConcurrentTransactions)
		for _, m := range s.mark(message.OK) {
			if m.ProducerEpoch != epoch+1 || m.TxnVersion != 2 || !m.Commit {
				t.Fatalf("%+v", m)
			}
		}
		s.expect("CompleteCommit", 100, epoch+1)
		if a := s.end(100, epoch, true, 2); a.Code != message.OK || a.ProducerEpoch != epoch+1 {
			t.Fatalf("%+v", a)
		}
	}
}

// TestEndOfVersion2 checks the table of S94 for version 2.
func TestEndOfVersion2(t *testing.T) {
	const none, bumps = message.OK, message.Code(1 << 10)
	for _, c := range []struct {
		state                                                string
		abortAgain, abortCurrent, commitAgain, commitCurrent message.Code
	}{
		{"Empty", message.ProducerFenced, bumps, message.ProducerFenced, message.InvalidTxnState},
		{"CompleteAbort", none, bumps, message.InvalidTxnState, message.InvalidTxnState},
		{"CompleteCommit", message.InvalidTxnState, bumps, none, message.InvalidTxnState},
	} {
		for i, want := range []message.Code{c.abortAgain, c.abortCurrent, c.commitAgain, c.commitCurrent} {
			s := newHarness(t)
			s.init()
			s.init()
			if c.state != "Empty" {
				s.add(100, 1, a0)
				s.end(100, 1, c.state == "CompleteCommit", 2)
				s.mark(message.OK)
			}
			current := s.described().ProducerEpoch
			s.expect(c.state, 100, current)
			a := s.end(100, current-1+int16(i%2), i >= 2, 2)
			switch {
			case want == bumps && a.Code == message.OK && a.ProducerEpoch == current+1:
				s.expect("CompleteAbort", 100, current+1)
			case want == none && a.Code == message.OK && a.ProducerEpoch == current:
			case want != bumps && want != none && a.Code == want:
			default:
				t.Errorf("%s, case %d: %+v", c.state, i, a)
			}
		}
	}
}

// TestVersion1KeepsTheEpoch checks that a producer of version 1 keeps its epoch. It may repeat the
// same end, but not ask for the other one (S93, S94).
func TestVersion1KeepsTheEpoch(t *testing.T) {
	for _, commit := range []bool{true, false} {
		s := newHarness(t)
		s.init()
		code(t, s.end(100, 0, commit, 0).Code, message.InvalidTxnState)
		for range 2 {
			s.add(100, 0, a0)
			code(t, s.end(100, 1, commit, 0).Code, message.ProducerFenced)
			code(t, s.end(100, 0, commit, 0).Code, message.OK)
			code(t, s.end(100, 0, commit, 0).Code, message.ConcurrentTransactions)
			if marks := s.mark(message.OK); len(marks) != 1 || marks[0].ProducerEpoch != 0 || marks[0].TxnVersion != 0 || marks[0].Commit != commit {
				t.Fatalf("%+v", marks)
			}
			code(t, s.end(100, 0, commit, 0).Code, message.OK)
			code(t, s.end(100, 0, !commit, 0).Code, message.InvalidTxnState)
		}
	}
}

// TestLastTransactionOfAProducerID checks that the last epoch of a producer id ends its last
// transaction. The next transaction has another id, and a lost response is repeated.
func TestLastTransactionOfAProducerID(t *testing.T) {
	s := newHarness(t)
	s.init()
	s.wear()
	s.add(100, math.MaxInt16-1, a0)
	if a := s.end(100, math.MaxInt16-1, true, 2); a.Code != message.OK || a.ProducerID != 101 || a.ProducerEpoch != 0 {
		t.Fatalf("%+v", a)
	}
	code(t, s.add(101, 0, a0).Code, message.ConcurrentTransactions)
	s.begin()
	if marks := s.mark(message.OK); len(marks) != 1 || marks[0].ProducerID != 100 || marks[0].ProducerEpoch != math.MaxInt16 {
		t.Fatalf("%+v", marks)
	}
	s.expect("CompleteCommit", 101, 0)
	s.begin()
	if a := s.end(100, math.MaxInt16-1, true, 2); a.Code != message.OK || a.ProducerID != 101 || a.ProducerEpoch != 0 {
		t.Fatalf("%+v", a)
	}
	code(t, s.end(99, 3, true, 2).Code, message.InvalidProducerIDMapping)
}

// TestPartitionsAreAddedTogether checks that all partitions are added or none. Another producer
// gets an error code (S91).
func TestPartitionsAreAddedTogether(t *testing.T) {
	s := newHarness(t)
	code(t, s.add(100, 0, a0).Code, message.InvalidProducerIDMapping)
	s.init()
	code(t, s.add(7, 0, a0).Code, message.InvalidProducerIDMapping)
	code(t, s.add(100, 1, a0).Code, message.ProducerFenced)
	a := s.add(100, 0, a0, message.TopicPartition{Topic: "b"}, a1)
	if a.Code != message.OK || len(a.Codes) != 3 || a.Codes[0] != message.OperationNotAttempted || a.Codes[1] != message.UnknownTopicOrPartition {
		t.Fatalf("%+v", a)
	}
	s.expect("Empty", 100, 0)
	s.add(100, 0, a0)
	written := len(s.log)
	if a := s.add(100, 0, a0); a.Code != message.OK || len(a.Codes) != 1 || len(s.log) != written {
		t.Errorf("partitions that were there already are written again: %+v", a)
	}
	v := answer[*message.TxnVerified](s, &message.VerifyTxn{TransactionalID: "x", ProducerID: 100, Partitions: []message.TopicPartition{a0, a1}, VerifyOnly: true})
	if v.Code != message.OK || v.Codes[0] != message.OK || v.Codes[1] != message.TransactionAbortable {
		t.Errorf("%+v", v)
	}
}

// TestMarkersAreRetried checks that a marker is sent until the partition has written it, whatever
// fails. A deleted partition needs none.
func TestMarkersAreRetried(t *testing.T) {
	s := newHarness(t)
	s.init()
	s.add(100, 0, a0, a1, o0)
	s.end(100, 0, true, 2)
	if to := s.asked[0].To; to != message.CoordinatorAt(2, message.PartitionID{Topic: topicO}) {
		t.Errorf("the marker of committed offsets goes to %v", to)
	}
	if to := s.asked[1].To; to != message.PartitionAt(2, message.PartitionID{Topic: topicA}) {
		t.Errorf("a marker goes to %v", to)
	}
	for _, why := range []message.Code{message.NotLeaderOrFollower, message.KafkaStorageError, message.TransactionCoordinatorFenced} {
		if n := len(s.mark(why)); n != 3 {
			t.Fatalf("%d markers are sent", n)
		}
		s.pass(markerBackoff)
	}
	lost := s.asked[2]
	s.asked = s.asked[:2]
	s.took(s.txns.HandleAnswer(s.now, lost.Ref, nil)) // no answer arrived
	s.mark(message.OK)
	s.expect("PrepareCommit", 100, 1)
	s.know(0)
	s.pass(markerBackoff)
	s.expect("CompleteCommit", 100, 1)
}

// TestMarkersAreSentAfterAFailover checks that the next coordinator sends the markers if one fails
// after the decision (S99).
func TestMarkersAreSentAfterAFailover(t *testing.T) {
	s := newHarness(t)
	s.init()
	s.add(100, 0, a0, a1)
	s.end(100, 0, false, 2)
	s.begin()
	if marks := s.mark(message.OK); len(marks) != 2 || marks[0].Commit || marks[0].ProducerEpoch != 1 || marks[0].TxnVersion != 2 {
		t.Fatalf("%+v", marks)
	}
	s.expect("CompleteAbort", 100, 1)
	s.begin()
	s.expect("CompleteAbort", 100, 1)
	if len(s.asked) > 0 {
		t.Errorf("%+v", s.asked)
	}
}

// TestProducerContinuesAfterATimeout checks that a transaction that has timed out is aborted. Its
// producer is fenced, but may continue with the next epoch (S97, S126, KIP-588).
func TestProducerContinuesAfterATimeout(t *testing.T) {
	for feature, version := range map[int16]int16{1: 0, 2: 2} {
		for _, failover := range []bool{false, version >= 2} {
			s := newHarness(t)
			s.feature = feature
			s.know(2)
			s.init()
			s.add(100, 0, a0)
			s.pass(time.Minute - time.Second)
			s.expect("Ongoing", 100, 0)
			s.begin() // after its timeout
			s.pass(bounds.AbortCheckInterval + time.Second)
			code(t, s.bump(100, 0).Code, message.ConcurrentTransactions)
			if marks := s.mark(message.OK); len(marks) != 1 || marks[0].Commit || marks[0].ProducerEpoch != 1 || marks[0].TxnVersion != version {
				t.Fatalf("%+v", marks)
			}
			s.expect("CompleteAbort", 100, 1)
			if failover {
				s.begin()
			}
			code(t, s.add(100, 0, a0).Code, message.ProducerFenced)
			for range 2 {
				if a := s.bump(100, 0); a.Code != message.OK || a.ProducerID != 100 || a.ProducerEpoch != 1 {
					t.Fatalf("version %d, failover %v: %+v", version, failover, a)
				}
			}
			code(t, s.add(100, 1, a0).Code, message.OK)
		}
	}
}

// TestCommitAfterATimeout checks that a commit after the timeout is refused (S126).
func TestCommitAfterATimeout(t *testing.T) {
	s := newHarness(t)
	s.init()
	s.add(100, 0, a0)
	s.pass(time.Minute + bounds.AbortCheckInterval)
	s.mark(message.OK)
	code(t, s.end(100, 0, true, 2).Code, message.InvalidTxnState)
}

func TestTimeoutAfterTheClockWasSetBack(t *testing.T) {
	s := newHarness(t)
	s.init()
	s.now = s.now.Add(-time.Hour)
	s.add(100, 0, a0)
	s.pass(time.Minute + bounds.AbortCheckInterval)
	s.mark(message.OK)
	s.expect("CompleteAbort", 100, 1)
}

// TestNewInstanceAfterATimeout checks that a new instance takes the place of a producer whose
// transaction has timed out.
func TestNewInstanceAfterATimeout(t *testing.T) {
	s := newHarness(t)
	s.init()
	s.add(100, 0, a0)
	s.pass(time.Minute + bounds.AbortCheckInterval)
	s.mark(message.OK)
	if a := s.init(); a.Code != message.OK || a.ProducerEpoch != 2 {
		t.Fatalf("%+v", a)
	}
	code(t, s.bump(100, 0).Code, message.ProducerFenced)
	code(t, s.bump(100, 1).Code, message.ProducerFenced)
}

// TestTransactionalIDsExpire checks that unused transactional ids expire, but not those with an
// open transaction (S97).
func TestTransactionalIDsExpire(t *testing.T) {
	s := newHarness(t)
	s.init()
	s.pass(bounds.Retention + bounds.RetentionCheckInterval)
	code(t, s.described().Code, message.TransactionalIDNotFound)
	code(t, s.add(100, 0, a0).Code, message.InvalidProducerIDMapping)
	s.begin()
	code(t, s.described().Code, message.TransactionalIDNotFound)
}

// TestTransactionsAreListed checks that lists are filtered by states, producer ids and duration
// (S98).
func TestTransactionsAreListed(t *testing.T) {
	s := newHarness(t)
	s.init()
	s.add(100, 0, a0)
	answer[*message.ProducerIDInitialized](s, &message.InitProducerID{TransactionalID: "y", Timeout: time.Minute, ProducerID: noProducerID})
	s.now = s.now.Add(5 * time.Second)
	for _, c := range []struct {
		ask  message.ListTransactions
		want string
	}{
		{message.ListTransactions{MinDuration: -1}, "xy"},
		{message.ListTransactions{MinDuration: -1, States: []string{"Ongoing", "Dead"}}, "x"},
		{message.ListTransactions{MinDuration: -1, ProducerIDs: []int64{101}}, "y"},
		{message.ListTransactions{MinDuration: 6 * time.Second, States: []string{"Ongoing"}}, ""},
		{message.ListTransactions{MinDuration: 4 * time.Second, States: []string{"Ongoing"}}, "x"},
	} {
		got := ""
		for _, l := range answer[*message.TransactionsListed](s, &c.ask).Transactions {
			got += l.TransactionalID
		}
		if got != c.want {
			t.Errorf("%+v lists %q", c.ask, got)
		}
	}
}
