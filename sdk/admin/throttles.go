package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol/progress"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// Throttle is a client that a node has delayed on purpose.
type Throttle struct {
	Node int32 `json:"node"`
	vitals.Throttle
}

// heldBackShare is the part of its time from which a client counts as held back by its delays.
const heldBackShare = 0.25

// quotaFlags has the flags of "troupe quota set".
var quotaFlags = map[string]string{"producer_byte_rate": "--produce", "consumer_byte_rate": "--consume",
	"request_percentage": "--cpu", "controller_mutation_rate": "--mutations",
	"connection_creation_rate": "--connections"}

func throttlesIn(replies []nodeReply) []Throttle {
	all := []Throttle{}
	for _, r := range replies {
		for _, t := range r.Throttles {
			all = append(all, Throttle{r.node.NodeID, t})
		}
	}
	slices.SortFunc(all, func(a, b Throttle) int {
		return cmp.Or(cmp.Compare(a.Ago, b.Ago), cmp.Compare(b.Total, a.Total), cmp.Compare(a.Node, b.Node))
	})
	return all
}

// throttles returns the clients that nodes have delayed, as far as the user may see them.
func (c *collector) throttles(ctx context.Context) []Throttle {
	request := func(string) kmsg.Request { return queryRequest(vitals.Query{Throttles: true}) }
	var replies []nodeReply
	for node, r := range requestEach[*kmsg.DescribeClusterResponse](ctx, c, c.addresses, request) {
		if reply, err := replyIn(r); err == nil {
			replies = append(replies, nodeReply{Reply: reply, node: kmsg.DescribeClusterResponseBroker{NodeID: node}})
		}
	}
	return throttlesIn(replies)
}

// QuotaText returns the limit and whom it is set for: "consumer_byte_rate 10 KiB/s for user ann".
func (t *Throttle) QuotaText() string {
	q := &t.Quota
	value := text.Rounded(q.Value) + "/s"
	switch {
	case strings.Contains(q.Setting, "byte"):
		value = text.Bytes(q.Value) + "/s"
	case q.Setting == "request_percentage":
		value = text.Rounded(q.Value) + " %"
	}
	var entity []string
	for _, part := range [][2]string{{"user", q.User}, {"client ID", q.ClientID}, {"address", q.IP}} {
		if part[1] == "*" {
			entity = append(entity, "each "+part[0])
		} else if part[1] != "" {
			entity = append(entity, part[0]+" "+nameText(part[1]))
		}
	}
	if len(entity) == 0 {
		entity = []string{"the node"}
	}
	return q.Setting + " " + value + " for " + strings.Join(entity, " and ")
}

func (t *Throttle) clientText() string {
	var parts []string
	for _, part := range [][2]string{{"client", t.ClientID}, {"user", t.User}, {"address", t.Host}} {
		if part[1] != "" {
			parts = append(parts, part[0]+" "+nameText(part[1]))
		}
		if part[0] == "user" && t.Name != "" {
			parts[len(parts)-1] += " (" + nameText(t.Name) + ")"
		}
	}
	return strings.Join(parts, ", ")
}

func (t *Throttle) evidence() string {
	return fmt.Sprintf("Node %d delays %s for %.0f %% of the time, by %s.", t.Node, t.clientText(), 100*t.Share,
		t.QuotaText())
}

// raise returns the step that doubles the limit. A default is raised for this client alone.
func (t *Throttle) raise(connection []string) Remedy {
	q := &t.Quota
	if quotaFlags[q.Setting] == "" {
		return Remedy{Text: "If the node's producers can spare the CPU time, raise " + nameText(q.Setting) + "."}
	}
	var flags []string
	for _, part := range [][3]string{{"--for-user", q.User, t.User}, {"--for-client", q.ClientID, t.ClientID},
		{"--for-ip", q.IP, t.Host}} {
		if part[1] != "" {
			flags = append(flags, part[0], cmp.Or(part[2], part[1]))
		}
	}
	flags = append(flags, quotaFlags[q.Setting], strconv.FormatFloat(2*q.Value, 'f', -1, 64))
	return Remedy{"If the client needs more, raise its quota:",
		text.Command{Name: "troupe quota set", Flags: flags}.With(connection...).String()}
}

// slowsReader reports whether this is a member's client, and is held back in reading a topic.
func (t *Throttle) slowsReader(m *Member, topic string) bool {
	return t.Share >= heldBackShare && t.Quota.Setting != "producer_byte_rate" && t.ClientID == m.Client &&
		t.Host == strings.TrimPrefix(m.Host, "/") && slices.Contains(t.Topics, topic)
}

// findThrottled sets throttle in the partitions with a lag whose owners are held back.
func (in *inquiry) findThrottled(ctx context.Context, backlog []*partitionBacklog) {
	lagging := backlogWhere(backlog, func(b *partitionBacklog) bool { return b.owner != nil && b.lag() > 0 })
	if len(lagging) == 0 {
		return
	}
	all := in.throttles(ctx)
	for _, b := range lagging {
		at := slices.IndexFunc(all, func(t Throttle) bool { return t.slowsReader(&b.owner.Member, b.topic) })
		if at >= 0 {
			b.throttle = &all[at]
		}
	}
}

// throttleCauses returns a cause if records wait for members that a quota holds back.
func throttleCauses(backlog []*partitionBacklog, connection []string) []Cause {
	held := backlogWhere(backlog, func(b *partitionBacklog) bool { return b.throttle != nil })
	if len(held) == 0 {
		return nil
	}
	first := held[0].throttle
	c := Cause{Reason: ReasonThrottled, isUnsure: true, isHarmless: true,
		Remedies: []Remedy{first.raise(connection)},
		Text: fmt.Sprintf("Its consumers are throttled by %s. The lag is %s in %s.", first.QuotaText(),
			text.Plural(totalLag(held), "record"), backlogText(held))}
	for _, b := range held {
		pace := b.verdict.Pace
		c.isHarmless = c.isHarmless && !pace.IsLate() && pace != progress.Growing && pace != progress.FallingBehind
		c.isUnsure = c.isUnsure && pace != progress.FallingBehind
		if line := b.throttle.evidence(); !slices.Contains(c.Evidence, line) {
			c.Evidence = append(c.Evidence, line)
		}
	}
	return []Cause{c}
}

// blameThrottle gives a queue's backlog another remedy if a quota holds its workers back.
func (in *inquiry) blameThrottle(f *Finding, q *Queue, all []Throttle) {
	for _, t := range all {
		for i := range q.Members {
			if slices.ContainsFunc(f.Topics, func(topic string) bool { return t.slowsReader(&q.Members[i], topic) }) {
				f.Evidence = append(f.Evidence, t.evidence())
				f.setRemedy(t.raise(in.Flags))
				return
			}
		}
	}
}

func (f *Finding) setRemedy(r Remedy) {
	f.Remedy = r.Text
	f.Commands = nil
	if r.Command != "" {
		f.Commands = []string{r.Command}
	}
}

// adviseOnThrottling names the clients that are held back now. A quota does so on purpose, so that
// is no finding.
func adviseOnThrottling(all []Throttle, flags []string) []Finding {
	held := slices.DeleteFunc(slices.Clone(all), func(t Throttle) bool { return t.Share < heldBackShare })
	if len(held) == 0 {
		return nil
	}
	found := Finding{Kind: FindingThrottledClients, Severity: SeverityNotice,
		Summary: "Quotas throttle some clients. 'troupe usage --throttled' lists all of them."}
	for _, t := range held {
		found.Evidence = append(found.Evidence, t.evidence())
	}
	found.Evidence = firstLines(found.Evidence)
	found.setRemedy(held[0].raise(flags))
	return []Finding{found}
}
