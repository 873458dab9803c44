package nats

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/nats/rights"
)

// Withholds implements message.NATSInterest. Subscribers without a signature, such as leaf nodes,
// get everything.
func (l *Listener) Withholds(d message.NATSDelivery) bool {
	r := l.metadata.rules()
	if r == nil {
		return false
	}
	all := l.bridge.subscribers.signaturesOf(d.Subject)
	if d.Exact {
		all = slices.DeleteFunc(all, func(s rights.Signature) bool { return s.Filter != d.Subject || s.Queue != d.Queue })
	}
	return len(all) > 0 && !slices.ContainsFunc(all, func(s rights.Signature) bool { return r.MayConsume(s.Who, d.Stream, d.Backup) })
}

// avoidStrangers takes those queue groups from a run of deliveries that have a member who may not
// read the stream, or only a part of it while another may read all. It returns copies of the run
// that go to another member of each.
func (b *bridge) avoidStrangers(run *outgoing) (copies []outgoing) {
	if len(run.queues) == 0 {
		return nil
	}
	first, r := &run.messages[0], b.rules()
	stream, ok := rights.DeliveredFrom(first.Reply)
	if !ok || r == nil {
		return nil
	}
	all := b.subscribers.signaturesOf(first.Subject)
	run.queues = slices.DeleteFunc(run.queues, func(queue string) bool {
		members := slices.DeleteFunc(slices.Clone(all), func(s rights.Signature) bool { return s.Queue != queue })
		count := len(members)
		whole := slices.ContainsFunc(members, func(s rights.Signature) bool { return r.MayConsume(s.Who, stream, true) })
		members = slices.DeleteFunc(members, func(s rights.Signature) bool { return !r.MayConsume(s.Who, stream, whole) })
		if len(members) == count || len(members) == 0 {
			return false
		}
		for _, m := range run.messages {
			to := rights.Signature{Who: members[rand.IntN(len(members))].Who, Filter: m.Subject, Queue: queue}
			subject, group := to.Subscription()
			m.Subject = subject
			copies = append(copies, outgoing{messages: []message.NATSMessage{m}, queues: []string{group}})
		}
		return true
	})
	return copies
}

// sameStream reports whether two messages are deliveries of one stream, or both are no deliveries.
func sameStream(a, b *message.NATSMessage) bool {
	first, isDelivery := rights.DeliveredFrom(a.Reply)
	second, alsoDelivery := rights.DeliveredFrom(b.Reply)
	return isDelivery == alsoDelivery && (!isDelivery || first == second)
}

// watchRules has push consumers look for clients whenever the rules change, since a subscriber may
// have got its right. Streams then also end the pulls of those who have lost it. It returns when
// the bridge is closed.
func (b *bridge) watchRules() {
	for known := b.rules(); known != nil; {
		select {
		case <-b.closed:
			return
		case <-time.After(recheckInterval):
		}
		if now := b.rules(); now != known {
			known = now
			b.mu.Lock()
			for subject, owner := range b.interest {
				b.stage.Send(owner, &message.SubscribedNATS{Subject: subject})
			}
			for owner := range b.routes.owned {
				b.stage.Send(owner, &message.NATSRulesChanged{})
			}
			b.mu.Unlock()
		}
	}
}
