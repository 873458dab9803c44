package admin

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// Delayed jobs hold back retention by design. That is only a notice while all queues together hold
// less than heldBytesNotable, and less than one part in heldPartsOfFree of any disk's free space.
const (
	heldBytesNotable = 1 << 30
	heldPartsOfFree  = 100
)

// checkHold finds unfinished jobs that keep records beyond their retention.
func (q queueFacts) checkHold() []Finding {
	if q.Records.HeldBytes == 0 {
		return nil
	}
	f := Finding{Kind: FindingQueueHoldsRetention, Severity: SeverityNotice, Groups: []string{q.Name},
		heldBytes: q.Records.HeldBytes,
		Summary: fmt.Sprintf("Queue %s has unfinished jobs that hold back retention, and keep %s.",
			nameText(q.Name), text.Bytes(q.Records.HeldBytes)),
		Remedy: "The topic grows until these jobs end. Let workers finish them, or make them dead letters " +
			"with 'troupe queue cancel'. To see them:",
		Commands: []string{q.command("queue peek", q.Name)}}
	if q.Records.DeadLetterProblem != "" {
		f.Remedy = "The topic grows until the dead letters can be written: fix that first. To see the jobs:"
	}
	for _, p := range q.Partitions {
		n := p.Records
		if n == nil || n.HeldBytes == 0 {
			continue
		}
		if n.Delayed == 0 || n.OldestSeconds >= waitWithMembers.Seconds() {
			f.Severity = SeverityWarning
		}
		f.Topics = append(f.Topics, p.Topic)
		f.Evidence = append(f.Evidence, fmt.Sprintf("The job %s keeps %s of its partition.",
			JobID{p.Topic, p.Partition, *p.Start}, text.Bytes(n.HeldBytes)))
	}
	f.Topics = slices.Compact(f.Topics)
	f.Evidence = firstLines(f.Evidence)
	return []Finding{f}
}

// weighHolds returns the findings about clients, with holds as warnings if they matter for a disk.
func (f *clusterFacts) weighHolds() []Finding {
	held, notable := int64(0), int64(heldBytesNotable)
	for _, found := range f.clientFindings {
		held += found.heldBytes
	}
	for _, n := range f.nodes {
		for _, d := range n.directories() {
			if d.size > 0 {
				notable = min(notable, d.free/heldPartsOfFree)
			}
		}
	}
	all := slices.Clone(f.clientFindings)
	for i := range all {
		if all[i].heldBytes > 0 && held >= notable {
			all[i].Severity = SeverityWarning
		}
	}
	return all
}

// holdOn returns the finding of a queue that holds back a topic's retention; nil if there is none.
func (f *clusterFacts) holdOn(topic string) *Finding {
	for i, found := range f.clientFindings {
		if found.heldBytes > 0 && slices.Contains(found.Topics, topic) {
			return &f.clientFindings[i]
		}
	}
	return nil
}

// withHold adds a hold to the finding about a disk, in place of commands that would delete jobs.
func withHold(found Finding, hold *Finding) Finding {
	found.Groups = slices.Concat(found.Groups, hold.Groups)
	found.Evidence = slices.Concat(found.Evidence, []string{hold.Summary}, hold.Evidence)
	found.Remedy += " Or finish or cancel the queue's oldest jobs; a lower retention.ms frees nothing. To see them:"
	found.Commands = hold.Commands
	return found
}
