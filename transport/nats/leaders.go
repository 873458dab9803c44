package nats

import (
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/nats/pulls"
	"github.com/troupe-broker/troupe/transport/nats/rights"
)

// A bridge announces each stream that it serves with a subscription. It follows the one for the
// stream's pulls over the same routes, so pulls reach the leader from every node that has it.

const pullPrefix = "$JS.API.CONSUMER.MSG.NEXT."

// knownLeader returns a stream's leader by the node's metadata. ok is false for an unknown stream.
func (b *bridge) knownLeader(stream string) (l pulls.Leader, ok bool) {
	t, index := rights.PartitionOf(b.metadata.image(), stream)
	if t == nil {
		return pulls.Leader{Stream: stream, Node: int(message.NoNode)}, false
	}
	p := t.Partition(index)
	return pulls.Leader{Stream: stream, Node: int(p.Leader), Epoch: int(p.LeaderEpoch)}, true
}

// announceLeader replaces an actor's announcement after its subjects. The caller holds the mutex.
func (b *bridge) announceLeader(owner message.Address, subjects []string) {
	before, had := b.announced[owner]
	delete(b.announced, owner)
	for _, filter := range subjects {
		if rest, ok := strings.CutPrefix(filter, pullPrefix); ok {
			stream := strings.TrimSuffix(rest, ".*")
			known, _ := b.knownLeader(stream)
			l := pulls.Leader{Stream: stream, Node: int(owner.Node), Epoch: known.Epoch}
			b.announced[owner] = subscription{subject: l.Subject()}
			b.addSubscription(b.announced[owner])
			break
		}
	}
	if had {
		b.removeSubscription(before)
	}
}

// isAnnouncement reports whether a line of the bridge begins or ends an announcement.
func isAnnouncement(line string) bool {
	return strings.HasPrefix(line, "LS+ "+pulls.LeaderPrefix) || strings.HasPrefix(line, "LS- "+pulls.LeaderPrefix)
}

// announcementsParsed handles this node's announcements, which the server does not report back.
func (c *connection) announcementsParsed() {
	for _, line := range c.announcements {
		verb, subject, _ := strings.Cut(strings.TrimSuffix(line, "\r\n"), " ")
		c.bridge.noteSubscription(verb == "LS+", [][]byte{[]byte(subject)})
	}
	c.announcements = nil
}

// noteLeader ends the lost waits of a stream if a new subscription announces its leader.
func (b *bridge) noteLeader(subject string) {
	l, ok := pulls.ParseLeader(subject)
	if !ok {
		return
	}
	if known, ok := b.knownLeader(l.Stream); ok && !l.IsReplacedBy(known) {
		b.endWaits(l)
	}
}

func (b *bridge) isAnnounced(l pulls.Leader) bool {
	return b.subscribers.has(subscription{subject: l.Subject()})
}
