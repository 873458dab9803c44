package kafka

import (
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/kafka/rotation"
)

const (
	// offerBroadcastInterval is the least time between two offers that go to all nodes. The others
	// go only to the nodes that are known to have a session of the member.
	offerBroadcastInterval = 5 * time.Second
	// offerTurn is how long new records are kept for a member that waits at another node. Without
	// it, one record would call every idle member.
	offerTurn = 2 * time.Millisecond
)

// shareOffers connect a session with its member's sessions at other nodes; see package rotation.
// They do nothing unless the client fetches from one node at a time.
type shareOffers struct {
	// session is nil while they do nothing.
	session *shareSession
	// image is that of the last fetch.
	image       *image.Image
	own         rotation.Own
	others      rotation.Others
	broadcastAt time.Time
}

// fetchesInRotation reports whether a client fetches from one node at a time.
func fetchesInRotation(software string, mode int8) bool {
	return isLibrdkafka(software) || (software == "apache-kafka-java" && mode == recordLimit)
}

// fetchBegins looks for the member's other sessions, at the first fetch that can have some.
func (o *shareOffers) fetchBegins(c stage.Context, f *shareRequest, mode int8) {
	o.image = f.r.Image
	if o.session != nil || o.image.BrokerCount() < 2 || !fetchesInRotation(f.r.conn.software, mode) {
		return
	}
	o.session = f.session
	c.Send(message.SharesAt(f.r.Node()), &message.RouteShareOffers{Session: f.session.key})
	o.send(c)
}

func (o *shareOffers) current() *message.ShareOffer {
	s := o.session
	return &message.ShareOffer{Group: s.key.Group, Member: s.key.Member, From: s.conn.opts.Node,
		HasRecords: o.own.Stands()}
}

func (o *shareOffers) send(c stage.Context) {
	m := o.current()
	if c.Now().Sub(o.broadcastAt).Abs() < offerBroadcastInterval {
		for _, peer := range o.others.Peers {
			if o.image.Alive(peer.Node) {
				c.Send(message.SharesAt(peer.Node), m)
			}
		}
		return
	}
	o.broadcastAt = c.Now()
	m.WantsReply = true
	for b := range o.image.LiveBrokers() {
		if b.ID != m.From {
			c.Send(message.SharesAt(b.ID), m)
		}
	}
}

// offer notes that the session has records.
func (o *shareOffers) offer(c stage.Context) {
	if o.session != nil && o.own.Make(c.Now()) {
		o.send(c)
	}
}

func (o *shareOffers) withdraw(c stage.Context) {
	if o.own.Withdraw() {
		o.send(c)
	}
}

// skipsWait notes that a fetch has found nothing, and reports whether it should end at once.
func (o *shareOffers) skipsWait(c stage.Context) bool {
	o.withdraw(c)
	return o.session != nil && o.others.SkipWait(len(o.session.partitions))
}

// callMember offers the records of a partition whose watch was answered. If it returns true, it
// also gives up the watch's turn in time.
func (o *shareOffers) callMember(c stage.Context, p *sharePartition, answer any) bool {
	s := o.session
	if m, ok := answer.(*message.ShareResult); !ok || m.Code != message.OK || s == nil || !p.fetched {
		return false
	}
	o.offer(c)
	c.After(offerTurn, &delayedCall{func(c stage.Context) {
		if p.watch == 0 {
			c.Send(s.actor(p), &message.UnwatchShare{Session: s.key})
		}
	}})
	return true
}

func (o *shareOffers) isFor(m *message.ShareOffer) bool {
	return o.session != nil && o.session.key.Group == m.Group && o.session.key.Member == m.Member
}

// receive takes another node's message. An offer ends a fetch's wait.
func (o *shareOffers) receive(c stage.Context, m *message.ShareOffer) {
	o.others.Note(m.From, m.HasRecords)
	if m.WantsReply {
		c.Send(message.SharesAt(m.From), o.current())
	}
	if f := o.session.fetch; m.HasRecords && f != nil && f.parked {
		f.parked = false
		f.timer.Stop()
		f.acquireNext(c)
	}
}

func (o *shareOffers) sessionEnds(c stage.Context) {
	if s := o.session; s != nil {
		o.withdraw(c)
		c.Send(message.SharesAt(s.conn.opts.Node), &message.RouteShareOffers{Session: s.key, Ended: true})
		o.session = nil
	}
}
