package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sim/check"
)

// readmissionsMax is how often a flapping node may join an ISR within the first minute, in which
// its links return 9 to 12 times.
const readmissionsMax = 4

// notServing returns a node that does not serve; empty if all do.
func (r *lastingRun) notServing() string {
	for _, h := range r.trial.hosts {
		if !h.Serving() {
			return fmt.Sprintf("node %d does not serve", h.ID)
		}
	}
	return ""
}

// linkDown returns two nodes that are not connected; empty if all are.
func (r *lastingRun) linkDown() string {
	for i, h := range r.trial.hosts {
		for _, other := range r.trial.hosts[:i] {
			if !r.trial.Mesh.Link(h.ID, other.ID).IsUp() {
				return fmt.Sprintf("node %d has no link to node %d", h.ID, other.ID)
			}
		}
	}
	return ""
}

// unhealthy returns why the cluster could not do without any minority; empty if it could.
func (r *lastingRun) unhealthy() string {
	t := r.trial
	if what := r.notServing(); what != "" || t.checker == nil {
		return what
	}
	if t.queues != nil && !t.queues.queue.Configured {
		return "the share groups lack their settings"
	}
	img := t.checker.newestImage
	for topic := range img.Topics() {
		for i := range topic.Partitions {
			if p := &topic.Partitions[i]; len(p.ISR) < len(p.Replicas) {
				return fmt.Sprintf("of %s/%d only %v of %v are in sync", topic.Name, i, p.ISR, p.Replicas)
			}
		}
	}
	t.checker.repaired = map[partitionCopy]bool{}
	for _, topic := range t.history.Topics {
		for _, of := range topic.Partitions {
			if _, p := img.Partition(of.ID()); p != nil && t.checker.unrepaired(p, of) != "" {
				return fmt.Sprintf("%s is not repaired", of)
			}
		}
	}
	return t.checker.missingReplicas(img)
}

// awaitedFollower returns a partition of the served topic whose leader waits for the faulty node;
// empty if there is none.
func (r *lastingRun) awaitedFollower() string {
	t, node := r.trial, r.faulty[0].ID
	for _, of := range t.topics[r.Topic].Partitions {
		if _, p := t.checker.newestImage.Partition(of.ID()); p.InSync(node) && p.Leader != node {
			return fmt.Sprintf("%s has the ISR %v", of, p.ISR)
		}
	}
	return ""
}

// noteAck checks how long a batch has waited for its acknowledgement.
func (r *lastingRun) noteAck(b *check.Batch) {
	if r == nil || r.faulty == nil {
		return
	}
	t := r.trial
	if b.Partition.Topic != t.topics[r.Topic] {
		if slices.Index(t.topics, b.Partition.Topic) == r.Topic+1 {
			r.filledAt = t.Now()
		}
		return
	}
	// A first batch also waits for the client's search for the leader.
	took := t.Millis() - b.Time
	if r.pacedFrom > 0 && b.Time >= r.pacedFrom && b.Sequence > 0 && took >= int64(r.Amount) {
		t.fail(check.SlowDiskSetsNoPace, "%s: %v took %d ms during the %s.", b.Partition, b, took, r)
	}
}

// checkChange checks a change of a partition's leader or ISR while the fault lasts.
func (r *lastingRun) checkChange(topic *image.Topic, index int, was, p *image.Partition) {
	if r == nil || r.faulty == nil || r.isMaintained || was.LeaderEpoch < 0 {
		return
	}
	t, node, id := r.trial, r.faulty[0].ID, topic.PartitionID(int32(index))
	shrinks, passed := len(p.ISR) < len(was.ISR), t.Now()-r.began
	change := fmt.Sprintf("%v into the %s, %s/%d goes from leader %d and ISR %v to leader %d and ISR %v",
		passed.Round(time.Second), r, topic.Name, index, was.Leader, was.ISR, p.Leader, p.ISR)
	isStrict := len(t.topics) > r.Topic+1 && topic.Name == t.topics[r.Topic+1].Name
	isHealthyAndOut := func(n message.NodeID) bool { return n != node && !p.InSync(n) }
	switch {
	case r.Kind == AllSlow && (shrinks || p.Leader != was.Leader) && !was.Reassigning():
		t.fail(check.NoFalseAlarm, "%s.", change)
	// A frozen node may be fenced. A hang ends before replica.lag.time.max.ms.
	case r.slowsNode() && r.Kind != Frozen && isStrict && shrinks && !was.Reassigning():
		t.fail(check.NeededReplicaStays, "%s.", change)
	case r.Kind == Throttle && p.InSync(node) && !was.InSync(node):
		t.fail(check.SlowFollowerStepsAside, "%s.", change)
	case r.Kind == Throttle && slices.ContainsFunc(was.ISR, isHealthyAndOut) && !was.Reassigning():
		t.fail(check.SlowFollowerStepsAside, "%s.", change)
	case r.flaps() && p.InSync(node) && !was.InSync(node) && passed < time.Minute:
		r.readmissions[id]++
		if n := r.readmissions[id]; n > readmissionsMax {
			t.fail(check.ProbationGrows, "%s. That is readmission %d.", change, n)
		}
	}
}
