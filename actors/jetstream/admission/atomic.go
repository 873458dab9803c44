package admission

import (
	"cmp"
	"errors"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/content"
)

// Atomic is the state of a stream while the messages of an atomic batch are checked, in order. It
// leaves the State as it is, since the batch may still be refused.
type Atomic struct {
	state *State
	// written has the number of messages of each subject in the batch.
	written map[string]uint64
	ids     map[string]bool
	// changed are the counters that the batch has changed.
	changed map[string]*Counter
	// messages and bytes are those of the batch.
	messages, bytes uint64
}

// Atomic begins the check of an atomic batch.
func (x *State) Atomic() Atomic {
	return Atomic{state: x, written: map[string]uint64{}, ids: map[string]bool{}, changed: map[string]*Counter{}}
}

func (k *Atomic) add(m *Message) {
	k.written[m.Subject]++
	k.messages++
	k.bytes += uint64(m.counted(&k.state.content.Config))
	if m.ID != "" {
		k.ids[m.ID] = true
	}
	if m.Counter != nil {
		k.changed[m.Subject] = m.Counter
	}
}

// Admit adds a message to the batch, or returns why it cannot follow those before it. underWay is
// set if a message with its id is on its way to the log.
func (k *Atomic) Admit(m *Message, underWay bool, now time.Time) *server.ApiError {
	if m.header(server.JSExpectedLastMsgId) != "" {
		return server.NewJSAtomicPublishUnsupportedHeaderBatchError(server.JSExpectedLastMsgId)
	}
	if err := k.state.rules.CheckHeaders(m); err != nil {
		return err
	}
	if m.ID != "" {
		_, stored := k.state.content.Duplicate(m.ID, now)
		if stored || k.ids[m.ID] || underWay {
			return server.NewJSAtomicPublishContainsDuplicateMessageError()
		}
	}
	if m.Counter != nil {
		before := k.changed[m.Subject]
		if before == nil {
			before = k.state.counter(m.Subject)
		}
		if err := k.state.rules.count(m, before); err != nil {
			return err
		}
	}
	if err := k.checkExpected(m); err != nil {
		return err
	}
	earlier := &earlierInBatch{messages: k.messages, bytes: k.bytes, inSubject: k.written[m.Subject]}
	if err := k.state.checkRoomAfter(earlier, m); err != nil {
		return err
	}
	k.add(m)
	return nil
}

// checkExpected checks what a message expects of the stream. Only the first message of a batch can
// expect a last sequence or roll up the stream, and only the first of a subject can expect the
// subject's last sequence or roll it up.
func (k *Atomic) checkExpected(m *Message) *server.ApiError {
	e, rollup := cmp.Or(m.Expected, &Expectations{}), content.Rollup(m.Headers)
	if e.last != "" {
		if err := checkSequence(e.last, k.state.Last+k.messages); err != nil {
			return err
		}
	}
	switch {
	case e.last != "" && k.messages > 0, e.lastOfFilter != "" && k.written[e.filter] > 0:
		return server.NewJSStreamWrongLastSequenceConstantError()
	case rollup == server.JSMsgRollupSubject && k.written[m.Subject] > 0:
		return server.NewJSStreamRollupFailedError(errors.New("batch rollup sub invalid"))
	case rollup == server.JSMsgRollupAll && k.messages > 0:
		return server.NewJSStreamRollupFailedError(errors.New("batch rollup all invalid"))
	case e.lastOfFilter != "":
		return checkSequence(e.lastOfFilter, k.state.LastOf(e.filter))
	}
	return nil
}
