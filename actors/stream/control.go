package stream

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/stream/consumer"
	"github.com/troupe-broker/troupe/actors/stream/content"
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
	case m.Reply != "" && requiresHigherLevel(content.ParseHeader(m.Header)):
		s.directStatus(m.Reply, levelStatus)
	case strings.HasPrefix(m.Subject, requestNext) && len(tokens) > 6 && m.Reply != "":
		k := s.consumers[tokens[6]]
		if k == nil {
			s.send(message.NATSMessage{Subject: m.Reply, Header: []byte(noResponders)})
			return
		}
		s.deliver(k.Request(c.Now(), m.Reply, m.Data, s.interest(c)))
		s.agenda.wake(k.Name)
	case !strings.HasPrefix(m.Subject, directGetPrefix) || m.Reply == "":
	case s.writer.isPending(lastFor(m)):
		s.writer.queue = append(s.writer.queue, publish{request: &apiRequest{directGet: m}})
	default:
		s.directGet(c, m)
	}
}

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
	s.adviseAck(c, name, at, m.Data)
	a := k.Ack(c.Now(), at, m.Reply, m.Data, s.interest(c))
	s.deliver(a.Deliver)
	s.expireConsumer(c, k)
	var answer func(c stage.Context)
	if a.Answer && m.Reply != "" {
		answer = func(stage.Context) { s.confirmAck(m.Reply) }
	}
	s.acked(c, k, &a, answer)
}

// confirmAck confirms an acknowledgement after the deliveries that are being read. One of them may
// repeat the acknowledged message, and must not follow the confirmation.
func (s *Stream) confirmAck(to string) {
	if len(s.reader.outputs) == 0 {
		s.send(message.NATSMessage{Subject: to})
		return
	}
	s.output(0, func(stage.Context, *Record) { s.send(message.NATSMessage{Subject: to}) })
}

// receivedBy reads from the answer to flow control what the client has.
func receivedBy(header []byte) (p consumer.Position) {
	if len(header) == 0 {
		return p
	}
	all := content.ParseHeader(header)
	of := func(name string) uint64 {
		text, _ := content.Get(all, name)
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
	case isSaved(k) && (a.Changed || answer != nil && s.saver.unsaved(progressValue+k.Name)):
		s.save(c, answer, progressValue+k.Name)
	case answer != nil:
		answer(c)
	}
}

// removeDone removes those of the messages that no consumer needs any more.
func (s *Stream) removeDone(c stage.Context, sequences []uint64) {
	var done []index.Message
	for _, sequence := range sequences {
		m, ok := s.content.Get(sequence)
		if ok && !slices.ContainsFunc(s.agenda.concerned(m), func(k *consumer.Consumer) bool { return k.NeedsAck(m) }) {
			s.content.Remove(sequence)
			done = append(done, m)
		}
	}
	if len(done) > 0 {
		s.deleteForGood(c, done, nil)
	}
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
		s.trimSoon(c)
	}
	s.removed1(m)
}

func (s *Stream) removed1(m index.Message) {
	for _, k := range s.agenda.concerned(m) {
		k.Removed(m)
	}
}

// directGet answers a request for messages without JetStream's API around them. The message follows
// as it is, with headers about its place.
func (s *Stream) directGet(c stage.Context, m *message.NATSMessage) {
	q := server.JSApiMsgGetRequest{LastFor: lastFor(m)}
	if q.LastFor == "" {
		if problem := readDirect(m.Data, &q); problem != "" {
			s.directStatus(m.Reply, "408 "+problem)
			return
		}
	}
	if q.Batch > 0 || q.MaxBytes > 0 || len(q.MultiLastFor) > 0 {
		s.directBatch(m.Reply, &q)
		return
	}
	found, err := s.findMessage(&q)
	if err != nil {
		text := "404 Message Not Found"
		if !server.IsNatsErr(err, server.JSNoMessageFoundErr) {
			text = "408 Bad Request"
		}
		s.directStatus(m.Reply, text)
		return
	}
	s.output(found, func(c stage.Context, r *Record) {
		if r == nil {
			s.send(message.NATSMessage{Subject: m.Reply, Header: []byte("NATS/1.0 404 Message Not Found\r\n\r\n"), Answer: true})
			return
		}
		s.send(message.NATSMessage{Subject: m.Reply, Header: s.placeHeader(r), Data: r.Data, Answer: true})
	})
}

// readDirect reads a request for messages, and returns what is wrong with it.
func readDirect(data []byte, q *server.JSApiMsgGetRequest) (problem string) {
	if len(data) == 0 {
		return "Empty Request"
	}
	if json.Unmarshal(data, q) != nil {
		return "Malformed Request"
	}
	last, next, several, since := q.LastFor != "", q.NextFor != "", len(q.MultiLastFor) > 0, q.StartTime != nil
	switch {
	case q.Seq == 0 && !last && !next && !several && !since:
		return "Empty Request"
	case last && (q.Seq > 0 || since || next || q.Batch > 0 || several), since && q.Seq > 0, next && several, q.UpToSeq > 0 && q.UpToTime != nil:
		return "Bad Request"
	}
	return ""
}

func (s *Stream) directStatus(to, text string) {
	s.output(0, func(c stage.Context, _ *Record) {
		s.send(message.NATSMessage{Subject: to, Header: []byte("NATS/1.0 " + text + "\r\n\r\n")})
	})
}

// placeHeader returns the message's headers with those about its place in the stream.
func (s *Stream) placeHeader(r *Record, more ...string) []byte {
	return r.header(append([]string{server.JSStream, s.name, server.JSSubject, r.Subject, server.JSSequence, strconv.FormatInt(r.Offset+1, 10),
		server.JSTimeStamp, time.UnixMilli(r.Time).UTC().Format(time.RFC3339Nano)}, more...)...)
}

// filtersOf returns the filters for a subject; an empty one is no filter.
func filtersOf(subject string) []string {
	if subject == "" {
		return nil
	}
	return []string{subject}
}

// findMessage returns the sequence of the message that a request asks for.
func (s *Stream) findMessage(q *server.JSApiMsgGetRequest) (sequence uint64, err error) {
	switch {
	case q.Seq > 0 && q.LastFor != "", q.Seq == 0 && q.LastFor == "" && q.NextFor == "" && q.StartTime == nil, q.LastFor != "" && q.NextFor != "":
		return 0, server.NewJSBadRequestError()
	case q.LastFor != "":
		sequence = s.content.Last(q.LastFor)
	case q.NextFor == "" && q.StartTime == nil:
		if s.content.Has(q.Seq) {
			sequence = q.Seq
		}
	default:
		from := q.Seq
		if q.StartTime != nil {
			from = s.content.AtTime(q.StartTime.UnixMilli())
		}
		m, _ := s.content.Next(from, filtersOf(q.NextFor))
		sequence = m.Sequence
	}
	if sequence == 0 {
		return 0, server.NewJSNoMessageFoundError()
	}
	return sequence, nil
}

// directBatchMax limits the messages of one answer.
const directBatchMax = 1024

// directBatch answers a request for several messages, with a status after the last one.
func (s *Stream) directBatch(to string, q *server.JSApiMsgGetRequest) {
	var found []index.Message
	if len(q.MultiLastFor) > 0 {
		found = s.lastMessages(q)
		if len(found) > directBatchMax {
			s.directStatus(to, "413 Too Many Results")
			return
		}
	} else {
		from := max(q.Seq, 1)
		if q.StartTime != nil {
			from = s.content.AtTime(q.StartTime.UnixMilli())
		}
		filters := filtersOf(q.NextFor)
		for len(found) < directBatchMax {
			m, ok := s.content.Next(from, filters)
			if !ok {
				break
			}
			found = append(found, m)
			from = m.Sequence + 1
			if len(found) == max(q.Batch, 1) {
				break
			}
		}
	}
	if len(found) == 0 {
		status := "404 Message Not Found"
		if len(q.MultiLastFor) > 0 {
			status = "404 No Results"
		}
		s.directStatus(to, status)
		return
	}
	s.sendBatchOf(to, found, q)
}

// lastMessages returns the last message of each subject that a request names, in order. It stops
// at the first one above directBatchMax.
func (s *Stream) lastMessages(q *server.JSApiMsgGetRequest) (found []index.Message) {
	upTo := q.UpToSeq
	if q.UpToTime != nil {
		upTo = s.content.AtTime(q.UpToTime.UnixMilli()) - 1
	}
	s.content.Subjects(q.MultiLastFor, func(name string, one index.Subject) {
		if len(found) > directBatchMax || one.Last < q.Seq || upTo > 0 && one.From() > upTo {
			return
		}
		m, ok := s.content.Get(one.Last)
		if upTo > 0 && one.Last > upTo {
			ok = false
			for at, more := s.content.Next(0, []string{name}); more && at.Sequence <= upTo; at, more = s.content.Next(at.Sequence+1, []string{name}) {
				m = at
				ok = true
			}
		}
		if ok && m.Sequence >= q.Seq {
			found = append(found, m)
		}
	})
	slices.SortFunc(found, func(a, b index.Message) int { return cmp.Compare(a.Sequence, b.Sequence) })
	return found
}

// sendBatchOf sends messages, each with the number of those that are left.
func (s *Stream) sendBatchOf(to string, found []index.Message, q *server.JSApiMsgGetRequest) {
	if q.Batch > 0 && len(found) > q.Batch {
		found = found[:q.Batch]
	}
	last := found[len(found)-1].Sequence
	left := s.content.Count(found[0].Sequence, filtersOf(q.NextFor))
	if len(q.MultiLastFor) > 0 {
		left = uint64(len(found))
	}
	bytes, before := 0, uint64(0)
	for _, m := range found {
		bytes += int(m.Size)
		if q.MaxBytes > 0 && bytes > q.MaxBytes && before > 0 {
			break
		}
		left--
		more := []string{server.JSNumPending, strconv.FormatUint(left, 10), server.JSLastSequence, strconv.FormatUint(before, 10)}
		before = m.Sequence
		s.output(m.Sequence, func(c stage.Context, r *Record) {
			if r != nil {
				s.send(message.NATSMessage{Subject: to, Header: s.placeHeader(r, more...), Data: r.Data})
			}
		})
	}
	end := "204 EOB\r\n" + server.JSNumPending + ": " + strconv.FormatUint(left, 10) + "\r\n" + server.JSLastSequence + ": " + strconv.FormatUint(before, 10)
	if len(q.MultiLastFor) > 0 {
		end += "\r\n" + server.JSUpToSequence + ": " + strconv.FormatUint(max(last, q.UpToSeq), 10)
	}
	s.directStatus(to, end)
}
