package nats

import (
	"encoding/json"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/subject"
	"github.com/troupe-broker/troupe/transport/nats/pulls"
	"github.com/troupe-broker/troupe/transport/nats/rights"
)

// Pulls are lost with a stream's leader, which may be unable to report that. So the client's own
// node remembers them, and ends them when the next leader serves.

// Pulled implements rights.Observer.
func (k *localClient) Pulled(stream, consumer, reply string) {
	k.noteWait(stream, pulls.Wait{Consumer: consumer, To: reply})
}

// Creating implements rights.Observer.
func (k *localClient) Creating(stream, consumer string, request []byte) {
	if to, ok := pulls.OrderedPushSubject(request); ok {
		k.noteWait(stream, pulls.Wait{Consumer: consumer, To: to, IsPush: true})
	}
}

// noteWait keeps a wait for as long as the client itself is subscribed to its subject.
func (k *localClient) noteWait(stream string, w pulls.Wait) {
	if !subject.Literal(w.To) {
		return
	}
	b := k.gate.door.bridge
	l, _ := b.knownLeader(stream) // a new stream may be served before this node knows it
	w.Leader = l
	if !b.isAnnounced(l) {
		// The server has an announcement a moment before the bridge. A client's wildcard is none.
		noLeader := pulls.Leader{Stream: stream, Node: l.Node, Epoch: -1}
		w.IsEarly = b.hasInterest(l.Subject()) && !b.hasInterest(noLeader.Subject())
	}
	t := k.outlets
	t.mu.Lock()
	defer t.mu.Unlock()
	var own *localSubscription
	t.filters.Visit(w.To, func(s *localSubscription) {
		if s.client == k && !s.ended && (own == nil || len(s.filter) > len(own.filter)) {
			own = s
		}
	})
	if own != nil {
		t.waits.Note(&k.waits, &own.waits, w)
	}
}

const (
	// creationPause lets a new leader create the consumers whose requests have waited for it.
	creationPause = time.Second
	// lookupTimeout is the longest time for a leader's response about one consumer.
	lookupTimeout = 4 * time.Second
)

// endWaits notifies the clients whose requests a leader does not have.
func (b *bridge) endWaits(l pulls.Leader) {
	b.outlets.mu.Lock()
	lost := b.outlets.waits.Announced(l)
	b.outlets.mu.Unlock()
	var ordered []pulls.Wait
	for _, w := range lost {
		if !w.IsPush {
			b.sendStatus(w.To, pulls.LostStatus)
		}
		if w.IsOrdered() {
			ordered = append(ordered, w)
		}
	}
	if len(ordered) == 0 {
		return
	}
	if b.lookups.Add(int64(len(ordered))) > lookupsMax {
		b.lookups.Add(-int64(len(ordered)))
		return
	}
	time.AfterFunc(creationPause, func() {
		b.reportGone(l, ordered)
		b.lookups.Add(-int64(len(ordered)))
	})
}

// lookupsMax limits the ordered consumers that wait for reportGone.
const lookupsMax = 1 << 16

// reportGone notifies the clients of those ordered consumers that the leader does not have. It asks
// for one at a time, and gives up if the leader does not respond.
func (b *bridge) reportGone(l pulls.Leader, ordered []pulls.Wait) {
	t, index := rights.PartitionOf(b.metadata.image(), l.Stream)
	if t == nil {
		return
	}
	leader := message.StreamAt(t.Partition(index).Leader, t.PartitionID(index))
	for _, w := range ordered {
		if leader.Node == message.NoNode || !b.hasInterest(w.To) {
			continue
		}
		answers := make(chan any, 1)
		q := &message.StreamRequest{Subject: "$JS.API.CONSUMER.INFO." + l.Stream + "." + w.Consumer}
		b.stage.Ask(leader, q, lookupTimeout, func(answer any) { answers <- answer })
		var answer any
		select {
		case answer = <-answers:
		case <-b.closed:
		}
		var info server.ApiResponse
		r, ok := answer.(*message.StreamResponse)
		if !ok || r.Code != message.OK || json.Unmarshal(r.Data, &info) != nil {
			return
		}
		if info.Error != nil && info.Error.ErrCode == uint16(server.JSConsumerNotFoundErr) {
			b.sendStatus(w.To, w.GoneStatus())
		}
	}
}

func (b *bridge) sendStatus(to, header string) {
	b.publish([]message.NATSMessage{{Subject: to, Header: []byte(header)}}, nil, false)
}
