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
	return settings.IsQueue()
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
		batches, isComplete := exceptAcquired(one.batches, one.givenBack)
		if len(batches) == 0 {
			continue
		}
		ask := &message.RelayAcknowledgements{ShareMember: message.ShareMember{Group: key.Group, Member: key.Member},
			Partition: one.partition.id, Batches: batches, Closes: f.closes}
		calls.add(c, ask, func(_ stage.Context, _ any, p message.Problem) {
			if p.Code == message.OK && isComplete {
				one.ackProblem = p
			}
		})
	}
	calls.run(c, f.conclude)
}

func (result *shareResult) hasMoved() bool {
	return result.ackProblem.Code == message.NotLeaderOrFollower && len(result.batches) > 0
}

func (result *shareResult) noteGivenBack() {
	if result.ackTicket != (message.ShareTicket{}) {
		result.givenBack = result.records.Ranges
	}
}

// exceptAcquired returns valid batches without the offsets of ascending ranges, and reports whether
// they had none of these.
//
// A request can release a record and acquire it again. If both were saved, the next leader would
// apply the relayed release to the new lock, and count a failure of an unseen delivery.
func exceptAcquired(batches []message.AckBatch, ranges []message.AcquiredRange) (_ []message.AckBatch, isAll bool) {
	var rest []message.AckBatch
	isAll = true
	for _, b := range batches {
		next := b.First
		for _, r := range ranges {
			if r.Last < b.First || r.First > b.Last {
				continue
			}
			isAll = false
			if next < r.First {
				rest = append(rest, partOfBatch(b, next, r.First-1))
			}
			next = r.Last + 1
		}
		switch {
		case next == b.First:
			rest = append(rest, b)
		case next <= b.Last:
			rest = append(rest, partOfBatch(b, next, b.Last))
		}
	}
	return rest, isAll
}

func partOfBatch(b message.AckBatch, first, last int64) message.AckBatch {
	if len(b.Types) > 1 {
		b.Types = b.Types[first-b.First : last-b.First+1]
	}
	b.First = first
	b.Last = last
	return b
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
