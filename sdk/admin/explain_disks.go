package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// replicasByNode returns those of some partitions that each node has a replica of.
func (in *inquiry) replicasByNode(partitions []partitionRef) map[int32][]partitionRef {
	held := map[int32][]partitionRef{}
	for _, p := range partitions {
		for _, node := range in.log(p).Replicas {
			held[node] = append(held[node], p)
		}
	}
	return held
}

// reportedDisks returns what the nodes with replicas of some partitions report of their disks.
func (in *inquiry) reportedDisks(ctx context.Context, partitions []partitionRef) map[int32]vitals.Disk {
	held := in.replicasByNode(partitions)
	maps.DeleteFunc(held, func(node int32, _ []partitionRef) bool { return in.isDown(node) })
	request := func([]partitionRef) kmsg.Request { return queryRequest(vitals.Query{Report: true}) }
	disks := map[int32]vitals.Disk{}
	for node, response := range requestEach[*kmsg.DescribeClusterResponse](ctx, &in.collector, held, request) {
		if reply, _ := replyIn(response); reply.Report != nil { // none from Kafka, or without the right
			disks[node] = reply.Report.Disk
		}
	}
	return disks
}

// diskCauses returns a cause for each node whose disk is full or hangs under a topic's partitions.
func (in *inquiry) diskCauses(partitions []partitionRef, disks map[int32]nodeDisks,
	reported map[int32]vitals.Disk) (causes []Cause) {
	held := in.replicasByNode(partitions)
	for _, node := range slices.Sorted(maps.Keys(held)) {
		switch d, r := disks[node], reported[node]; {
		case r.Syncing >= hangingSync:
			causes = append(causes, in.hangingDiskCause(node, held[node], r))
		case len(d.sizes) > 0 && d.free >= 0 && d.free < fullBytes:
			causes = append(causes, in.fullDiskCause(node, held[node]))
		case r.Full && protocol.StateOf(partitions[0].topic) == "": // state topics may use the reserve
			causes = append(causes, in.reserveCause(node, held[node]))
		}
	}
	return causes
}

// damageCauses returns a cause for each node that leads partitions with damaged logs. No cause is
// stuck for a group, since nodes do not report whether it has passed the damage.
func (in *inquiry) damageCauses(partitions []partitionRef, reported map[int32]vitals.Disk, isStuck bool) (all []Cause) {
	for _, node := range slices.Sorted(maps.Keys(reported)) {
		damaged := slices.DeleteFunc(slices.Clone(partitions), func(p partitionRef) bool {
			name := fmt.Sprintf("%s/%d", p.topic, p.index)
			return in.log(p).Leader != node || !slices.Contains(reported[node].Damaged, name)
		})
		if len(damaged) > 0 {
			all = append(all, Cause{Reason: ReasonDamagedLog, Stuck: isStuck,
				Text: fmt.Sprintf("Node %d leads %s with a damaged log, so readers stop at the lost records.",
					node, partitionsText(damaged)),
				Remedies: []Remedy{in.remedy("Start all replicas. For other options, run:", "doctor", nil)}})
		}
	}
	return all
}

// groupDamageCauses returns those causes for the partitions that a group reads.
func (in *inquiry) groupDamageCauses(ctx context.Context, partitions []partitionRef) []Cause {
	partitions = slices.DeleteFunc(partitions, func(p partitionRef) bool { return in.log(p) == nil })
	return in.damageCauses(partitions, in.reportedDisks(ctx, partitions), false)
}

func (in *inquiry) fullDiskCause(node int32, stopped []partitionRef) Cause {
	const step = "Enlarge the disk, or lower the retention of large topics. To see the topic's settings:"
	return Cause{Reason: ReasonDiskFull, Stuck: true,
		Text: fmt.Sprintf("The disk of node %d is full, so its replicas of %s take no records.",
			node, partitionsText(stopped)),
		Remedies: []Remedy{in.remedy(step, "config describe", []string{"topic", stopped[0].topic}, "--all")}}
}

// reserveCause is for a disk at its reserve, which stops leaders at once and followers later.
func (in *inquiry) reserveCause(node int32, held []partitionRef) Cause {
	stopped := slices.DeleteFunc(slices.Clone(held), func(p partitionRef) bool {
		return in.log(p).Leader != node && slices.Contains(in.log(p).ISR, node)
	})
	c := Cause{Reason: ReasonDiskFull, Text: fmt.Sprintf(
		"The disk of node %d is full, but its replicas of %s are followers that are still in sync.",
		node, partitionsText(held))}
	if len(stopped) > 0 {
		c = in.fullDiskCause(node, stopped)
	}
	c.Evidence = []string{fmt.Sprintf("Node %d has reached disk.reserve.bytes.", node)}
	c.Remedies = []Remedy{in.remedy("Enlarge the disk, or free up space. To see what fills it:", "doctor", nil)}
	return c
}

func (in *inquiry) hangingDiskCause(node int32, held []partitionRef, d vitals.Disk) Cause {
	waiting := slices.DeleteFunc(slices.Clone(held), func(p partitionRef) bool {
		return !slices.Contains(in.log(p).ISR, node)
	})
	effect := "its replicas of " + partitionsText(held) + " cannot catch up"
	if len(waiting) > 0 {
		effect = "writes to " + partitionsText(waiting) + " wait for it"
	}
	return Cause{Reason: ReasonDiskHangs, Stuck: true,
		Text:     fmt.Sprintf("The disk of node %d hangs, so %s.", node, effect),
		Evidence: []string{fmt.Sprintf("Node %d has waited for a sync or write for %s.", node, spanText(d.Syncing))},
		Remedies: []Remedy{in.remedy("Check the disk and the kernel's log. For other options, run:", "doctor", nil)}}
}
