package jetstream

import (
	"cmp"
	"strconv"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// speculation is the state that the stream will have once the messages before the next one are in
// the log.
type speculation struct {
	content  *content.Content
	last     uint64
	lastID   string
	subjects map[string]uint64 // the last message of each subject in the batch
	counts   map[string]uint64 // the messages of each subject in the batch
	messages uint64
	bytes    uint64
	// removes is set if the batch may remove the last message of a subject. Messages that expect one
	// then wait for the next batch.
	removes bool
	// counters are those that messages in the batch have changed, and known those in the log.
	counters map[string]*counter
	known    *counterCache
}

func (s *Stream) speculate() *speculation {
	x := &speculation{content: s.content, known: &s.writer.counters, last: s.content.NextSequence() - 1, lastID: s.content.LastID}
	x.messages, x.bytes = s.content.Totals()
	return x
}

// add records a message that goes into the batch.
func (x *speculation) add(p *publish) {
	x.last++
	x.lastID = p.id
	x.messages++
	c := &x.content.Config
	x.bytes += uint64(p.counted(c))
	x.removes = x.removes || c.MaxMsgs > 0 && x.messages > uint64(c.MaxMsgs) || c.MaxBytes > 0 && x.bytes > uint64(c.MaxBytes) ||
		len(p.Headers) > 0 && (content.Rollup(p.Headers) == server.JSMsgRollupAll || p.headerValue(server.JSScheduler) != "")
	if x.subjects == nil {
		x.subjects = map[string]uint64{}
		x.counts = map[string]uint64{}
	}
	x.subjects[p.Subject] = x.last
	x.counts[p.Subject]++
	if p.counter != nil {
		if x.counters == nil {
			x.counters = map[string]*counter{}
		}
		x.counters[p.Subject] = p.counter
	}
}

// counter returns a subject's counter; nil if it has none.
func (x *speculation) counter(name string) *counter {
	if n := x.counters[name]; n != nil {
		return n
	}
	if last := x.content.Last(name); last > 0 {
		return x.known.get(name, last)
	}
	return nil
}

// lastOf returns the sequence of the last message that matches a filter; 0 if there is none.
func (x *speculation) lastOf(filter string) uint64 {
	last := max(x.content.Last(filter), x.subjects[filter])
	if subject.Literal(filter) {
		return last
	}
	for name, sequence := range x.subjects {
		if sequence > last && subject.Matches(name, filter) {
			last = sequence
		}
	}
	return last
}

// expectations are the state of the stream that a message asks for. Empty values ask for nothing.
type expectations struct {
	last, lastID string
	// lastOfFilter is the sequence of the last message that matches filter.
	lastOfFilter, filter string
}

// expectationsOf returns what a message expects; nil: nothing.
func expectationsOf(r *Record) *expectations {
	e := expectations{last: r.headerValue(server.JSExpectedLastSeq), lastID: r.headerValue(server.JSExpectedLastMsgId), lastOfFilter: r.headerValue(server.JSExpectedLastSubjSeq)}
	if e == (expectations{}) {
		return nil
	}
	return &expectations{e.last, e.lastID, e.lastOfFilter, cmp.Or(r.headerValue(server.JSExpectedLastSubjSeqSubj), r.Subject)}
}

// checkSequence compares a sequence with the expected one. Text that is no number never matches.
func checkSequence(expected string, sequence uint64) *server.ApiError {
	if want, err := strconv.ParseUint(expected, 10, 64); err != nil || want != sequence {
		return server.NewJSStreamWrongLastSequenceError(sequence)
	}
	return nil
}

// check returns why a message is refused in this state.
func (x *speculation) check(p *publish) (err *server.ApiError) {
	e := cmp.Or(p.expected, &expectations{})
	if e.lastOfFilter != "" {
		err = checkSequence(e.lastOfFilter, x.lastOf(e.filter))
	}
	if err == nil && e.last != "" {
		err = checkSequence(e.last, x.last)
	}
	if err == nil && e.lastID != "" && e.lastID != x.lastID {
		err = server.NewJSStreamWrongLastMsgIDError(x.lastID)
	}
	if err == nil {
		err = x.checkRoom(p)
	}
	return err
}

// checkRoom is checkRoomAfter for a message that is in no atomic batch.
func (x *speculation) checkRoom(p *publish) *server.ApiError { return x.checkRoomAfter(nil, p) }

// earlierInBatch counts what precedes a message in its atomic batch.
type earlierInBatch struct{ messages, bytes, inSubject uint64 }

// checkRoomAfter refuses a message for which a stream that discards new messages has no room.
//
// A single message, for which earlier is nil, replaces the first one of a full subject. A message
// of an atomic batch does not, and the limit of its subject is checked last.
func (x *speculation) checkRoomAfter(earlier *earlierInBatch, p *publish) *server.ApiError {
	c := &x.content.Config
	if c.Discard != server.DiscardNew {
		return nil
	}
	e, size := cmp.Or(earlier, &earlierInBatch{}), uint64(p.counted(c))
	subjectFull := c.MaxMsgsPer > 0 && x.content.Subject(p.Subject).Count+x.counts[p.Subject]+e.inSubject >= uint64(c.MaxMsgsPer)
	subjectRefuses := subjectFull && c.DiscardNewPer && (!c.AllowRollup || content.Rollup(p.Headers) == "")
	replaces := subjectFull && earlier == nil
	switch {
	case c.MaxMsgs > 0 && x.messages+e.messages >= uint64(c.MaxMsgs) && !replaces:
		return server.NewJSStreamStoreFailedError(server.ErrMaxMsgs)
	case c.MaxBytes > 0 && x.bytes+e.bytes+size > uint64(c.MaxBytes) && (!replaces || !subjectRefuses && x.firstSize(p.Subject) < size):
		return server.NewJSStreamStoreFailedError(server.ErrMaxBytes)
	case subjectRefuses:
		return server.NewJSStreamStoreFailedError(server.ErrMaxMsgsPerSubject)
	}
	return nil
}

// firstSize returns what is counted for a subject's first message; 0 if the batch may have replaced
// it.
func (x *speculation) firstSize(name string) uint64 {
	if x.counts[name] > 0 {
		return 0
	}
	m, _ := x.content.Next(0, []string{name})
	return uint64(m.Size)
}
