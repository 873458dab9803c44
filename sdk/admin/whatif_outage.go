package admin

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// Outage is what a loss stops.
type Outage struct {
	Loss
	// Voters is the size of the metadata quorum; 0 if it is unknown.
	Voters     int `json:"voters"`
	VotersLeft int `json:"voters_left"`
	// LosesMajority is set if the whole cluster stops. The fields below have what would stop even
	// with a majority.
	LosesMajority bool `json:"loses_majority"`
	// Partitions lists the partitions that stop, also in internal topics, by topic and number.
	// Those of deleted topics come last.
	Partitions []StoppedPartition `json:"partitions"`

	// GroupCoordinators is how many partitions of __consumer_offsets stop. Groups are the groups in
	// them, which can neither rebalance nor commit.
	GroupCoordinators int      `json:"group_coordinators"`
	Groups            []string `json:"groups"`
	// TransactionCoordinators is how many partitions of __transaction_state stop.
	TransactionCoordinators int `json:"transaction_coordinators"`
	// StreamCoordinators is how many partitions of __stream_state stop. Streams are the topics whose
	// NATS consumers store their state in them.
	StreamCoordinators int      `json:"stream_coordinators"`
	Streams            []string `json:"streams"`
	// ShareCoordinators is how many partitions of __share_group_state stop.
	ShareCoordinators int `json:"share_coordinators"`
	// StopsRegistry is set if the partition of _schemas stops.
	StopsRegistry bool `json:"stops_registry"`

	// Traffic has each node that is left, by ID. It is empty if no node reports any.
	Traffic []NodeTraffic `json:"traffic,omitempty"`

	// outsideRacks are those of Nodes that are in none of Racks.
	outsideRacks []int32
}

// StoppedPartition is a partition in its present state, with the effect that a loss has on it.
type StoppedPartition struct {
	Partition
	Effect     Effect  `json:"effect"`
	InSyncLeft []int32 `json:"isr_left"`
}

// Effect is how a partition stops. The values do not change.
type Effect string

// Effects, the worst first.
const (
	// EffectNoLeader means that the partition can be neither read nor written.
	EffectNoLeader Effect = "no-leader"
	// EffectUncleanElection means that a replica that is out of sync leads, and records are lost.
	EffectUncleanElection Effect = "unclean-election"
	// EffectOnlyDamaged means that every in-sync replica that is left has lost records.
	EffectOnlyDamaged Effect = "only-damaged-replicas"
	// EffectBelowMinISR means that min.insync.replicas refuses writes with acks=all.
	EffectBelowMinISR Effect = "below-min-isr"
	// EffectBelowMinRacks means that min.insync.racks refuses writes with acks=all.
	EffectBelowMinRacks Effect = "below-min-racks"
)

// harm is higher for a worse effect, and 0 for none.
func (e Effect) harm() int {
	switch e {
	case EffectNoLeader:
		return 3
	case EffectUncleanElection, EffectOnlyDamaged:
		return 2
	case EffectBelowMinISR, EffectBelowMinRacks:
		return 1
	}
	return 0
}

// StopsAnything reports whether the cluster or one of its partitions stops.
func (o *Outage) StopsAnything() bool { return o.LosesMajority || len(o.Partitions) > 0 }

// Cause returns the loss in words, like "rack a (nodes 1 and 4)" or "node 2".
func (o *Outage) Cause() string {
	if len(o.Racks) == 0 {
		return nodesInWords(o.Nodes)
	}
	inRacks := slices.DeleteFunc(slices.Clone(o.Nodes), func(id int32) bool { return slices.Contains(o.outsideRacks, id) })
	cause := text.Escape(fmt.Sprintf("%s (%s)", racksInWords(o.Racks), nodesInWords(inRacks)))
	if len(o.outsideRacks) > 0 {
		cause += " and " + nodesInWords(o.outsideRacks)
	}
	return cause
}

// racksInWords returns "rack a" or "racks a and b". The racks are sorted.
func racksInWords(racks []string) string {
	const unnamed = "the nodes without a rack"
	switch {
	case len(racks) == 1 && racks[0] == "":
		return unnamed
	case len(racks) == 1:
		return "rack " + racks[0]
	case racks[0] == "":
		return racksInWords(racks[1:]) + " and " + unnamed
	}
	return "racks " + text.List(racks)
}

// Summary returns what stops in a few words: "nothing", "the whole cluster", or a list like
// "8 partitions and 2 groups".
func (o *Outage) Summary() string {
	if o.LosesMajority {
		return "the whole cluster"
	}
	var parts []string
	add := func(stops bool, part string) {
		if stops {
			parts = append(parts, part)
		}
	}
	add(len(o.Partitions) > 0, text.Plural(len(o.Partitions), "partition"))
	add(len(o.Groups) > 0, text.Plural(len(o.Groups), "group"))
	add(len(o.Groups) == 0 && o.GroupCoordinators > 0, text.Plural(o.GroupCoordinators, "group coordinator"))
	add(o.TransactionCoordinators > 0, text.Plural(o.TransactionCoordinators, "transaction coordinator"))
	add(o.StreamCoordinators > 0, "NATS consumers")
	add(o.ShareCoordinators > 0, "queues")
	add(o.StopsRegistry, "the schema registry")
	return cmp.Or(text.List(parts), "nothing")
}

// Details returns a sentence about the majority, and one for each kind of thing that stops. They
// have no control characters.
func (o *Outage) Details() (lines []string) {
	add := func(applies bool, format string, values ...any) {
		if applies {
			lines = append(lines, text.Escape(fmt.Sprintf(format, values...)))
		}
	}
	add(o.Voters > 0 && !o.LosesMajority, "The metadata quorum keeps its majority, with %d of %d voters.", o.VotersLeft, o.Voters)
	add(o.LosesMajority, "The metadata quorum loses its majority, with %d of %d voters left. All writes are refused, and no leader is replaced.",
		o.VotersLeft, o.Voters)
	addPartitions := func(e Effect, singular, plural, rest string) {
		set := o.partitionsWith(e)
		add(len(set) > 0, "%s", set.sentence(singular+rest, plural+rest))
	}
	addPartitions(EffectNoLeader, "has", "have", " no leader and cannot be read or written")
	addPartitions(EffectUncleanElection, "loses", "lose", " acknowledged records in an unclean leader election")
	addPartitions(EffectOnlyDamaged, "has", "have", " only damaged replicas left, so some records cannot be read")
	addPartitions(EffectBelowMinISR, "is below min.insync.replicas and refuses", "are below min.insync.replicas and refuse", " writes with acks=all")
	addPartitions(EffectBelowMinRacks, "is below min.insync.racks and refuses", "are below min.insync.racks and refuse", " writes with acks=all")
	add(slices.ContainsFunc(o.Partitions, StoppedPartition.IsDeleted),
		"A name with ~ is that of a deleted topic. No client uses it, but an undelete needs its replicas.")
	add(o.GroupCoordinators > 0, "%s, so %s can neither rebalance nor commit.",
		countWithVerb(o.GroupCoordinators, "group coordinator", "stops", "stop"), cmp.Or(text.List(o.Groups), "the groups there"))
	add(o.TransactionCoordinators > 0, "%s, so the producers there can neither begin nor end transactions.",
		countWithVerb(o.TransactionCoordinators, "transaction coordinator", "stops", "stop"))
	add(o.StreamCoordinators > 0, "The NATS consumers of %s cannot store their progress.", cmp.Or(text.List(o.Streams), "some streams"))
	add(o.ShareCoordinators > 0, "%s, so share groups get no records from the partitions whose state is there.",
		countWithVerb(o.ShareCoordinators, "share coordinator", "stops", "stop"))
	add(o.StopsRegistry, "The schema registry accepts no new schemas.")
	return lines
}

// partitionsWith returns the partitions with an effect, those of internal topics last.
func (o *Outage) partitionsWith(e Effect) partitionSet {
	var own, internal partitionSet
	for _, s := range o.Partitions {
		switch {
		case s.Effect != e:
		case slices.Contains([]string{groupStateTopic, txnStateTopic, shareStateTopic, streamStateTopic, schemasTopic}, s.Topic):
			internal = append(internal, s.Partition)
		default:
			own = append(own, s.Partition)
		}
	}
	return append(own, internal...)
}
