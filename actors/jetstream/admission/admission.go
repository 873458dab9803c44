// Package admission decides whether a stream stores a message that is published to it.
//
// Rules checks a message when it arrives. State checks it against the messages before it, when it
// goes into a record batch, and Atomic does that for the messages of an atomic batch. A check
// returns the error for the client; nil admits the message.
package admission

import (
	"errors"
	"slices"
	"strconv"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/persistence/record"
)

// Message is a message that is to be stored. The checks may change its headers and its data.
type Message struct {
	Subject string
	Time    int64 // milliseconds
	Headers []record.Header
	Data    []byte
	// Omitted is the size of headers and data that are too large to be read.
	Omitted int

	// ID is that by which a duplicate is recognized; empty: none.
	ID string
	// Checked is set if the message has to pass State.Check.
	Checked bool
	// Expected is the state that the message asks for; nil: none.
	Expected *Expectations
	// Counter is what the message changes in a stream of counters; nil in other streams.
	Counter *Counter
}

// header returns the first value of a header; empty if there is none.
func (m *Message) header(name string) string { return content.Value(m.Headers, name) }

func (m *Message) size() int { return content.Size(m.Subject, m.Headers, m.Data) + m.Omitted }

func (m *Message) counted(c *server.StreamConfig) int { return content.Counted(m.size(), m.Headers, c) }

// Rules are the checks that need only the configuration of a stream.
type Rules struct {
	// Stream is its name.
	Stream string
	Config *server.StreamConfig
}

// CheckSize returns why a message cannot be in the stream at all.
func (r Rules) CheckSize(headerBytes, dataBytes int) *server.ApiError {
	d := r.Config
	switch {
	case d.Sealed:
		return server.NewJSStreamSealedError()
	case d.MaxMsgSize >= 0 && headerBytes+dataBytes > int(d.MaxMsgSize):
		return server.NewJSStreamMessageExceedsMaximumError()
	case headerBytes > 1<<16:
		return server.NewJSStreamHeaderExceedsMaximumError()
	}
	return nil
}

// CheckHeaders checks the headers that do not depend on other messages, and reads them into m.
func (r Rules) CheckHeaders(m *Message) *server.ApiError {
	d := r.Config
	if d.AllowMsgCounter || len(m.Headers) > 0 {
		if err := r.checkIncrement(m); err != nil {
			return err
		}
	}
	m.Checked = r.AlwaysChecks()
	if len(m.Headers) == 0 {
		return nil
	}
	m.ID = m.header(server.JSMsgId)
	m.Expected = expectationsOf(m)
	m.Checked = m.Checked || m.Expected != nil
	stream, rollup := m.header(server.JSExpectedStream), content.Rollup(m.Headers)
	ttl, validTTL := content.ParseTTL(m.header(server.JSMessageTTL))
	switch {
	case stream != "" && stream != r.Stream:
		return server.NewJSStreamNotMatchError()
	case m.header(server.JSExpectedLastSubjSeqSubj) != "" && m.header(server.JSExpectedLastSubjSeq) == "":
		return server.NewJSStreamExpectedLastSeqPerSubjectInvalidError()
	case rollup != "" && (!d.AllowRollup || d.DenyPurge):
		return server.NewJSStreamRollupFailedError(errors.New("rollup not permitted"))
	case rollup != "" && rollup != server.JSMsgRollupAll && rollup != server.JSMsgRollupSubject:
		return server.NewJSStreamRollupFailedError(errors.New("rollup value invalid: " + strconv.Quote(rollup)))
	case !validTTL:
		return server.NewJSMessageTTLInvalidError()
	case ttl != 0 && !d.AllowMsgTTL:
		return server.NewJSMessageTTLDisabledError()
	case m.header(server.JSStreamSource) != "":
		return server.NewJSMessageSourceHdrNotAllowedError()
	}
	return r.checkSchedule(m)
}

// AlwaysChecks reports whether every message depends on the state of the stream.
func (r Rules) AlwaysChecks() bool {
	d := r.Config
	return d.AllowMsgCounter || d.Discard == server.DiscardNew && (d.MaxMsgs > 0 || d.MaxBytes > 0 || d.DiscardNewPer)
}

// setHeader returns headers in which a name has one value.
func setHeader(headers []record.Header, name, value string) []record.Header {
	rest := slices.DeleteFunc(slices.Clone(headers), func(h record.Header) bool { return string(h.Key) == name })
	return append(rest, record.Header{Key: []byte(name), Value: []byte(value)})
}
