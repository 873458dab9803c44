package metadata

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// Access rules are applied by the subjects that a stream can have, and its messages outlast its
// settings. So whatever a change takes from a stream's config.Contents goes into its nats.history,
// in the same entry of the metadata log. Only a change of that setting makes the contents smaller.

// keepHistory returns a topic's next overrides with what they would no longer show of its messages.
// It collects the records that do the same for its copies.
func (t *task) keepHistory(topic string, own, next image.Overrides) image.Overrides {
	history := next[setting.NATSHistory]
	if !config.IsStream(own) && own[setting.NATSHistory] == "" {
		return next
	}
	if !config.IsStream(next) || history != own[setting.NATSHistory] {
		t.collect(t.historyOfCopies(topic)...)
	}
	before := config.ContentsOf(t.image(), topic, own.With(setting.NATSHistory, &history))
	if from, to := string(keyPrefix(own))+">", string(keyPrefix(next))+">"; from != to {
		before.Renames = append(before.Renames, config.Rename{From: from, To: to})
		if config.IsStream(next) {
			before.Subjects = append(before.Subjects, to)
		}
	}
	return withHistory(next, before.Without(config.ContentsOf(t.image(), topic, next)))
}

// historyOfCopies returns the records with which the streams that copy a topic keep its contents.
func (t *task) historyOfCopies(topic string) (records []message.MetadataRecord) {
	own := t.image().Config(message.ResourceTopic, topic)
	if !config.IsStream(own) {
		return nil
	}
	contents := config.ContentsOf(t.image(), topic, own)
	for _, other := range t.image().CopiesOf(topic) {
		o := t.image().Config(message.ResourceTopic, other)
		if other == topic || !slices.Contains(config.NewHolder(o).Origins, topic) {
			continue
		}
		if history := withHistory(o, contents)[setting.NATSHistory]; history != o[setting.NATSHistory] {
			of := message.Resource{Kind: message.ResourceTopic, Name: other}
			records = append(records, &message.ConfigRecord{Resource: of, Key: setting.NATSHistory, Value: &history})
		}
	}
	return records
}

// withHistory adds contents to the nats.history of overrides.
func withHistory(o image.Overrides, more config.Contents) image.Overrides {
	all := config.ParseHistory(o[setting.NATSHistory])
	more = more.Without(all)
	if len(more.Subjects)+len(more.Renames) == 0 {
		return o
	}
	all.Add(more)
	return o.With(setting.NATSHistory, new(all.History()))
}
