package deadletter

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// Kind describes the headers that one kind of writer adds to a dead letter.
type Kind struct {
	// TopicHeader names the topic of the failed record.
	TopicHeader string
	// prefixes match all of the headers.
	prefixes []string
}

// The kinds of the Go client, a share group's broker, Kafka Connect and Kafka Streams.
var (
	OfGroup   = Kind{"dead-letter-topic", []string{"dead-letter-"}}
	OfShare   = Kind{protocol.DeadTopicHeader, []string{protocol.DeadHeaderPrefix}}
	OfConnect = Kind{"__connect.errors.topic", []string{"__connect.errors."}}
	OfStreams = Kind{"__streams.errors.topic", []string{"__streams.errors."}}
)

// The prefixes of Spring's error handler, retry topics and Cloud Stream.
const (
	SpringHandler = "kafka_dlt-"
	SpringRetries = "kafka_"
	SpringCloud   = "x-"
)

// SpringGroupHeader is also on the letters of retry topics, in some versions.
const SpringGroupHeader = "kafka_dlt-original-consumer-group"

// OfSpring returns the kind for one of Spring's prefixes.
func OfSpring(prefix string) Kind {
	original := prefix + "original-"
	return Kind{original + "topic", []string{original + "topic", original + "partition", original + "offset",
		original + "timestamp", original + "consumer-group", SpringGroupHeader, prefix + "exception-",
		prefix + "key-exception-", "retry_topic-", "kafka_deliveryAttempt", "springDeserializerException"}}
}

var kinds = []Kind{OfGroup, OfShare, OfConnect, OfStreams,
	OfSpring(SpringHandler), OfSpring(SpringRetries), OfSpring(SpringCloud)}

// Others returns the headers that are not those of a dead letter, for a record that returns to a
// topic. A record that was a dead letter before keeps the names of its earlier topics.
func (k Kind) Others(headers []kgo.RecordHeader, target string) (kept []kgo.RecordHeader) {
	for _, header := range headers {
		if !slices.ContainsFunc(k.prefixes, func(prefix string) bool { return strings.HasPrefix(header.Key, prefix) }) {
			kept = append(kept, header)
		} else if header.Key == k.TopicHeader && string(header.Value) != target {
			kept = append(kept, kgo.RecordHeader{Key: protocol.OriginHeader, Value: header.Value})
		}
	}
	return kept
}

// Revive removes the headers of a letter's failures in a topic, and reports whether it had any.
//
// A returned record must not keep them. Spring would go on with its old count of attempts, and its
// next letter would name the old offset, so a redrive would take that letter for a repeat.
func Revive(r *kgo.Record, topic string) (wasLetter bool) {
	for _, k := range kinds {
		namesTopic := func(h kgo.RecordHeader) bool { return h.Key == k.TopicHeader && string(h.Value) == topic }
		if slices.ContainsFunc(r.Headers, namesTopic) {
			r.Headers = k.Others(r.Headers, topic)
			wasLetter = true
		}
	}
	return wasLetter
}
