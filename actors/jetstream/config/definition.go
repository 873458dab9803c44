package config

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// Definition is what a topic's configuration defines of its stream.
type Definition struct {
	Created time.Time           `json:"created"`
	Stream  server.StreamConfig `json:"config"`
	// Restoring is set while the stream is made from a backup.
	Restoring bool `json:"restoring,omitempty"`
	// HasPrefix is set if the topic setting nats.prefix has the prefix even when it is empty. Earlier
	// versions derived an empty one from the subjects again.
	HasPrefix bool `json:"has_prefix,omitempty"`
	// Shared is set if a Kafka client has made the topic. Its own settings then decide how long
	// records stay, and no request of a NATS client changes them.
	Shared bool `json:"shared,omitempty"`
	// Earlier are the periods with other features, from the oldest on.
	Earlier []Period `json:"earlier,omitempty"`
	// Stored is set if the topic has the setting nats.stream. Only then can the stream have limits.
	Stored bool `json:"-"`
	// compacted is set if the topic is compacted by key.
	compacted bool
	// keepsReplaced is set if the topic promises its consumers the records that newer ones replace.
	keepsReplaced bool
	// prefixKept is set if the topic has nats.prefix, as after subjects with another beginning.
	prefixKept bool
	// Prefix is what the subjects have before the record key.
	Prefix subject.Prefix `json:"-"`
}

// IsStream reports by a topic's settings whether NATS clients see the topic.
func IsStream(settings map[string]string) bool {
	return image.Overrides(settings).IsStream()
}

// StreamName returns the name of the stream that shows a partition. A topic with several partitions
// has one stream for each. Dots, which names of streams cannot have, are written as %2E.
func StreamName(topic string, partition int32, partitions int) string {
	name := strings.ReplaceAll(topic, ".", "%2E")
	if partitions > 1 {
		name += ":" + strconv.Itoa(int(partition))
	}
	return name
}

// TopicOf returns the topic and the partition of a stream's name.
func TopicOf(stream string) (topic string, partition int32) {
	_, index, several := strings.Cut(stream, ":")
	if n, err := strconv.ParseInt(index, 10, 32); several && err == nil {
		partition = int32(n)
	}
	return image.TopicOfStream(stream), partition
}

// FromTopic returns the definition of a topic's stream. In a topic that was made by a Kafka client,
// the log alone decides how long records are kept: it may be compressed, and removes whole
// segments.
func FromTopic(stream string, t *setting.Topic, replicas int) (d Definition) {
	d.Stored = t.NATSStream != "" && json.Unmarshal([]byte(t.NATSStream), &d) == nil
	if !d.Stored {
		d = Definition{Shared: true, Stream: server.StreamConfig{Duplicates: server.StreamDefaultDuplicatesWindow, AllowDirect: true,
			AllowRollup: t.CleanupCompact, MaxBytes: -1, MaxMsgs: -1, MaxMsgSize: -1, MaxConsumers: -1, Storage: server.FileStorage}}
	}
	d.compacted = t.CleanupCompact
	d.keepsReplaced = t.MinCompactionLagMillis > 0 && !setting.IsBucket(stream, t.NATSSubjects)
	d.prefixKept = t.NATSPrefix != ""
	if d.Shared && d.Stream.MaxMsgsPer == 0 {
		d.Stream.MaxMsgsPer = d.PerSubjectOfTopic()
	}
	d.Stream.Name = stream
	d.Stream.Replicas = replicas
	d.Stream.Subjects = setting.Subjects(t.NATSSubjects)
	d.Prefix = setting.KeyPrefix(t.NATSPrefix, t.NATSSubjects, t.NATSStream)
	if d.Restoring {
		d.Stream.Subjects = nil
		d.Stream.Mirror = nil
		d.Stream.Sources = nil
		d.Stream.RePublish = nil
		d.Stream.Retention = server.LimitsPolicy
	}
	return d
}

// SubjectsForAll returns the subjects that together stand for every record, if keys can give other
// subjects than these; else nil. That is so in a shared topic, which refuses no key. It does not
// hold once messages can have other subjects for another reason.
func (d *Definition) SubjectsForAll() []string {
	c := &d.Stream
	others := len(c.Sources) > 0 || c.SubjectTransform != nil || d.Prefix != subject.PrefixOf(c.Subjects)
	if !d.Shared || others || d.prefixKept && slices.Contains(c.Subjects, string(d.Prefix)+">") {
		return nil
	}
	return c.Subjects
}

// MarksTombstones reports whether NATS clients get a record without a value as a deleted key.
func (d *Definition) MarksTombstones() bool {
	return d.Stream.MaxMsgsPer > 0 || d.Shared && d.compacted
}

// PerSubjectOfTopic is how many messages of a subject the topic's cleanup.policy keeps.
func (d *Definition) PerSubjectOfTopic() int64 {
	if d.compacted && !d.keepsReplaced {
		return 1
	}
	return -1
}

// Invalid returns the error for a configuration that contradicts itself.
func Invalid(format string, values ...any) *server.ApiError {
	return server.NewJSStreamInvalidConfigError(fmt.Errorf(format, values...))
}

// ValidName reports whether a stream or consumer can have a name: it is one token of a subject, and
// may become a file name.
func ValidName(name string) bool {
	return subject.Literal(name) && !strings.ContainsAny(name, `.*>/\`)
}

// Same reports whether two configurations ask for the same.
func Same[T any](a, b *T) bool {
	x, err := json.Marshal(a)
	y, err2 := json.Marshal(b)
	return err == nil && err2 == nil && slices.Equal(x, y)
}
