package admin

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol/lag"
	"github.com/troupe-broker/troupe/internal/protocol/progress"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// Progress is the verdict on a group or a transaction in a word, such as "advancing", "paused" or
// "stuck"; empty: unknown. docs/operate/doctor-reference.md lists the values, which do not change.
type Progress string

// MeasureProgress sets the progress of groups and their partitions, as [Client.Diagnose] judges it.
// It stays unknown on brokers that report no times of commits, such as Kafka.
func (c *Client) MeasureProgress(ctx context.Context, groups ...*Group) error {
	byName := map[string]*Group{}
	var facts []*groupFacts
	for _, g := range groups {
		if len(g.Partitions) > 0 && g.Err == nil {
			byName[g.Name] = g
			facts = append(facts, &groupFacts{name: g.Name, coordinator: g.Coordinator, kind: g.Type})
		}
	}
	if len(facts) == 0 {
		return nil
	}
	in, err := c.inquire(ctx, ExplainOptions{})
	if err != nil {
		return err
	}
	defer in.close()
	in.wantsEveryState = true
	facts = in.reportingGroups(ctx, facts)
	backlogs := in.loadBacklogs(ctx, facts, nil)
	if err := ctx.Err(); err != nil {
		return err
	}
	for i, backlog := range backlogs {
		if facts[i].committed != nil {
			byName[facts[i].name].setProgress(backlog)
		}
	}
	return nil
}

// setProgress takes a committed partition outside the backlog as one that the group has left.
func (s *Group) setProgress(backlog []*partitionBacklog) {
	var worst progress.State
	states := map[partitionRef]progress.State{}
	byTopic := map[string]progress.State{}
	for _, b := range backlog {
		byTopic[b.topic] = progress.Worse(byTopic[b.topic], b.verdict.State())
		states[b.partitionRef] = b.verdict.State()
		worst = progress.Worse(worst, b.verdict.State())
	}
	for i := range s.Partitions {
		p := &s.Partitions[i]
		state, isRead := states[partitionRef{p.Topic, p.Partition}]
		if !isRead && p.Lag != nil {
			state = progress.Unsubscribed
		}
		if state == "" && p.IsUnknown() && byTopic[p.Topic] == progress.CaughtUp {
			state = progress.Unknown
		}
		state = state.Qualified(p.IsUnknown())
		p.Progress = Progress(state)
		worst = progress.Worse(worst, state)
	}
	s.Progress = Progress(worst)
}

// progressFacts returns the facts of a group, without its partitions.
func (in *inquiry) progressFacts(g *groupFacts) *progress.Group {
	facts := &progress.Group{HasMembers: len(g.members) > 0, Patience: in.Patience}
	if g.progress != nil {
		facts.Reported = *g.progress
	}
	return facts
}

// judge sets the verdicts of a group's partitions whose leaders have answered.
func (in *inquiry) judge(g *groupFacts, backlog []*partitionBacklog) {
	facts := in.progressFacts(g)
	backlog = backlogWhere(backlog, func(b *partitionBacklog) bool { return b.bounds != nil })
	for _, b := range backlog {
		p := progress.Partition{Topic: b.topic, Offset: b.offset, Age: b.readableFor(), IsHeldBack: b.heldBack(), Measured: b.measured,
			Position: lag.Position{Committed: b.committed, Start: b.bounds.start, End: b.bounds.end}, IsFetching: b.fetching,
			IsCopy: in.mirrorOf(b.topic) != ""}
		if b.owner != nil {
			p.Owner = b.owner.ID
			p.Assumed = assumedInterval(g, b)
		}
		if strings.Contains(b.retention["cleanup.policy"], "delete") {
			p.Retention = progress.Retention(b.retention.number("retention.ms", -1))
			p.HasSizeLimit = b.retention.number("retention.bytes", -1) >= 0
		}
		facts.Partitions = append(facts.Partitions, p)
	}
	for i, v := range facts.Judge() {
		backlog[i].verdict = v
	}
}

// assumedInterval returns the time between commits of an owner without a history; 0: unknown.
func assumedInterval(g *groupFacts, b *partitionBacklog) time.Duration {
	switch {
	case b.fetching, strings.HasPrefix(b.owner.Client, "connector-consumer-"): // as in Kafka Connect
		return progress.FirstInterval
	case g.protocol == "stream": // the default of Kafka Streams
		return 30 * time.Second
	}
	return 0
}

// loadWaits adds what the coordinators' nodes have measured, for groups with a lag or with deleted
// records. Kafka answers without it.
func (in *inquiry) loadWaits(ctx context.Context, groups []*groupFacts, backlogs [][]*partitionBacklog) {
	names, bytes := map[int32][]string{}, map[int32]int{}
	for i, g := range groups {
		size := 6*len(g.name) + 3 // as JSON, at most
		if g.progress != nil && bytes[g.coordinator]+size < vitals.QueryBytesMax && slices.ContainsFunc(backlogs[i],
			func(b *partitionBacklog) bool { return b.lag() > 0 || b.bounds != nil && b.bounds.start > 0 }) {
			names[g.coordinator] = append(names[g.coordinator], g.name)
			bytes[g.coordinator] += size
		}
	}
	waits := map[string][]vitals.Waits{}
	request := func(names []string) kmsg.Request { return queryRequest(vitals.Query{WaitsOf: names}) }
	for _, r := range requestEach[*kmsg.DescribeClusterResponse](ctx, &in.collector, names, request) {
		if reply, err := replyIn(r); err == nil {
			maps.Copy(waits, reply.Waits)
		}
	}
	for i, g := range groups {
		for _, w := range waits[g.name] {
			at, found := slices.BinarySearchFunc(backlogs[i], partitionRef{w.Topic, w.Partition}, (*partitionBacklog).compare)
			if found {
				backlogs[i][at].measured = w
			}
		}
	}
}

// loadRetention adds the settings of the topics in which records wait.
func (in *inquiry) loadRetention(ctx context.Context, all []*partitionBacklog) {
	topics := map[string]bool{}
	for _, b := range all {
		if b.waits() && in.byName[b.topic].Rights.Allow(kmsg.ACLOperationDescribeConfigs) {
			topics[b.topic] = true
		}
	}
	if len(topics) == 0 {
		return
	}
	// Without the right, records are found lost only once they are deleted.
	settings, _ := describeSettings(ctx, in.seed, kmsg.ConfigResourceTypeTopic, slices.Sorted(maps.Keys(topics)),
		"cleanup.policy", "retention.ms", "retention.bytes")
	for _, b := range all {
		b.retention = settings[b.topic]
	}
}

// judgeTransactions sets the progress of the ongoing transactions that have records.
func (in *inquiry) judgeTransactions(ctx context.Context, all []Transaction, traced tracedParts) {
	states := map[string]progress.State{}
	for _, parts := range partsByProducer(traced.coordinated) {
		if t := traced.owners[parts[0].Producer]; t.IsOngoing() {
			states[t.ID] = in.transactionFacts(ctx, t, parts).Judge(in.Patience)
		}
	}
	for i := range all {
		if all[i].IsOngoing() {
			all[i].Progress = Progress(states[all[i].ID])
		}
	}
}

// transactionFacts returns the facts of an ongoing transaction. parts are those that are known. It
// asks for more only if the transaction seems late.
func (in *inquiry) transactionFacts(ctx context.Context, t *Transaction, parts []TransactionPart) progress.Transaction {
	_, _, idle := describeParts(parts)
	facts := progress.Transaction{Age: t.Age(), Idle: min(idle, t.Age()), Timeout: t.Timeout(), Longest: t.longest}
	if facts.Judge(in.Patience).IsLate() && len(parts) < len(partitionsIn(t.Partitions)) {
		all, _ := in.openParts(ctx, partitionsIn(t.Partitions))
		_, _, elsewhere := describeParts(slices.DeleteFunc(all, func(p TransactionPart) bool { return p.Producer != t.Producer }))
		facts.Idle = min(facts.Idle, elsewhere)
	}
	if facts.Judge(in.Patience).IsLate() && facts.Longest == 0 {
		for _, id := range earlierIDs(t.ID) {
			if earlier, _, err := in.transaction(ctx, id); err == nil {
				facts.Longest = max(facts.Longest, earlier.longest)
			}
		}
	}
	return facts
}

// numberedID matches a transactional ID that ends in a number.
var numberedID = regexp.MustCompile(`^(.*-)(\d{1,18})$`)

// earlierIDsMax is how many earlier IDs lend their history.
const earlierIDsMax = 3

// earlierIDs returns the IDs before a numbered one. Flink's sink takes a new transactional ID for
// each checkpoint, so those have its history.
func earlierIDs(id string) (ids []string) {
	match := numberedID.FindStringSubmatch(id)
	if match == nil {
		return nil
	}
	number, _ := strconv.ParseInt(match[2], 10, 64) // it has at most 18 digits
	for n := number - 1; n >= max(number-earlierIDsMax, 0); n-- {
		ids = append(ids, match[1]+strconv.FormatInt(n, 10))
	}
	return ids
}
