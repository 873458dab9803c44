package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// ExplainTopic reports why writing, reading or replicating a topic is stuck, or that it is not. A
// missing topic is a [TopicError]. Disks and moves need the right to describe the cluster.
func (c *Client) ExplainTopic(ctx context.Context, name string, o ExplainOptions) (*Explanation, error) {
	firstGaps := replicaGaps{}
	return c.explain(ctx, o, func(in *inquiry) (*Explanation, error) {
		if err := in.requireTopic(ctx, name); err != nil {
			return nil, err
		}
		partitions := in.partitionsOf(name)
		in.loadMoves(ctx, partitions...)
		reported := in.reportedDisks(ctx, partitions) // first: a hanging disk can stall the next request
		disks := in.describeDisks(ctx, name)
		var unstable []partitionRef
		for p, b := range in.bounds(ctx, partitions) {
			if b.stable < b.end {
				unstable = append(unstable, p)
			}
		}
		parts, _ := in.openParts(ctx, unstable)
		transactions := in.tracedCauses(ctx, in.traceParts(ctx, parts))
		causes := slices.Concat(in.diskCauses(partitions, disks, reported), in.leaderCauses(partitions),
			in.damageCauses(partitions, reported, true), in.minISRCauses(ctx, partitions), transactions,
			in.replicaCauses(partitions, disks, firstGaps))
		e := newExplanation("topic", name, causes,
			"Every partition has a leader that answers, all replicas are in sync, and no old transaction is open.")
		e.Evidence = append(e.Evidence, fmt.Sprintf("The topic has %s with %s each.",
			text.Plural(len(partitions), "partition"), text.Plural(len(in.log(partitions[0]).targetReplicas()), "replica")))
		if mirror := in.mirrorOf(name); mirror != "" {
			e.Evidence = append(e.Evidence, "It is a read-only copy of the mirror "+nameText(mirror)+". Only the source writes to it and ends its transactions.")
		}
		if len(transactions) > 0 {
			e.Evidence = append(e.Evidence, in.heldGroups(ctx, parts)...)
		}
		return e, nil
	})
}

// nodeSetText names some nodes, each once.
func nodeSetText(nodes []int32) string {
	if len(nodes) == 0 {
		return "no node"
	}
	return nodesInWords(slices.Compact(slices.Sorted(slices.Values(nodes))))
}

func (in *inquiry) replicaEvidence(p partitionRef) string {
	s := in.log(p)
	return fmt.Sprintf("%s has replicas on %s, in sync on %s.", p, nodeSetText(s.Replicas), nodeSetText(s.ISR))
}

// leaderCauses returns a cause if partitions have no leader, or one that does not answer.
func (in *inquiry) leaderCauses(partitions []partitionRef) []Cause {
	c := Cause{Reason: ReasonNoLeader, Stuck: true}
	var stopped []partitionRef
	var down []int32
	var electable []string
	for _, p := range partitions {
		s := in.log(p)
		if s == nil || !in.isDown(s.Leader) {
			continue
		}
		stopped = append(stopped, p)
		c.Evidence = append(c.Evidence, in.replicaEvidence(p))
		away := slices.DeleteFunc(slices.Clone(s.Replicas), func(node int32) bool { return !in.isDown(node) })
		down = append(down, away...)
		if s.Leaderless() && len(away) < len(s.Replicas) {
			electable = append(electable, s.Name())
		}
	}
	if len(stopped) == 0 {
		return nil
	}
	c.Text = "No leader answers for " + partitionsText(stopped) + ", so nobody can write or read there."
	if len(down) > 0 {
		c.Text += " The replicas on " + nodeSetText(down) + " are down, or have lost the controller."
		c.Remedies = []Remedy{{Text: "Check " + nodeSetText(down) + ", and start any that is down."}}
	}
	if len(electable) > 0 {
		c.Remedies = append(c.Remedies, in.remedy("If the in-sync replicas are lost, elect another as a last resort. "+
			"Acknowledged records that it lacks are lost:",
			"partition elect", electable, "--unclean"))
	}
	return []Cause{c}
}

// minISRCauses returns a cause if partitions have fewer replicas in sync than writes need.
func (in *inquiry) minISRCauses(ctx context.Context, partitions []partitionRef) []Cause {
	partitions = slices.DeleteFunc(slices.Clone(partitions), func(p partitionRef) bool {
		l := in.log(p)
		return l == nil || in.isDown(l.Leader) || !l.UnderReplicated()
	})
	least := in.minISRs(ctx, slices.Collect(maps.Keys(indexesByTopic(partitions))))
	c := Cause{Reason: ReasonBelowMinISR, Stuck: true}
	var short []partitionRef
	var missing []int32
	for _, p := range partitions {
		if s := in.log(p); len(s.ISR) < least[p.topic] {
			short = append(short, p)
			missing = append(missing, s.OutOfSync()...)
			c.Evidence = append(c.Evidence, in.replicaEvidence(p))
		}
	}
	if len(short) == 0 {
		return nil
	}
	topic := short[0].topic
	c.Text = fmt.Sprintf("Fewer replicas than min.insync.replicas=%d are in sync in %s, so writes with acks=all fail there. "+
		"The replicas on %s are missing.", least[topic], partitionsText(short), nodeSetText(missing))
	c.Remedies = []Remedy{{Text: "Bring " + nodeSetText(missing) + " back."},
		in.remedy("To allow writes in the meantime, at the risk of losing records with the next failure:", "config set",
			[]string{"topic", topic, "min.insync.replicas=1"})}
	return []Cause{c}
}

// minISRs returns min.insync.replicas of the topics whose settings the user may see.
func (in *inquiry) minISRs(ctx context.Context, topics []string) map[string]int {
	if len(topics) == 0 {
		return nil
	}
	settings, err := describeSettings(ctx, in.seed, kmsg.ConfigResourceTypeTopic, topics, "min.insync.replicas")
	if err != nil {
		in.skip("min.insync.replicas is unknown: %s.", strings.TrimSuffix(err.Error(), "."))
	}
	least := map[string]int{}
	for topic, s := range settings {
		least[topic] = int(s.number("min.insync.replicas", 0)) // 0 is no limit
	}
	return least
}
