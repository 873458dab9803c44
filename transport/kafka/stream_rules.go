package kafka

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/message/subject"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/transport/nats/rights"
)

// streamRules is what a stream that a NATS client has made requires of Kafka's producers.
type streamRules struct {
	// isStream is set if NATS clients see the topic, also one that a Kafka client has made.
	isStream bool
	// closed is why the stream takes no records at all; empty: it does.
	closed string
	// subjects are those of the stream, one of which each key must stand for. Consumers with a filter
	// would never get another record. nil: any key is allowed.
	subjects *subject.Routes[bool]
	prefix   subject.Prefix
	// rollsUp is set if a record can replace all messages. That needs DELETE, and keepsAll is set for
	// a producer without it.
	rollsUp, keepsAll bool
}

func newStreamRules(t *setting.Topic) (r streamRules) {
	r.isStream = t.NATSStream != "" || t.NATSSubjects != ""
	s := setting.ParseStream(t.NATSStream)
	subjects := setting.Subjects(t.NATSSubjects)
	r.prefix = setting.KeyPrefix(t.NATSPrefix, t.NATSSubjects, t.NATSStream)
	r.rollsUp = s.Config.AllowRollup || r.isStream && t.NATSStream == "" && t.CleanupCompact
	switch {
	case s.Shared:
	case s.Restoring:
		r.closed = "is being restored from a backup"
	case s.Config.Sealed:
		r.closed = "is sealed"
	case s.Config.Mirror != nil:
		r.closed = "mirrors the stream " + s.Config.Mirror.Name
	case len(subjects) == 0, s.Config.Transform != nil, slices.Contains(subjects, string(r.prefix)+">"):
	default:
		r.subjects = &subject.Routes[bool]{}
		for _, one := range subjects {
			r.subjects.Add(one, true)
		}
	}
	return r
}

const (
	// checkedBytesMax limits the records whose keys are checked, since a key is read as a whole.
	checkedBytesMax = 32 << 20
	// shownSubjectMax is how much of a subject an error repeats.
	shownSubjectMax = 200
)

// check returns why the stream refuses a valid batch; nil if it does not.
func (r *streamRules) check(topic string, b record.Batch, decompressedMax int64) *record.ProduceError {
	if r.closed != "" {
		return &record.ProduceError{Code: int16(message.PolicyViolation),
			Message: fmt.Sprintf("the topic %s takes no records: its JetStream stream %s", topic, r.closed)}
	}
	if r.keepsAll {
		if refusal := refuseRollup(topic, b, min(decompressedMax, checkedBytesMax)); refusal != nil {
			return refusal
		}
	}
	if r.subjects == nil {
		return nil
	}
	records := record.OpenStream(b, min(decompressedMax, checkedBytesMax))
	defer records.Close()
	records.KeepKeys = true
	var one record.Entry
	for index := int32(0); records.Next(&one); index++ {
		s, taken := r.prefix.Subject(one.Key), false
		r.subjects.Visit(s, func(bool) { taken = true })
		if !taken {
			why := fmt.Sprintf("the key stands for the subject %.*q, which is not among the nats.subjects of the topic %s: "+
				"use another key, or give the stream the subject %s>", shownSubjectMax, s, topic, r.prefix)
			return &record.ProduceError{Code: int16(message.InvalidRecord), Message: why, Records: []record.RecordError{{Index: index, Message: why}}}
		}
	}
	return refuseUnread(topic, records)
}

// refuseRollup refuses a batch with a record that replaces all messages of the stream.
func refuseRollup(topic string, b record.Batch, most int64) *record.ProduceError {
	if b.Attributes().Codec() == record.None && !bytes.Contains(b, []byte(rights.RollupHeader)) {
		return nil
	}
	records := record.OpenStream(b, most)
	defer records.Close()
	var one record.Record
	for records.NextRecord(&one, most) {
		var h record.Header
		for headers := one.Headers; headers.Next(&h); {
			if rights.IsRollupOfAll(string(h.Key), string(h.Value)) {
				return &record.ProduceError{Code: int16(message.TopicAuthorizationFailed),
					Message: "the header Nats-Rollup: all needs the right to delete the topic " + topic}
			}
		}
	}
	return refuseUnread(topic, records)
}

// refuseUnread refuses a batch that was too large to be read to its end.
func refuseUnread(topic string, records *record.Stream) *record.ProduceError {
	if records.Err() != nil {
		return &record.ProduceError{Code: int16(message.MessageTooLarge),
			Message: fmt.Sprintf("the stream of the topic %s takes batches of up to %d bytes before compression", topic, checkedBytesMax)}
	}
	return nil
}
