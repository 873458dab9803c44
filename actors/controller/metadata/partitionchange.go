package metadata

import (
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// partitionChange builds a partition's next record. First its methods record what happened to the
// partition; then complete works out what follows from that.
//
//	removeFromISR, handleUncleanShutdown, handleLostDisk, …
//	  ─▶ complete: reassigned? ─▶ leader ─▶ eligible replicas ─▶ epochs
type partitionChange struct {
	*task
	topic *image.Topic
	was   *image.Partition

	next *message.PartitionRecord
	// uncleanShutdown is a node that may have lost records, NoNode if there is none. It is not
	// eligible before it is in sync again.
	uncleanShutdown message.NodeID
	// lostDisk is a node that may have lost any of its records, NoNode if there is none.
	lostDisk message.NodeID
	// unclean allows a leader that lacks acknowledged records, even if the topic's config does not.
	unclean bool
	// bumpLeaderEpoch starts a new leader epoch, so that requests of the current one no longer
	// count.
	bumpLeaderEpoch bool
	// least is the result of minInSync for leastOf replicas; leastOf is 0 before its first call.
	least   setting.InSync
	leastOf int
}

func (t *task) newPartitionChange(topic *image.Topic, index int32) *partitionChange {
	r := &partitionChange{task: t, topic: topic}
	r.beginWith(index)
	return r
}

// beginWith starts anew with a partition of the same topic. It keeps what was read of the topic's
// settings, which would take longer than the change.
func (r *partitionChange) beginWith(index int32) {
	was := r.topic.Partition(index)
	*r = partitionChange{task: r.task, topic: r.topic, was: was, next: was.Record(r.topic.PartitionID(index)),
		uncleanShutdown: message.NoNode, lostDisk: message.NoNode, least: r.least, leastOf: r.leastOf}
}

// changePartitions changes every partition for which which is true, and applies the records that
// differ.
func (t *task) changePartitions(which func(*image.Partition) bool, change func(*partitionChange)) {
	var records []message.MetadataRecord
	for topic := range t.image().StoredTopics() {
		r := &partitionChange{task: t, topic: topic}
		for i := range topic.Partitions {
			if !which(&topic.Partitions[i]) {
				continue
			}
			r.beginWith(int32(i))
			change(r)
			if r.complete() {
				records = append(records, r.next)
			}
		}
	}
	t.apply(records...)
}

// removeFromISR removes a node from the in-sync set. The last one stays, since no other node is
// certain to have everything that was acknowledged.
func (r *partitionChange) removeFromISR(n message.NodeID) {
	if rest := except(r.next.ISR, n); len(rest) > 0 {
		r.next.ISR = rest
	}
}

// handleUncleanShutdown removes a node whose process has died from the in-sync set. Its unsynced
// records are lost.
//
// With durability=fsync none of them was acknowledged, so the node stays as eligible as it was. It
// even stays in sync unless another member is known to run: after a power cut the others may not
// return. With durability=replicated it may lack acknowledged records.
func (r *partitionChange) handleUncleanShutdown(n message.NodeID) {
	if r.topicConfig("durability") == "fsync" {
		if r.Runs == nil || slices.ContainsFunc(except(r.next.ISR, n), r.Runs) {
			r.removeFromISR(n)
		}
		return
	}
	r.uncleanShutdown = n
	r.next.ELR = except(r.next.ELR, n)
	r.removeFromISR(n)
	r.replaceLastISR(n)
}

// handleLostDisk does the same for a node that may have lost any of its records.
//
// If no other replica is eligible, there is no leader until an operator decides to go on without
// the lost records. The new leader epoch makes sure that a late request from before the loss is not
// taken for one of the new replica.
func (r *partitionChange) handleLostDisk(n message.NodeID) {
	r.uncleanShutdown = n
	r.lostDisk = n
	r.next.Emptied = append(except(r.next.Emptied, n), n)
	r.bumpLeaderEpoch = true
	r.next.ELR = except(r.next.ELR, n)
	r.removeFromISR(n)
	if r.replaceLastISR(n); slices.Contains(r.next.ISR, n) {
		r.next.ISR = nil
	}
}

// replaceLastISR replaces the last in-sync replica by an eligible one, if possible by an active
// one.
func (r *partitionChange) replaceLastISR(n message.NodeID) {
	if len(r.next.ELR) == 0 || !slices.Contains(r.next.ISR, n) {
		return
	}
	at := max(0, slices.IndexFunc(r.next.ELR, r.image().Active))
	r.next.ISR = r.next.ELR[at : at+1 : at+1]
}

// complete works out the rest of the next record, and reports whether it differs from the current
// one.
func (r *partitionChange) complete() bool {
	r.completeReassignment()
	if len(r.next.Adding)+len(r.next.Removing) == 0 {
		r.next.Placement = placementAtRest(r.next.Placement)
	}
	r.next.Emptied = except(r.next.Emptied, r.next.ISR...)
	clean := r.electLeader()
	r.updateEmptied()
	r.updateELR(clean)
	changed := r.bumpEpochs()
	if !clean {
		r.recordUnclean(r.next)
	}
	return changed
}

// recordUnclean records that the partition may lack acknowledged records from this leader epoch on.
func (t *task) recordUnclean(p *message.PartitionRecord) {
	p.Unclean = p.Unclean.With(message.UncleanElection{LeaderEpoch: p.LeaderEpoch, Millis: t.Now.UnixMilli()})
}

// completeReassignment ends a reassignment when all added replicas are in sync (KIP-455), unless
// that alone would leave fewer in sync than min.insync.replicas or min.insync.racks.
func (r *partitionChange) completeReassignment() {
	p := r.next
	if len(p.Adding)+len(p.Removing) == 0 || awaitsBacklog(r) {
		return
	}
	stay, inSync := except(p.Replicas, p.Removing...), except(p.ISR, p.Removing...)
	least, spans := r.minInSync(len(stay)), r.image().SpansRacks
	enough := max(1, min(len(p.ISR), len(stay), least.Replicas))
	losesRack := spans(p.ISR, least.Racks) && spans(stay, least.Racks) && !spans(inSync, least.Racks)
	if len(except(p.Adding, inSync...)) == 0 && len(inSync) >= enough && !losesRack {
		p.Replicas = stay
		p.ISR = inSync
		p.Adding = nil
		p.Removing = nil
	}
}

// electLeader keeps the leader if it still may lead, and otherwise elects another. A leader that
// was not in sync starts with an in-sync set of its own. clean is false if it was not eligible
// either.
func (r *partitionChange) electLeader() (clean bool) {
	p := r.next
	if !r.canLead(p.Leader) || !slices.Contains(p.ISR, p.Leader) {
		p.Leader = r.candidate()
	}
	if p.Leader == message.NoNode || slices.Contains(p.ISR, p.Leader) {
		return true
	}
	p.ISR = []message.NodeID{p.Leader}
	return slices.Contains(p.ELR, p.Leader)
}

// candidate returns the first replica, in the order of the assignment, that may lead without loss:
// an in-sync one before an eligible one (KIP-966). If loss is allowed, the last known eligible
// replicas come before the rest.
func (r *partitionChange) candidate() message.NodeID {
	p := r.next
	if n := r.firstElectable(p.ISR, p.ELR); n != message.NoNode {
		return n
	}
	if r.unclean || r.topicConfig("unclean.leader.election.enable") == "true" {
		return r.uncleanCandidate()
	}
	return message.NoNode
}

// uncleanCandidate returns the replica that may have most records. An emptied one comes last. Only
// an operator elects it while another replica is away, because that one may have far more.
func (r *partitionChange) uncleanCandidate() message.NodeID {
	p := r.next
	n := r.firstElectable(except(p.LastKnownELR, p.Emptied...), except(p.Replicas, p.Emptied...))
	away := func(n message.NodeID) bool { return r.image().Broker(n) != nil && r.inactive(n) }
	if n != message.NoNode || !r.unclean && slices.ContainsFunc(p.Replicas, away) {
		return n
	}
	return r.firstElectable(except(p.LastKnownELR, r.lostDisk), except(p.Replicas, r.lostDisk), p.Replicas)
}

// updateEmptied keeps the emptied replicas that are still assigned and not in sync.
func (r *partitionChange) updateEmptied() {
	p := r.next
	p.Emptied = except(intersect(p.Emptied, p.Replicas), p.ISR...)
}

// firstElectable returns the first replica, by preferred rack and then in the order of the
// assignment, that is in the first list and can lead; then the same for the next list.
func (r *partitionChange) firstElectable(lists ...[]message.NodeID) message.NodeID {
	for _, list := range lists {
		may := func(n message.NodeID) bool { return slices.Contains(list, n) && r.canLead(n) }
		if n := bestLeader(r.task, r.next.Replicas, may); n != message.NoNode {
			return n
		}
	}
	return message.NoNode
}

// canLead reports whether a node is an active replica.
func (r *partitionChange) canLead(n message.NodeID) bool {
	return r.image().Active(n) && slices.Contains(r.next.Replicas, n)
}

// updateELR keeps the replicas that were in sync as eligible ones while the ISR is below
// min.insync.replicas or min.insync.racks: nothing that they lack has been committed since
// (KIP-966). Replicas that may have lost records go into the last known ELR.
//
// None stays after an unclean election: their records are of a history that is lost.
func (r *partitionChange) updateELR(clean bool) {
	p := r.next
	least := r.minInSync(len(p.Replicas) - len(p.Adding))
	if !clean || len(p.ISR) >= min(least.Replicas, len(p.Replicas)) && r.image().SpansRacks(p.ISR, least.Racks) {
		p.ELR = nil
		p.LastKnownELR = nil
		return
	}
	eligible, known := slices.Concat(p.ELR, r.was.ISR), r.lastKnownELR()
	p.ELR = nil
	p.LastKnownELR = nil
	for _, n := range p.Replicas {
		switch {
		case slices.Contains(p.ISR, n) || r.image().Broker(n) == nil:
		case slices.Contains(eligible, n) && n != r.uncleanShutdown:
			p.ELR = append(p.ELR, n)
		case slices.Contains(known, n) && (n != r.uncleanShutdown || r.wasEligible(n)):
			p.LastKnownELR = append(p.LastKnownELR, n)
		}
	}
}

// lastKnownELR returns the replicas that may have most records if loss has to be allowed.
//
// A replica that is known to have none is left out. If no other remains, the result is all others
// that ever had everything, however long ago. Only if there are none either, it is the node with
// the empty disk.
func (r *partitionChange) lastKnownELR() []message.NodeID {
	p := r.next
	if r.lostDisk == message.NoNode {
		return slices.Concat(p.LastKnownELR, []message.NodeID{r.uncleanShutdown})
	}
	known := except(p.LastKnownELR, r.lostDisk)
	if len(known) == 0 {
		known = except(except(p.Replicas, p.Adding...), r.lostDisk)
	}
	if len(known) == 0 {
		return []message.NodeID{r.lostDisk}
	}
	return known
}

// wasEligible reports whether a node was in sync, eligible or last known eligible before this
// change.
func (r *partitionChange) wasEligible(n message.NodeID) bool {
	return r.was.InSync(n) || slices.Contains(r.was.ELR, n) || slices.Contains(r.was.LastKnownELR, n)
}

// bumpEpochs raises the epochs, and reports whether the record differs from the current one. If a
// replica is removed, the leader epoch rises too, because the leader must no longer count that
// follower.
func (r *partitionChange) bumpEpochs() bool {
	p, was := r.next, r.was
	gone := len(except(was.Replicas, p.Replicas...)) > 0
	same := p.Leader == was.Leader && slices.Equal(p.Replicas, was.Replicas) && slices.Equal(p.ISR, was.ISR) && slices.Equal(p.ELR, was.ELR) &&
		slices.Equal(p.LastKnownELR, was.LastKnownELR) && slices.Equal(p.Adding, was.Adding) && slices.Equal(p.Removing, was.Removing)
	if same && p.Placement == was.Placement && !r.bumpLeaderEpoch {
		return false
	}
	if gone || r.bumpLeaderEpoch || p.Leader != was.Leader {
		p.LeaderEpoch++
	}
	p.PartitionEpoch++
	return true
}

// minInSync returns what the partition needs with so many replicas; nothing while the cluster does
// not keep eligible leader replicas.
//
// Racks count only if the metadata asks for them. The leader may lack this node's static setting,
// and commit records that the eligible replicas do not have.
func (r *partitionChange) minInSync(replicas int) setting.InSync {
	if r.leastOf == replicas {
		return r.least
	}
	if r.image().Feature(elrFeature) == 0 {
		return setting.InSync{}
	}
	own, layers := r.image().Config(message.ResourceTopic, r.topic.Name), r.layers()
	least := layers.MinInSync(own, replicas)
	if least.Racks > 1 {
		least.Racks = setting.Layers{Cluster: layers.Cluster}.MinInSync(own, replicas).Racks
	}
	r.least = least
	r.leastOf = replicas
	return least
}

// topicConfig returns a topic's effective config value.
func (r *partitionChange) topicConfig(name string) string {
	s, ok := setting.Lookup(setting.OfTopic, name)
	if !ok {
		panic("metadata: there is no topic setting " + strconv.Quote(name))
	}
	of := message.Resource{Kind: message.ResourceTopic, Name: r.topic.Name}
	return r.effectiveValue(s, of, r.image().Config(of.Kind, of.Name))
}

// intersect returns the nodes of list that are among these.
func intersect(list, these []message.NodeID) []message.NodeID {
	return except(list, except(list, these...)...)
}

// except returns the nodes of list that are not among the others.
func except(list []message.NodeID, without ...message.NodeID) []message.NodeID {
	var rest []message.NodeID
	for _, n := range list {
		if !slices.Contains(without, n) {
			rest = append(rest, n)
		}
	}
	return rest
}
