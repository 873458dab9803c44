package message

import "time"

// SlowAnswer is the delay below which a node never counts as slow, however quick others are.
const SlowAnswer = 20 * time.Millisecond

// FollowerLate reports to this node's broker actor that a follower in the ISR acknowledges far
// later than the partition's other followers.
type FollowerLate struct{ Node NodeID }

// Ping asks a broker actor for a Pong. It takes the lane of the records that a follower copies.
type Ping struct{ Number int64 }

func (m *Ping) fields(c *codec) { number(c, &m.Number) }

// Pong returns a Ping's number. It takes the control lane, or a leader with much to send would look
// like a slow follower.
type Pong struct {
	Number int64
	// SyncedBytes is the sender's SyncCounter.
	SyncedBytes int64
}

func (m *Pong) fields(c *codec) {
	number(c, &m.Number)
	number(c, &m.SyncedBytes)
}

// PingReport has the delays of a node's pings, for the quorum's leader. It has no answer.
type PingReport struct{ Peers []PeerDelay }

// PeerDelay sums up about ten seconds of pings to a node, without the link's distance.
type PeerDelay struct {
	Node NodeID
	// IsLate is set if the sender has recently had a FollowerLate about the node.
	IsLate bool
	// Quartile is the mean delay that three quarters of the seconds have reached.
	Quartile time.Duration
	// Mean is the mean delay, without the worst second.
	Mean time.Duration
	// BytesPerSecond is the rate at which the node has made appends durable meanwhile.
	BytesPerSecond int64
}

func (m *PingReport) fields(c *codec) {
	list(c, &m.Peers, func(c *codec, p *PeerDelay) {
		number(c, &p.Node)
		c.bool(&p.IsLate)
		number(c, &p.Quartile)
		number(c, &p.Mean)
		number(c, &p.BytesPerSecond)
	})
}
