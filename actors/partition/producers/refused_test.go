package producers

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
)

func TestATransactionBehindAPolicyViolationMustGetANewEpoch(t *testing.T) {
	var r Refused
	r.Note(transactional(1, 0, 5, 1, 0), message.PolicyViolation, "full", noon)
	r.Note(transactional(1, 0, 6, 1, 0), message.PolicyViolation, "full", noon)
	r.Note(header(2, 0, 5, 1, 0), message.PolicyViolation, "full", noon)
	abort := transactional(1, 0, -1, 1, 0)
	abort[22] |= byte(record.Control)
	r.Appended(abort)
	later := noon.Add(time.Hour)
	if v := r.CheckFollowing(transactional(1, 0, 7, 1, 0), later); v.Code != message.UnknownProducerID {
		t.Errorf("the next transaction gets %v", v)
	}
	for name, v := range map[string]Verdict{
		"the same batch":    r.CheckFollowing(transactional(1, 0, 5, 1, 0), later),
		"a new epoch":       r.CheckFollowing(transactional(1, 1, 7, 1, 0), later),
		"an idempotent one": r.CheckFollowing(header(2, 0, 6, 1, 0), noon),
	} {
		if v.Code != message.OK {
			t.Errorf("%s gets %v", name, v)
		}
	}
}
