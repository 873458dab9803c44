package jetstream

import (
	"strconv"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// transform maps subjects to others. The zero value leaves them as they are.
type transform struct {
	source string
	match  func(subject string) (string, error)
}

// newTransform returns the mapping from one pattern to another. Patterns were checked when the
// stream was configured.
func newTransform(source, destination string) (t transform) {
	if source == "" {
		source = ">"
	}
	t.source = source
	if mapping, err := server.NewSubjectTransform(source, destination); err == nil && mapping != nil {
		t.match = mapping.Match
	}
	return t
}

// apply returns the mapped subject; ok is false if the source does not match.
func (t *transform) apply(s string) (mapped string, ok bool) {
	if !subject.Matches(s, t.source) {
		return s, false
	}
	if t.match == nil {
		return s, true
	}
	mapped, err := t.match(s)
	return mapped, err == nil
}

// setTransforms prepares the mappings of the stream's configuration.
func (s *Stream) setTransforms() {
	s.input = transform{}
	s.republishing = transform{}
	if t := s.definition.Stream.SubjectTransform; t != nil {
		s.input = newTransform(t.Source, t.Destination)
	}
	if r := s.definition.Stream.RePublish; r != nil {
		s.republishing = newTransform(r.Source, r.Destination)
	}
}

// republish publishes a new message of the stream to its other subject.
func (s *Stream) republish(c stage.Context, r *Record, before uint64) {
	if s.republishing.source == "" {
		return
	}
	to, ok := s.republishing.apply(r.Subject)
	if !ok {
		return
	}
	more := []string{server.JSLastSequence, strconv.FormatUint(before, 10)}
	m := message.NATSMessage{Subject: to, Data: r.Data}
	if s.definition.Stream.RePublish.HeadersOnly {
		more = append(more, server.JSMsgSize, strconv.Itoa(len(r.Data)))
		m.Data = nil
	}
	r = r.exported(&s.definition, s.id.Index)
	if s.definition.Stream.Mirror != nil { // the writer's rights were checked for the origin only
		r.Headers = content.WithoutRollupOfAll(r.Headers)
	}
	m.Header = s.placeHeader(r, more...)
	c.Send(message.NATSAt(c.Self().Node), &message.PublishNATS{Messages: []message.NATSMessage{m}, ToStreams: true})
}
