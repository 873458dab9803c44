package publishing

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/jetstream/admission"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/persistence/record"
)

func TestAFullBudgetTakesDeletionsUpToItsReserve(t *testing.T) {
	var s scene
	s.create(t, "{}")
	s.view.FullBudget = "KV_"
	s.view.Reserve = &usage.BudgetReserve{}
	deletion := &Message{Message: admission.Message{Subject: "$KV.b.k", Headers: []record.Header{
		{Key: []byte("KV-Operation"), Value: []byte("DEL")}, {Key: []byte("Padding"), Value: make([]byte, 400<<10)}}}}
	for i, isTaken := range []bool{true, true, true, false, false} {
		if refusal := s.view.checkBudget(deletion); (refusal == nil) != isTaken {
			t.Errorf("deletion %d gets %v", i, refusal)
		}
	}
}
