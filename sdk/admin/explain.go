package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol/progress"
)

// Defaults for [ExplainOptions].
const (
	// DefaultPatience is twice the interval at which Kafka's clients commit.
	DefaultPatience = progress.DefaultPatience
	// DefaultWatch is the Watch of the commands. It is longer than that interval.
	DefaultWatch = 6 * time.Second
)

// ExplainOptions are the options of an explanation.
type ExplainOptions struct {
	// Flags are added to every command, so that it reaches the same cluster.
	Flags []string
	// Patience is how long something may stand still before it is stuck; 0: [DefaultPatience].
	Patience time.Duration
	// Watch is how long to look again at something that may yet move; 0: look once. Brokers other
	// than Troupe report no times, so a consumer or a rebalance is found stuck there only with it.
	Watch time.Duration
}

// Explanation reports why a group, a topic or a transaction is stuck, or that it is not. Its
// sentences have no control characters.
type Explanation struct {
	Kind  string `json:"kind"` // "group", "topic" or "transaction"
	Name  string `json:"name"`
	Stuck bool   `json:"stuck"`
	// Summary is a paragraph. It includes the text of the first cause.
	Summary string `json:"summary"`
	// Causes lists the blocking causes first. The other causes are worth knowing.
	Causes   []Cause  `json:"causes"`
	Evidence []string `json:"evidence"`
	// Unchecked names the facts that were missing, such as those of a node that does not answer.
	Unchecked []string `json:"unchecked"`
}

// Cause is one reason for trouble.
type Cause struct {
	Reason   Reason   `json:"reason"`
	Stuck    bool     `json:"stuck"`
	Text     string   `json:"text"`
	Evidence []string `json:"evidence,omitempty"`
	Remedies []Remedy `json:"remedies,omitempty"`
	// Member is the name for [Client.PlanRemoval], if removing a member helps.
	Member string `json:"member,omitempty"`
	// Transaction is the transactional ID that is involved, if there is one.
	Transaction string `json:"transaction,omitempty"`

	// tentative is set if a later look may clear it.
	tentative bool
	// isUnsure is set if it rests on a short history. The doctor then gives only a notice.
	isUnsure bool
	// isLoss is set if records are lost already.
	isLoss bool
	// isHarmless is set for a throttled group that keeps up. The doctor then has no finding.
	isHarmless bool
}

// Remedy is a step that fixes a cause, with its command line if there is one. A cause lists its
// remedies by harm: one that gives up records comes last, and names them.
type Remedy struct {
	Text    string `json:"text"`
	Command string `json:"command,omitempty"`
}

// Reason names a kind of cause for programs. The values do not change.
type Reason string

// Reasons. docs/operate/doctor-reference.md describes them.
const (
	ReasonNoCoordinator      Reason = "no-coordinator"
	ReasonBlockedRebalance   Reason = "blocked-rebalance"
	ReasonFrequentRebalances Reason = "frequent-rebalances"
	ReasonDeadMember         Reason = "dead-member"
	ReasonNoMembers          Reason = "no-members"
	ReasonStuckConsumer      Reason = "stuck-consumer"
	ReasonNoCommit           Reason = "no-commit"
	ReasonNoOwner            Reason = "no-owner"
	ReasonOffsetOutOfRange   Reason = "offset-out-of-range"
	ReasonGrowingLag         Reason = "growing-lag"
	ReasonThrottled          Reason = "throttled"
	ReasonUnreadRecords      Reason = "unread-records"
	ReasonQueue              Reason = "queue"
	ReasonNoLeader           Reason = "no-leader"
	ReasonBelowMinISR        Reason = "below-min-isr"
	ReasonLaggingReplica     Reason = "lagging-replica"
	ReasonStuckMove          Reason = "stuck-move"
	ReasonDiskFull           Reason = "disk-full"
	ReasonDiskHangs          Reason = "disk-hangs"
	ReasonDamagedLog         Reason = "damaged-log"
	ReasonOpenTransaction    Reason = "open-transaction"
	ReasonUnwrittenMarkers   Reason = "unwritten-markers"
	ReasonHangingTransaction Reason = "hanging-transaction"
)

// evidenceMax is how many lines of evidence a cause has.
const evidenceMax = 8

// newExplanation returns an explanation with its summary. well is the reason why nothing is stuck.
func newExplanation(kind, name string, causes []Cause, well string) *Explanation {
	e := &Explanation{Kind: kind, Name: name, Causes: []Cause{}, Evidence: []string{}, Unchecked: []string{}}
	for _, stuck := range []bool{true, false} {
		for _, c := range causes {
			if more := len(c.Evidence) - evidenceMax; more > 1 {
				c.Evidence = append(c.Evidence[:evidenceMax:evidenceMax], "There are "+text.Count(more)+" more.")
			}
			if c.Stuck == stuck {
				e.Causes = append(e.Causes, c)
			}
		}
	}
	subject := "The " + kind + " " + nameText(name)
	switch {
	case len(causes) == 0:
		e.Summary = subject + " is not stuck. " + well
	case e.Causes[0].Stuck:
		e.Stuck = true
		e.Summary = subject + " is stuck. " + e.Causes[0].Text
	default:
		e.Summary = subject + " does not count as stuck. " + e.Causes[0].Text
	}
	return e
}

// explain repeats a look while a cause is tentative, for as long as the options allow.
func (c *Client) explain(ctx context.Context, o ExplainOptions, look func(*inquiry) (*Explanation, error)) (*Explanation, error) {
	in, err := c.inquire(ctx, o)
	if err != nil {
		return nil, err
	}
	defer in.close()
	for {
		in.unchecked = nil
		e, err := look(in)
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		e.Unchecked = append(e.Unchecked, in.unchecked...)
		if len(e.Causes) == 0 && len(e.Unchecked) > 0 {
			e.Summary = "The " + e.Kind + " " + nameText(e.Name) + " shows no sign of being stuck, but not everything could be checked."
		}
		left := o.Watch - time.Since(in.began)
		if left <= 0 || !slices.ContainsFunc(e.Causes, func(c Cause) bool { return c.tentative }) {
			return e, nil
		}
		if !delay.For(ctx, min(left, time.Second)) {
			return nil, ctx.Err()
		}
		if err := in.reloadMetadata(ctx); err != nil {
			return nil, err
		}
	}
}

// remedy returns a step with a command of troupe, such as "txn end".
func (in *inquiry) remedy(step, command string, args []string, flags ...string) Remedy {
	return Remedy{step, text.Command{Name: "troupe " + command, Args: args, Flags: flags}.With(in.Flags...).String()}
}

// nameText returns a client's name for a sentence.
func nameText(name string) string { return text.Escape(text.Clip(name, 200)) }

// spanText returns a duration in whole seconds.
func spanText(d time.Duration) string { return text.Duration(max(d, 0).Round(time.Second)) }

// partitionRef is a key for a partition.
type partitionRef struct {
	topic string
	index int32
}

func (p partitionRef) String() string { return fmt.Sprintf("%s/%d", nameText(p.topic), p.index) }

func (p partitionRef) compare(other partitionRef) int {
	return cmp.Or(cmp.Compare(p.topic, other.topic), cmp.Compare(p.index, other.index))
}

// partitionsIn returns partitions by topic as a sorted list.
func partitionsIn(byTopic map[string][]int32) (all []partitionRef) {
	for topic, indexes := range byTopic {
		for _, index := range indexes {
			all = append(all, partitionRef{topic, index})
		}
	}
	slices.SortFunc(all, partitionRef.compare)
	return all
}

// indexesByTopic is the reverse of partitionsIn.
func indexesByTopic(partitions []partitionRef) map[string][]int32 {
	byTopic := map[string][]int32{}
	for _, p := range partitions {
		byTopic[p.topic] = append(byTopic[p.topic], p.index)
	}
	return byTopic
}

// partitionsText names the first of some partitions.
func partitionsText(partitions []partitionRef) string {
	names := make([]string, len(partitions))
	for i, p := range partitions {
		names[i] = p.String()
	}
	return text.List(names)
}
