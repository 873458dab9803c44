package admission

import (
	"cmp"
	"strconv"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// State is the state that a stream will have once the messages before the next one are in the log.
// It lasts while one record batch is built.
type State struct {
	// Last is the sequence of the last message. A mirror raises it to leave out sequences.
	Last uint64
	// Subjects has the sequence of the last message of each subject in the batch.
	Subjects map[string]uint64
	// Removes is set if the batch may remove the last message of a subject. Messages that expect one
	// then wait for the next batch.
	Removes bool

	rules    Rules
	content  *content.Content
	lastID   string
	counts   map[string]uint64 // the messages of each subject in the batch
	messages uint64
	bytes    uint64
	// counters are those that messages in the batch have changed, and known those in the log.
	counters map[string]*Counter
	known    *Counters
}

// NewState returns the state before the first message of a record batch.
func NewState(r Rules, c *content.Content, known *Counters) State {
	x := State{rules: r, content: c, known: known, Last: c.NextSequence() - 1, lastID: c.LastID}
	x.messages, x.bytes = c.Totals()
	return x
}

// Add records a message that goes into the batch.
func (x *State) Add(m *Message) {
	x.Last++
	x.lastID = m.ID
	x.messages++
	c := &x.content.Config
	x.bytes += uint64(m.counted(c))
	x.Removes = x.Removes || c.MaxMsgs > 0 && x.messages > uint64(c.MaxMsgs) || c.MaxBytes > 0 && x.bytes > uint64(c.MaxBytes) ||
		len(m.Headers) > 0 && (content.Rollup(m.Headers) == server.JSMsgRollupAll || m.header(server.JSScheduler) != "")
	if x.Subjects == nil {
		x.Subjects = map[string]uint64{}
		x.counts = map[string]uint64{}
	}
	x.Subjects[m.Subject] = x.Last
	x.counts[m.Subject]++
	if m.Counter != nil {
		if x.counters == nil {
			x.counters = map[string]*Counter{}
		}
		x.counters[m.Subject] = m.Counter
	}
}

// counter returns a subject's counter; nil if it has none.
func (x *State) counter(name string) *Counter {
	if n := x.counters[name]; n != nil {
		return n
	}
	if last := x.content.Last(name); last > 0 {
		return x.known.get(name, last)
	}
	return nil
}

// LastOf returns the sequence of the last message that matches a filter; 0 if there is none.
func (x *State) LastOf(filter string) uint64 {
	last := max(x.content.Last(filter), x.Subjects[filter])
	if subject.Literal(filter) {
		return last
	}
	for name, sequence := range x.Subjects {
		if sequence > last && subject.Matches(name, filter) {
			last = sequence
		}
	}
	return last
}

// Expectations are the state of the stream that a message asks for. Empty values ask for nothing.
type Expectations struct {
	last, lastID string
	// lastOfFilter is the sequence of the last message that matches filter.
	lastOfFilter, filter string
}

// expectationsOf returns what a message expects; nil: nothing.
func expectationsOf(m *Message) *Expectations {
	last, lastID := m.header(server.JSExpectedLastSeq), m.header(server.JSExpectedLastMsgId)
	lastOfFilter := m.header(server.JSExpectedLastSubjSeq)
	if last == "" && lastID == "" && lastOfFilter == "" {
		return nil
	}
	return &Expectations{last, lastID, lastOfFilter, cmp.Or(m.header(server.JSExpectedLastSubjSeqSubj), m.Subject)}
}

// checkSequence compares a sequence with the expected one. Text that is no number never matches.
func checkSequence(expected string, sequence uint64) *server.ApiError {
	if want, err := strconv.ParseUint(expected, 10, 64); err != nil || want != sequence {
		return server.NewJSStreamWrongLastSequenceError(sequence)
	}
	return nil
}

// Check returns why a message is refused in this state.
func (x *State) Check(m *Message) (err *server.ApiError) {
	e := cmp.Or(m.Expected, &Expectations{})
	if e.lastOfFilter != "" {
		err = checkSequence(e.lastOfFilter, x.LastOf(e.filter))
	}
	if err == nil && e.last != "" {
		err = checkSequence(e.last, x.Last)
	}
	if err == nil && e.lastID != "" && e.lastID != x.lastID {
		err = server.NewJSStreamWrongLastMsgIDError(x.lastID)
	}
	if err == nil {
		err = x.CheckRoom(m)
	}
	return err
}

// CheckRoom is checkRoomAfter for a message that is in no atomic batch.
func (x *State) CheckRoom(m *Message) *server.ApiError { return x.checkRoomAfter(nil, m) }

// earlierInBatch counts what precedes a message in its atomic batch.
type earlierInBatch struct{ messages, bytes, inSubject uint64 }

// checkRoomAfter refuses a message for which a stream that discards new messages has no room.
//
// A single message, for which earlier is nil, replaces the first one of a full subject. A message
// of an atomic batch does not, and the limit of its subject is checked last.
func (x *State) checkRoomAfter(earlier *earlierInBatch, m *Message) *server.ApiError {
	c := &x.content.Config
	if c.Discard != server.DiscardNew {
		return nil
	}
	e, size := cmp.Or(earlier, &earlierInBatch{}), uint64(m.counted(c))
	subjectFull := c.MaxMsgsPer > 0 && x.content.Subject(m.Subject).Count+x.counts[m.Subject]+e.inSubject >= uint64(c.MaxMsgsPer)
	subjectRefuses := subjectFull && c.DiscardNewPer && (!c.AllowRollup || content.Rollup(m.Headers) == "")
	replaces := subjectFull && earlier == nil
	switch {
	case c.MaxMsgs > 0 && x.messages+e.messages >= uint64(c.MaxMsgs) && !replaces:
		return server.NewJSStreamStoreFailedError(server.ErrMaxMsgs)
	case c.MaxBytes > 0 && x.bytes+e.bytes+size > uint64(c.MaxBytes) && (!replaces || !subjectRefuses && x.firstSize(m.Subject) < size):
		return server.NewJSStreamStoreFailedError(server.ErrMaxBytes)
	case subjectRefuses:
		return server.NewJSStreamStoreFailedError(server.ErrMaxMsgsPerSubject)
	}
	return nil
}

// firstSize returns what is counted for a subject's first message; 0 if the batch may have replaced
// it.
func (x *State) firstSize(name string) uint64 {
	if x.counts[name] > 0 {
		return 0
	}
	m, _ := x.content.Next(0, []string{name})
	return uint64(m.Size)
}
