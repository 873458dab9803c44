package mirror

import (
	"crypto/rand"
	"sync"
)

// handover passes batches from a lane to the listener of its node. The query has only a ticket, so
// the bytes go from the source's response to the log without being copied.
type handover struct{ waiting sync.Map }

// put returns a ticket that no client can guess. The caller no longer reads the batches.
func (h *handover) put(batches [][]byte) (ticket string) {
	ticket = rand.Text()
	h.waiting.Store(ticket, batches)
	return ticket
}

// take returns nil for a ticket that is unknown or used.
func (h *handover) take(ticket string) [][]byte {
	found, _ := h.waiting.LoadAndDelete(ticket)
	batches, _ := found.([][]byte)
	return batches
}
