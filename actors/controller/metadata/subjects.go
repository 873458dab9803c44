package metadata

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// checkSubjects refuses subjects for a topic's streams that belong to another topic: both would get
// the messages, and the rights on one of them would open the other.
func (t *task) checkSubjects(topic string, changed map[string]string) error {
	subjects := setting.Subjects(changed["nats.subjects"])
	if i := slices.IndexFunc(subjects, takesInboxes); i >= 0 && t.layers().Text("authorizer.class.name") != "" {
		return fmt.Errorf("nats.subjects: %s has the inboxes of clients, which would get no more responses: "+
			"with access control, none goes to a stream. Begin the subject with a word of its own", subjects[i])
	}
	own, theirs, owner := t.image().OverlappingSubjects(topic, subjects)
	if owner != "" {
		return fmt.Errorf("nats.subjects: %s overlaps with %s, which belongs to the topic %s", own, theirs, owner)
	}
	return nil
}

// takesInboxes reports whether a filter is for the subjects on which NATS clients get responses.
// Those have random tokens, so a filter that names another token misses them.
func takesInboxes(filter string) bool {
	tokens := strings.Split(filter, ".")
	named := slices.ContainsFunc(tokens, func(token string) bool { return token != "*" && token != ">" })
	return !named && filter != "*" || tokens[0] == "_TROUPE" || slices.Contains(tokens, "_INBOX")
}

// keptKeyPrefix returns the value of nats.prefix without which a topic's records would get other
// subjects, now or when it becomes a stream again; nil if none is needed. Only a change that names
// this setting renames messages.
func keptKeyPrefix(r *message.AlterResource, own, next image.Overrides) *string {
	named := slices.ContainsFunc(r.Ops, func(op message.ConfigOp) bool { return op.Name == "nats.prefix" })
	if r.Kind != message.ResourceTopic || named || !config.IsStream(own) || keyPrefix(own) == keyPrefix(next) && config.IsStream(next) {
		return nil
	}
	return new(cmp.Or(string(keyPrefix(own)), setting.NoPrefix))
}

func keyPrefix(o image.Overrides) subject.Prefix {
	return setting.KeyPrefix(o["nats.prefix"], o["nats.subjects"], o["nats.stream"])
}

// needsOnePartition returns why a topic's stream cannot have several partitions; empty if it can.
func needsOnePartition(topic string, own image.Overrides) string {
	switch s := setting.ParseStream(own["nats.stream"]); {
	case s.Restoring:
		return "a stream that is being restored from a backup"
	case s.Config.Mirror != nil:
		return "a mirror, which keeps the sequences of one stream"
	case setting.IsBucket(topic, own["nats.subjects"]):
		return "a key-value bucket or an object store, whose clients read only one stream"
	case s.Config.Retention == "interest":
		return "a stream with interest retention, which drops the messages of a partition without consumers"
	case s.Config.Retention == "workqueue":
		return "a work queue, whose consumers read only one partition"
	case s.Config.Counter:
		return "a stream of counters, whose totals would begin again in another partition"
	}
	return ""
}

// checkStreamPartitions refuses settings that a topic's number of partitions does not allow. A
// topic that has them already can still be changed.
func checkStreamPartitions(topic string, partitions int, own, next image.Overrides) error {
	if why := needsOnePartition(topic, next); partitions > 1 && why != "" && why != needsOnePartition(topic, own) {
		return fmt.Errorf("with %d partitions, the topic %s cannot be %s", partitions, topic, why)
	}
	return nil
}

// checkStreamPromises refuses settings with which the log removes what the topic's stream promises
// to keep. A topic that has them already can still be changed.
func (t *task) checkStreamPromises(topic string, own, next image.Overrides) error {
	if err := checkTieredStream(own, next); err != nil {
		return err
	}
	if !config.IsStream(next) {
		return nil
	}
	return checkContradictions(topic, setting.TopicFrom(own, t.layers()), setting.TopicFrom(next, t.layers()))
}

// checkStreamDefaults refuses defaults of brokers that contradict a stream which inherits them.
func checkStreamDefaults(img *image.Image, broker string, after setting.Layers) error {
	before := layersOf(img, broker, after.Static)
	for topic, own := range img.Configured(message.ResourceTopic) {
		if !config.IsStream(own) {
			continue
		}
		err := checkContradictions(topic, setting.TopicFrom(own, before), setting.TopicFrom(own, after))
		if err != nil {
			return fmt.Errorf("%w, or give the topic its own setting", err)
		}
	}
	return nil
}

// checkContradictions refuses a change that adds a contradiction between a topic and its stream.
func checkContradictions(topic string, before, after setting.Topic) error {
	if config.RevivesReplaced(topic, &before, &after) {
		return fmt.Errorf("without cleanup.policy=compact, the JetStream stream of the topic %s would get replaced "+
			"messages back. To accept that, unset nats.subjects and nats.stream first, and set them again afterwards", topic)
	}
	known := config.Contradictions(topic, &before)
	for _, why := range config.Contradictions(topic, &after) {
		if !slices.Contains(known, why) {
			return fmt.Errorf("the topic %s and its JetStream stream would contradict each other: %s. Change the other one first", topic, why)
		}
	}
	return nil
}

// checkStreamGrowth refuses more partitions where clients or copies would miss messages. With the
// second one the stream gets another name, and copies read one partition.
func (t *task) checkStreamGrowth(topic *image.Topic) message.Problem {
	own := t.image().Config(message.ResourceTopic, topic.Name)
	if why := needsOnePartition(topic.Name, own); why != "" {
		return refuse(message.InvalidPartitions, "The topic %s cannot get more partitions: it is %s.", topic.Name, why)
	}
	if len(topic.Partitions) > 1 || !config.IsStream(own) {
		return message.Problem{}
	}
	origin := setting.StreamOrigin{Name: config.StreamName(topic.Name, 0, 1)}
	for _, other := range t.image().CopiesOf(topic.Name) {
		c := setting.ParseStream(t.image().Config(message.ResourceTopic, other)["nats.stream"]).Config
		copies := (c.Mirror != nil && *c.Mirror == origin) || slices.Contains(c.Sources, origin)
		if copies && t.image().Topic(other) != nil {
			return refuse(message.InvalidPartitions,
				"The stream %s copies the topic %s, and would miss the messages of further partitions: remove that mirror or source first.",
				other, topic.Name)
		}
	}
	return message.Problem{}
}
