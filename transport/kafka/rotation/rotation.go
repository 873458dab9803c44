// Package rotation decides when a share fetch must not wait. Some clients go around their
// partitions, and fetch from the leader of one at a time. A wait at an empty node keeps such a
// client from the backlog of another.
//
// A session that has records therefore sends an offer to the member's other sessions, and withdraws
// it when a fetch finds nothing. An offer lasts for a number of laps, so it outlasts any job, and a
// client that cannot reach its sender does not spin.
package rotation

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

const (
	// offerLaps is how often a client may go around its partitions on one offer.
	offerLaps = 32
	// renewInterval is the age at which an offer is sent again, in case that it was lost.
	renewInterval = 400 * time.Millisecond
)

// Own is the offer of this node's session.
type Own struct {
	stands bool
	sentAt time.Time
	// uses counts the calls of Make since sentAt.
	uses int
}

// Stands reports whether the session has records, as far as it knows.
func (o *Own) Stands() bool { return o.stands }

// Make notes that the session has records, and reports whether the offer has to be sent.
func (o *Own) Make(now time.Time) bool {
	o.uses++
	if o.stands && o.uses < offerLaps/2 && now.Sub(o.sentAt).Abs() < renewInterval {
		return false
	}
	*o = Own{stands: true, sentAt: now}
	return true
}

// Withdraw notes that the session has no records, and reports whether that has to be sent.
func (o *Own) Withdraw() bool {
	stood := o.stands
	*o = Own{}
	return stood
}

// Others are the offers of the member's sessions at other nodes.
type Others struct {
	// Peers are in the order of their first message.
	Peers []Peer
	// empty counts this session's fetches that have found nothing.
	empty int
}

// Peer is another node with a session of the member.
type Peer struct {
	Node   message.NodeID
	offers bool
	// since is the count of empty fetches when its offer arrived.
	since int
}

// Note takes a node's offer, or its withdrawal.
func (o *Others) Note(node message.NodeID, offers bool) {
	peer := Peer{Node: node, offers: offers, since: o.empty}
	if i := slices.IndexFunc(o.Peers, func(p Peer) bool { return p.Node == node }); i >= 0 {
		o.Peers[i] = peer
	} else {
		o.Peers = append(o.Peers, peer)
	}
}

// SkipWait counts a fetch that has found nothing in so many partitions, and reports whether it
// should end at once. The first lap never waits, because it opens the other sessions.
func (o *Others) SkipWait(partitions int) bool {
	o.empty++
	return o.empty <= partitions ||
		slices.ContainsFunc(o.Peers, func(p Peer) bool { return p.offers && o.empty-p.since <= offerLaps*partitions })
}
