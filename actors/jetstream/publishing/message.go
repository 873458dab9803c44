package publishing

import (
	"errors"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/admission"
	"github.com/troupe-broker/troupe/actors/jetstream/batches"
	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/record"
)

// Message is a message on its way to the log.
type Message struct {
	admission.Message
	// Key is that of its record.
	Key []byte
	// Offset is set once its batch is Ready.
	Offset int64

	reply   string
	repeats *repeats // nil: the message has no id
	// isOwn is set if the stream has made the message itself.
	isOwn bool
	// marker is set if the message reports that its subject has lost its last message.
	marker bool
	// tombstone is set if the record's value is null whatever the headers are.
	tombstone bool
	// gap is how many offsets are left out before the message.
	gap int32
	// result ends the acknowledgement: more fields in JSON, each after a comma.
	result string
	// fast is the message's place in a fast batch, if it belongs to one.
	fast batches.Place
}

func (m *Message) header(name string) string { return content.Value(m.Headers, name) }

func (m *Message) size() int { return content.Size(m.Subject, m.Headers, m.Data) }

// value returns that of the message's record.
func (m *Message) value() []byte {
	if m.tombstone {
		return nil
	}
	return content.RecordValue(m.Headers, m.Data)
}

// recordOverhead is the most that a record has besides its key, value and headers, and
// headerOverhead the same for a header.
const (
	recordOverhead = 40
	headerOverhead = 10
)

// recordBytes is the most that the message's record takes in a batch.
func (m *Message) recordBytes() int {
	n := recordOverhead + len(m.Key) + len(m.Data)
	for _, h := range m.Headers {
		n += headerOverhead + len(h.Key) + len(h.Value)
	}
	return n
}

// removeLevel removes the header that requires a level of JetStream's API, which is not stored.
func (m *Message) removeLevel() {
	m.Headers = slices.DeleteFunc(m.Headers, func(h record.Header) bool { return string(h.Key) == server.JSRequiredApiLevel })
}

var errNoKey = errors.New("no record key stands for the subject: it is not UTF-8, or it escapes a key that has another subject")

// Publish checks a client's message and queues it. subject is the one under which it is stored.
func (p *Publisher[R]) Publish(v *View, subject string, in *message.NATSMessage) *Effects[R] {
	if p.isFlooded(v.Queues) {
		p.publishFlooded(v, subject, in)
	} else {
		p.publish(v, subject, in)
	}
	return p.takeEffects()
}

// replyOf returns where the response to a message goes; empty: it gets none.
func (v *View) replyOf(in *message.NATSMessage) string {
	if v.Definition.Stream.NoAck {
		return ""
	}
	return in.Reply
}

func (p *Publisher[R]) publish(v *View, subject string, in *message.NATSMessage) {
	m := Message{Message: admission.Message{Subject: subject, Time: v.Now.UnixMilli(), Data: in.Data}}
	m.reply = v.replyOf(in)
	header, owner := message.CutBatchOwner(in.Header)
	if len(header) > 0 {
		m.Headers = content.ParseHeader(header)
	}
	switch err := p.admit(v, &m, len(header)); {
	case err != nil:
		p.refuse(v.Name, m.reply, err)
	case strings.HasSuffix(m.reply, server.FastBatchSuffix):
		p.publishFast(v, owner, &m)
	case m.header(server.JSBatchId) != "":
		p.publishAtomic(v, owner, &m)
	default:
		p.publishChecked(v, &m)
	}
}

// admit gives a message its key, or returns why it is refused whatever its headers are.
func (p *Publisher[R]) admit(v *View, m *Message, headerBytes int) *server.ApiError {
	if v.PromotedTo != "" {
		return server.NewJSStreamStoreFailedError(errors.New(setting.PromotedReason(v.PromotedTo)))
	}
	key, ok := v.Definition.Prefix.Key(m.Subject)
	if !ok {
		return server.NewJSStreamStoreFailedError(errNoKey)
	}
	m.Key = key
	err := v.Rules().CheckSize(headerBytes, len(m.Data))
	if err == nil && !content.Fits(m.Subject, m.size()) {
		return server.NewJSStreamMessageExceedsMaximumError()
	}
	return err
}

// publishChecked queues a message if its headers are right.
func (p *Publisher[R]) publishChecked(v *View, m *Message) {
	if err := v.Rules().CheckHeaders(&m.Message); err != nil {
		p.refuseMessage(v.Name, m, err)
		return
	}
	p.enqueue(&entry[R]{Message: *m})
}

// PublishOwn queues a message that the stream has made itself, unless no key stands for its
// subject. Nothing else is checked, and nobody gets a response.
func (p *Publisher[R]) PublishOwn(v *View, subject string, headers []record.Header, data []byte) (queued bool) {
	return p.enqueueOwn(v, Message{Message: admission.Message{Subject: subject, Headers: headers, Data: data}})
}

// PublishMarkers queues markers for subjects that lost their last message to its age. One is left
// out if its subject gets another message first, which it would replace. The result is false if the
// stream has no markers.
func (p *Publisher[R]) PublishMarkers(v *View, subjects []string) (enabled bool) {
	ttl := v.Definition.Stream.SubjectDeleteMarkerTTL
	if ttl <= 0 || v.Definition.Restoring {
		return false
	}
	for _, name := range subjects {
		p.enqueueOwn(v, Message{marker: true, Message: admission.Message{Subject: name, Checked: true, Headers: []record.Header{
			{Key: []byte(server.JSMarkerReason), Value: []byte(server.JSMarkerReasonMaxAge)},
			{Key: []byte(server.JSMessageTTL), Value: []byte(ttl.String())},
		}}})
	}
	return true
}

func (p *Publisher[R]) enqueueOwn(v *View, m Message) (queued bool) {
	key, ok := v.Definition.Prefix.Key(m.Subject)
	if ok {
		m.Key = key
		m.isOwn = true
		m.Time = v.Now.UnixMilli()
		p.enqueue(&entry[R]{Message: m})
	}
	return ok
}
