package nats

import (
	"cmp"

	"github.com/troupe-broker/troupe/actors/message/usage"
)

// A listener without protection writes to most sockets past the sessions of their gates. All its
// clients are anonymous, so the listener's own total stands for what they have received.

// countTraffic passes the session's counts to the ledger. The caller has locked the session.
func (g *gate) countTraffic() {
	security := &g.door.security
	for direction, t := range g.session.TakeTraffic() {
		isInTotal := usage.Direction(direction) == usage.Out && security.isOpen()
		if t.Messages > 0 && security.Traffic != nil && !isInTotal {
			flow := security.Traffic.OfUser(cmp.Or(g.who.Principal, anonymous))
			flow.Add(usage.Direction(direction), t.Bytes, t.Messages)
		}
	}
}

// CountOpenOutput passes to the ledger what anonymous clients have received beyond a total, and
// returns the next total.
func (l *Listener) CountOpenOutput(counted Traffic) Traffic {
	security := &l.door.security
	if !security.isOpen() || security.Traffic == nil {
		return counted
	}
	total := l.Counts().Out
	if total.Messages <= counted.Messages || total.Bytes < counted.Bytes {
		return counted
	}
	security.Traffic.OfUser(anonymous).Add(usage.Out, int64(total.Bytes-counted.Bytes),
		int64(total.Messages-counted.Messages))
	return total
}
