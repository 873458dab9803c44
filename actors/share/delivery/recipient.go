package delivery

import (
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/record"
)

// Recipient is the group for which a topic is scanned. It skips the jobs that were redriven for
// other groups. The zero value skips nothing.
type Recipient struct{ Topic, Group string }

// maySkip reports whether a batch can have redriven jobs. A redrive writes transactions.
func (to Recipient) maySkip(b record.Batch) bool {
	return to.Topic != "" && b.Attributes().Has(record.Transactional)
}

// skips reports whether a record was redriven for another group.
func (to Recipient) skips(r *record.Record) bool {
	var h record.Header
	for headers := r.Headers; headers.Next(&h); {
		if string(h.Key) == protocol.RedrivenForHeader {
			return protocol.IsForOtherGroup(h.Value, to.Topic, to.Group)
		}
	}
	return false
}
