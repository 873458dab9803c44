package broker

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// updateCoordinator sends a leadership record to the coordinator beside a replica, and starts the
// coordinator if it does not run.
//
// A coordinator outlives a replica that moves to another node: an idle one costs nothing, and
// nothing has to wait for its end if the replica returns.
func (b *Broker) updateCoordinator(c stage.Context, id message.PartitionID, l *message.Leadership) {
	if !l.Internal || b.opts.NewCoordinator == nil {
		return
	}
	at := message.CoordinatorAt(c.Self().Node, id)
	if !slices.Contains(b.coordinators, id) {
		start := b.opts.NewCoordinator(l.TopicName, id)
		if start == nil {
			return
		}
		b.coordinators = append(b.coordinators, id)
		c.Spawn(at, start) // false: it outlived a failure of this actor
	}
	c.Send(at, l)
}

// stopCoordinator makes the coordinator inactive if its replica moves to another node, and stops it
// if the topic is deleted.
func (b *Broker) stopCoordinator(c stage.Context, id message.PartitionID, reassigned bool) {
	i := slices.Index(b.coordinators, id)
	if i < 0 {
		return
	}
	at := message.CoordinatorAt(c.Self().Node, id)
	if reassigned {
		c.Send(at, &message.Leadership{Leader: message.NoNode, LeaderEpoch: -1, Internal: true})
		return
	}
	c.Stop(at)
	b.coordinators = slices.Delete(b.coordinators, i, i+1)
}

// sendTopicsChanged sends the coordinators the topics that were deleted since an earlier image, and
// those that are new or have more partitions. A message without names follows if groups have new
// settings, or may have.
func (b *Broker) sendTopicsChanged(c stage.Context, before *image.Image, changes []image.Change, known bool) {
	if len(b.coordinators) == 0 || before == nil {
		return
	}
	changed := &message.TopicsChanged{}
	if known {
		for i := range changes {
			for _, t := range changes[i].Removed {
				changed.Deleted = append(changed.Deleted, t.Name)
				if t.IsDeleted() { // it may have had its name in the earlier image
					b.addIfChanged(before, t, changed)
				}
			}
			for _, id := range changes[i].Topics {
				b.addIfChanged(before, b.image.StoredTopic(id), changed)
			}
		}
	} else {
		for t := range before.StoredTopics() {
			if b.image.StoredTopic(t.ID) == nil {
				changed.Deleted = append(changed.Deleted, t.Name)
			}
		}
		for t := range b.image.StoredTopics() {
			b.addIfChanged(before, t, changed)
		}
	}
	ofGroups := !known || slices.ContainsFunc(changes, func(change image.Change) bool { return change.Groups })
	for _, id := range b.coordinators {
		at := message.CoordinatorAt(c.Self().Node, id)
		if len(changed.Deleted)+len(changed.Grown) > 0 {
			c.Send(at, changed)
		}
		if ofGroups {
			c.Send(at, &message.TopicsChanged{})
		}
	}
}

// addIfChanged adds a topic whose number of partitions differs from that in an earlier image, and
// both names of a topic that was deleted or undeleted.
func (b *Broker) addIfChanged(before *image.Image, t *image.Topic, changed *message.TopicsChanged) {
	if t == nil {
		return
	}
	was := before.StoredTopic(t.ID)
	if was == nil {
		changed.Created = append(changed.Created, t.Name)
	}
	if was != nil && was.Name != t.Name {
		changed.Grown = append(changed.Grown, was.Name, t.Name)
	} else if was == nil || len(was.Partitions) != len(t.Partitions) {
		changed.Grown = append(changed.Grown, t.Name)
	}
}
