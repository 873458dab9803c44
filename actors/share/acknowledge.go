package share

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// acknowledgePatience is how long acknowledgements wait for the stored locks.
const acknowledgePatience = 8 * time.Second

// mayRestoreLocks reports whether acknowledgements have to wait for the stored state.
func (s *Share) mayRestoreLocks() bool {
	return !s.store.loaded && s.store.exists()
}

// serveAcknowledgements answers a request, unless it has to wait and is not overdue.
func (s *Share) serveAcknowledgements(c stage.Context, r *heldRequest, overdue bool) bool {
	if s.mayRestoreLocks() {
		if overdue {
			c.Answer(r.from, refusal(message.RequestTimedOut, "The partition's locks are being loaded."))
		}
		return overdue
	}
	switch m := r.message.(type) {
	case *message.AcknowledgeRecords:
		c.Answer(r.from, s.acknowledge(c.Now(), m))
	case *message.RelayAcknowledgements:
		answer := s.acknowledge(c.Now(), &message.AcknowledgeRecords{Partition: m.Partition, Batches: m.Batches,
			Session: message.ShareSession{Group: m.Group, Member: m.Member}, Closes: m.Closes, Relayed: true})
		if applied, ok := answer.(*message.RecordsAcknowledged); ok {
			s.store.answerWhenSaved(c, r.from, applied.Ticket)
		} else {
			c.Answer(r.from, answer)
		}
	}
	return true
}
