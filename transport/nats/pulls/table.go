// Package pulls decides which clients of a node wait in vain after a stream has got another leader.
// It does no I/O.
//
// The node ends their pulls with 409 Leadership Change, including pulls that were sent while there
// was no leader. In nats.go, the error handler of Consume gets ErrConsumerLeadershipChanged. A
// client that keeps its inbox between pulls may get the status once for a pull that had already
// ended.
//
// Ordered consumers and watchers create their consumer again. In the five seconds after a node
// froze or was partitioned away, that request can go there and time out, which adds 10 s or more.
//
// These get no notice, and wait for an expired pull or a missed heartbeat:
//
//   - clients of a leaf node;
//   - watchers that have reconnected since they created their consumer, or that subscribe only
//     after creating it;
//   - Messages of an ordered consumer with a name prefix of your own;
//   - pulls beyond what a node remembers: 64 consumers for a subscription, about 3,000 for a
//     connection, and about 100,000 in all.
package pulls

import "slices"

// Wait is a client's last pull from a consumer, or its ordered push consumer. The pull may be
// fulfilled already, since deliveries are not followed.
type Wait struct {
	// Leader is the stream's leader in the node's metadata when the request was sent.
	Leader   Leader
	Consumer string
	// To is the subject on which the client waits.
	To     string
	IsPush bool
	// IsEarly is set if the request has reached Leader before its announcement was handled.
	IsEarly bool
}

// Beyond these limits a wait is not kept, and its client relies on its own timeout.
const (
	inboxWaitsMax  = 64
	clientBytesMax = 1 << 20
	tableBytesMax  = 32 << 20
	// entryBytes is about the memory of an entry without its names.
	entryBytes = 256
)

func (w *Wait) size() int { return entryBytes + len(w.Leader.Stream) + len(w.Consumer) + len(w.To) }

// Client counts the memory of one connection's waits.
type Client struct{ bytes int }

// Inbox has the waits of one subscription, one for each consumer, the oldest first.
type Inbox struct{ entries []*entry }

type entry struct {
	Wait
	client *Client
	inbox  *Inbox
}

// Table has the waits of a node's clients. The zero value is empty.
type Table struct {
	byStream map[string]map[*entry]struct{}
	bytes    int
}

// Note adds a wait. It replaces the inbox's earlier one for that consumer.
func (t *Table) Note(c *Client, in *Inbox, w Wait) {
	stream := w.Leader.Stream
	i := slices.IndexFunc(in.entries, func(e *entry) bool {
		return e.Consumer == w.Consumer && e.Leader.Stream == stream
	})
	switch {
	case i >= 0 && in.entries[i].size() == w.size():
		in.entries[i].Wait = w
		return
	case i >= 0:
		t.remove(in.entries[i])
	case len(in.entries) == inboxWaitsMax:
		t.remove(in.entries[0])
	}
	if c.bytes+w.size() > clientBytesMax || t.bytes+w.size() > tableBytesMax {
		return
	}
	if t.byStream == nil {
		t.byStream = map[string]map[*entry]struct{}{}
	}
	if t.byStream[stream] == nil {
		t.byStream[stream] = map[*entry]struct{}{}
	}
	e := &entry{w, c, in}
	t.byStream[stream][e] = struct{}{}
	in.entries = append(in.entries, e)
	c.bytes += w.size()
	t.bytes += w.size()
}

// Forget removes the waits of a subscription that has ended.
func (t *Table) Forget(in *Inbox) {
	for len(in.entries) > 0 {
		t.remove(in.entries[0])
	}
}

func (t *Table) remove(e *entry) {
	e.inbox.entries = slices.DeleteFunc(e.inbox.entries, func(other *entry) bool { return other == e })
	e.client.bytes -= e.size()
	t.bytes -= e.size()
	delete(t.byStream[e.Leader.Stream], e)
	if len(t.byStream[e.Leader.Stream]) == 0 {
		delete(t.byStream, e.Leader.Stream)
	}
}

// Announced returns the waits that a leader which has just begun to serve cannot have received.
// It removes the pulls. A push consumer stays, since its creation may have waited for l.
func (t *Table) Announced(l Leader) (lost []Wait) {
	for e := range t.byStream[l.Stream] {
		if e.IsEarly && e.Leader == l {
			e.IsEarly = false
			continue
		}
		lost = append(lost, e.Wait)
		if e.IsPush {
			e.Wait = Wait{Leader: l, Consumer: e.Consumer, To: e.To, IsPush: true}
		} else {
			t.remove(e)
		}
	}
	return lost
}
