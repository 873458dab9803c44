package plan

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/protocol"
)

const (
	cleanupPolicy = "cleanup.policy"
	messageBytes  = "max.message.bytes"
	takesLetters  = "errors.deadletterqueue.group.enable"
	natsStream    = "nats.stream"
)

func (s Settings) described(name string) (c kmsg.DescribeConfigsResponseResourceConfig) {
	for i := range s.All {
		if s.All[i].Name == name {
			return s.All[i]
		}
	}
	return c
}

// inForce returns an override or the default.
func (s Settings) inForce(name string) string {
	if value := s.described(name).Value; value != nil {
		return *value
	}
	return s.Own[name]
}

// after returns the value after a change; empty if its override is removed.
func (s Settings) after(change Overrides, name string) string {
	switch value, changes := change[name]; {
	case !changes:
		return s.inForce(name)
	case value != nil:
		return *value
	}
	return ""
}

func (s Settings) isCompacted() bool { return strings.Contains(s.inForce(cleanupPolicy), "compact") }

func isTrue(value string) bool { return strings.EqualFold(strings.TrimSpace(value), "true") }

func number(value string) int64 {
	n, _ := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	return n
}

// wanted has the settings that a topic or a group is to have.
type wanted struct {
	scope setting.Scope
	named map[string]string
	// implied are those of a queue's parts. They need no override where the default has their value.
	implied map[string]string
	// stays reports whether an override remains although the file lacks it.
	stays func(name string) bool
}

func (w wanted) all() map[string]string {
	all := map[string]string{}
	maps.Copy(all, w.implied)
	maps.Copy(all, w.named)
	return all
}

// diff returns the overrides to set and to remove.
func (w wanted) diff(has Settings) (change Overrides, details []Detail) {
	all := w.all()
	change = Overrides{}
	for _, name := range keys(all, has.Own) {
		from, to, described := lookUp(has.Own, name), lookUp(all, name), has.described(name)
		_, isImplied := w.implied[name]
		switch {
		case to == nil && (w.stays(name) || described.IsSensitive || described.ReadOnly):
		case from != nil && described.IsSensitive:
		case to != nil && (from != nil || isImplied || described.ReadOnly) && w.isSame(name, *to, has.inForce(name)):
		case described.IsSensitive:
			change[name] = to
			details = append(details, Detail{name, nil, new(setting.Hidden)})
		default:
			change[name] = to
			details = append(details, Detail{name, from, to})
		}
	}
	return change, details
}

// isSame compares values as brokers parse them.
func (w wanted) isSame(name, a, b string) bool {
	s, isKnown := setting.Lookup(w.scope, name)
	switch {
	case a == b || !isKnown:
		return strings.TrimSpace(a) == strings.TrimSpace(b)
	case name == cleanupPolicy:
		return slices.Equal(slices.Sorted(setting.EachElement(s.Normalize(a))),
			slices.Sorted(setting.EachElement(s.Normalize(b))))
	}
	return s.Normalize(a) == s.Normalize(b)
}

// isAutomatic reports whether a topic's setting is the state of a move, a stream or the registry.
func isAutomatic(name string) bool {
	return strings.HasSuffix(name, ".replication.throttled.replicas") ||
		slices.Contains([]string{natsStream, setting.NATSHistory, "registry.state"}, name)
}

// isNATSOwned reports whether a NATS client has created the topic.
func (t TopicState) isNATSOwned() bool { return !setting.ParseStream(t.Own[natsStream]).Shared }

// keeps reports whether an override belongs to a feature that would break without it.
func (t TopicState) keeps(name string) bool {
	switch name {
	case protocol.DeletionProtection, protocol.OriginTopics, takesLetters, "nats.subjects", "nats.prefix",
		setting.PartitionsFixed, protocol.RetentionPausedUntil, setting.PromotedTo:
		return true
	case cleanupPolicy, messageBytes, "retention.ms", "retention.bytes":
		return t.isNATSOwned() || isTrue(t.Own[takesLetters])
	}
	return isAutomatic(name)
}

// Risk returns how a change of a topic's or a group's settings can end records or jobs.
func (s Settings) Risk(kind kmsg.ConfigResourceType, change Overrides) string {
	if kind == kmsg.ConfigResourceTypeTopic {
		return topicRisk(s, change)
	}
	return groupRisk(s, change)
}

// topicRisk returns how a change can delete records, besides by retention and the start of
// compaction, which the retention preview measures.
func topicRisk(has Settings, change Overrides) string {
	const tiering = "remote.storage.enable"
	if isTrue(has.inForce(tiering)) && !isTrue(has.after(change, tiering)) {
		return "Turning tiering off deletes the records in the object store."
	}
	for _, name := range []string{"min.compaction.lag.ms", "delete.retention.ms"} {
		if has.isCompacted() && number(has.after(change, name)) < number(has.inForce(name)) {
			return "With this change of " + name + ", compaction can delete records sooner."
		}
	}
	was, is := setting.Topic{NATSStream: has.Own[natsStream]}, setting.Topic{NATSStream: has.after(change, natsStream)}
	if is.DeletesMore(&was) != "" {
		return "The stream's new limits delete messages."
	}
	return ""
}

// groupRisk returns how a change of a share group can end jobs that have not run.
func groupRisk(has Settings, change Overrides) string {
	was, is := number(has.inForce(setting.RecordTTL)), number(has.after(change, setting.RecordTTL))
	ends := func(name string) bool { return isTrue(has.inForce(name)) && !isTrue(has.after(change, name)) }
	startsSooner := has.inForce(protocol.QueueTTLFrom) == "due" && has.after(change, protocol.QueueTTLFrom) != "due"
	switch {
	case ends(setting.RetentionHold):
		return "Retention will no longer wait for unfinished jobs."
	case is > 0 && (was <= 0 || is < was || startsSooner):
		return "Waiting jobs expire sooner."
	case ends(setting.DeadLetterCopy),
		has.Own[setting.DeadLetterTopic] != "" && has.after(change, setting.DeadLetterTopic) == "":
		return "Failed jobs will no longer be copied to a dead-letter topic."
	}
	return ""
}
