package nats

import (
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// A client is paced once a consumer of this node has delivered to one of its own filters. It has
// asked for those messages, and they can wait in the log. So deliveries pause before paced clients
// fill the budget, and none is disconnected as long as they keep reading.

// pacedPatience is how long deliveries pause before the slowest paced clients are disconnected.
const pacedPatience = 2 * time.Second

// isOwnFilter reports whether a subscription is for nobody else's messages: a single subject, or
// the subjects below an inbox.
func isOwnFilter(filter, queue string) bool {
	inbox := strings.TrimSuffix(strings.TrimSuffix(filter, ".*"), ".>")
	return queue == "" && subject.Literal(inbox) && (inbox == filter || strings.Contains(inbox, "."))
}

// noteMessage notes a message for the subscription. The caller holds the mutex of outlets.
func (s *localSubscription) noteMessage(m *message.NATSMessage) {
	if k := s.client; !k.isPaced && strings.HasPrefix(m.Reply, ackPrefix) {
		k.isPaced = isOwnFilter(s.filter, s.queue)
	}
}

// pendingOf returns the bytes that wait for the paced clients, and for the others.
func pendingOf(clients []reader) (paced, others int) {
	for _, c := range clients {
		if c.isPaced {
			paced += c.Pending
		} else {
			others += c.Pending
		}
	}
	return paced, others
}

// limitPaced sets crowded, and returns the clients that stay. The last quarter of the budget is
// for the deliveries until the next check.
func (r *readers) limitPaced(clients []reader, now time.Time) []reader {
	paced, _ := pendingOf(clients)
	budget := r.budget()
	if !r.crowded.Load() {
		r.crowdedAt = now
	}
	isOverBudget := paced > budget
	isOverdue := paced > 2*budget || (paced > budget/4*3 && now.Sub(r.crowdedAt) > pacedPatience)
	clients = slices.DeleteFunc(clients, func(c reader) bool {
		mustGo := isOverdue || (isOverBudget && r.hasStalled(c, now))
		if !c.isPaced || !mustGo || paced <= budget/2 {
			return false
		}
		paced -= c.Pending
		r.disconnect(c, now)
		return true
	})
	r.crowded.Store(paced > budget/4*3)
	return clients
}

// holdsDeliveries reports whether the last check has left no room for consumers.
func (r *readers) holdsDeliveries() bool { return r.exceeded.Load() || r.crowded.Load() }
