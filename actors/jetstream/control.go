package jetstream

import (
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/admission"
	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/jetstream/lookup"
	"github.com/troupe-broker/troupe/actors/jetstream/saving"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/index"
)

// requestNext begins the subjects of requests for a consumer's messages.
const requestNext = "$JS.API.CONSUMER.MSG.NEXT."

// noResponders is what a NATS server answers if nobody is subscribed to a request's subject.
const noResponders = "NATS/1.0 503\r\n\r\n"

// control handles the messages that a stream's leader takes itself: requests for messages,
// acknowledgements, answers to flow control, and direct gets.
func (s *Stream) control(c stage.Context, m *message.NATSMessage) {
	tokens := strings.Split(m.Subject, ".")
	switch {
	case tokens[1] == "ACK" && len(tokens) > 3:
		s.ack(c, tokens[3], m)
	case tokens[1] == "FC" && len(tokens) > 3:
		if k := s.consumers[tokens[3]]; k != nil {
			a := k.FlowControl(c.Now(), m.Subject, receivedBy(m.Header))
			s.acked(c, k, &a, nil)
		}
	case tokens[1] == "SNAPSHOT":
		s.transfer(c, tokens, m)
	case m.Reply != "" && admission.RequiresHigherLevel(content.ParseHeader(m.Header)):
		s.directStatus(m, levelStatus)
	case strings.HasPrefix(m.Subject, requestNext) && len(tokens) > 6 && m.Reply != "":
		k := s.consumers[tokens[6]]
		if k == nil {
			s.send(message.NATSMessage{Subject: m.Reply, Header: []byte(noResponders)})
			return
		}
		s.deliver(k, k.Request(c.Now(), m.Reply, m.Data, readersOf(c, s.name, s.interest(c))))
		s.agenda.wake(k.Name)
	case !strings.HasPrefix(m.Subject, directGetPrefix) || m.Reply == "":
	case len(s.reader.outputs) >= outputsMax:
		s.refused++
		s.send(message.NATSMessage{Subject: m.Reply, Header: []byte("NATS/1.0 429 Too Many Requests\r\n\r\n")})
	case s.publisher.IsPending(lastFor(m)):
		s.publisher.Hold(&apiRequest{directGet: m})
	default:
		s.directGet(c, m)
	}
}

// levelStatus refuses a request for messages that requires a higher level.
const levelStatus = "412 Required Api Level"

// outputsMax limits the messages that wait to be read when a direct get is taken. A short request
// can ask for lookup.BatchMax of them.
const outputsMax = 2 * lookup.BatchMax

// directGetPrefix begins the subjects of direct gets. The stream's name follows.
const directGetPrefix = "$JS.API.DIRECT.GET."

// lastFor returns the subject whose last message a direct get asks for in its own subject; empty if
// there is none.
func lastFor(m *message.NATSMessage) string {
	_, last, _ := strings.Cut(m.Subject[len(directGetPrefix):], ".")
	return last
}

// ack passes an acknowledgement to its consumer.
func (s *Stream) ack(c stage.Context, name string, m *message.NATSMessage) {
	k := s.consumers[name]
	if k == nil || k.Config.AckPolicy == server.AckNone {
		if m.Reply != "" { // the client waits for an answer
			s.send(message.NATSMessage{Subject: m.Reply, Header: []byte(noResponders)})
		}
		return
	}
	at, _, _ := strings.Cut(m.Subject, "@")
	s.advisor.ackReceived(c, k, at, m.Data)
	a := k.Ack(c.Now(), at, m.Reply, m.Data, readersOf(c, s.name, s.interest(c)))
	s.deliver(k, a.Deliver)
	s.expireConsumer(c, k)
	var answer func(c stage.Context)
	if a.Answer && m.Reply != "" {
		answer = func(stage.Context) { s.confirmAck(k, m.Reply) }
	}
	s.acked(c, k, &a, answer)
}

// confirmAck confirms an acknowledgement after the deliveries that are being read. One of them may
// repeat the acknowledged message, and must not follow the confirmation.
func (s *Stream) confirmAck(k *consumer.Consumer, to string) {
	if !s.hasOutputs(k) {
		s.send(message.NATSMessage{Subject: to})
		return
	}
	s.output(k, 0, func(stage.Context, *Record) { s.send(message.NATSMessage{Subject: to}) })
}

// receivedBy reads from the answer to flow control what the client has.
func receivedBy(header []byte) (p consumer.Position) {
	if len(header) == 0 {
		return p
	}
	all := content.ParseHeader(header)
	of := func(name string) uint64 {
		text := content.Value(all, name)
		n, _ := strconv.ParseUint(text, 10, 64)
		return n
	}
	return consumer.Position{Consumer: of(server.JSLastConsumerSeq), Stream: of(server.JSLastStreamSeq)}
}

// acked takes over the result of an acknowledgement. answer confirms it; nil: nobody waits.
// A repeated acknowledgement changes nothing, but the first one may not be stored yet.
func (s *Stream) acked(c stage.Context, k *consumer.Consumer, a *consumer.Acked, answer func(c stage.Context)) {
	s.agenda.wake(k.Name)
	if s.definition.Stream.Retention != server.LimitsPolicy {
		s.removeDone(c, a.Done)
	}
	switch {
	case isSaved(k) && (a.Changed || answer != nil && s.saver.Unsaved(saving.Progress(k.Name))):
		s.save(c, answer, saving.Progress(k.Name))
	case answer != nil:
		answer(c)
	}
}

// removeDone removes those of the messages that no consumer or copier needs any more.
func (s *Stream) removeDone(c stage.Context, sequences []uint64) {
	s.updateCopiers(c)
	var done []index.Message
	for _, sequence := range sequences {
		m, ok := s.content.Get(sequence)
		if ok && !s.isNeeded(m) {
			s.content.Remove(sequence)
			done = append(done, m)
		}
	}
	if len(done) > 0 {
		s.deleteForGood(c, done, nil)
	}
}

// isNeeded reports whether a consumer or a copier needs a message.
func (s *Stream) isNeeded(m index.Message) bool {
	return s.copiers.Need(m.Sequence, m.Subject) ||
		slices.ContainsFunc(s.agenda.concerned(m), func(k *consumer.Consumer) bool { return k.NeedsAck(m) })
}

// removed reports removed messages to the consumers, and has their records deleted.
func (s *Stream) removed(c stage.Context, all []index.Message) {
	s.noteRemoved(c, all)
	for _, m := range all {
		s.removed1(m)
	}
}

// replaced reports a message to the consumers that a later one with its key has replaced.
func (s *Stream) replaced(c stage.Context, m index.Message) {
	if s.active {
		s.applyDeletion(c, s.deleted.TrimSoon())
	}
	s.removed1(m)
}

func (s *Stream) removed1(m index.Message) {
	for _, k := range s.agenda.concerned(m) {
		k.Removed(m)
	}
}
