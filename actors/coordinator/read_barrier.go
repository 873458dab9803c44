package coordinator

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// readBarrier holds replies that need no record and so do not prove that this node still
// coordinates. A node that was cut off a moment ago may not know that it was deposed. It would
// return offsets that are out of date, or report the end of a transaction that has been replaced by
// another. Such a reply leaves when the metadata quorum has confirmed that no other node
// coordinated when it was made.
//
//	reply without a record ─▶ queued ─▶ Confirm ─▶ controller
//	  ─▶ Confirmed, and the metadata names this node ─▶ writer
//	  ─▶ no answer, or the metadata names another    ─▶ NotCoordinator
type readBarrier struct {
	request    stage.RequestID // 0: none is under way
	confirming []brain.Reply   // replies that the request under way confirms
	queued     []brain.Reply   // replies that were made after it was sent
}

// voidOffsets makes the clients ask again whose offsets were read before a topic was deleted or
// undeleted. They may know the change from another node, and would take "no offset" for the truth.
func (b *readBarrier) voidOffsets() {
	for _, replies := range [][]brain.Reply{b.confirming, b.queued} {
		for i := range replies {
			if _, hasOffsets := replies[i].Message.(*message.OffsetsFetched); hasOffsets {
				replies[i].Message = &message.OffsetsFetched{Code: message.CoordinatorLoadInProgress}
			}
		}
	}
}

// confirmTimeout is how long the quorum may take, which may have to elect a leader first.
const confirmTimeout = 5 * time.Second

// needsReadBarrier reports whether a reply rests on this node's memory alone. With a single replica
// no other node can coordinate.
func (k *Coordinator) needsReadBarrier(out brain.Effects) bool {
	if len(out.Records) > 0 || !slices.ContainsFunc(out.Replies, mustBeCurrent) {
		return false
	}
	_, p := k.image.Partition(k.opts.ID)
	return p != nil && len(p.Replicas) > 1
}

// mustBeCurrent reports whether a reply from a deposed coordinator would do harm: its receiver acts
// on it without a further request to the coordinator.
func mustBeCurrent(r brain.Reply) bool {
	switch r.Message.(type) {
	case *message.OffsetsFetched, *message.TxnEnded, *message.ProducerIDInitialized, *message.TxnOutcomeFound:
		return true
	}
	return false
}

// confirmLeadership asks the controller to confirm the leadership for all queued replies, unless a
// request is under way.
func (k *Coordinator) confirmLeadership(c stage.Context) {
	if p := &k.readBarrier; p.request == 0 && len(p.queued) > 0 {
		p.confirming = p.queued
		p.queued = nil
		p.request = c.Ask(message.ControllerAt(c.Self().Node), &message.ReadBarrier{}, confirmTimeout)
	}
}

// leadershipConfirmed releases the confirmed replies, unless the metadata names another leader.
func (k *Coordinator) leadershipConfirmed(c stage.Context) {
	if c.Answers() != k.readBarrier.request || k.readBarrier.request == 0 {
		return
	}
	k.refreshMetadata(c)
	_, p := k.image.Partition(k.opts.ID)
	if p == nil || p.Leader != c.Self().Node || p.LeaderEpoch != k.leaderEpoch {
		k.leadershipUnconfirmed(c)
		return
	}
	k.writer.add(c.Now(), brain.Effects{Replies: k.readBarrier.confirming}, k.batchBytesMax)
	k.readBarrier.request = 0
	k.readBarrier.confirming = nil
	k.write(c)
	k.confirmLeadership(c)
}

// leadershipUnconfirmed answers the unconfirmed replies' callers with NotCoordinator.
func (k *Coordinator) leadershipUnconfirmed(c stage.Context) {
	for _, r := range k.readBarrier.confirming {
		c.Answer(k.callers.remove(r.To), &message.CoordinatorInactive{Code: message.NotCoordinator})
	}
	k.readBarrier.request = 0
	k.readBarrier.confirming = nil
	k.confirmLeadership(c)
}
