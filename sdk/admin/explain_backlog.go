package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// commitIntervalMax bounds the patience that a member earns by committing seldom. It is the default
// of max.poll.interval.ms.
const commitIntervalMax = 5 * time.Minute

// firstCommitInterval is assumed for a member that keeps fetching and has not committed since its
// assignment. Few clients are set to commit less often.
const firstCommitInterval = time.Minute

// backlogCauses returns the reasons why records of a group wait.
func (in *inquiry) backlogCauses(g *groupFacts, backlog []*partitionBacklog) []Cause {
	var partitions []partitionRef
	owned := map[*memberFacts][]*partitionBacklog{}
	for _, b := range backlog {
		partitions = append(partitions, b.partitionRef)
		owned[b.owner] = append(owned[b.owner], b)
	}
	causes := in.leaderCauses(partitions)
	if g.progress == nil && in.Watch == 0 && len(g.members) > 0 {
		in.skip("This broker does not report when offsets were committed. 'troupe explain group' watches them.")
	} else {
		for i := range g.members {
			if m := &g.members[i]; !in.isOverdue(g, m) {
				causes = append(causes, in.stuckConsumer(g, m, owned[m])...)
			}
		}
	}
	return slices.Concat(causes, in.unowned(g, owned[nil]), outOfRange(backlog), in.neverCommitted(g, backlog))
}

// commitPatience is how long a member may leave records waiting: twice its own time between
// commits, if that is longer than the patience.
func (in *inquiry) commitPatience(g *groupFacts, m *memberFacts, owned []*partitionBacklog) time.Duration {
	var interval time.Duration
	for _, b := range owned {
		if b.interval > 0 && (interval == 0 || b.interval < interval) {
			interval = b.interval
		}
	}
	switch {
	case interval > 0:
	case slices.ContainsFunc(owned, func(b *partitionBacklog) bool { return b.fetching }):
		interval = firstCommitInterval
	case g.protocol == "stream": // the default of Kafka Streams
		interval = 30 * time.Second
	case strings.HasPrefix(m.Client, "connector-consumer-"): // the default of Kafka Connect
		interval = time.Minute
	}
	return max(in.Patience, min(2*interval, commitIntervalMax))
}

// stuckConsumer returns a cause if a member leaves records waiting. A member that advances through
// old records in another partition is slow: clients work on one partition at a time.
func (in *inquiry) stuckConsumer(g *groupFacts, m *memberFacts, owned []*partitionBacklog) []Cause {
	if fetchesWithoutCommits(owned) {
		return []Cause{{Reason: ReasonNoCommit, Text: "The " + m.label() + " keeps fetching records, and has not committed yet. " +
			"It commits seldom, keeps its offsets elsewhere, or only fills its buffer."}}
	}
	patience := in.commitPatience(g, m, owned)
	var stuck []*partitionBacklog
	for _, b := range owned {
		if b.waited() > patience {
			stuck = append(stuck, b)
		} else if b.recordAge() > patience {
			return nil
		}
	}
	if len(stuck) == 0 {
		return nil
	}
	slices.SortStableFunc(stuck, func(a, b *partitionBacklog) int { return cmp.Compare(b.waited(), a.waited()) })
	c := in.stuckAt(g, m, stuck[0], slices.ContainsFunc(owned, func(b *partitionBacklog) bool { return b.interval > 0 }))
	if slices.ContainsFunc(owned, func(b *partitionBacklog) bool { return b.moving }) {
		c.Text += " It advances in other partitions, so it probably fails on a record."
	}
	for _, b := range stuck {
		c.Evidence = append(c.Evidence, b.evidence())
	}
	return []Cause{c}
}

// fetchesWithoutCommits reports whether a member keeps fetching, and has no committed offset.
func fetchesWithoutCommits(owned []*partitionBacklog) bool {
	return slices.ContainsFunc(owned, func(b *partitionBacklog) bool { return b.fetching }) &&
		!slices.ContainsFunc(owned, func(b *partitionBacklog) bool { return b.committed >= 0 })
}

// stuckAt describes a member by the partition in which records have waited longest. It offers to
// remove the member only if its time between commits is known.
func (in *inquiry) stuckAt(g *groupFacts, m *memberFacts, b *partitionBacklog, knowsInterval bool) Cause {
	c := Cause{Reason: ReasonStuckConsumer, Stuck: true, tentative: true}
	state := fmt.Sprintf("has not got past offset %d of %s", b.first.offset, b.partitionRef)
	if b.committed < 0 {
		state = "has committed nothing in " + b.partitionRef.String()
	}
	c.Text = fmt.Sprintf("The %s is alive, but %s for %s, while %s waited.",
		m.label(), state, spanText(b.waited()), text.Plural(b.lag(), "record"))
	if g.progress == nil {
		c.Text = fmt.Sprintf("The %s %s in %s of watching, while %s waited. It is stuck or dead, unless it commits less often than that.",
			m.label(), state, spanText(time.Since(in.began)), text.Plural(b.lag(), "record"))
	}
	restart := Remedy{Text: "If the member's log shows that it hangs, restart it."}
	if knowsInterval {
		c.Member = m.handle()
		restart = in.removal(g, m, "If the member hangs, restart it, or pass its partitions to the others:", "--force")
	}
	if b.committed < 0 {
		// Its position is unknown, so a seek could skip records that it has not read.
		c.Text += " That is harmless only if it commits seldom, or keeps its offsets elsewhere."
		c.Remedies = []Remedy{restart}
		return c
	}
	c.Remedies = []Remedy{
		in.remedy("Look at the member's log, and at the record:", "consume", []string{b.topic},
			"--partition", strconv.Itoa(int(b.index)), "--from", strconv.FormatInt(b.first.offset, 10), "-n", "1"),
		restart,
		in.remedy("If the record cannot be processed, stop all members and skip it:", "group seek",
			[]string{g.name, fmt.Sprintf("%s:%d=%d", b.topic, b.index, b.first.offset+1)}),
	}
	return c
}

func (b *partitionBacklog) evidence() string {
	committed := "no committed offset"
	if b.committed >= 0 {
		committed = fmt.Sprintf("the committed offset %d", b.committed)
	}
	line := fmt.Sprintf("%s has %s and ends at %d.", b.partitionRef, committed, b.bounds.end)
	if age := b.recordAge(); age > 0 && age != unknownAge {
		line += " The first record that waits is " + spanText(age) + " old."
	}
	return line
}

// unowned returns a cause if records wait in partitions that no member has.
func (in *inquiry) unowned(g *groupFacts, backlog []*partitionBacklog) []Cause {
	if len(g.members) > 0 && g.state != "Stable" {
		return nil
	}
	var c Cause
	var partitions []partitionRef
	var lag int64
	for _, b := range backlog {
		// Clients that assign partitions themselves commit without being members.
		if b.waits() && !b.moving {
			partitions = append(partitions, b.partitionRef)
			lag += b.lag()
			c.Evidence = append(c.Evidence, b.evidence())
			c.Stuck = c.Stuck || b.waited() > in.Patience
		}
	}
	switch {
	case len(partitions) == 0:
		return nil
	case len(g.members) == 0:
		c.Reason = ReasonNoMembers
		c.Text = fmt.Sprintf("It has no members, and a lag of %s in %s.", text.Plural(lag, "record"), partitionsText(partitions))
		c.Remedies = []Remedy{{Text: "Start its consumers."},
			in.remedy("If it is no longer needed, delete it with its offsets:", "group delete", []string{g.name})}
	default:
		c.Reason = ReasonNoOwner
		c.Text = fmt.Sprintf("No member owns %s, with a lag of %s. Members notice new partitions only when they refresh their metadata.",
			partitionsText(partitions), text.Plural(lag, "record"))
		c.Remedies = []Remedy{{Text: "Wait for the members' metadata.max.age.ms, or restart one of them, which starts a rebalance."}}
	}
	return []Cause{c}
}

// outOfRange returns a cause if committed offsets lie outside of their logs.
func outOfRange(backlog []*partitionBacklog) []Cause {
	c := Cause{Reason: ReasonOffsetOutOfRange, Remedies: []Remedy{{Text: "Consumers continue where their auto.offset.reset points, " +
		"or fail if it is none. Raise the topic's retention if they fall behind again."}}}
	var partitions []partitionRef
	for _, b := range backlog {
		switch {
		case b.bounds == nil || b.committed < 0:
			continue
		case b.committed < b.bounds.start:
			c.Evidence = append(c.Evidence, fmt.Sprintf("%s starts at %d, after the committed offset %d: up to %s were deleted unread.",
				b.partitionRef, b.bounds.start, b.committed, text.Plural(b.bounds.lagAt(b.committed).Deleted, "record")))
		case b.committed > b.bounds.end:
			c.Evidence = append(c.Evidence, b.evidence())
		default:
			continue
		}
		partitions = append(partitions, b.partitionRef)
	}
	if len(partitions) == 0 {
		return nil
	}
	c.Text = "Its committed offset is outside of the log in " + partitionsText(partitions) + "."
	return []Cause{c}
}

// neverCommitted returns a cause if members of a group without any offset own older records.
func (in *inquiry) neverCommitted(g *groupFacts, backlog []*partitionBacklog) []Cause {
	var partitions []partitionRef
	for _, b := range backlog {
		if b.lacksPosition(in.Patience) {
			partitions = append(partitions, b.partitionRef)
		}
	}
	if len(g.committed) > 0 || len(partitions) == 0 {
		return nil
	}
	return []Cause{{Reason: ReasonNoCommit, Text: "It has never committed, though there are records in " + partitionsText(partitions) +
		". Its members have begun at the end, keep their offsets elsewhere, or are stuck at their first record."}}
}
