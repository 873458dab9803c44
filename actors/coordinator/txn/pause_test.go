package txn

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

func commit(version int16) *message.EndTxn {
	return &message.EndTxn{TransactionalID: "x", ProducerID: 100, Commit: true, TxnVersion: version}
}

func (s *harness) pause(token uint64, d time.Duration) bool {
	return answer[*message.CommitsPaused](s, &message.PauseCommits{Token: token, For: d}).Drained
}

func (s *harness) resume(token uint64) bool {
	return answer[*message.CommitsResumed](s, &message.ResumeCommits{Token: token}).Unbroken
}

func TestACommitWaitsForAllPauses(t *testing.T) {
	for _, version := range []int16{0, 2} {
		s := holding(t)
		if !s.pause(1, time.Second) || !s.pause(2, time.Second) {
			t.Fatal("an open transaction delays a pause")
		}
		caller := s.held(commit(version))
		if !s.resume(1) || s.answers[caller] != nil {
			t.Fatalf("the commit has the answer %+v during the second pause", s.answers[caller])
		}
		s.expect("Ongoing", 100, 0)
		if !s.resume(2) || s.resume(2) {
			t.Error("a pause must be unbroken exactly once")
		}
		code(t, s.answers[caller].(*message.TxnEnded).Code, message.OK)
	}
}

func TestAPauseWaitsForTheMarkersOfCommits(t *testing.T) {
	s := holding(t)
	s.end(100, 0, true, 0)
	broken := s.held(&message.PauseCommits{Token: 1, For: time.Second})
	s.pass(time.Second)
	whole := s.held(&message.PauseCommits{Token: 2, For: time.Second})
	s.mark(message.OK)
	if s.answers[broken].(*message.CommitsPaused).Drained || !s.answers[whole].(*message.CommitsPaused).Drained {
		t.Errorf("the pauses get %+v and %+v", s.answers[broken], s.answers[whole])
	}
}

func TestAPauseEndsByItself(t *testing.T) {
	s := holding(t)
	s.pause(1, time.Hour)
	caller := s.held(commit(2))
	s.pass(pauseTimeMax)
	code(t, s.answers[caller].(*message.TxnEnded).Code, message.OK)
	if s.resume(1) {
		t.Error("a pause counts although a commit was decided in it")
	}
}

func TestAPauseLetsAbortsPassAndIsBounded(t *testing.T) {
	s := holding(t)
	for token := range uint64(pausesMax) {
		s.pause(token, time.Second)
	}
	code(t, s.end(100, 0, false, 0).Code, message.OK)
	if s.pause(pausesMax, time.Second) || s.resume(pausesMax) {
		t.Error("there are too many pauses")
	}
}
