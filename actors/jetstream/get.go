package jetstream

import (
	"cmp"
	"encoding/json"
	"iter"
	"slices"
	"strconv"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/index"
)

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
	if q.Batch > 0 || len(q.MultiLastFor) > 0 {
		s.directBatch(m.Reply, &q)
		return
	}
	found := s.findMessage(&q)
	if found == 0 {
		s.directStatus(m.Reply, "404 Message Not Found")
		return
	}
	bare := q.NoHeaders
	s.output(found, func(c stage.Context, r *Record) {
		if r == nil {
			s.send(message.NATSMessage{Subject: m.Reply, Header: []byte("NATS/1.0 404 Message Not Found\r\n\r\n"), Answer: true})
			return
		}
		if !canSend(c, r) {
			s.send(message.NATSMessage{Subject: m.Reply, Header: []byte("NATS/1.0 413 Message Too Large\r\n\r\n")})
			return
		}
		answer := message.NATSMessage{Subject: m.Reply, Data: r.Data, Answer: true}
		if !bare {
			answer.Header = s.placeHeader(r)
		}
		s.send(answer)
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
	several := len(q.MultiLastFor) > 0
	switch {
	case selectsNothing(q) && !several:
		return "Empty Request"
	case selectorsConflict(q), q.LastFor != "" && (q.Batch > 0 || several), q.NextFor != "" && several, q.UpToSeq > 0 && q.UpToTime != nil:
		return "Bad Request"
	}
	return ""
}

// selectsNothing reports whether a request has none of the fields that select one message.
func selectsNothing(q *server.JSApiMsgGetRequest) bool {
	return q.Seq == 0 && q.LastFor == "" && q.NextFor == "" && q.StartTime == nil
}

// selectorsConflict reports whether a request selects a message in ways that exclude each other.
func selectorsConflict(q *server.JSApiMsgGetRequest) bool {
	since := q.StartTime != nil
	return since && q.Seq > 0 || q.LastFor != "" && (q.Seq > 0 || since || q.NextFor != "")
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

// findMessage returns the sequence of the message that a valid request asks for; 0 if there is
// none.
func (s *Stream) findMessage(q *server.JSApiMsgGetRequest) uint64 {
	from := q.Seq
	switch {
	case q.LastFor != "":
		return s.content.Last(q.LastFor)
	case q.StartTime != nil:
		from = s.content.AtTime(q.StartTime.UnixMilli())
	case q.NextFor == "" && !s.content.Has(from):
		return 0
	case q.NextFor == "":
		return from
	}
	m, _ := s.content.Next(from, filtersOf(q.NextFor))
	return m.Sequence
}

// These limit one answer with several messages. Its last status reports how many are left.
const (
	directBatchMax = 1 << 16
	directBytesMax = 32 << 20
	// lastSubjectsMax limits the subjects whose last messages a request asks for. More are refused.
	lastSubjectsMax = 1024
)

// directBatch answers a request for several messages, with a status after the last one.
func (s *Stream) directBatch(to string, q *server.JSApiMsgGetRequest) {
	if len(q.MultiLastFor) > 0 {
		s.directLast(to, q)
		return
	}
	from, filters := max(q.Seq, 1), filtersOf(q.NextFor)
	if q.StartTime != nil {
		from = s.content.AtTime(q.StartTime.UnixMilli())
	}
	left := s.content.Count(from, filters)
	if left == 0 {
		s.directStatus(to, "404 Message Not Found")
		return
	}
	s.sendBatchOf(to, q, left, "", func(yield func(index.Message) bool) {
		for m, ok := s.content.Next(from, filters); ok && yield(m); {
			m, ok = s.content.Next(m.Sequence+1, filters)
		}
	})
}

// directLast answers a request for the last messages of several subjects. The status has the
// sequence up to which they are the last, so that a client can ask for the rest of the same state.
func (s *Stream) directLast(to string, q *server.JSApiMsgGetRequest) {
	upTo := cmp.Or(q.UpToSeq, s.content.State().Last)
	if q.UpToTime != nil {
		upTo = max(s.content.AtTime(q.UpToTime.UnixMilli()), 1) - 1
	}
	found := s.lastMessages(q.MultiLastFor, upTo)
	switch {
	case len(found) == 0:
		s.directStatus(to, "404 No Results")
	case len(found) > lastSubjectsMax:
		s.directStatus(to, "413 Too Many Results")
	default:
		found = slices.DeleteFunc(found, func(m index.Message) bool { return m.Sequence < q.Seq })
		q.NoHeaders = false // a NATS server sends them
		s.sendBatchOf(to, q, uint64(len(found)), "\r\n"+server.JSUpToSequence+": "+strconv.FormatUint(upTo, 10), slices.Values(found))
	}
}

// lastMessages returns the last message up to a sequence of each subject that matches, in order. It
// stops at the first one above lastSubjectsMax.
func (s *Stream) lastMessages(filters []string, upTo uint64) (found []index.Message) {
	s.content.Subjects(filters, func(name string, one index.Subject) {
		if len(found) > lastSubjectsMax || one.From() > upTo {
			return
		}
		m, ok := s.content.Get(one.Last)
		if one.Last > upTo {
			ok = false
			for at, more := s.content.Next(0, []string{name}); more && at.Sequence <= upTo; at, more = s.content.Next(at.Sequence+1, []string{name}) {
				m = at
				ok = true
			}
		}
		if ok {
			found = append(found, m)
		}
	})
	slices.SortFunc(found, func(a, b index.Message) int { return cmp.Compare(a.Sequence, b.Sequence) })
	return found
}

// sendBatchOf sends the first of so many messages, each with the number of those that are left. The
// status at the end has more headers.
func (s *Stream) sendBatchOf(to string, q *server.JSApiMsgGetRequest, left uint64, more string, all iter.Seq[index.Message]) {
	count, bytes := directBatchMax, directBytesMax
	if q.Batch > 0 {
		count = min(count, q.Batch)
	}
	if q.MaxBytes > 0 {
		bytes = min(bytes, q.MaxBytes)
	}
	before, bare := uint64(0), q.NoHeaders
	for m := range all {
		left--
		place := []string{server.JSNumPending, strconv.FormatUint(left, 10), server.JSLastSequence, strconv.FormatUint(before, 10)}
		before = m.Sequence
		s.output(m.Sequence, func(c stage.Context, r *Record) {
			if r == nil || !canSend(c, r) {
				return
			}
			one := message.NATSMessage{Subject: to, Data: r.Data}
			if !bare {
				one.Header = s.placeHeader(r, place...)
			}
			s.send(one)
		})
		count--
		bytes -= int(m.Size) - overhead(&s.definition.Stream)
		if count == 0 || bytes <= 0 {
			break
		}
	}
	s.directStatus(to, "204 EOB\r\n"+server.JSNumPending+": "+strconv.FormatUint(left, 10)+"\r\n"+server.JSLastSequence+": "+strconv.FormatUint(before, 10)+more)
}
