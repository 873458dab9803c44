package image

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/protocol"
)

var (
	// protectiveSettings change only by a request that names them. So do the settings that make a
	// topic a stream: tools that replace all overrides would end one.
	protectiveSettings = []string{protocol.DeletionProtection, protocol.OriginTopics, setting.PartitionsFixed,
		protocol.RetentionPausedUntil, setting.RegistryLostAt, setting.PromotedTo,
		"nats.subjects", "nats.stream", "nats.prefix", setting.NATSHistory}
	// A NATS client's stream has also set the ownLogSettings.
	ownLogSettings = []string{"cleanup.policy", "retention.ms", "retention.bytes", "max.message.bytes"}
)

// KeptByReplace returns the overrides that stay when a request replaces all without naming them.
// They include the rules that a migration has stored for a queue.
func (o Overrides) KeptByReplace() (kept Overrides) {
	names := protectiveSettings
	if !setting.ParseStream(o["nats.stream"]).Shared {
		names = slices.Concat(names, ownLogSettings)
	}
	for name, value := range o {
		if slices.Contains(names, name) || protocol.IsQueueRule04(name, value) {
			kept = kept.With(name, &value)
		}
	}
	return kept
}

// HarmfulOmission returns a setting that a request which replaces all overrides omits, and the
// topics that would delete more records after its reset. There are none if no omission does that.
func (i *Image) HarmfulOmission(a *message.AlterResource, l setting.Layers) (omitted string, topics []*Topic) {
	own := i.Config(a.Kind, a.Name)
	meant, replaced := own, own.KeptByReplace()
	for _, op := range a.Ops {
		meant = meant.With(op.Name, op.Value)
		replaced = replaced.With(op.Name, op.Value)
	}
	if len(meant) == len(replaced) {
		return "", nil
	}
	if t := i.Topic(a.Name); a.Kind == message.ResourceTopic && t != nil {
		with, without := setting.TopicFrom(meant, l), setting.TopicFrom(replaced, l)
		omitted = without.DeletesMore(&with)
		if omitted != "" {
			topics = []*Topic{t}
		}
	}
	if a.Kind != message.ResourceBroker {
		return omitted, topics
	}
	for t := range i.Topics() {
		with := i.TopicConfig(t, l.WithOverrides(a.Name, meant))
		without := i.TopicConfig(t, l.WithOverrides(a.Name, replaced))
		if name := without.DeletesMore(&with); name != "" {
			s, _ := setting.Lookup(setting.OfTopic, name)
			omitted = s.Synonyms[0].Name
			topics = append(topics, t)
		}
	}
	return omitted, topics
}
