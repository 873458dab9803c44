package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// Kafka's clients send an acknowledgement once, to the node that has delivered the record. The
// locks of a queue outlive sessions and leaders, so it counts even if either has changed.

// keepsLocks reports whether all locks of a group are stored.
func (f *shareRequest) keepsLocks(group string) bool {
	settings := f.r.Image.Share(group, f.r.Layers())
	return settings.IsQueue() && f.r.Image.Level() >= message.Level5
}

// finish relays the acknowledgements for partitions that have another leader, and then responds.
func (f *shareRequest) finish(c stage.Context) {
	if !slices.ContainsFunc(f.results, (*shareResult).hasMoved) || !f.mayRelay(c) {
		f.conclude(c)
		return
	}
	key := f.session.key
	calls := &shareCalls{r: f.r}
	for _, one := range f.results {
		if !one.hasMoved() {
			continue
		}
		ask := &message.RelayAcknowledgements{ShareMember: message.ShareMember{Group: key.Group, Member: key.Member},
			Partition: one.partition.id, Batches: one.batches, Closes: f.closes}
		calls.add(c, ask, func(_ stage.Context, _ any, p message.Problem) {
			if p.Code == message.OK {
				one.ackProblem = p
			}
		})
	}
	calls.run(c, f.conclude)
}

func (one *shareResult) hasMoved() bool {
	return one.ackProblem.Code == message.NotLeaderOrFollower && len(one.batches) > 0
}

// mayRelay reports whether the node is sure of the client's rights and of the leaders.
func (f *shareRequest) mayRelay(c stage.Context) bool {
	r, group := f.r, f.session.key.Group
	r.Image = r.conn.latestImage(c, r.Image)
	return f.keepsLocks(group) && !r.Image.Stale && !r.conn.rulesInDoubt(r.Image, c.Now()) &&
		r.checkGroup(c, kmsg.ACLOperationRead, group) == message.OK
}

// conclude responds, and ends a session that was opened only for the request. A fetch must then
// fail, so that the client names all its partitions again.
func (f *shareRequest) conclude(c stage.Context) {
	s := f.session
	for _, one := range f.results {
		if code := one.ackProblem.Code; code == message.NotLeaderOrFollower || code == message.RequestTimedOut {
			s.detach(c, one.partition) // the client may not try again
		}
	}
	if f.sessionless && !f.closes {
		s.leave(c, message.EndShareSession{Detached: true})
		if f.r.Key == shareFetchKey {
			f.respondError(c, message.Problem{Code: message.ShareSessionNotFound})
			return
		}
	}
	f.respond(c)
}
