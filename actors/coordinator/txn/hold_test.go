package txn

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
)

// holding returns a coordinator that holds requests, with an open transaction of producer 100.
func holding(t *testing.T) *harness {
	s := newHarness(t)
	s.txns.holds.longest = holdTime
	s.init()
	s.add(100, 0, a0)
	return s
}

// held sends a request that must get no reply yet.
func (s *harness) held(request any) brain.Caller {
	s.t.Helper()
	s.callers++
	out, _ := s.txns.Decide(s.now, s.callers, request)
	s.took(out)
	if got := s.answers[s.callers]; got != nil {
		s.t.Fatalf("%+v is answered before the markers: %+v", request, got)
	}
	return s.callers
}

func addOffsets() *message.VerifyTxn {
	return &message.VerifyTxn{TransactionalID: "x", ProducerID: 100, Partitions: []message.TopicPartition{o0}}
}

func newInstance() *message.InitProducerID {
	return &message.InitProducerID{TransactionalID: "x", Timeout: time.Minute, ProducerID: noProducerID, ProducerEpoch: -1}
}

// TestRequestsWaitForTheMarkers checks a producer that repeats its commit and sends offsets.
func TestRequestsWaitForTheMarkers(t *testing.T) {
	s := holding(t)
	code(t, s.end(100, 0, true, 0).Code, message.OK)
	again := s.held(&message.EndTxn{TransactionalID: "x", ProducerID: 100, Commit: true})
	offsets := s.held(addOffsets())
	s.pass(holdTime - time.Millisecond)
	s.mark(message.OK)
	code(t, s.answers[again].(*message.TxnEnded).Code, message.OK)
	code(t, s.answers[offsets].(*message.TxnVerified).Code, message.OK)
	s.expect("Ongoing", 100, 0)
	s.pass(holdTime) // nobody gets a second reply
}

// TestTheLastInstanceWins checks that new instances get their epochs in the order of their
// requests, and that the old one learns that it is fenced.
func TestTheLastInstanceWins(t *testing.T) {
	s := holding(t)
	first, old, last := s.held(newInstance()), s.held(addOffsets()), s.held(newInstance())
	s.mark(message.OK)
	code(t, s.answers[old].(*message.TxnVerified).Code, message.ProducerFenced)
	a, b := s.answers[first].(*message.ProducerIDInitialized), s.answers[last].(*message.ProducerIDInitialized)
	if a.Code != message.OK || b.Code != message.OK || a.ProducerEpoch >= b.ProducerEpoch {
		t.Errorf("the first gets %+v, the last %+v", a, b)
	}
}

// TestHoldsAreBounded checks their time, also across two ends, and their number.
func TestHoldsAreBounded(t *testing.T) {
	s := holding(t)
	s.end(100, 0, true, 0)
	s.held(addOffsets())
	instance := s.held(newInstance())
	s.pass(holdTime / 2)
	s.mark(message.OK) // the offsets begin a transaction, which the new instance aborts
	for range heldMax - 1 {
		s.held(addOffsets())
	}
	code(t, s.add(100, 0, o0).Code, message.ConcurrentTransactions)
	s.pass(holdTime / 2)
	code(t, s.answers[instance].(*message.ProducerIDInitialized).Code, message.ConcurrentTransactions)
	s.pass(holdTime)
	if h := &s.txns.holds; len(h.byID) > 0 || len(h.byTime) > 0 || len(s.answers) != int(s.callers) {
		t.Errorf("%d of %d requests are answered: %+v", len(s.answers), s.callers, h)
	}
}
