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
const noResponders = "503"

// control handles the messages that a stream's leader takes itself: requests for messages,
// acknowledgements, answers to flow control, and direct gets.
func (s *Stream) control(c stage.Context, m *message.NATSMessage) {
	tokens := strings.Split(m.Subject, ".")
	switch {
	case tokens[1] == "ACK" && len(tokens) > 3:
		s.applyAck(c, s.consumers.ack(c, tokens[3], m))
	case tokens[1] == "FC" && len(tokens) > 3:
		s.applyAck(c, s.consumers.flowControl(c, tokens[3], m))
	case tokens[1] == "SNAPSHOT":
		if s.transfers.received(c, tokens, m) {
			s.finishRestore(c)
		}
	case m.Reply != "" && admission.RequiresHigherLevel(content.ParseHeader(m.Header)):
		s.reader.directStatus(m, levelStatus)
	case strings.HasPrefix(m.Subject, requestNext) && len(tokens) > 6 && m.Reply != "":
		s.consumers.pull(c, tokens[6], m)
	case !strings.HasPrefix(m.Subject, directGetPrefix) || m.Reply == "":
	case len(s.reader.outputs) >= outputsMax:
		s.refuseGet(m)
	case s.publisher.IsPending(lastFor(m)):
		s.publisher.Hold(&apiRequest{directGet: m})
	case s.mayRead(c):
		s.reader.directGet(c, m)
	default:
		s.serve(c, &apiRequest{directGet: m})
	}
}

// serveGet serves a direct get that has waited. Many of those are served at once, so the outputs
// that need no read are sent before one is refused.
func (s *Stream) serveGet(c stage.Context, m *message.NATSMessage) {
	if len(s.reader.outputs) >= outputsMax {
		s.reader.load(c)
	}
	if len(s.reader.outputs) >= outputsMax {
		s.refuseGet(m)
		return
	}
	s.reader.directGet(c, m)
}

// refuseGet refuses a direct get because too many wait.
func (s *Stream) refuseGet(m *message.NATSMessage) {
	s.outbox.refused++
	s.outbox.sendStatus(m.Reply, "429 Too Many Requests")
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

// pull passes a request for messages to its consumer.
func (cs *consumers) pull(c stage.Context, name string, m *message.NATSMessage) {
	k := cs.byName[name]
	if k == nil {
		cs.outbox.sendStatus(m.Reply, noResponders)
		return
	}
	cs.reader.deliver(k, k.Request(c.Now(), m.Reply, m.Data, readersOf(c, cs.replica.name, interestOf(c))))
	cs.agenda.wake(k.Name)
}

// ackEffects are what the stream does after an acknowledgement, in the order of the fields.
type ackEffects struct {
	// consumer has taken the acknowledgement; nil: there is nothing to do.
	consumer *consumer.Consumer
	// done are the messages that it does not need any more.
	done []uint64
	// save is set if its progress must be stored.
	save bool
	// confirm responds to the client; nil: nobody waits.
	confirm func(c stage.Context)
}

// ack passes an acknowledgement to its consumer.
func (cs *consumers) ack(c stage.Context, name string, m *message.NATSMessage) ackEffects {
	k := cs.byName[name]
	if k == nil || k.Config.AckPolicy == server.AckNone {
		if m.Reply != "" { // the client waits for an answer
			cs.outbox.sendStatus(m.Reply, noResponders)
		}
		return ackEffects{}
	}
	at, _, _ := strings.Cut(m.Subject, "@")
	cs.advisor.ackReceived(c, k, at, m.Data)
	a := k.Ack(c.Now(), at, m.Reply, m.Data, readersOf(c, cs.replica.name, interestOf(c)))
	cs.reader.deliver(k, a.Deliver)
	cs.expire(c, k)
	var confirm func(c stage.Context)
	if a.Answer && m.Reply != "" {
		confirm = func(stage.Context) { cs.confirmAck(k, m.Reply) }
	}
	return cs.acked(k, &a, confirm)
}

// confirmAck confirms an acknowledgement after the deliveries that are being read. One of them may
// repeat the acknowledged message, and must not follow the confirmation.
func (cs *consumers) confirmAck(k *consumer.Consumer, to string) {
	if !cs.reader.hasOutputs(k) {
		cs.outbox.send(message.NATSMessage{Subject: to})
		return
	}
	cs.reader.queue(k, 0, func(stage.Context, *Record) { cs.outbox.send(message.NATSMessage{Subject: to}) })
}

// flowControl passes an answer to flow control to its consumer.
func (cs *consumers) flowControl(c stage.Context, name string, m *message.NATSMessage) ackEffects {
	k := cs.byName[name]
	if k == nil {
		return ackEffects{}
	}
	a := k.FlowControl(c.Now(), m.Subject, receivedBy(m.Header))
	return cs.acked(k, &a, nil)
}

// receivedBy reads from the answer to flow control what the client has.
func receivedBy(header []byte) (p consumer.Position) {
	if len(header) == 0 {
		return p
	}
	all := content.ParseHeader(header)
	of := func(name string) uint64 {
		n, _ := strconv.ParseUint(content.Value(all, name), 10, 64)
		return n
	}
	return consumer.Position{Consumer: of(server.JSLastConsumerSeq), Stream: of(server.JSLastStreamSeq)}
}

// acked takes over the result of an acknowledgement. A repeated one changes nothing, but the first
// one may not be stored yet.
func (cs *consumers) acked(k *consumer.Consumer, a *consumer.Acked, confirm func(c stage.Context)) ackEffects {
	cs.agenda.wake(k.Name)
	save := isSaved(k) && (a.Changed || confirm != nil && cs.saver.Unsaved(saving.Progress(k.Name)))
	return ackEffects{consumer: k, done: a.Done, save: save, confirm: confirm}
}

// applyAck carries out what the consumers have decided.
func (s *Stream) applyAck(c stage.Context, out ackEffects) {
	if out.consumer != nil && s.replica.definition.Stream.Retention != server.LimitsPolicy {
		s.removeDone(c, out.done)
	}
	switch {
	case out.save:
		s.save(c, out.confirm, saving.Progress(out.consumer.Name))
	case out.confirm != nil:
		out.confirm(c)
	}
}

// removeDone removes those of the messages that no consumer or copier needs any more.
func (s *Stream) removeDone(c stage.Context, sequences []uint64) {
	s.updateCopiers(c)
	var done []index.Message
	for _, sequence := range sequences {
		m, ok := s.index.content.Get(sequence)
		if ok && !s.isNeeded(m) {
			s.index.content.Remove(sequence)
			done = append(done, m)
		}
	}
	if len(done) > 0 {
		s.deleteForGood(c, done, nil)
	}
}

// removeWithoutInterest removes messages that no consumer needs, with interest retention.
func (s *Stream) removeWithoutInterest(c stage.Context) {
	if s.replica.definition.Stream.Retention != server.InterestPolicy {
		return
	}
	var all []uint64
	for m, ok := s.index.content.Next(0, nil); ok; m, ok = s.index.content.Next(m.Sequence+1, nil) {
		all = append(all, m.Sequence)
	}
	s.removeDone(c, all)
}

// isNeeded reports whether a consumer or a copier needs a message.
func (s *Stream) isNeeded(m index.Message) bool {
	return s.copiers.Need(m.Sequence, m.Subject) ||
		slices.ContainsFunc(s.consumers.agenda.concerned(m), func(k *consumer.Consumer) bool { return k.NeedsAck(m) })
}

// removed reports removed messages to the consumers, and has their records deleted.
func (s *Stream) removed(c stage.Context, all []index.Message) {
	s.noteRemoved(c, all)
	for _, m := range all {
		s.consumers.agenda.removed(m)
	}
}

// removals returns removed for messages that come one at a time.
func (s *Stream) removals(c stage.Context) content.Sink {
	return func(m index.Message) { s.removed(c, []index.Message{m}) }
}

// replaced reports a message to the consumers that a later one with its key has replaced.
func (s *Stream) replaced(c stage.Context, m index.Message) {
	if s.active {
		s.applyDeletion(c, s.deleted.TrimSoon())
	}
	s.consumers.agenda.removed(m)
}
