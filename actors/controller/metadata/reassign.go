package metadata

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
)

// reassignPartitions starts, changes or cancels reassignments, each on its own (KIP-455). A
// reassignment adds the new replicas to the old ones. It ends, and the old ones are removed, when a
// leader reports that all new ones are in sync.
func (t *task) reassignPartitions(m *message.ReassignPartitions) *message.Results {
	answer := &message.Results{Problems: make([]message.Problem, len(m.Partitions))}
	for i := range m.Partitions {
		answer.Problems[i] = t.attempt(true, func(t *task) message.Problem {
			if m.Placement == message.ReleasePlacement {
				return t.releasePlacement(m.Partitions[i].TopicPartition)
			}
			return t.reassign(&m.Partitions[i], m.KeepReplicationFactor, m.Placement == message.MarkExplicit)
		})
	}
	return answer
}

func (t *task) reassign(a *message.Reassignment, keep, isExplicit bool) message.Problem {
	topic, problem := t.findPartitionTopic(a.TopicPartition)
	if topic == nil {
		return problem
	}
	r := t.newPartitionChange(topic, a.Index)
	origin := except(r.was.Replicas, r.was.Adding...)
	target := a.Replicas
	switch {
	case a.Replicas == nil && !r.was.Reassigning():
		return refuse(message.NoReassignmentInProgress, "No partition reassignment is in progress.")
	case a.Replicas == nil:
		target = origin
	case keep && len(target) != len(origin):
		return refuse(message.InvalidReplicationFactor, "The replication factor is changed from %d to %d", len(origin), len(target))
	default:
		problem = cmp.Or(t.checkReplicas(target, len(target), r.was.Replicas),
			checkMoveLimits(t, topic.Name, topic.Partition(a.Index), len(target)))
	}
	if problem.Code != message.OK {
		return problem
	}
	r.next.Placement = placementOfMove(r.was.Placement, a.Replicas == nil, isExplicit)
	cancelsGrowth := a.Replicas == nil && isGrowing(r.was)
	if topic.AwaitsReplicas && (cancelsGrowth || len(target) != len(origin)) {
		t.collect(&message.AwaitsReplicasRecord{ID: topic.ID})
	}
	return r.moveReplicas(origin, target)
}

// placementOfMove returns the placement of a partition once a client has started, replaced or
// cancelled its reassignment. A cancellation restores the placement from before the reassignment.
func placementOfMove(was message.Placement, cancels, isExplicit bool) message.Placement {
	switch {
	case was == message.PlacedExplicitly:
		return was
	case !cancels && (isExplicit || was == message.MovingExplicitly):
		return message.MovingExplicitly
	}
	return message.PlacedByPolicy
}

// placementAtRest returns the placement of a partition whose reassignment has completed.
func placementAtRest(p message.Placement) message.Placement {
	if p.IsExplicit() {
		return message.PlacedExplicitly
	}
	return message.PlacedByPolicy
}

// placementOfNew returns the placement of a new partition.
func placementOfNew(isAssigned bool) message.Placement {
	if isAssigned {
		return message.PlacedExplicitly
	}
	return message.PlacedByPolicy
}

// releasePlacement lets the repair move a partition again. A reassignment continues.
func (t *task) releasePlacement(n message.TopicPartition) message.Problem {
	topic, problem := t.findPartitionTopic(n)
	if topic != nil && topic.Partition(n.Index).Placement.IsExplicit() {
		r := topic.Partition(n.Index).Record(topic.PartitionID(n.Index))
		r.Placement = message.PlacedByPolicy
		r.PartitionEpoch++
		t.collect(r)
	}
	return problem
}

// moveReplicas starts a reassignment from one set of replicas to another. Replicas that an earlier
// reassignment has added, and that this one does not want, are removed at once.
func (r *partitionChange) moveReplicas(origin, target []message.NodeID) message.Problem {
	p := r.next
	p.Adding = except(target, origin...)
	p.Removing = except(origin, target...)
	p.Replicas = slices.Concat(target, p.Removing)
	p.ISR = intersect(p.ISR, p.Replicas)
	changed := r.complete()
	if len(p.ISR) == 0 || p.Leader == message.NoNode && r.was.Leader != message.NoNode {
		return refuse(message.InvalidReplicaAssignment, "Nobody could lead: of the replicas %v only %v are in sync, and none of those is among %v.",
			r.was.Replicas, r.was.ISR, p.Replicas)
	}
	if changed {
		r.collect(p)
	}
	return message.Problem{}
}
