package message

// LeaderIdle answers a parked ReplicaFetch when the leader closes its idle log. A follower
// that has the same offsets rests: it sends no fetch until WakeFollower arrives.
type LeaderIdle struct {
	HighWatermark int64
	LogStart      int64
}

// WakeFollower asks a follower that may rest to fetch. It has no answer. The leader
// repeats it until a fetch arrives.
type WakeFollower struct{}

// ReplicaDormant reports to the broker actor that the sending replica needs no routine Leadership
// until it sends WakeReplica.
type ReplicaDormant struct{}

// WakeReplica ends ReplicaDormant. The broker actor sends the Leadership that the replica has
// missed, if there is one, and then answers with ReplicaWoken.
type WakeReplica struct{}

// ReplicaWoken answers WakeReplica.
type ReplicaWoken struct{}

func (m *LeaderIdle) fields(c *codec) {
	number(c, &m.HighWatermark)
	number(c, &m.LogStart)
}

func (*WakeFollower) fields(*codec) {}
