package config

import (
	"encoding/json"
	"strconv"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// batchOverhead is how much larger than a message its record batch may be, with its subject and
// headers.
const batchOverhead = 128 << 10

// TopicConfigs returns the settings of the topic for a stream; of a shared topic only those of the
// stream. The topic of a NATS client limits neither age nor size: the stream does so, and then
// moves the log start. The log's size would also count records whose messages are replaced.
func (d *Definition) TopicConfigs() []message.ConfigEntry {
	c := &d.Stream
	values := [][2]string{{"nats.stream", d.text()}, {"nats.subjects", setting.JoinSubjects(c.Subjects)}}
	if !d.Shared {
		policy := "delete"
		if c.MaxMsgsPer == 1 && !c.DiscardNewPer && c.Retention == server.LimitsPolicy {
			policy = "compact,delete"
		}
		size := max(message.NATSMessageMax, int64(c.MaxMsgSize)) + batchOverhead
		values = append(values, [][2]string{{"nats.prefix", string(d.Prefix)}, {"cleanup.policy", policy}, {"retention.ms", "-1"},
			{"retention.bytes", "-1"}, {"max.message.bytes", strconv.FormatInt(size, 10)}}...)
	}
	entries := make([]message.ConfigEntry, len(values))
	for i, v := range values {
		entries[i] = message.ConfigEntry{Name: v[0], Value: &v[1]}
	}
	return entries
}

// text returns the value of nats.stream.
func (d *Definition) text() string {
	stored := Definition{Created: d.Created, Stream: d.Stream, Restoring: d.Restoring, HasPrefix: !d.Shared, Shared: d.Shared, Earlier: d.Earlier}
	stored.Stream.Subjects = nil // they are in nats.subjects
	if d.Shared && d.Stream.MaxMsgsPer == d.PerSubjectOfTopic() {
		stored.Stream.MaxMsgsPer = 0 // it goes on following cleanup.policy
	}
	text, err := json.Marshal(stored)
	if err != nil {
		panic(err) // it was read from JSON
	}
	return string(text)
}

// Changes returns the changes of the topic's settings that lead to another definition. Kafka's own
// settings are among them only if the difference concerns them, so an operator's values stay.
func (d *Definition) Changes(next *Definition) (ops []message.ConfigOp) {
	before := d.TopicConfigs()
	// Earlier versions let an operator compact the topic of a stream with a history.
	otherHistory := d.compacted && d.Stream.MaxMsgsPer != next.Stream.MaxMsgsPer
	for i, e := range next.TopicConfigs() {
		if *e.Value != *before[i].Value || otherHistory && e.Name == "cleanup.policy" || !d.Shared && strings.HasPrefix(e.Name, "nats.") {
			ops = append(ops, message.ConfigOp{Name: e.Name, Value: e.Value})
		}
	}
	return ops
}
