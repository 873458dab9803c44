package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// Thresholds of the findings about queues.
const (
	// A deletion of unfinished records is critical for lossCritical, and a warning for lossWarning.
	lossCritical = 15 * time.Minute
	lossWarning  = 24 * time.Hour
	// The oldest record may have been due for so long, without members and with them.
	waitWithoutMembers = 5 * time.Minute
	waitWithMembers    = 15 * time.Minute
)

// queueFacts is all that the checks of a queue read.
type queueFacts struct {
	*Queue
	// topics has the settings of its topics, as far as they are known.
	topics map[string]settingMap
	now    time.Time
	flags  []string
}

// queueFindings returns the findings of the share groups among listed groups.
func (in *inquiry) queueFindings(ctx context.Context, groups []*groupFacts) []Finding {
	return in.checkQueues(ctx, in.queues(ctx, groups, nodeTimeout))
}

// checkQueues returns those findings for queues that are described already.
func (in *inquiry) checkQueues(ctx context.Context, queues []*Queue) (findings []Finding) {
	queues = slices.DeleteFunc(queues, in.isMirroredQueue)
	if len(queues) == 0 {
		return nil
	}
	in.loadQueueSettings(ctx, queues...)
	var topics []string
	for _, q := range queues {
		if settingMap(q.Settings).number(delaySetting, 0) > 0 {
			topics = append(topics, q.Topics()...)
		}
	}
	var settings map[string]settingMap
	if len(topics) > 0 {
		var err error
		settings, err = describeSettings(ctx, in.seed, kmsg.ConfigResourceTypeTopic, slices.Compact(slices.Sorted(slices.Values(topics))),
			"cleanup.policy", "retention.ms")
		if err != nil {
			in.skip("The retention of queues is unknown: %v.", err)
		}
	}
	throttles := sync.OnceValue(func() []Throttle { return in.throttles(ctx) })
	for _, q := range queues {
		if err := q.Missing(); err != nil {
			in.skip("Records of the queue %s are unknown: %v.", nameText(q.Name), err)
		}
		if q.SettingsErr != nil {
			in.skip("The settings of queues are unknown: %v.", q.SettingsErr)
		}
		for _, f := range (queueFacts{q, settings, time.Now(), in.Flags}).check() {
			if f.Kind == FindingQueueBacklog && len(q.Members) > 0 {
				in.blameThrottle(&f, q, throttles())
			}
			findings = append(findings, f)
		}
	}
	return findings
}

// isMirroredQueue reports whether a queue has no members, and only copies of a mirror. Its workers
// are at the source.
func (in *inquiry) isMirroredQueue(q *Queue) bool {
	topics := q.Topics()
	return len(q.Members) == 0 && len(topics) > 0 && !slices.ContainsFunc(topics, func(topic string) bool { return in.mirrorOf(topic) == "" })
}

// explainQueue has the findings of a share group as causes.
func (in *inquiry) explainQueue(ctx context.Context, g *groupFacts) *Explanation {
	var causes []Cause
	queues := in.queues(ctx, []*groupFacts{{name: g.name, kind: g.kind, coordinator: g.coordinator}}, nodeTimeout)
	var partitions []partitionRef
	for _, q := range queues {
		for _, p := range q.Partitions {
			partitions = append(partitions, partitionRef{p.Topic, p.Partition})
		}
	}
	findings := in.checkQueues(ctx, queues)
	sortByHarm(findings)
	for _, f := range findings {
		isStuck := f.Kind == FindingQueueBacklog || f.Kind == FindingQueuePaused
		c := Cause{Reason: ReasonQueue, Stuck: isStuck, Text: f.Summary, Remedies: []Remedy{{Text: f.Remedy}}}
		for _, line := range f.Evidence {
			c.Evidence = append(c.Evidence, text.Escape(line))
		}
		if len(f.Commands) > 0 {
			c.Remedies[0].Command = f.Commands[0]
		}
		causes = append(causes, c)
	}
	causes = append(causes, in.groupDamageCauses(ctx, partitions)...)
	return newExplanation("group", g.name, causes, "It is a share group with "+text.Plural(len(g.members), "member")+", and the doctor has no finding.")
}

// check returns nothing for a broker that reports only the lag.
func (q queueFacts) check() []Finding {
	if q.Records == nil {
		return nil
	}
	return slices.Concat(q.checkLosses(), q.checkRetention(), q.checkLetters(), q.checkBacklog(), q.checkIndex(),
		q.checkHeaders(), q.checkPause(), q.checkHold(), q.checkTTL())
}

// finding returns one whose evidence has a line for each partition for which describe has a text.
func (q queueFacts) finding(kind FindingKind, severity Severity, predicate string, describe func(*RecordCounts) string) Finding {
	f := Finding{Kind: kind, Severity: severity, Summary: "Queue " + nameText(q.Name) + " " + predicate + ".", Groups: []string{q.Name}}
	for _, p := range q.Partitions {
		if p.Records == nil {
			continue
		}
		if line := describe(p.Records); line != "" {
			f.Evidence = append(f.Evidence, fmt.Sprintf("%s: %s.", partitionRef{p.Topic, p.Partition}, strings.TrimSuffix(line, ".")))
			f.Topics = append(f.Topics, p.Topic)
		}
	}
	f.Evidence = firstLines(f.Evidence)
	f.Topics = slices.Compact(f.Topics)
	return f
}

// textIf formats a text if a condition holds.
func textIf(holds bool, format string, values ...any) string {
	if !holds {
		return ""
	}
	return fmt.Sprintf(format, values...)
}

func (q queueFacts) command(name string, args ...string) string {
	return text.Command{Name: "troupe " + name, Args: args}.With(q.flags...).String()
}

func (q queueFacts) checkLosses() []Finding {
	isRecent := func(n *RecordCounts, within time.Duration) bool {
		return n.Deleted > 0 && q.now.Sub(n.DeletedAt) < within
	}
	if !isRecent(q.Records, lossWarning) {
		return nil
	}
	f := q.finding(FindingQueueLosesRecords, SeverityWarning, "has lost records, which were deleted before it had finished them",
		func(n *RecordCounts) string {
			return textIf(isRecent(n, lossWarning), "%s in all, the last %s ago", text.Plural(n.Deleted, "record"), spanText(q.now.Sub(n.DeletedAt)))
		})
	if isRecent(q.Records, lossCritical) {
		f.Severity = SeverityCritical
	}
	f.Remedy = "Without a dead-letter topic, retention and compaction delete unfinished records. " +
		"Give the group one, add workers, or raise retention.ms and retention.bytes. To see both:"
	if hasRetentionLetters(q.Settings) {
		f.Remedy = "They got no dead letters. Find out whether somebody has deleted records, and check the retention:"
	} else if q.DeadLetterTopic() != "" {
		f.Remedy = "Set " + retentionLettersSetting + "=true, so that retention writes dead letters. To see its limits:"
	}
	f.Commands = []string{q.command("config describe topic", f.Topics[0])}
	return []Finding{f}
}

// delaySetting is the longest delay of a share group's records.
const delaySetting = "share.delay.max.ms"

func (q queueFacts) checkRetention() []Finding {
	if q.isEnabled(protocol.QueueHoldsRetention) {
		return nil
	}
	fate := "be deleted"
	if hasRetentionLetters(q.Settings) {
		fate = "become dead letters"
	}
	delay := settingMap(q.Settings).number(delaySetting, 0)
	f := Finding{Kind: FindingQueueRetention, Severity: SeverityWarning, Groups: []string{q.Name},
		Summary: "Queue " + nameText(q.Name) + " allows delays that outlast retention, so records can " + fate +
			" before they are due.",
		Remedy: "Set " + protocol.QueueHoldsRetention + "=true, lower " + delaySetting +
			", or keep the records for longer:"}
	for _, topic := range q.Topics() {
		retention := q.topics[topic].number("retention.ms", -1)
		if retention < 0 || retention >= delay || !strings.Contains(q.topics[topic]["cleanup.policy"], "delete") {
			continue
		}
		f.Topics = append(f.Topics, topic)
		f.Evidence = append(f.Evidence, fmt.Sprintf("%s has retention.ms=%d, and the group %s=%d.", topic, retention, delaySetting, delay))
		// The records also need their former time to be worked off. A sum that overflows is no limit.
		f.Commands = append(f.Commands, q.command("config set topic", topic, fmt.Sprint("retention.ms=", max(delay+retention, -1))))
	}
	if len(f.Topics) == 0 {
		return nil
	}
	return []Finding{f}
}

// checkLetters takes no expired record for a failure, since the group has asked for its expiry.
func (q queueFacts) checkLetters() []Finding {
	switch n := q.Records; {
	case n.DeadPending > 0 && n.DeadLetterProblem != "":
		f := q.finding(FindingDeadLettersFail, SeverityWarning, "cannot write its dead letters", func(n *RecordCounts) string {
			return textIf(n.DeadLetterProblem != "", "%s, since %s", countWithVerb(int(n.DeadPending), "dead record", "waits", "wait"), n.DeadLetterProblem)
		})
		f.Remedy = "Fix the cause, and the letters are written. " +
			"A dead-letter topic needs errors.deadletterqueue.group.enable=true."
		if topic := q.DeadLetterTopic(); topic != "" && strings.HasSuffix(n.DeadLetterProblem, "does not exist") {
			f.Remedy = "Create the dead-letter topic. Pending dead letters are then written:"
			settings := []string{"--config", "errors.deadletterqueue.group.enable=true", "--config", "retention.ms=-1"}
			f.Commands = []string{text.Command{Name: "troupe topic create", Args: []string{topic},
				Flags: settings}.With(q.flags...).String()}
		}
		return []Finding{f}
	case n.Rejected+n.Exhausted > 0 && q.Settings != nil && q.DeadLetterTopic() == "":
		f := q.finding(FindingNoDeadLetterTopic, SeverityNotice, "drops records that fail, since it has no dead-letter topic", func(n *RecordCounts) string {
			return textIf(n.Rejected+n.Exhausted > 0, "%s rejected, %s at the delivery limit", text.Count(n.Rejected), text.Count(n.Exhausted))
		})
		f.Remedy = "To keep such records, create a topic dlq.NAME with errors.deadletterqueue.group.enable=true, " +
			"and name it in the group's " + deadLetterTopicSetting + "."
		return []Finding{f}
	}
	return nil
}

func (q queueFacts) checkBacklog() []Finding {
	limit, predicate := waitWithMembers, "has records that have been due for "
	remedy := "Add workers, or look for one that hangs. Higher priorities can also keep a record waiting. To see the oldest records:"
	if len(q.Members) == 0 {
		limit, predicate = waitWithoutMembers, "has no members, and records that have been due for "
		remedy = "Start its workers, or delete the queue if it is no longer used. To see the oldest records:"
	}
	age := func(n *RecordCounts) time.Duration { return time.Duration(n.OldestSeconds * float64(time.Second)) }
	if age(q.Records) < limit || q.Paused {
		return nil
	}
	f := q.finding(FindingQueueBacklog, SeverityWarning, predicate+spanText(age(q.Records)), func(n *RecordCounts) string {
		return textIf(age(n) >= limit, "%s ready and %s in flight, the oldest for %s", text.Count(n.Ready), text.Count(n.InFlight), spanText(age(n)))
	})
	f.Remedy = remedy
	f.Commands = []string{q.command("queue peek", q.Name)}
	return []Finding{f}
}

// checkPause takes a pause for forgotten once a record has waited as long as in a backlog.
func (q queueFacts) checkPause() []Finding {
	if !q.Paused {
		return nil
	}
	f := q.finding(FindingQueuePaused, SeverityNotice, "is paused", func(n *RecordCounts) string {
		age := time.Duration(n.OldestSeconds * float64(time.Second))
		return textIf(n.Ready > 0, "%s ready, the oldest for %s", text.Count(n.Ready), spanText(age))
	})
	if q.Records.OldestSeconds >= waitWithMembers.Seconds() {
		f.Severity = SeverityWarning
	}
	f.Remedy = "Its workers get no jobs until you resume it:"
	f.Commands = []string{q.command("queue resume", q.Name)}
	return []Finding{f}
}

// checkTTL finds a TTL that runs during a longer delay.
func (q queueFacts) checkTTL() []Finding {
	s := settingMap(q.Settings)
	ttl, delay := s.number("share.record.ttl.ms", 0), s.number(delaySetting, 0)
	if ttl <= 0 || ttl > delay || s[protocol.QueueTTLFrom] == "due" {
		return nil
	}
	return []Finding{{Kind: FindingQueueTTL, Severity: SeverityWarning, Groups: []string{q.Name}, Topics: q.Topics(),
		Summary: "Queue " + nameText(q.Name) +
			" allows delays that outlast its TTL, so records can expire before they are due.",
		Evidence: []string{fmt.Sprintf("The group has share.record.ttl.ms=%d and %s=%d.", ttl, delaySetting, delay)},
		Remedy:   "Raise the TTL, or count it from the end of a record's delay:",
		Commands: []string{q.command("config set group", q.Name, protocol.QueueTTLFrom+"=due")}}}
}

func (q queueFacts) checkIndex() []Finding {
	if !q.Records.IndexFull {
		return nil
	}
	f := q.finding(FindingQueueIndexFull, SeverityWarning, "has a full index, so later records wait, whatever their priority and delay",
		func(n *RecordCounts) string {
			return textIf(n.IndexFull, "%s ready, %s delayed and %s blocked", text.Count(n.Ready), text.Count(n.Delayed), text.Count(n.Blocked))
		})
	f.Remedy = "Add workers or partitions. Or give the nodes more memory, or raise group.share.index.max.bytes and restart them."
	return []Finding{f}
}

func (q queueFacts) checkHeaders() []Finding {
	if q.Records.Malformed+q.Records.Unschedulable == 0 {
		return nil
	}
	predicate := "has ignored headers that it cannot use, or holds their jobs back"
	if n := q.Records.Unschedulable; n > 0 {
		predicate = "has given up " + text.Plural(n, "job") + " whose delivery time it cannot read or keep"
	}
	f := q.finding(FindingMalformedHeaders, SeverityNotice, predicate, func(n *RecordCounts) string {
		return textIf(n.Malformed+n.Unschedulable > 0, "%s%s", text.Plural(n.Malformed, "malformed header"),
			textIf(n.Unschedulable > 0, ", %s", text.Plural(n.Unschedulable, "dead job")))
	})
	f.Remedy = "Have producers write them as text: troupe-priority from 0 to 31, troupe-delay-ms and troupe-ttl-ms in milliseconds, " +
		"and troupe-deliver-at in milliseconds since 1970 or as in RFC 3339. " +
		"A job does not run if its time cannot be read, or is beyond " + delaySetting +
		". With 0 there, delays are ignored."
	return []Finding{f}
}
