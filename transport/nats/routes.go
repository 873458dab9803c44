package nats

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// routes finds the actors that get a message. The partitions of a topic share their routes, so that
// the cost of a message does not depend on their number.
type routes struct {
	tree subject.Routes[target]
	// uses counts the actors that need each route.
	uses map[route]int
	// owned has what each actor has asked for last.
	owned map[message.Address]*message.SubscribeNATS
	// topics are those with routes for all of their partitions.
	topics map[message.TopicID]*partitionedTopic
	found  []target // memory for match
}

// target is an actor, or else the partitions of a topic.
type target struct {
	actor message.Address
	topic message.TopicID
}

type route struct {
	filter string
	target target
}

// partitionedTopic is a topic with several partitions.
type partitionedTopic struct {
	partitionOf func(subject string) int32
	// streams are the actors of the partitions that this node leads.
	streams map[int32]message.Address
}

func newRoutes() routes {
	return routes{uses: map[route]int{}, owned: map[message.Address]*message.SubscribeNATS{}, topics: map[message.TopicID]*partitionedTopic{}}
}

// set replaces the routes of an actor, and returns what it has asked for before.
func (r *routes) set(owner message.Address, m *message.SubscribeNATS) (before *message.SubscribeNATS) {
	before = r.owned[owner]
	if before == nil {
		before = &message.SubscribeNATS{}
	}
	for _, one := range routesOf(owner, m) {
		r.uses[one]++
		if r.uses[one] == 1 {
			r.tree.Add(one.filter, one.target)
		}
	}
	for _, one := range routesOf(owner, before) {
		r.uses[one]--
		if r.uses[one] == 0 {
			delete(r.uses, one)
			r.tree.Remove(one.filter, one.target)
		}
	}
	r.setPartition(owner, m.PartitionOf)
	r.owned[owner] = m
	if len(m.Subjects)+len(m.Published) == 0 {
		delete(r.owned, owner)
	}
	return before
}

func routesOf(owner message.Address, m *message.SubscribeNATS) (all []route) {
	to := target{actor: owner}
	for _, filter := range m.Subjects {
		all = append(all, route{filter, to})
	}
	if m.PartitionOf != nil {
		to = target{topic: owner.Partition.Topic}
	}
	for _, filter := range m.Published {
		all = append(all, route{filter, to})
	}
	return all
}

// setPartition notes that an actor takes one partition of a topic, or with nil that it does not.
func (r *routes) setPartition(owner message.Address, partitionOf func(string) int32) {
	id := owner.Partition
	t := r.topics[id.Topic]
	switch {
	case partitionOf != nil && t == nil:
		r.topics[id.Topic] = &partitionedTopic{partitionOf, map[int32]message.Address{id.Index: owner}}
	case partitionOf != nil:
		t.partitionOf = partitionOf
		t.streams[id.Index] = owner
	case t != nil:
		delete(t.streams, id.Index)
		if len(t.streams) == 0 {
			delete(r.topics, id.Topic)
		}
	}
}

// match adds the actors that get a message with this subject to an empty slice.
func (r *routes) match(owners []message.Address, subject string) []message.Address {
	r.found = r.tree.Match(r.found[:0], subject)
	for _, to := range r.found {
		owner := to.actor
		if owner.IsZero() {
			t := r.topics[to.topic]
			owner = t.streams[t.partitionOf(subject)]
		}
		if !owner.IsZero() && !slices.Contains(owners, owner) {
			owners = append(owners, owner)
		}
	}
	return owners
}
