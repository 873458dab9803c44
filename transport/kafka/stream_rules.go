package kafka

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/subject"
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
	// onlyDotted is set if the subjects cover all keys but those that begin with a dot.
	onlyDotted bool
	// transformFrom and transformTo match the subjects that the stream's transform replaces and gives;
	// empty: it has none. A record is stored as it is, so its key must stand for the final subject.
	transformFrom, transformTo string
	// producer decides on the headers that act on other messages; nil: there is no access control.
	// They may do so in a copy of the stream, or after its settings have changed.
	producer *rights.Producer
	// hasSchedules is set if a record's headers can make it a schedule.
	hasSchedules bool
}

func newStreamRules(t *setting.Topic) (r streamRules) {
	r.isStream = t.NATSStream != "" || t.NATSSubjects != ""
	s := setting.ParseStream(t.NATSStream)
	r.hasSchedules = s.Config.AllowsSchedules
	subjects := setting.Subjects(t.NATSSubjects)
	r.prefix = setting.KeyPrefix(t.NATSPrefix, t.NATSSubjects, t.NATSStream)
	switch {
	case s.Shared:
	case s.Restoring:
		r.closed = "is being restored from a backup"
	case s.Config.Sealed:
		r.closed = "is sealed"
	case s.Config.Mirror != nil:
		r.closed = "mirrors the stream " + s.Config.Mirror.Name
	case s.Config.RefusesPerSubject:
		r.closed = "has discard_new_per_subject, which only NATS clients can obey. Publish with NATS, or turn that off"
	case len(subjects) > 0:
		if t := s.Config.Transform; t != nil && t.Destination != "" {
			r.transformFrom = cmp.Or(t.Source, ">")
			r.transformTo = destinationFilter(t.Destination)
		}
		r.onlyDotted = r.transformTo == "" && slices.Contains(subjects, string(r.prefix)+">")
		r.subjects = &subject.Routes[bool]{}
		for _, one := range subjects {
			r.subjects.Add(one, true)
		}
	}
	return r
}

// oneToken and severalTokens find the placeholders in a token of a transform's destination.
var (
	oneToken      = regexp.MustCompile(`^\$\d+$|\{\{`)
	severalTokens = regexp.MustCompile(`(?i)\{\{\s*(split|slice)`)
)

// destinationFilter returns a filter that matches every subject that a transform can give.
func destinationFilter(destination string) string {
	tokens := strings.Split(destination, ".")
	for i, token := range tokens {
		switch {
		case severalTokens.MatchString(token):
			return strings.Join(append(tokens[:i], ">"), ".")
		case oneToken.MatchString(token):
			tokens[i] = "*"
		}
	}
	return strings.Join(tokens, ".")
}

const (
	// checkedBytesMax limits the records whose headers are checked, since each is read as a whole.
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
	if r.producer != nil {
		if refusal := r.checkHeaders(topic, b, min(decompressedMax, checkedBytesMax)); refusal != nil {
			return refusal
		}
	}
	if r.subjects == nil {
		return nil
	}
	records := record.OpenStream(b, decompressedMax)
	defer records.Close()
	records.KeepKeys = true
	records.KeptKeyMax = message.NATSSubjectMax // a longer key counts as none
	var one record.Entry
	for index := int32(0); records.Next(&one); index++ {
		if why := r.checkKey(topic, one.Key); why != "" {
			return &record.ProduceError{Code: int16(message.InvalidRecord), Message: why, Records: []record.RecordError{{Index: index, Message: why}}}
		}
	}
	return nil
}

// checkKey returns why the stream can have no message with a key's subject; empty if it can.
func (r *streamRules) checkKey(topic string, key []byte) string {
	if r.onlyDotted && !bytes.HasPrefix(key, []byte(".")) {
		return ""
	}
	s, taken := r.prefix.Subject(key), false
	r.subjects.Visit(s, func(bool) { taken = true })
	switch {
	case r.transformTo != "" && subject.Matches(s, r.transformTo):
		return ""
	case r.transformTo != "" && (!taken || subject.Matches(s, r.transformFrom)):
		example, _ := r.prefix.Key(r.transformTo)
		return fmt.Sprintf("the key stands for the subject %.*q, but the stream of the topic %s transforms subjects to %s, "+
			"and records are stored as they are: use a key of the form %s", shownSubjectMax, s, topic, r.transformTo, example)
	case taken:
		return ""
	case !strings.HasPrefix(s, string(r.prefix)):
		return fmt.Sprintf("a key that begins with a dot stands for a whole subject, and %.*q is not among the nats.subjects "+
			"of the topic %s: use another key", shownSubjectMax, s, topic)
	}
	return fmt.Sprintf("the key stands for the subject %.*q, which is not among the nats.subjects of the topic %s: "+
		"use another key, or give the stream the subject %s>", shownSubjectMax, s, topic, r.prefix)
}

// checkHeaders refuses a batch with a header for which the producer lacks a right.
func (r *streamRules) checkHeaders(topic string, b record.Batch, most int64) *record.ProduceError {
	if b.Attributes().Codec() == record.None && !bytes.Contains(b, []byte(rights.HeaderPrefix)) {
		return nil
	}
	records := record.OpenStream(b, most)
	defer records.Close()
	var one record.Record
	for records.NextRecord(&one, most) {
		if refusal := r.checkAuthor(one.Headers); refusal != nil {
			return refusal
		}
		var h record.Header
		for headers := one.Headers; headers.Next(&h); {
			if a, lacks := r.producer.Lacks(topic, h); lacks {
				return &record.ProduceError{Code: int16(message.TopicAuthorizationFailed),
					Message: fmt.Sprintf("the header %s: %.*s needs the right to %s the topic %.*s",
						h.Key, shownSubjectMax, h.Value, access.Word(a.Operation), shownSubjectMax, a.Name)}
			}
		}
	}
	if records.Err() != nil {
		return &record.ProduceError{Code: int16(message.MessageTooLarge),
			Message: fmt.Sprintf("the stream of the topic %s takes batches of up to %d bytes before compression", topic, checkedBytesMax)}
	}
	return nil
}

// checkAuthor refuses a schedule that would outlast its producer's rights.
func (r *streamRules) checkAuthor(headers record.Headers) *record.ProduceError {
	if !r.hasSchedules {
		return nil
	}
	missing := r.producer.MissingAuthor(headers)
	if missing == "" {
		return nil
	}
	return &record.ProduceError{Code: int16(message.InvalidRecord),
		Message: "a schedule runs with the rights of its author: give the record the header " + missing}
}
